// SPDX-License-Identifier: Apache-2.0

package poolstate

import (
	"iter"
	"math/big"
	"net/netip"
	"slices"

	"go4.org/netipx"

	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/ipam/pool"
)

// Run is consecutive free addresses in one range of a pool.
type Run struct {
	netipx.IPRange
	Range string // its name, if it has one
}

// Size returns the number of addresses.
func (r Run) Size() *big.Int {
	size := new(big.Int).SetBytes(r.To().AsSlice())
	size.Sub(size, new(big.Int).SetBytes(r.From().AsSlice()))
	return size.Add(size, big.NewInt(1))
}

// ListFree yields the addresses that [CountAddresses] calls available in the active pool with this index, range by range.
// onlyRange may be the name of a range. The work depends on the number of runs, and not on their size.
func (s Space) ListFree(i int, onlyRange string, findNetworks func(poolName string) fullness.Networks) iter.Seq[Run] {
	return func(yield func(Run) bool) {
		p, unassignable, unused := s.records.Pools[i], s.unassignable[i], s.findUnused(i, findNetworks)
		parts := p.Spec.Ranges
		if len(parts) == 0 {
			parts = []pool.AddressRange{{Addresses: []pool.Interval{pool.Interval(p.Spec.CIDR.String())}}}
		}
		for _, part := range parts {
			if onlyRange != "" && part.Name != onlyRange {
				continue
			}
			var inPart netipx.IPSetBuilder
			for _, interval := range part.Intervals() {
				inPart.AddRange(interval)
			}
			inPart.Intersect(unused)
			set, _ := inPart.IPSet() // an invalid interval adds nothing
			for run := range joinAdjacent(keepAssignable(set.Prefixes(), unassignable)) {
				if !yield(Run{run, part.Name}) {
					return
				}
			}
		}
	}
}

// findUnused returns the addresses of a pool that have no record, and that every pod could use.
func (s Space) findUnused(i int, findNetworks func(poolName string) fullness.Networks) *netipx.IPSet {
	p := s.records.Pools[i]
	var unused netipx.IPSetBuilder
	unused.AddPrefix(p.Spec.CIDR)
	for _, b := range s.records.Blocks {
		if b.CIDR.Overlaps(p.Spec.CIDR) {
			for addr := range b.All() {
				unused.Remove(addr)
			}
		}
	}
	for _, addr := range s.findRemainder(i).ListUnusable(findNetworks) {
		unused.Remove(addr)
	}
	set, _ := unused.IPSet() // an invalid CIDR adds nothing
	return set
}

// keepAssignable yields the parts of the prefixes without an unassignable address, in order. It halves a prefix that has both kinds.
func keepAssignable(prefixes []netip.Prefix, unassignable pool.Unassignable) iter.Seq[netip.Prefix] {
	return func(yield func(netip.Prefix) bool) {
		stack := slices.Clone(prefixes)
		slices.Reverse(stack)
		for len(stack) > 0 {
			next := stack[len(stack)-1]
			stack = stack[:len(stack)-1]
			switch {
			case unassignable.Covers(next):
			case unassignable.Count(next).Sign() > 0:
				lower := netip.PrefixFrom(next.Addr(), next.Bits()+1)
				stack = append(stack, netip.PrefixFrom(netipx.PrefixLastIP(lower).Next(), lower.Bits()), lower)
			case !yield(next):
				return
			}
		}
	}
}

// joinAdjacent yields the longest ranges that the ordered prefixes form.
func joinAdjacent(prefixes iter.Seq[netip.Prefix]) iter.Seq[netipx.IPRange] {
	return func(yield func(netipx.IPRange) bool) {
		var run netipx.IPRange
		for next := range prefixes {
			first := next.Addr()
			if run.To().Next() == first {
				first = run.From()
			} else if run.IsValid() && !yield(run) {
				return
			}
			run = netipx.IPRangeFrom(first, netipx.PrefixLastIP(next))
		}
		if run.IsValid() {
			yield(run)
		}
	}
}
