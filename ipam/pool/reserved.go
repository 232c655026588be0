// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"math/big"
	"net/netip"
	"slices"
)

// Unassignable is the set of addresses that automatic assignment never hands out: reserved
// addresses, gateways, and addresses outside the pool's ranges. Allocation, show and metrics share this definition (INV-13). Its size and
// the cost of its methods depend on the number of reservations in the pool, never on the size of
// the pool (INV-16). It is a value and safe for concurrent reads; the zero value is empty.
// [Unassignable.And] adds addresses that a single request cannot have.
type Unassignable struct {
	pool     netip.Prefix
	hostBits uint   // address bits below a block's prefix
	ordinals []u128 // unassignable in each block; distinct, and at most three
	spans    []span
}

// NewUnassignable returns the unassignable addresses of p under the reservations
// rs, which may overlap, nest and reach beyond the pool.
func NewUnassignable(p Pool, rs []Reservation) Unassignable {
	cidr := p.Spec.CIDR.Masked()
	u := Unassignable{pool: cidr}
	if !cidr.IsValid() {
		return u
	}
	u.hostBits = uint(cidr.Addr().BitLen() - p.Spec.BlockSize)
	u.addGateway(p.Spec.Gateway)
	if p.Edit != nil { // nobody may get it while activation looks, or once its last owner has gone
		u.addGateway(p.Edit.Spec.Gateway)
	}
	for _, r := range rs {
		if !r.AppliesTo(p) {
			continue
		}
		for _, c := range r.CIDRs {
			if !c.Overlaps(cidr) {
				continue
			}
			if s, ok := spanOf(c).intersect(spanOf(cidr)); ok {
				u.spans = append(u.spans, s)
			}
		}
		for i := range r.Hosts {
			for _, addr := range r.Hosts[i].Addrs {
				if cidr.Contains(addr) {
					u.spans = append(u.spans, span{numberOf(addr), numberOf(addr)})
				}
			}
		}
	}
	u.spans = mergeSpans(append(u.spans, p.withheldByEdits()...))
	return u.Within(p.Spec.Ranges)
}

// CountReserved counts the addresses of cidr that automatic assignment never hands out: the addresses of
// the reservations, in a pool or not, and what else is unassignable in the pools (INV-13). Each address
// counts once. All pools and reservations must be of one address space.
// With no pools it counts the reservations alone. The result is 0 if cidr is not valid.
func CountReserved(cidr netip.Prefix, pools []Pool, reservations []Reservation) *big.Int {
	cidr = cidr.Masked()
	reservations = append(slices.Clip(reservations), SuccessorGateways(pools))
	countListed := func(within netip.Prefix) *big.Int {
		plain := Pool{Spec: Spec{CIDR: within, BlockSize: within.Bits(), AddressSpace: reservations[0].AddressSpace}}
		return NewUnassignable(plain, reservations).Count(cidr)
	}
	total := countListed(cidr)

	var counted []netip.Prefix
	for _, p := range slices.SortedStableFunc(slices.Values(pools), ByActivation) {
		if slices.ContainsFunc(counted, p.Spec.CIDR.Overlaps) {
			continue // a pool that overlaps an earlier one hands nothing out
		}
		counted = append(counted, p.Spec.CIDR)
		// Inside the pool, its own count replaces that of the reservations.
		total.Add(total, NewUnassignable(p, reservations).Count(cidr))
		total.Sub(total, countListed(p.Spec.CIDR))
	}
	return total
}

func (u *Unassignable) addGateway(g Gateway) {
	if ordinal, ok := g.ordinal(); ok {
		u.addOrdinal(u128{lo: uint64(ordinal)})
	} else if u.pool.Contains(g.Addr) {
		u.spans = append(u.spans, span{numberOf(g.Addr), numberOf(g.Addr)})
	}
}

