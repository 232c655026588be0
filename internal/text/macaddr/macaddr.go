// SPDX-License-Identifier: Apache-2.0

// Package macaddr gives MAC addresses one spelling, so that they can be compared as text.
package macaddr

import (
	"fmt"
	"net"
)

// Parse returns a MAC address in lower case with colons. It also reads hyphens, Cisco's dots and no separator.
func Parse(text string) (string, error) {
	const bytesInEthernet = 6
	mac, err := net.ParseMAC(text)
	if err != nil || len(mac) != bytesInEthernet {
		return "", fmt.Errorf("%.40q is no MAC address; write it like 00:50:56:aa:bb:01", text)
	}
	return mac.String(), nil
}
