// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"fmt"
	"net/netip"
	"slices"

	"go4.org/netipx"

	"github.com/allod/allod/ipam/pool"
)

// Refusal returns why p gets neither the tunnel nor the NAT that it asks for, or "". A route to one
// of the pool's blocks would lead the packets for a node or a Service into the tunnel (case T53).
// A reservation does not help, because routes cover whole blocks.
func Refusal(p pool.Pool, occupied []pool.Occupied) string {
	o, found := firstInside(p, occupied)
	if !found || !asksForNetwork(p) {
		return ""
	}
	return fmt.Sprintf("pool %s (%s) contains %s, so it gets no tunnel and no NAT; if that Node or ServiceCIDR is new, delete it, and otherwise use a pool with another range", p.Name, p.Spec.CIDR, o)
}

// firstInside returns the lowest occupied range that overlaps p.
func firstInside(p pool.Pool, occupied []pool.Occupied) (first pool.Occupied, found bool) {
	for _, o := range occupied {
		if !o.Secondary && o.CIDR.Overlaps(p.Spec.CIDR) && (!found || o.CIDR.Compare(first.CIDR) < 0 || o.CIDR == first.CIDR && o.By < first.By) {
			first, found = o, true
		}
	}
	return first, found
}

func isOn(m pool.TunnelMode) bool     { return m == pool.Always || m == pool.CrossSubnet }
func asksForNAT(p pool.Pool) bool     { return p.Spec.NATOutgoing }
func asksForNetwork(p pool.Pool) bool { return isRouted(p) || asksForNAT(p) }
func anyPool(pool.Pool) bool          { return true }

// isRouted reports whether p has a mode, so that Allod writes the routes to its blocks.
func isRouted(p pool.Pool) bool { return isOn(p.Spec.VXLANMode) || isOn(p.Spec.IPIPMode) }

// typeOf returns the tunnel that a routed pool asks for.
func typeOf(p *pool.Pool) Type {
	if isOn(p.Spec.IPIPMode) {
		return Type{IPIP, p.Family()}
	}
	return Type{VXLAN, p.Family()}
}

func isCrossSubnet(p *pool.Pool) bool {
	return p.Spec.VXLANMode == pool.CrossSubnet || p.Spec.IPIPMode == pool.CrossSubnet
}

// Pools are the pools of the pods' network. Disabled pools and pools that are being deleted belong
// to it, because their pods still run.
type Pools []pool.Pool

// podPools returns the pools of the pods' network, as the node n sees them. The problems name the
// pools whose request is not served.
func (c Cluster) podPools(n Node) (pools Pools, problems []Problem) {
	occupied := c.occupied(n)
	for _, p := range c.livePools() {
		if slices.Contains(p.Spec.AllowedUses, pool.UseLoadBalancer) { // case T37
			continue
		}
		if _, found := firstInside(p, occupied); !found {
			pools = append(pools, p)
		} else if why := Refusal(p, occupied); why != "" {
			problems = append(problems, Problem{PoolRefused, why})
		}
	}
	return pools, problems
}

// livePools returns the pools that may have given addresses. The finalizer alone cannot tell:
// "kubectl replace" removes it from a pool in use.
func (c Cluster) livePools() (live []pool.Pool) {
	for i, p := range c.Pools {
		isOfPool := func(a Affinity) bool {
			return a.Key.CIDR.Overlaps(p.Spec.CIDR) && pool.OfBlock(c.Pools, a.Value.Pool, a.Key.CIDR) == i
		}
		granted := p.Status.Finalizer && p.Status.Reason != "" && p.Status.Reason != pool.ReasonCIDROverlap
		if p.Status.Allocatable || granted || slices.ContainsFunc(c.Affinities, isOfPool) {
			live = append(live, p)
		}
	}
	return live
}

// occupied returns the addresses of Services and nodes.
func (c Cluster) occupied(n Node) []pool.Occupied {
	all := slices.Clone(c.Services)
	add := func(node string, underlay Pair) {
		for _, a := range underlay.All() {
			if slices.ContainsFunc(c.Pools, func(p pool.Pool) bool { return p.Spec.CIDR.Contains(a) }) {
				all = append(all, pool.Occupied{CIDR: single(a), By: "node " + node})
			}
		}
	}
	add(n.Name, n.Host.Addrs)
	for _, e := range c.Endpoints {
		if e.Node != n.Name {
			add(e.Node, e.Underlay)
		}
	}
	return all
}

// of returns the pool of a block or an address, or nil.
func (ps Pools) of(cidr netip.Prefix) *pool.Pool {
	if i := pool.OfBlock(ps, "", cidr); i >= 0 {
		return &ps[i]
	}
	return nil
}

func (ps Pools) contain(cidr netip.Prefix) bool { return ps.of(cidr) != nil }

// route reports whether a block or an address is in a routed pool.
func (ps Pools) route(cidr netip.Prefix) bool {
	p := ps.of(cidr)
	return p != nil && isRouted(*p)
}

// ranges returns the addresses of the matching pools of a family, as few sorted prefixes.
func (ps Pools) ranges(f pool.Family, match func(pool.Pool) bool) []netip.Prefix {
	var b netipx.IPSetBuilder
	for _, p := range ps {
		if p.Family() == f && match(p) {
			b.AddPrefix(p.Spec.CIDR)
		}
	}
	set, _ := b.IPSet() // only an invalid prefix is an error, and it is left out
	return set.Prefixes()
}
