// SPDX-License-Identifier: Apache-2.0

package commit

import (
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam/block"
)

// Change is a stored change of one address: an allocation, a release, or a new owner.
type Change struct {
	Addr netip.Addr
	Pool string
	// Before and After are the records of the address. At least one of them is allocated.
	Before, After block.Slot
}

// changeTracker finds out which addresses a BlockFunc has changed. The BlockFunc runs once for each attempt
// of a compare-and-swap. If an attempt succeeds but its reply is lost, the next attempt has nothing left to do. So
// the result consists of the last attempt's changes, and of those earlier ones that it found in the block.
type changeTracker struct {
	attempted []Change // of all attempts
	result    []Change // valid if the last attempt succeeds
}

// wrap returns a BlockFunc that does what fn does, and tracks it.
func (t *changeTracker) wrap(fn BlockFunc) BlockFunc {
	return func(e BlockEntry) (block.Block, bool, error) {
		t.result = nil
		for _, c := range t.attempted {
			isCounted := slices.ContainsFunc(t.result, func(other Change) bool { return other.Addr == c.Addr })
			if !isCounted && c.isStoredIn(e.Value) {
				t.result = append(t.result, c)
			}
		}
		next, write, err := fn(e)
		if err == nil && write {
			changes := findChanges(e.Value, next)
			t.attempted = append(t.attempted, changes...)
			t.result = append(t.result, changes...)
		}
		return next, write, err
	}
}

// isStoredIn reports whether b has the result of c. The time tells this release from that of another writer.
func (c Change) isStoredIn(b block.Block) bool {
	s, _ := b.Slot(c.Addr)
	isSameTime := s.Released.Sub(c.After.Released).Abs() < time.Millisecond
	return isSameTime && isSameRecord(s, c.After)
}

func isSameRecord(a, b block.Slot) bool {
	return a.State == b.State && a.Seq == b.Seq && a.Active == b.Active && a.Alternate == b.Alternate
}

// findChanges compares two versions of a block. The end of a cooldown is not a change.
func findChanges(before, after block.Block) []Change {
	var changes []Change
	for addr, now := range after.All() {
		was, _ := before.Slot(addr)
		isOrWasAllocated := now.State == block.Allocated || was.State == block.Allocated
		if isOrWasAllocated && !isSameRecord(was, now) {
			changes = append(changes, Change{Addr: addr, Pool: after.Pool, Before: was, After: now})
		}
	}
	for addr, was := range before.All() {
		if _, hasRecord := after.Slot(addr); !hasRecord && was.State == block.Allocated { // released without a cooldown
			changes = append(changes, Change{Addr: addr, Pool: after.Pool, Before: was})
		}
	}
	return changes
}
