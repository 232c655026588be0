// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"fmt"
	"net/netip"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// PodLink returns the veth to which a main plugin such as ptp has routed a pod's address, or "".
func PodLink(a netip.Addr) (string, error) {
	k, err := Open(SysctlDir)
	if err != nil {
		return "", err
	}
	defer k.Close()
	link, err := k.podLink(a)
	if link == nil {
		return "", err
	}
	return link.Attrs().Name, nil
}

// HasPodRoute reports whether a main plugin such as ptp has routed an address to a pod of this node.
// It reports false if the routes cannot be read.
func (k *Kernel) HasPodRoute(a netip.Addr) bool {
	link, err := k.podLink(a)
	return err == nil && link != nil
}

// podLink returns nil if no pod of this node has a route for a.
func (k *Kernel) podLink(a netip.Addr) (netlink.Link, error) {
	want := netip.PrefixFrom(a, a.BitLen()).String()
	routes, err := dumpRoutes(k, addressFamily(a), netlink.Route{Protocol: unix.RTPROT_BOOT}, func(r *netlink.Route) netlink.Route { return *r })
	if err != nil {
		return nil, fmt.Errorf("read the routes to pods: %w", err)
	}
	for _, r := range routes {
		if r.Gw != nil || r.Dst.String() != want {
			continue
		}
		if link, err := k.nl.LinkByIndex(r.LinkIndex); err == nil && link.Type() == "veth" { // a link can go at any time
			return link, nil
		}
	}
	return nil, nil
}
