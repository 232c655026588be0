// SPDX-License-Identifier: Apache-2.0

package hostcheck

import (
	"fmt"
	"net/netip"
	"slices"

	rtnetlink "github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// ListAddressesBeside returns all addresses of the network namespaces that have podIP. It sees only namespaces into which
// a link of the host leads, and needs CAP_NET_ADMIN.
func ListAddressesBeside(podIP netip.Addr) (addrs []netip.Addr, _ error) {
	links, err := rtnetlink.LinkList() //nolint:forbidigo // An interrupted dump is an error, and the caller tries again.
	if err != nil {
		return nil, fmt.Errorf("list the node's links: %w", err)
	}
	conn, err := dial()
	if err != nil {
		return nil, fmt.Errorf("read the addresses of the pods: %w", err)
	}
	defer conn.Close()
	isRead := map[int]bool{ownNamespace: true}
	for _, link := range links {
		if isRead[link.Attrs().NetNsID] {
			continue
		}
		isRead[link.Attrs().NetNsID] = true
		behind, err := dumpAddresses(conn, unix.AF_UNSPEC, link.Attrs().NetNsID)
		if err != nil {
			return nil, fmt.Errorf("read the addresses behind %s: %w", link.Attrs().Name, err)
		}
		if slices.ContainsFunc(behind, func(a linkAddress) bool { return a.addr == podIP }) {
			for _, a := range behind {
				addrs = append(addrs, a.addr)
			}
		}
	}
	return addrs, nil
}
