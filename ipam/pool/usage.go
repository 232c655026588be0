// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"math/big"
	"math/bits"
	"net/netip"
)

// Usage counts the addresses of a CIDR. Each address is counted in exactly one of
// the last four, so Capacity is their sum.
type Usage struct {
	Capacity  *big.Int
	Allocated *big.Int
	Cooling   *big.Int
	Reserved  *big.Int // unassignable, and neither allocated nor cooling
	Available *big.Int // automatic assignment can still hand them out
}

// UsageOf counts the addresses of within, which is a pool or one of its blocks. u
// has the unassignable addresses of the pool. Addresses outside within do not
// count, and repeated ones count once. An address in both lists counts as
// allocated. So does a reserved address that is in use, because it was assigned
// before the reservation or by name.
func UsageOf(within netip.Prefix, u Unassignable, allocated, cooling []netip.Addr) Usage {
	t := NewTally(within, u)
	for _, a := range allocated {
		t.Allocated(a)
	}
	for _, a := range cooling {
		t.Cooling(a)
	}
	return t.Usage()
}

// Tally counts addresses one by one. It is the only code that counts the addresses in use
// (INV-13): show, metrics, a pool's status and [UsageOf] use it. An address that is added
// twice, because it is in two blocks, counts once. 64 neighbours share a record, so that a
// million addresses need little memory. It is not safe for concurrent use.
type Tally struct {
	within       netip.Prefix
	unassignable Unassignable
	seen         map[u128]*neighbours // by the first address of the record
	at           u128                 // the first address of last
	last         *neighbours          // the record that was used last, because addresses mostly come in order
}

// neighbours has two bitmaps for the 64 addresses that differ only in their last six bits.
type neighbours struct{ allocated, cooling uint64 }

// NewTally returns an empty tally for within, a pool or one of its blocks. u has the
// unassignable addresses of the pool.
func NewTally(within netip.Prefix, u Unassignable) Tally {
	return Tally{within: within, unassignable: u, seen: map[u128]*neighbours{}}
}

// Allocated counts an address in use. One outside the CIDR does not count.
func (t *Tally) Allocated(a netip.Addr) {
	if t.within.Contains(a) {
		n, bit := t.recordOf(a)
		n.allocated |= bit
	}
}

// Cooling counts an address that cools down. An address outside the CIDR does not count, and an
// address that is also in use counts as allocated.
func (t *Tally) Cooling(a netip.Addr) {
	if t.within.Contains(a) {
		n, bit := t.recordOf(a)
		n.cooling |= bit
	}
}

// recordOf returns the bitmaps of the 64 addresses around a, which it creates if needed, and the bit that
// stands for a.
func (t *Tally) recordOf(a netip.Addr) (*neighbours, uint64) {
	n := numberOf(a)
	first := u128{n.hi, n.lo &^ 63}
	if t.last == nil || first != t.at {
		t.at, t.last = first, t.seen[first]
		if t.last == nil {
			t.last = new(neighbours)
			t.seen[first] = t.last
		}
	}
	return t.last, 1 << (n.lo & 63)
}

// UsageIn returns the figures of one range, as far as it lies in the CIDR.
func (t *Tally) UsageIn(r AddressRange) Usage {
	ranges := []AddressRange{r}
	outside := Unassignable{pool: t.within}.Within(ranges)
	part := NewTally(t.within, t.unassignable.Within(ranges))
	for first, n := range t.seen {
		inside := ^outside.bitmapAt(first)
		part.seen[first] = &neighbours{n.allocated & inside, n.cooling & inside}
	}
	u := part.Usage()
	numOutside := outside.Count(t.within)
	u.Capacity.Sub(u.Capacity, numOutside)
	u.Reserved.Sub(u.Reserved, numOutside)
	return u
}

// Usage returns the figures of the CIDR.
func (t *Tally) Usage() Usage {
	if !t.within.IsValid() {
		return Usage{new(big.Int), new(big.Int), new(big.Int), new(big.Int), new(big.Int)}
	}
	var allocated, cooling int
	var reservedInUse int // these count as allocated or cooling, and not as reserved
	for first, n := range t.seen {
		allocated += bits.OnesCount64(n.allocated)
		cooling += bits.OnesCount64(n.cooling &^ n.allocated)
		reservedInUse += bits.OnesCount64((n.allocated | n.cooling) & t.unassignable.bitmapAt(first))
	}
	u := Usage{
		Capacity:  spanOf(t.within).size(),
		Allocated: big.NewInt(int64(allocated)),
		Cooling:   big.NewInt(int64(cooling)),
		Reserved:  t.unassignable.Count(t.within),
	}
	u.Reserved.Sub(u.Reserved, big.NewInt(int64(reservedInUse)))
	u.Available = new(big.Int).Sub(u.Capacity, u.Allocated)
	u.Available.Sub(u.Available, u.Cooling)
	u.Available.Sub(u.Available, u.Reserved)
	return u
}