// addOrdinal makes an ordinal of each block unassignable, if the blocks have this ordinal. Copies
// of u stay unchanged.
func (u *Unassignable) addOrdinal(ordinal u128) {
	fitsInBlock := !lowBits(u.hostBits).less(ordinal)
	if fitsInBlock && !u.hasOrdinalOf(ordinal) {
		u.ordinals = append(slices.Clip(u.ordinals), ordinal)
	}
}

// hasOrdinalOf reports whether the ordinal of the address n is unassignable in each block.
func (u Unassignable) hasOrdinalOf(n u128) bool {
	return slices.Contains(u.ordinals, n.and(lowBits(u.hostBits)))
}

// Contains reports whether a must not be handed out. It is false for addresses
// outside the pool.
func (u Unassignable) Contains(a netip.Addr) bool {
	if !u.pool.Contains(a) {
		return false
	}
	n := numberOf(a)
	if u.hasOrdinalOf(n) {
		return true
	}
	i := findSpan(u.spans, n)
	return i < len(u.spans) && !n.less(u.spans[i].lo)
}

// Count returns how many unassignable addresses of the pool are in within.
func (u Unassignable) Count(within netip.Prefix) *big.Int {
	total := new(big.Int)
	if !within.Overlaps(u.pool) {
		return total
	}
	area, ok := spanOf(within).intersect(spanOf(u.pool))
	if !ok {
		return total
	}
	total.Add(total, u.countOrdinals(area))
	for _, s := range u.spans[findSpan(u.spans, area.lo):] {
		part, ok := s.intersect(area)
		if !ok {
			break
		}
		total.Add(total, part.size())
		total.Sub(total, u.countOrdinals(part)) // they were counted above
	}
	return total
}

// countOrdinals counts the addresses in s that have one of u.ordinals.
func (u Unassignable) countOrdinals(s span) *big.Int {
	n := new(big.Int)
	for _, ordinal := range u.ordinals {
		if blocks, ok := blocksWithin(s, span{ordinal, ordinal}, u.hostBits); ok {
			n.Add(n, blocks.size())
		}
	}
	return n
}

// bitmapAt returns which of the 64 addresses that begin at first are unassignable. Bit i stands for the
// address first+i. first must be a multiple of 64.
func (u Unassignable) bitmapAt(first u128) (mask uint64) {
	window := span{first, first.or(lowBits(6))}
	// An ordinal recurs in each block, so with small blocks it occurs several times among the 64.
	step := uint64(1) << min(u.hostBits, 6)
	for _, ordinal := range u.ordinals {
		for i := ordinal.lo % step; i < 64; i += step {
			if first.add(u128{lo: i}).and(lowBits(u.hostBits)) == ordinal {
				mask |= 1 << i
			}
		}
	}
	for _, s := range u.spans[findSpan(u.spans, first):] {
		part, ok := s.intersect(window)
		if !ok {
			break
		}
		fromStart := ^uint64(0) << (part.lo.lo & 63)
		upToEnd := ^uint64(0) >> (63 - part.hi.lo&63)
		mask |= fromStart & upToEnd
	}
	return mask
}

// Covers reports whether every address of block is unassignable. Nobody needs to acquire such a
// block.
func (u Unassignable) Covers(block netip.Prefix) bool {
	return block.IsValid() && u.Count(block).Cmp(spanOf(block).size()) == 0
}

// blocksWithin returns the numbers of the blocks whose addresses at the given ordinals all lie inside s. A
// block has 2^hostBits addresses, and block 0 begins at the address 0. ok is false if no such block exists.
func blocksWithin(s, ordinals span, hostBits uint) (blocks span, ok bool) {
	lo, hi := s.lo.shr(hostBits), s.hi.shr(hostBits)
	if ordinals.lo.less(s.lo.and(lowBits(hostBits))) { // s begins too late in its first block
		lo = lo.add(one)
	}
	if s.hi.and(lowBits(hostBits)).less(ordinals.hi) { // s ends too early in its last block
		if hi == (u128{}) {
			return span{}, false
		}
		hi = hi.sub(one)
	}
	return span{lo, hi}, !hi.less(lo)
}
