// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// routeTargets says which node gets the packets for a prefix.
type routeTargets map[netip.Prefix]routeTarget

// routeTarget is a node that asks for the packets to a prefix. seq is the sequence number of its
// block or allocation.
type routeTarget struct {
	node string
	seq  uint64
}

// offer makes o the target of dst, unless dst has a target with a higher sequence number. The node
// name breaks a tie, so the order of offers does not matter (case T22).
func (m routeTargets) offer(dst netip.Prefix, o routeTarget) {
	had, exists := m[dst]
	winsTie := o.seq == had.seq && o.node < had.node
	outranks := o.seq > had.seq || winsTie
	if !exists || outranks {
		m[dst] = o
	}
}

// ComparePrefixes orders by address, then by length. It is faster than [netip.Prefix.Compare], which
// masks both.
func ComparePrefixes(a, b netip.Prefix) int {
	return cmp.Or(a.Addr().Compare(b.Addr()), a.Bits()-b.Bits())
}

// sorted yields the prefixes in address order, so that equal inputs give equal plans.
func (m routeTargets) sorted(yield func(netip.Prefix, routeTarget) bool) {
	all := slices.AppendSeq(make([]netip.Prefix, 0, len(m)), maps.Keys(m))
	slices.SortFunc(all, ComparePrefixes)
	for _, dst := range all {
		if !yield(dst, m[dst]) {
			return
		}
	}
}

// blockTargets returns the nodes of the matching blocks. Only confirmed affinities count (INV-6).
func blockTargets(affinities []Affinity, match func(netip.Prefix) bool) routeTargets {
	m := make(routeTargets, len(affinities))
	for _, a := range affinities {
		isConfirmedForHost := a.Value.State == datastore.Confirmed && a.Key.Owner.Type == block.HostAffinity
		if isConfirmedForHost && match(a.Key.CIDR) {
			m.offer(a.Key.CIDR, routeTarget{a.Key.Owner.Name, a.Value.BlockSeq})
		}
	}
	return m
}

// BlocksByNode returns the blocks that a [Plan] routes to each node, sorted.
func (ps Pools) BlocksByNode(affinities []Affinity) map[string][]netip.Prefix {
	return blockTargets(affinities, ps.isInRoutedPool).byNode()
}

// NodeOf returns the node to which the published routes lead an address; "" if no route does.
func (ps Pools) NodeOf(a netip.Addr, affinities []Affinity, endpoints []Endpoint) string {
	hosts := routeTargets{}
	for i := range endpoints {
		hosts.offerHostRoutes(&endpoints[i], ps)
	}
	blockNode := ""
	for _, o := range blockTargets(affinities, func(b netip.Prefix) bool { return b.Contains(a) && ps.isInRoutedPool(b) }).sorted {
		blockNode = o.node
	}
	return cmp.Or(hosts[singleIPPrefix(a)].node, blockNode)
}

func (m routeTargets) byNode() map[string][]netip.Prefix {
	byNode := map[string][]netip.Prefix{}
	for cidr, o := range m.sorted {
		byNode[o.node] = append(byNode[o.node], cidr)
	}
	return byNode
}

// offerHostRoutes offers the host routes of e. A node cannot ask for addresses outside the pools.
func (m routeTargets) offerHostRoutes(e *Endpoint, pools Pools) {
	for _, r := range e.HostRoutes {
		if pools.isInRoutedPool(singleIPPrefix(r.Addr)) {
			m.offer(singleIPPrefix(r.Addr), routeTarget{e.Node, r.Seq})
		}
	}
}

// planRouteTargets decides which node gets which packets.
func (p *planner) planRouteTargets(endpoints []*Endpoint) {
	p.blocks, p.hosts = blockTargets(p.cluster.Affinities, p.needs.Pools.isInRoutedPool), routeTargets{}
	for _, e := range endpoints {
		if e.Node != p.node.Name {
			p.hosts.offerHostRoutes(e, p.needs.Pools)
		}
	}
	p.publishHostRoutes(p.node.Held, p.cluster.publishedEndpoint(p.node.Name).HostRoutes)
}

