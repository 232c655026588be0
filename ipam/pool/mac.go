// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"fmt"
	"net"
)

// MAC addresses have one spelling, so that they can be compared as text.

// ParseMAC returns a MAC address in lower case with colons. It also reads hyphens, Cisco's dots and no separator.
func ParseMAC(text string) (string, error) {
	const bytesInEthernet = 6
	mac, err := net.ParseMAC(text)
	if err != nil || len(mac) != bytesInEthernet {
		return "", fmt.Errorf("%.40q is no MAC address; write it like 00:50:56:aa:bb:01", text)
	}
	return mac.String(), nil
}

// IsMACOfInterface reports whether an interface can have a MAC address that Parse has returned. Multicast addresses and
// the address of zeros are excluded.
func IsMACOfInterface(text string) bool {
	const multicastBit = 1
	mac, err := net.ParseMAC(text)
	return err == nil && mac[0]&multicastBit == 0 && text != "00:00:00:00:00:00"
}

// NameMACReservation adds the name of a MAC reservation to an error about it, because an index is hard to find in a long list.
// It returns nil for nil.
func NameMACReservation(err error, name string) error {
	if err == nil || name == "" {
		return err
	}
	return fmt.Errorf("%w (in the entry %.50q)", err, name)
}
