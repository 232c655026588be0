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
func asksForVXLAN(p pool.Pool) bool   { return isOn(p.Spec.VXLANMode) }
func asksForNAT(p pool.Pool) bool     { return p.Spec.NATOutgoing }
func asksForNetwork(p pool.Pool) bool { return asksForVXLAN(p) || asksForNAT(p) }

// Pools are the pools of the pods' network. Disabled pools and pools that are being deleted belong
// to it, because their pods still run.
type Pools []pool.Pool

// PodPools returns the pools of the pods' network, as the node n sees them. The problems name the
// pools whose request is not served.
func (c Cluster) PodPools(n Node) (pools Pools, problems []Problem) {
	occupied := c.occupied(n)
	for _, p := range c.livePools() {
		if slices.Contains(p.Spec.AllowedUses, pool.UseLoadBalancer) { // case T37
			continue
		}
		if isOn(p.Spec.IPIPMode) {
			problems = append(problems, Problemf(PoolRefused, "pool %s asks for IPIP, which this version does not build; set ipipMode to Never, and use vxlanMode", p.Name))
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

// tunnelled returns the pool of a block or an address, if the tunnel carries the pool's packets.
func (ps Pools) tunnelled(cidr netip.Prefix) (*pool.Pool, bool) {
	i := pool.OfBlock(ps, "", cidr)
	if i < 0 || !asksForVXLAN(ps[i]) {
		return nil, false
	}
	return &ps[i], true
}

// NeedTunnel reports whether a pool of the family asks for the tunnel (case T56).
func (ps Pools) NeedTunnel(f pool.Family) bool {
	return slices.ContainsFunc(ps, func(p pool.Pool) bool { return p.Family() == f && asksForVXLAN(p) })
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