// maxHostRoutes is the limit of the CRD.
const maxHostRoutes = 4096

// publishHostRoutes gives the node's endpoint a host route for each address that other nodes would send elsewhere.
// That is a borrowed address, which may be a tunnel address (case T24), or an address for which an earlier
// borrower still has a host route, perhaps because its agent is dead (case T26). If another node's route wins all
// the same, it goes into d.Outranked and is reported as a problem.
func (d *Desired) publishHostRoutes(held []Allocation, published []HostRoute) {
	e := &d.Endpoint
	for _, a := range held {
		rival, contested := d.hosts[singleIPPrefix(a.Addr)]
		isReachedByBlockRoute := !contested && d.blocks[a.Block].node == e.Node
		if isReachedByBlockRoute || !d.needs.Pools.isInRoutedPool(a.Block) {
			continue
		}
		if r, ok := a.reusableHostRoute(published, rival); ok {
			e.HostRoutes = append(e.HostRoutes, r)
		} else if !a.isAlternate(e.Node) {
			e.HostRoutes = append(e.HostRoutes, HostRoute{a.Addr, a.Seq})
		}
	}
	slices.SortFunc(e.HostRoutes, func(a, b HostRoute) int { return a.Addr.Compare(b.Addr) })
	e.HostRoutes = slices.CompactFunc(e.HostRoutes, func(a, b HostRoute) bool { return a.Addr == b.Addr })
	if len(e.HostRoutes) > maxHostRoutes {
		e.HostRoutes = e.HostRoutes[:maxHostRoutes]
		e.Report(Problemf(TooManyHostRoutes, "the node has borrowed more than %d addresses, and other nodes do not reach the rest; add a pool, or raise maxBlocksPerHost", maxHostRoutes))
	}
	d.hosts.offerHostRoutes(e, d.needs.Pools)
	for _, r := range e.HostRoutes {
		if o := d.hosts[singleIPPrefix(r.Addr)]; o.node != e.Node {
			d.Outranked = append(d.Outranked, HostRoute{r.Addr, o.seq})
			e.Report(Problemf(AddressOutranked, "node %s gets the packets for %s, an address of this node; if that node's agent is gone, delete its TunnelEndpoint", o.node, r.Addr))
		}
	}
}

// Covers reports whether the plan already serves a new address a of the node, which lies in the block in. If the
// block needs no routes, the plan only has to know its pool. Otherwise the address must be routed to this node, or
// belong to a VM that has an idle pod here.
func (d *Desired) Covers(a netip.Addr, in netip.Prefix) bool {
	if !d.needs.Pools.isInRoutedPool(in) || d.Links == nil {
		return pool.OfBlock(d.live, "", in) >= 0
	}
	return cmp.Or(d.hosts[singleIPPrefix(a)].node, d.blocks[in].node) == d.Endpoint.Node || slices.Contains(d.alternates, a)
}

// DependsOn reports whether the plan may change when the node gets or loses the allocation a. It does not for an
// ordinary pod whose address the route to its block already leads here.
func (d *Desired) DependsOn(a Allocation) bool {
	p := d.needs.Pools.poolOf(a.Block)
	if p == nil || p.Deleting || a.Type.Migrates() || a.IsTunnelAddress() {
		return true
	}
	_, hasHostRoute := d.hosts[singleIPPrefix(a.Addr)]
	return isRouted(*p) && (hasHostRoute || d.blocks[a.Block].node != d.Endpoint.Node)
}

// Leads reports whether other nodes send the packets for this very allocation to the node, or need no route.
// published says whether the endpoint of the plan is stored.
func (d *Desired) Leads(a Allocation, published bool) bool {
	host, routed := d.hosts[singleIPPrefix(a.Addr)]
	switch {
	case !d.needs.Pools.isInRoutedPool(a.Block) || d.Links == nil:
		return true
	case routed:
		return published && host == routeTarget{d.Endpoint.Node, a.Seq}
	}
	return d.blocks[a.Block].node == d.Endpoint.Node
}
