// SPDX-License-Identifier: Apache-2.0

package block

import (
	"fmt"
	"net/netip"
	"time"
)

// HostReserved counts the ordinals that a host keeps for itself at both ends of each of its blocks
// (Windows: network, gateway, broadcast). The zero value is none.
type HostReserved struct{ StartOfBlock, EndOfBlock int }

// IsZero reports whether nothing is reserved.
func (h HostReserved) IsZero() bool { return h == HostReserved{} }

// Validate returns an error if h is not possible.
func (h HostReserved) Validate() error {
	if min(h.StartOfBlock, h.EndOfBlock) < 0 || max(h.StartOfBlock, h.EndOfBlock, h.StartOfBlock+h.EndOfBlock) >= MaxSize {
		return fmt.Errorf("%d ordinals reserved at the start and %d at the end of each block: want 0 or more, below %d in all",
			h.StartOfBlock, h.EndOfBlock, MaxSize)
	}
	return nil
}

// hasOrdinal reports whether h reserves an ordinal of a block of n.
func (h HostReserved) hasOrdinal(ordinal, n int) bool {
	return ordinal < h.StartOfBlock || ordinal >= n-h.EndOfBlock
}

// Reserve allocates the ordinals that h names to the owner of r. Those that the owner has already stay as
// they are, so reserving again changes nothing. missing counts the ordinals that it cannot get, because they
// are allocated, or cooling down after another owner.
func (b Block) Reserve(h HostReserved, r Request) (next Block, missing int) {
	r.Type = WindowsReserved
	for i := range b.slots {
		if !h.hasOrdinal(i, len(b.slots)) || b.isReservedFor(i, r) {
			continue
		}
		taken, _, err := b.Assign(b.Addr(i), r)
		if err != nil {
			missing++
			continue
		}
		b = taken
	}
	return b, missing
}

func (b Block) isReservedFor(ordinal int, r Request) bool {
	s := b.slots[ordinal]
	return s != nil && s.State == Allocated && s.Type == r.Type && s.Handle == r.Handle && s.Active == r.Owner
}

// releaseHostReserved releases the ordinals that a host kept for itself or for other machines: they start cooling. An
// ordinal with an unreadable record stays allocated (INV-2).
func (b Block) releaseHostReserved(now time.Time) Block {
	next, _ := b.ReleaseWhere(func(_ netip.Addr, s Slot) bool { return s.Type.lifecycle() == endsWithBlock }, now)
	return next
}
