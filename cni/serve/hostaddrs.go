// SPDX-License-Identifier: Apache-2.0

//go:build linux

package serve

import (
	"fmt"
	"net/netip"

	"github.com/allod/allod/cni/linkaddr"
)

// HostAddrs returns the addresses of all interfaces of this host, sorted and without duplicates.
// With ptp the host has many interfaces with the gateway's address, one for each container.
func HostAddrs() ([]netip.Addr, error) {
	addrs, err := linkaddr.ListHost()
	if err != nil {
		return nil, fmt.Errorf("read the interfaces of this host: %w", err)
	}
	return addrs, nil
}
