// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// DecideStatus decides the status of every pool, and returns the pools in the order given. It does not change its
// arguments. blocks has every CIDR with a block or an affinity. A pending affinity counts, because its block
// is about to be created. The decision depends on nothing else. Deciding again on the result gives the same
// reasons, though a message may name another of several pools that are in the way.
//
// The first of these that holds is the reason:
//
//	Terminating        deletion has been asked for
//	CIDROverlap        a pool that goes first has (part of) the range
//	Invalid            the spec does not validate
//	BlockSizeConflict  blocks of another size are in the range (case C8)
//	Disabled           spec.disabled
//	OK                 the pool hands out addresses
//
// Overlapping pools go in this order: pools with a granted range that are not being deleted, pools
// being deleted, other pools. Of equals the older pool goes first, then the order is by name. A
// pool keeps its range while it is disabled, or refused for another reason than the overlap. The
// successor of a pool ([Pool.SuccessorOf]) is activated beside it, and [Select] passes it over until
// the other is being deleted. So at every moment one of the two hands out addresses.
//
// DecideStatus sets the finalizer with OK, and for the disabled successor of a pool that has it. It never removes it.
// [Reconcile] removes it when a deleted pool has no block and no affinity left.
func DecideStatus(pools []Pool, blocks []netip.Prefix) []Pool {
	winner := overlapWinners(pools, Pool.SuccessorOf)
	out := slices.Clone(pools)
	for i := range out {
		p := &out[i]
		if p.CheckFeatures() != nil {
			continue // only a version that knows the feature can judge the pool
		}
		s := Status{Finalizer: p.Status.Finalizer, ObservedGeneration: p.Generation}
		s.Reason, s.Message = activationReason(*p, winner[i], blocks)
		s.Allocatable = s.Reason == ReasonOK
		inheritsBlocks := func(whole Pool) bool { return whole.Status.Finalizer && p.SuccessorOf(whole) }
		s.Finalizer = s.Finalizer || s.Allocatable || (s.Reason == ReasonDisabled && slices.ContainsFunc(pools, inheritsBlocks))
		p.Status = s
	}
	return out
}

// Range is a block or an affinity: its CIDR and the pool that it names.
type Range struct {
	Pool string
	CIDR netip.Prefix
}

// Reconcile is [DecideStatus], and takes the finalizer off a pool that is being deleted once no block and no
// affinity belongs to it ([OfBlock]). A pool with successors stays until no block or affinity names it, so
// a split is complete when the pool is gone.
func Reconcile(pools []Pool, ranges []Range) []Pool {
	used := make([]bool, len(pools))
	for _, r := range ranges {
		if i := beforeSuccession(pools, r.Pool, r.CIDR); i >= 0 {
			used[i] = true
		}
	}
	out := DecideStatus(pools, distinctCIDRs(ranges))
	for i := range out {
		if out[i].Deleting && !used[i] && out[i].CheckFeatures() == nil {
			out[i].Status.Finalizer = false
		}
	}
	return out
}

// distinctCIDRs returns the CIDRs of ranges, so that a block and its affinity count once.
func distinctCIDRs(ranges []Range) []netip.Prefix {
	cidrs := make([]netip.Prefix, len(ranges))
	for i, r := range ranges {
		cidrs[i] = r.CIDR
	}
	slices.SortFunc(cidrs, netip.Prefix.Compare)
	return slices.Compact(cidrs)
}

// activationReason returns the reason and the message of the status of p. winner is the overlapping pool that
// goes first, or nil.
func activationReason(p Pool, winner *Pool, blocks []netip.Prefix) (reason, message string) {
	if p.Deleting {
		return ReasonTerminating, "the pool is being deleted"
	}
	if winner != nil && winner.Deleting {
		return ReasonCIDROverlap, fmt.Sprintf("%v overlaps pool %s (%v), which is being deleted; this pool becomes active when that one is gone", p.Spec.CIDR, winner.Name, winner.Spec.CIDR)
	}
	if winner != nil {
		return ReasonCIDROverlap, explainOverlap(p, *winner)
	}
	if err := p.Validate(); err != nil {
		return ReasonInvalid, strings.ReplaceAll(err.Error(), "\n", "; ")
	}
	if other, n := findOtherSize(p, blocks); n > 0 {
		return ReasonBlockSizeConflict, explainOtherSize(p, other, n)
	}
	if p.Spec.Disabled {
		return ReasonDisabled, "spec.disabled is set"
	}
	return ReasonOK, "the pool hands out addresses"
}

