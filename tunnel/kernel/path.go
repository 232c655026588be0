// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// pathChecks limits how many known paths a call of NarrowestPath looks up again. A lookup for each of some
// thousand nodes would cost more than the rest of a resync.
const pathChecks = 32

// defaultRouteProbe returns an address for which a machine has only its default route. No packet is sent there.
func defaultRouteProbe(f pool.Family) netip.Addr {
	if f == pool.V4 {
		return netip.AddrFrom4([4]byte{198, 51, 100, 254})
	}
	return netip.MustParseAddr("2001:db8:ffff::1")
}

// NarrowestPath returns the path with the lowest MTU to any of the peers, which are the addresses of the other
// nodes. It is the value for [tunnel.Underlay.Path]. The paths are remembered until a sample of them has changed.
//
// A node without a path to a peer, such as the first node, takes the interface with its address. If that interface
// has no subnet, it may be a loopback or dummy interface that carries no packets, so the default route counts too.
func (k *Kernel) NarrowestPath(h tunnel.HostFacts, peers []netip.Addr) tunnel.Path {
	if h.NIC == "" {
		return tunnel.Path{}
	}
	local := h.Addrs.First()
	finder := pathFinder{k.nl, local, map[int]*netlink.LinkAttrs{}}
	if finder.hasChangedPath(k.paths) {
		k.paths = nil
	}
	var narrowest tunnel.Path
	paths := make(map[netip.Addr]tunnel.Path, len(peers))
	for _, peer := range peers {
		path, known := k.paths[peer]
		if !known {
			path = finder.findPath(peer)
		}
		paths[peer], narrowest = path, chooseNarrower(narrowest, path)
	}
	k.paths = paths
	if narrowest.MTU != 0 {
		return narrowest
	}
	own := tunnel.Path{NIC: h.NIC, MTU: h.MTU}
	if slices.ContainsFunc(h.Segments, func(s tunnel.Segment) bool { return s.Network.Contains(local) }) {
		return own
	}
	return chooseNarrower(own, finder.findPath(defaultRouteProbe(pool.FamilyOf(local))))
}

// chooseNarrower returns the known path with the lower MTU. The name breaks a tie, because conditions name the interface,
// and must not change with the order of the nodes.
func chooseNarrower(a, b tunnel.Path) tunnel.Path {
	isBNarrower := cmp.Or(cmp.Compare(b.MTU, a.MTU), cmp.Compare(b.NIC, a.NIC)) < 0
	if b.MTU == 0 {
		return a
	}
	if a.MTU == 0 || isBNarrower {
		return b
	}
	return a
}

// pathFinder asks the kernel how it would route packets from one address.
type pathFinder struct {
	nl    *netlink.Handle
	local netip.Addr
	links map[int]*netlink.LinkAttrs // by index, as far as they were read
}

// hasChangedPath looks some of the known paths up again. The order of a map is random, so in time it checks them all.
func (f pathFinder) hasChangedPath(known map[netip.Addr]tunnel.Path) bool {
	checked := 0
	for peer, path := range known {
		if f.findPath(peer) != path {
			return true
		}
		checked++
		if checked == pathChecks {
			break
		}
	}
	return false
}

// findPath returns the zero Path if no route leads to peer, or if the route does not leave by the underlay.
func (f pathFinder) findPath(peer netip.Addr) (path tunnel.Path) {
	if !peer.IsValid() || peer.Is4() != f.local.Is4() {
		return path
	}
	// FIBMatch returns the route with all its next hops, and without an MTU learnt from ICMP, which expires.
	routes, err := f.nl.RouteGetWithOptions(peer.AsSlice(), &netlink.RouteGetOptions{SrcAddr: f.local.AsSlice(), FIBMatch: true})
	if err != nil || len(routes) == 0 || routes[0].Type != unix.RTN_UNICAST {
		return path
	}
	route := routes[0]
	indexes := []int{route.LinkIndex}
	for _, hop := range route.MultiPath {
		indexes = append(indexes, hop.LinkIndex)
	}
	for _, index := range indexes {
		if link := f.readLink(index); link != nil && tunnel.EncapOf(link.Name) == tunnel.Direct {
			path = chooseNarrower(path, tunnel.Path{NIC: link.Name, MTU: min(link.MTU, cmp.Or(route.MTU, link.MTU))})
		}
	}
	return path
}

// readLink returns nil for lo, and for a link that does not exist.
func (f pathFinder) readLink(index int) *netlink.LinkAttrs {
	if index > loopback && f.links[index] == nil {
		if link, err := f.nl.LinkByIndex(index); err == nil {
			f.links[index] = link.Attrs()
		}
	}
	return f.links[index]
}

// defaultSource returns the address with which the machine sends through its default route, or the zero Pair.
func (k *Kernel) defaultSource() tunnel.Pair {
	var sources []netip.Addr
	for _, f := range tunnel.Families() {
		routes, _ := k.nl.RouteGet(defaultRouteProbe(f).AsSlice()) // a family may have no default route
		for _, r := range routes {
			sources = append(sources, addrOf(r.Src))
		}
	}
	return tunnel.PairOf(sources...)
}
