// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"cmp"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/tunnel"
)

// ptp calls the node's end of a pod's veth "veth" and 8 hexadecimal digits.
const podLinkPrefix = "veth"

var podLinkName = regexp.MustCompile("^" + podLinkPrefix + "[0-9a-f]{8}$")

// PodVeth is the node's end of a veth that leads to a pod.
type PodVeth struct {
	Name string
	// Addrs are the addresses that the node routes to the pod, through this link or through another one.
	Addrs []netip.Addr
}

// ReadPolicyLinks returns the links that a PolicyTable is about, in a stable order. Ports of bridges are left
// out, because the rules see the bridge in their place.
func (k *Kernel) ReadPolicyLinks() (veths []PodVeth, other OtherLinks, err error) {
	links, err := k.dumpLinks()
	if err != nil {
		return nil, other, fmt.Errorf("read links: %w", err)
	}
	routes, err := k.dumpPodRoutes(unix.AF_UNSPEC)
	if err != nil {
		return nil, other, err
	}
	slices.SortFunc(links, func(a, b netlink.Link) int { return cmp.Compare(a.Attrs().Index, b.Attrs().Index) })
	namespaceOf := map[int]int{} // by the index of the link
	var podLinks []*netlink.LinkAttrs
	for _, link := range links {
		attrs := link.Attrs()
		vxlan, isVXLAN := link.(*netlink.Vxlan)
		switch encap := tunnel.EncapOf(attrs.Name); {
		case encap == tunnel.VXLAN && isVXLAN:
			other.VXLAN = append(other.VXLAN, VXLANSegment{vxlan.Port, vxlan.VxlanId})
		case encap == tunnel.IPIP:
			other.HasIPIP = true
		case !strings.HasPrefix(attrs.Name, podLinkPrefix) || attrs.MasterIndex != 0:
		case !podLinkName.MatchString(attrs.Name):
			other.Foreign = append(other.Foreign, attrs.Name)
		case attrs.NetNsID >= 0:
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
	other.VXLAN = slices.Compact(other.VXLAN)
	return veths, other, nil
}

// FindUnfilteredBridge returns the name of the bridge behind which a lies, if packets between the ports of that
// bridge miss the rules for a's family. Otherwise it returns "".
func (k *Kernel) FindUnfilteredBridge(a netip.Addr) string {
	routes, err := k.nl.RouteGet(a.AsSlice())
	if err != nil || len(routes) == 0 || routes[0].Gw != nil {
		return ""
	}
	link, err := k.nl.LinkByIndex(routes[0].LinkIndex)
	if err != nil || link.Type() != "bridge" {
		return ""
	}
	sysctl := "bridge-nf-call-iptables"
	if a.Is6() {
		sysctl = "bridge-nf-call-ip6tables"
	}
	if value, _ := os.ReadFile(filepath.Join("/proc/sys/net/bridge", sysctl)); strings.TrimSpace(string(value)) == "1" {
		return ""
	}
	return link.Attrs().Name
}