// explainOverlap advises the operator of p, which overlaps an active pool.
func explainOverlap(p, winner Pool) string {
	uses := ""
	if slices.Equal(p.Spec.AllowedUses, []Use{UseLoadBalancer}) {
		uses = ", allowedUses: [LoadBalancer]"
	}
	toShare := fmt.Sprintf("To share a subnet, delete this pool, and give %s spec.ranges: [{name: %s, addresses: [FIRST-LAST]%s}, …]. "+
		"On isolated networks, set spec.addressSpace", winner.Name, p.Name, uses)
	bringsPods := p.Spec.Allows(UseWorkload) && !winner.Spec.Allows(UseWorkload) // It could take over, but nobody means that as a rename.
	switch verdict := JudgeRename(winner, p, Evidence{}).Verdict; {
	case verdict == NoHeir:
		return fmt.Sprintf("%v overlaps pool %s (%v), which goes first. %s", p.Spec.CIDR, winner.Name, winner.Spec.CIDR, toShare)
	case verdict == HeirServesNoPods, bringsPods:
		return fmt.Sprintf("pool %s has the same CIDR. %s", winner.Name, toShare)
	case verdict == HeirHasOtherBlockSize:
		return fmt.Sprintf("pool %s has the same CIDR. To rename it, set spec.blockSize to %d. %s", winner.Name, winner.Spec.BlockSize, toShare)
	}
	return fmt.Sprintf("pool %[1]s has the same CIDR. To finish a rename, delete %[1]s as in docs/pools.md#rename-a-pool. %s", winner.Name, toShare)
}

// explainOtherSize describes the result of findOtherSize.
func explainOtherSize(p Pool, first netip.Prefix, n int) string {
	return fmt.Sprintf("block %v has another size than spec.blockSize %d (blocks of other sizes: %d); set spec.blockSize to %d, or release them",
		first, p.Spec.BlockSize, n, first.Bits())
}

// findOtherSize returns the first block, by address, that reaches into p and is not
// of its size, and how many there are.
func findOtherSize(p Pool, blocks []netip.Prefix) (first netip.Prefix, n int) {
	for _, b := range blocks {
		if b.Bits() == p.Spec.BlockSize || !b.Overlaps(p.Spec.CIDR) {
			continue
		}
		if n == 0 || b.Compare(first) < 0 {
			first = b
		}
		n++
	}
	return first, n
}

// overlapWinners returns for each pool the overlapping pool that goes first, or nil. [DecideStatus] and [Select]
// both use it. It visits the pools in the order of their precedence, and a pool gets its range unless an
// earlier pool holds a part of it. mayShare, unless nil, reports whether two overlapping pools may both
// have their range.
func overlapWinners(pools []Pool, mayShare func(p, holder Pool) bool) []*Pool {
	winner := make([]*Pool, len(pools))
	for _, rivals := range groupOverlapping(pools) {
		slices.SortFunc(rivals, byPrecedence(pools))
		var holders []*Pool
		for _, i := range rivals {
			p := &pools[i]
			rival := slices.IndexFunc(holders, func(h *Pool) bool {
				return h.Spec.CIDR.Overlaps(p.Spec.CIDR) && (mayShare == nil || !mayShare(*p, *h))
			})
			if rival >= 0 {
				winner[i] = holders[rival]
			}
			// A pool being deleted keeps its range from later pools even if it lost, because its
			// addresses may still be in use.
			if rival < 0 || p.Deleting {
				holders = append(holders, p)
			}
		}
	}
	return winner
}

// groupOverlapping returns the indexes of the pools that overlap another one. Each group is a pool and all that lie in it.
func groupOverlapping(pools []Pool) (groups [][]int) {
	order := sortIndexes(pools, func(i, j int) int {
		a, b := &pools[i].Spec, &pools[j].Spec
		return cmp.Or(cmp.Compare(a.AddressSpace, b.AddressSpace), a.CIDR.Compare(b.CIDR))
	})
	for len(order) > 0 {
		widest, n := &pools[order[0]].Spec, 1
		for n < len(order) && pools[order[n]].Spec.AddressSpace == widest.AddressSpace && pools[order[n]].Spec.CIDR.Overlaps(widest.CIDR) {
			n++
		}
		if n > 1 {
			groups = append(groups, order[:n])
		}
		order = order[n:]
	}
	return groups
}

func sortIndexes(pools []Pool, compare func(i, j int) int) []int {
	order := make([]int, len(pools))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, compare)
	return order
}

// byPrecedence compares indexes of pools, by the order in which overlapping ones get their ranges.
func byPrecedence(pools []Pool) func(i, j int) int {
	return func(i, j int) int {
		a, b := &pools[i], &pools[j]
		return cmp.Or(cmp.Compare(precedence(*a), precedence(*b)), a.Created.Compare(b.Created), cmp.Compare(a.Name, b.Name))
	}
}

// precedence ranks pools that overlap; lower goes first.
func precedence(p Pool) int {
	switch {
	case p.Deleting:
		return 2
	case hasGrantedRange(p.Status):
		return 1
	}
	return 3
}

// hasGrantedRange reports whether activation has given the pool its range, so that it goes before overlapping
// pools. The pool keeps the range while it is disabled, invalid or has blocks of another size. The
// generation does not matter, because a new CIDR is an [Edit] until activation accepts it.
func hasGrantedRange(s Status) bool {
	if !s.Finalizer {
		return false
	}
	switch s.Reason {
	case ReasonInvalid, ReasonBlockSizeConflict, ReasonDisabled:
		return true
	}
	return s.Allocatable
}
