// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/ipam/block"
)

// describePool returns the use of the pass's pool number i.
func (p *pass) describePool(i int, isActive bool) PoolUse {
	q := p.pools[i]
	use := PoolUse{Pool: q, Unassignable: p.unassignable[i], Usage: p.tallies[i].Usage(), Blocks: p.blocks[i], OtherMachines: p.otherMachines[q.Name]}
	for _, r := range q.Spec.Ranges {
		use.Ranges = append(use.Ranges, RangeUse{Range: r, Usage: p.tallies[i].UsageIn(r)})
	}
	// The activation of a new or changed pool follows this pass, and its figures are reported after that.
	isDecided := q.Status.Reason != "" && q.Status.ObservedGeneration == q.Generation
	if !isActive && isDecided {
		use.IsInactive, use.Usage = true, fullness.ReserveRest(use.Usage)
		for j, r := range use.Ranges {
			use.Ranges[j].Usage = fullness.ReserveRest(r.Usage)
		}
		return use
	}
	dependsOnRouters := func(r RangeUse) bool { return fullness.DependsOnRouters(q, r.Usage) }
	if fullness.DependsOnRouters(q, use.Usage) || slices.ContainsFunc(use.Ranges, dependsOnRouters) {
		use.Taken = p.listTaken(i, q.Spec.CIDR)
	} else {
		for _, end := range fullness.ListEnds(q) {
			use.Taken = append(use.Taken, p.listTaken(i, netip.PrefixFrom(end, end.BitLen()))...)
		}
	}
	rest := fullness.NewRemainder(q, use.Usage, use.Unassignable, use.Taken)
	use.OnlyBroadcastLeft = rest.HasOnlyBroadcastLeft()
	for j, r := range use.Ranges {
		use.Ranges[j].OnlyBroadcastLeft = rest.In(r.Range, r.Usage).HasOnlyBroadcastLeft()
	}
	return use
}

// listTaken returns the addresses in cidr that are allocated or cooling in the blocks of pool number i, in no particular order.
func (p *pass) listTaken(i int, cidr netip.Prefix) (taken []netip.Addr) {
	for _, r := range p.state.blocks.Items {
		if !r.cidr.Overlaps(cidr) || p.poolOf(r) != i {
			continue
		}
		for _, h := range r.held {
			taken = append(taken, block.AddrAt(r.cidr, int(h.ordinal)))
		}
		for _, c := range r.cooling {
			if c.sinceCooldownEnd(p.storeNow, p.cooldown) < 0 {
				taken = append(taken, block.AddrAt(r.cidr, int(c.ordinal)))
			}
		}
	}
	return slices.DeleteFunc(taken, func(addr netip.Addr) bool { return !cidr.Contains(addr) })
}
