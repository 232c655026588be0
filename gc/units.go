// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"cmp"
	"hash/maphash"
	"slices"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
)

// hashUnit returns the hash of u. A Unit with only a handle is hashed as the text of its handle, so that
// packedSlot.unitHash gets the same value without building the Unit.
func hashUnit(u owner.Unit, seed maphash.Seed) uint64 {
	if u != (owner.Unit{Handle: u.Handle}) {
		return maphash.Comparable(seed, u)
	}
	return maphash.String(seed, string(u.Handle))
}

// planReleases plans the release of leaked addresses. If one address of a Unit is not leaked, none of the
// Unit is released (INV-9).
//
// It counts the leaked addresses of each Unit, then all addresses of those Units, and compares the two. Units
// are identified by a hash, so that no handle has to be built for the millions of packed slots.
func (p *pass) planReleases() {
	seed := maphash.MakeSeed()
	byUnit := map[uint64][]int{} // indexes of p.suspects
	var leakedUnits [][]int
	for i := range p.suspects {
		l := &p.suspects[i]
		switch {
		case l.Verdict != Leaked:
		case l.Reason == owner.OwnerHasAnother && block.IsRebuilt(l.Slot): // the pod's present addresses may have the same handle
			leakedUnits = append(leakedUnits, []int{i})
		default:
			k := hashUnit(owner.UnitOf(l.Slot), seed)
			byUnit[k] = append(byUnit[k], i)
		}
	}
	if len(byUnit)+len(leakedUnits) == 0 {
		return
	}
	members := make(map[uint64]int, len(byUnit))
	p.forEachAllocation(func(h slotInBlock) {
		k := h.unitHash(seed)
		if _, leaked := byUnit[k]; leaked {
			members[k]++
		}
	})
	for k, indexes := range byUnit {
		if members[k] == len(indexes) {
			leakedUnits = append(leakedUnits, indexes)
			continue
		}
		for _, i := range indexes { // also if another handle has the same hash; the next pass uses another seed
			l := &p.suspects[i]
			l.Verdict, l.Reason = Candidate, owner.SiblingIsInUse
			p.markNodesInUse(&l.Slot)
		}
	}
	// Failed releases come last, so that a thousand of them do not stop the others (case D15).
	slices.SortFunc(leakedUnits, func(x, y []int) int {
		a, b := &p.suspects[x[0]], &p.suspects[y[0]]
		return cmp.Or(cmp.Compare(a.tries, b.tries), -cmp.Compare(a.GoneFor, b.GoneFor), a.Addr.Compare(b.Addr))
	})
	for _, indexes := range leakedUnits {
		if len(p.plan.Leaks) > 0 && len(p.plan.Leaks)+len(indexes) > Batch {
			p.plan.Cut = true
			break
		}
		for _, i := range indexes {
			p.plan.Leaks = append(p.plan.Leaks, p.suspects[i])
		}
	}
}

// unitHash returns the hash of the Unit. A packed slot has the handle in two parts.
func (h *packedSlot) unitHash(seed maphash.Seed) uint64 {
	if h.other != nil {
		return hashUnit(owner.UnitOf(*h.other), seed)
	}
	var m maphash.Hash
	m.SetSeed(seed)
	// These writes go to memory and do not fail.
	_, _ = m.WriteString(h.network.Value())
	_ = m.WriteByte('.')
	_, _ = m.WriteString(h.text[h.uid:])
	return m.Sum64()
}
