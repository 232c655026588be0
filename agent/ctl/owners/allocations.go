// SPDX-License-Identifier: Apache-2.0

package owners

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

// place is one record of an address; an address may be in several blocks.
type place struct {
	space string
	block netip.Prefix
	addr  netip.Addr
}

// FindAllocations returns the allocations that match, sorted so that those of an owner.Unit follow each other. An
// allocation that cannot be read matches nothing. The type gc.Leak only locates an allocation here; it need
// not be leaked.
func FindAllocations(s snapshot.Snapshot, match func(gc.Leak) bool) []gc.Leak {
	var out []gc.Leak
	for _, b := range s.Blocks {
		for addr, slot := range b.All() {
			l := gc.Leak{Addr: addr, Block: b.CIDR, BlockUID: b.UID, Slot: slot}
			if slot.State == block.Allocated && !slot.Unknown() && match(l) {
				out = append(out, l)
			}
		}
	}
	slices.SortStableFunc(out, func(x, y gc.Leak) int {
		a, b := owner.UnitOf(x.Slot), owner.UnitOf(y.Slot)
		return cmp.Or(cmp.Compare(a.Handle, b.Handle), cmp.Compare(a.IfName, b.IfName), cmp.Compare(x.Slot.Active.Pod, y.Slot.Active.Pod))
	})
	return out
}

// HoldersOf returns the holders of the allocations.
func HoldersOf(of []gc.Leak) []owner.Holder {
	out := make([]owner.Holder, 0, len(of))
	for _, l := range of {
		out = append(out, gc.HoldersOf(l.Addr, l.Slot)...)
	}
	return out
}

// HoldersAt returns the holders of the allocated addresses among places.
func HoldersAt(places []snapshot.Place) []owner.Holder {
	var out []owner.Holder
	for _, at := range places {
		if at.Slot.State == block.Allocated {
			out = append(out, gc.HoldersOf(at.Addr, at.Slot)...)
		}
	}
	return out
}
