// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// planRoutes plans the routes to blocks and borrowed addresses, and returns the tunnels that they take.
func (p *planner) planRoutes(peers []peer) (taken Set) {
	byName, unreachable := make(map[string]*peer, len(peers)), map[string]bool{}
	for i, to := range peers {
		byName[to.Node] = &peers[i]
	}
	p.Routes = make([]Route, 0, len(p.blocks)+len(p.hosts))
	add := func(dst netip.Prefix, node string) {
		to := byName[node]
		t, ok := p.chooseTunnel(p.needs.Pools.poolOf(dst), to)
		if !ok {
			unreachable[node] = true
			return
		}
		taken |= SetOf(t)
		for _, part := range p.splitRoute(dst) {
			_, borrowed := p.hosts[part]
			if part == dst || !borrowed {
				p.Routes = append(p.Routes, p.buildRoute(part, t, to))
				p.RouteCounts[t.Encap]++
			}
		}
	}
	// Host routes come first: a new blackhole or block must not catch a borrowed address.
	for dst, o := range p.hosts.sorted {
		if o.node != p.node.Name { // the main plugin writes the routes to local pods
			add(dst, o.node)
		}
	}
	for dst, o := range p.blocks.sorted {
		// A block can be a single address, and another node can have borrowed the address.
		_, borrowed := p.hosts[dst]
		switch {
		case o.node == p.node.Name && p.needsBlackhole(dst):
			for _, part := range p.splitBlackhole(dst) {
				p.Routes = append(p.Routes, blackholeRoute(part))
			}
		case o.node != p.node.Name && !borrowed:
			add(dst, o.node)
		}
	}
	for node := range unreachable {
		delete(byName, node)
	}
	p.Reached, p.Unreachable = len(byName), len(unreachable)
	return taken
}

// needsBlackhole reports whether a block of this node gets a blackhole. A pool of one node lies on
// the node's bridge, and a block's blackhole would be more specific than the bridge's route.
func (p *planner) needsBlackhole(block netip.Prefix) bool {
	return !p.needs.Pools.poolOf(block).OfOneNode()
}

func blackholeRoute(dst netip.Prefix) Route { return Route{Dst: dst, Metric: BlackholeMetric} }

// chooseTunnel chooses how packets for a pool's addresses travel to a peer. It reports false if the
// peer is unreachable.
//
// Nodes learn of a change of mode at different times, and no packet may enter a tunnel that the peer
// has not built yet or has already removed. So the tunnels are tried in the order of how certain it
// is that the peer receives through them: active on both nodes, active on this node, proven, and
// merely present on both. The pool's preference only decides within one of these groups.
// TestChangesOfModeLoseNothing checks this with a model.
func (p *planner) chooseTunnel(dstPool *pool.Pool, to *peer) (Type, bool) {
	if to == nil {
		return Type{}, false
	}
	asked := typeOf(dstPool)
	_, onLink := p.segmentWith(to.Endpoint, asked.Family)
	direct := onLink && isCrossSubnet(dstPool) && !p.needs.isEncryptionRequired()
	// WireGuard is the first choice while it is on. While it is off, it remains the last resort.
	order := []Encap{WireGuard, Direct, asked.Encap, VXLAN, IPIP, WireGuard}
	if !p.needs.WireGuard.On() {
		order = order[1:]
	}
	for _, usable := range []Set{to.announced & to.Active, to.announced, to.proven, to.common} {
		for _, encap := range order {
			t := Type{encap, asked.Family}
			canSendDirectly := encap == Direct && direct
			if canSendDirectly || usable.Has(t) {
				return t, true
			}
		}
	}
	return Type{}, false
}

// segmentWith returns the segment on which the node and e are neighbours. Each must have the other's
// address in its network, so both nodes come to the same result (case T16).
func (p *planner) segmentWith(e *Endpoint, f pool.Family) (Segment, bool) {
	local, remote := p.node.Host.Addrs.Of(f), e.Underlay.Of(f)
	for s := range p.node.Host.directSegments {
		if s.Network.Contains(remote) && remote != local {
			return s, slices.ContainsFunc(e.Networks, func(n netip.Prefix) bool { return n.Contains(local) })
		}
	}
	return Segment{}, false
}

func (p *planner) buildRoute(dst netip.Prefix, t Type, to *peer) Route {
	r := Route{Dst: dst, Metric: Metric}
	switch t.Encap {
	case Direct:
		segment, _ := p.segmentWith(to.Endpoint, t.Family)
		r.Link, r.Via = segment.NIC, to.Underlay.Of(t.Family)
		return r
	case VXLAN:
		r.Via = to.vxlanGateway(t.Family)
	case IPIP:
		r.Via = to.Underlay.V4 // the destination of the outer packet
	case WireGuard: // the allowed prefixes select the peer
	}
	link := p.links[t.Encap]
	r.Link = link.Name
	r.Src = p.Endpoint.Addresses[t.Encap].Of(t.Family)
	r.MTU = min(link.MTU, cmp.Or(to.MTU, link.MTU))
	if t.Family == pool.V6 {
		r.MTU = max(r.MTU, MinMTU6)
	}
	return r
}
