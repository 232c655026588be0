// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"fmt"
	"net/netip"
	"slices"

	"go4.org/netipx"

	"github.com/allod/allod/ipam/pool"
)

// Refusal returns why the first occupied range in p is left out of the pool's network, or "". It returns ""
// for a pool without a tunnel mode, because such a pool may well be the network of the nodes.
func Refusal(p pool.Pool, occupied []pool.Occupied) string {
	o, found := findLowestOverlap(p, occupied)
	if !found || !isRouted(p) {
		return ""
	}
	return fmt.Sprintf("%s overlaps pool %s (%s), so pods cannot use these addresses, and the rest of the pool works; move %s out of the pool, or use a pool with another range", o, p.Name, p.Spec.CIDR, o.By)
}

// findLowestOverlap returns the lowest occupied range that overlaps p.
func findLowestOverlap(p pool.Pool, occupied []pool.Occupied) (first pool.Occupied, found bool) {
	for _, o := range occupied {
		if o.Secondary || !o.CIDR.Overlaps(p.Spec.CIDR) {
			continue
		}
		winsTie := o.CIDR == first.CIDR && o.By < first.By
		isLower := o.CIDR.Compare(first.CIDR) < 0 || winsTie
		if !found || isLower {
			first, found = o, true
		}
	}
	return first, found
}

// nodeInPoolProblems returns a problem for each routed pool that contains an address of n. Other nodes work around
// the address and report nothing, so that the report points to the node that must change.
func (ps Pools) nodeInPoolProblems(n NodeFacts) (problems []Problem) {
	for _, a := range n.Host.allAddrs() {
		if ps.isInRoutedPool(singleIPPrefix(a)) {
			own := []pool.Occupied{{CIDR: singleIPPrefix(a), By: "node " + n.Name}}
			problems = append(problems, Problem{NodeInPool, Refusal(*ps.poolOf(singleIPPrefix(a)), own)})
		}
	}
	return problems
}

// machinesIn returns the addresses of nodes and of the API server that lie in the pools, sorted.
func (c ClusterFacts) machinesIn(pools Pools, n NodeFacts) (machines []netip.Addr) {
	add := func(addrs ...netip.Addr) {
		for _, a := range addrs {
			if a.IsValid() && slices.ContainsFunc(pools, func(p pool.Pool) bool { return p.Spec.CIDR.Contains(a) }) {
				machines = append(machines, a)
			}
		}
	}
	add(c.Underlays...)
	add(n.Host.allAddrs()...)
	for i := range c.Endpoints {
		if e := &c.Endpoints[i]; e.Node != n.Name {
			add(e.Underlay.V4, e.Underlay.V6, e.Private.V4, e.Private.V6, e.Internal.V4, e.Internal.V6)
		}
	}
	for _, o := range c.Services {
		if o.CIDR.IsSingleIP() {
			add(o.CIDR.Addr())
		}
	}
	slices.SortFunc(machines, netip.Addr.Compare)
	return slices.Compact(machines)
}

// machinesIn returns the part of [Needs.Machines] that lies in cidr.
func (needs Needs) machinesIn(cidr netip.Prefix) []netip.Addr {
	first, _ := slices.BinarySearchFunc(needs.Machines, cidr.Addr(), netip.Addr.Compare)
	end := first
	for end < len(needs.Machines) && cidr.Contains(needs.Machines[end]) {
		end++
	}
	return needs.Machines[first:end]
}

// splitRoute returns the prefixes that the routes to dst get. A route that covers the address of a machine
// would send the tunnel's own packets into the tunnel (case T53), so such a route is split around the address.
// The ranges of Services split no route: kube-proxy translates their addresses before a packet leaves, and
// pods may run in them.
func (p *planner) splitRoute(dst netip.Prefix) []netip.Prefix {
	machines := p.needs.machinesIn(dst)
	if len(machines) == 0 {
		return []netip.Prefix{dst}
	}
	gaps := singleIPPrefixes(machines)
	for _, subnet := range p.node.Host.Subnets {
		if subnet.Bits() >= dst.Bits() { // the host's route beats the whole block, and must beat its parts too
			gaps = append(gaps, subnet)
		}
	}
	return subtractPrefixes(dst, gaps)
}

// splitBlackhole returns the prefixes that the blackholes for dst get. They leave out machines, and also Services,
// because the host cannot connect to an address without a route. The parts of a split blackhole could be
// more specific than the route of a network or bridge of the host, so they leave those out too.
func (p *planner) splitBlackhole(dst netip.Prefix) []netip.Prefix {
	gaps := singleIPPrefixes(p.needs.machinesIn(dst))
	for _, o := range p.cluster.Services {
		if o.CIDR.Overlaps(dst) {
			gaps = append(gaps, o.CIDR)
		}
	}
	if len(gaps) == 0 {
		return []netip.Prefix{dst}
	}
	return subtractPrefixes(dst, append(gaps, p.node.Host.Subnets...))
}

func singleIPPrefixes(addrs []netip.Addr) (prefixes []netip.Prefix) {
	for _, a := range addrs {
		prefixes = append(prefixes, singleIPPrefix(a))
	}
	return prefixes
}

// subtractPrefixes returns the addresses of whole that are in no gap, as few sorted prefixes.
func subtractPrefixes(whole netip.Prefix, gaps []netip.Prefix) []netip.Prefix {
	var b netipx.IPSetBuilder
	b.AddPrefix(whole)
	for _, gap := range gaps {
		b.RemovePrefix(gap.Masked())
	}
	set, _ := b.IPSet() // only an invalid prefix is an error, and it is left out
	return set.Prefixes()
}

// mergePrefixes returns the addresses of the prefixes, as few sorted prefixes.
func mergePrefixes(prefixes []netip.Prefix) []netip.Prefix {
	var b netipx.IPSetBuilder
	for _, prefix := range prefixes {
		b.AddPrefix(prefix)
	}
	set, _ := b.IPSet() // only an invalid prefix is an error, and it is left out
	return set.Prefixes()
}
