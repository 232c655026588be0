// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"go4.org/netipx"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/tunnel"
)

// ForeignLink is a link of another program.
type ForeignLink struct {
	MAC       tunnel.MAC
	Addresses []netip.Prefix // without link-local ones
}

// ForeignLink returns nil if no link has the name.
func (k *Kernel) ForeignLink(name string) (*ForeignLink, error) {
	link, err := k.linkByName(name)
	if link == nil {
		return nil, err
	}
	l := &ForeignLink{MAC: tunnel.MACFrom(link.Attrs().HardwareAddr)}
	all, err := k.dumpAddresses()
	for _, a := range all {
		if p := prefixOf(a); a.LinkIndex == link.Attrs().Index && !p.Addr().IsLinkLocalUnicast() {
			l.Addresses = append(l.Addresses, p)
		}
	}
	return l, err
}

// Inherit makes the VXLAN link of another program Allod's link, and reports whether it changed something.
// The link's routes become Allod's too, so the agent removes them after it has written its own, and
// before it removes their neighbours. No packet is lost.
//
// Linux before 6.2 renames no link that is up. There the agent knows the link by its MAC address, and
// creates it again.
func (k *Kernel) Inherit(name string) (changed bool, err error) {
	link, err := k.linkByName(name)
	v, isVXLAN := link.(*netlink.Vxlan)
	if !isVXLAN {
		return false, err
	}
	routes, err := k.foreignRoutes(v.Index)
	for _, r := range routes {
		r.Protocol, r.Flags = tunnel.Protocol, r.Flags&unix.RTNH_F_ONLINK
		err = errors.Join(err, k.nl.RouteReplace(&r))
	}
	newName := tunnel.VXLANLink
	if addrOf(v.SrcAddr).Is6() {
		newName = tunnel.VXLANV6Link
	}
	if err == nil {
		err = k.nl.LinkSetName(link, newName)
	}
	switch {
	case errors.Is(err, unix.EBUSY):
		return len(routes) > 0, nil
	case err != nil:
		return false, fmt.Errorf("make link %s Allod's link %s: %w", name, newName, err)
	}
	return true, nil
}

// foreignRoutes returns the routes with a gateway that a program without a protocol number has written.
// link is the index of their link; 0 means any.
func (k *Kernel) foreignRoutes(link int) ([]netlink.Route, error) {
	all, err := k.routesOf(netlink.Route{Protocol: unix.RTPROT_BOOT, LinkIndex: link})
	return slices.DeleteFunc(all, func(r netlink.Route) bool { return r.Gw == nil || r.Dst == nil }), err
}

func (k *Kernel) routesOf(filter netlink.Route) ([]netlink.Route, error) {
	asIs := func(r *netlink.Route) netlink.Route { return *r }
	v4, err4 := dumpRoutes(k, unix.AF_INET, filter, asIs)
	v6, err6 := dumpRoutes(k, unix.AF_INET6, filter, asIs)
	return append(v4, v6...), errors.Join(err4, err6)
}

// RemoveReplacedRoutes removes the routes of another program that Allod's routes have replaced, and returns their
// number. A route is replaced if it leads to a part of one of the networks, and overlaps a route of Allod with a
// gateway.
func (k *Kernel) RemoveReplacedRoutes(networks []netip.Prefix) (removed int, err error) {
	own, errOwn := k.routesOf(netlink.Route{Protocol: tunnel.Protocol})
	foreign, err := k.foreignRoutes(anyLink)
	if err = errors.Join(errOwn, err); err != nil {
		return 0, err
	}
	var b netipx.IPSetBuilder
	for _, r := range own {
		// If nexthop_compat_mode is 0, a route with a nexthop object shows neither link nor gateway.
		hasHiddenGateway := r.Type == unix.RTN_UNICAST && r.LinkIndex == 0 && r.MultiPath == nil
		if dst, ok := netipx.FromStdIPNet(r.Dst); ok && (r.Gw != nil || hasHiddenGateway) {
			b.AddPrefix(dst)
		}
	}
	routed, _ := b.IPSet() // all prefixes are valid
	for _, r := range foreign {
		dst, _ := netipx.FromStdIPNet(r.Dst)
		isPartOfNetwork := slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Bits() < dst.Bits() && n.Overlaps(dst) })
		if !isPartOfNetwork || !routed.OverlapsPrefix(dst) {
			continue
		}
		r.Flags = 0
		if err := ignoreMissing(k.nl.RouteDel(&r)); err != nil {
			return removed, fmt.Errorf("remove the route to %s: %w", dst, err)
		}
		removed++
	}
	return removed, nil
}

// RemoveForeignLink removes a link, and reports whether it existed.
func (k *Kernel) RemoveForeignLink(name string) (bool, error) {
	link, err := k.linkByName(name)
	if link == nil {
		return false, err
	}
	if err := k.nl.LinkDel(link); err != nil {
		return false, fmt.Errorf("remove link %s: %w", name, err)
	}
	return true, nil
}
