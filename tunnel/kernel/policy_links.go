// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/tunnel"
)

// ptp calls the node's end of a pod's veth "veth" and 8 hexadecimal digits. Docker uses 7.
const (
	podLinkPrefix     = "veth"
	podLinkNameLength = 12
)

func isPodLinkName(name string) bool {
	return strings.HasPrefix(name, podLinkPrefix) && len(name) == podLinkNameLength
}

// PodVeth is the node's end of a veth that leads to a pod.
type PodVeth struct {
	Name string
	// Addrs are the addresses that the node routes to the pod, through this link or through another one.
	Addrs []netip.Addr
}

// ReadPolicyLinks returns the links that a PolicyTable is about, in a stable order. Ports of bridges are left
// out, because the rules see the bridge in their place.
func (k *Kernel) ReadPolicyLinks() (veths []PodVeth, tunnels Tunnels, err error) {
	links, err := k.dumpLinks()
	if err != nil {
		return nil, tunnels, fmt.Errorf("read links: %w", err)
	}
	routes, err := k.dumpPodRoutes(unix.AF_UNSPEC)
	if err != nil {
		return nil, tunnels, err
	}
	slices.SortFunc(links, func(a, b netlink.Link) int { return cmp.Compare(a.Attrs().Index, b.Attrs().Index) })
	namespaceOf := map[int]int{} // by the index of the link
	var podLinks []*netlink.LinkAttrs
	for _, link := range links {
		attrs := link.Attrs()
		vxlan, isVXLAN := link.(*netlink.Vxlan)
		switch encap := tunnel.EncapOf(attrs.Name); {
		case encap == tunnel.VXLAN && isVXLAN:
			tunnels.VXLAN = append(tunnels.VXLAN, VXLANSegment{vxlan.Port, vxlan.VxlanId})
		case encap == tunnel.IPIP:
			tunnels.HasIPIP = true
		case isPodLinkName(attrs.Name) && attrs.MasterIndex == 0 && attrs.NetNsID >= 0:
			namespaceOf[attrs.Index] = attrs.NetNsID
			podLinks = append(podLinks, attrs)
		}
	}
	addrsIn := map[int][]netip.Addr{} // by network namespace
	for _, r := range routes {
		if namespace, isOfPod := namespaceOf[r.linkIndex]; isOfPod {
			addrsIn[namespace] = append(addrsIn[namespace], r.Addr)
		}
	}
	for _, l := range podLinks {
		veths = append(veths, PodVeth{l.Name, addrsIn[l.NetNsID]})
	}
	tunnels.VXLAN = slices.Compact(tunnels.VXLAN)
	return veths, tunnels, nil
}
