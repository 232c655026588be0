// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// A restore from a backup creates Services with new UIDs and without a status. It brings Services, blocks and
// pools back one by one, while passes run. So a Service finds its addresses by its name, in one of three places:
// in a slot that is still allocated to the earlier UID, in a cooling slot, or in the leader's memory of slots
// that have cooled down. A Service that comes before its block or its pool waits for them.

const (
	// rememberFor is how long a leader remembers the last owner of a released address.
	rememberFor = 24 * time.Hour
	// restoreWait is the longest time from its creation for which a Service waits for its block or its pool.
	restoreWait = 5 * time.Minute
)

// RestoredLabel is the label that Velero sets on each object that it restores.
const RestoredLabel = "velero.io/restore-name"

// Released has the last record of each address that a Service or a sharing group has released lately.
type Released map[netip.Addr]block.Slot

// releasedIn returns s.Released, brought up to date with the blocks.
func releasedIn(s State) Released {
	released := Released{}
	maps.Copy(released, s.Released)
	for _, e := range s.Blocks {
		for a, slot := range e.Value.All() {
			released.note(a, slot)
		}
	}
	maps.DeleteFunc(released, func(_ netip.Addr, slot block.Slot) bool { return s.Now.Sub(slot.Released) > rememberFor })
	return released
}

// note brings r up to date with the slot of a, which is not free.
func (r Released) note(a netip.Addr, slot block.Slot) {
	delete(r, a)
	if slot.State == block.Cooling && ipam.IsServiceHandle(slot.LastHandle) {
		r[a] = slot
	}
}

// withoutUID returns the part of an owner that a restore leaves unchanged.
func withoutUID(o block.Owner) block.Owner {
	o.ServiceUID = ""
	return o
}

// lastRecord returns the slot of a, or the remembered one if a is free.
func (k *inventory) lastRecord(a netip.Addr) block.Slot { return cmp.Or(k.slots[a], k.released[a]) }

// recordedFor returns the addresses that were last recorded under the name of o. The allocated ones come first,
// then the released ones, the most recently released first.
func (k *inventory) recordedFor(o *owner) []netip.Addr {
	isAllocated := func(a netip.Addr) bool { return k.slots[a].State == block.Allocated }
	allocated := slices.DeleteFunc(slices.Clone(k.byName[withoutUID(o.Owner)]), func(a netip.Addr) bool { return !isAllocated(a) })
	released := slices.DeleteFunc(slices.Clone(k.byName[withoutUID(o.Owner)]), isAllocated)
	slices.SortFunc(released, func(x, y netip.Addr) int {
		return cmp.Or(k.released[y].Released.Compare(k.released[x].Released), x.Compare(y))
	})
	return append(allocated, released...)
}

// predecessorAt returns the handle of o's predecessor if a was last recorded for it, and otherwise "". A
// predecessor is a Service with the name of o and another UID, as after a restore. It is certainly deleted,
// because names are unique and the Services were read after the blocks.
func (k *inventory) predecessorAt(o *owner, a netip.Addr) block.HandleID {
	slot := k.lastRecord(a)
	if !slices.Contains(k.byName[withoutUID(o.Owner)], a) || slot.Active == o.Owner {
		return ""
	}
	return cmp.Or(slot.Handle, slot.LastHandle)
}

// waitForRestore returns why a new Service must wait for its pool or its block to be restored from a backup, or
// the zero Condition. Without the wait it would get another address than before, and a block that is created now
// would keep the backup's block out.
func (d *decision) waitForRestore(m *member) Condition {
	if len(m.Shown) > 0 || !m.isNew(d.Now) {
		return Condition{}
	}
	for _, f := range m.Families {
		recorded := slices.DeleteFunc(d.recordedFor(m.owner), func(a netip.Addr) bool { return pool.FamilyOf(a) != f })
		switch {
		case m.owner.current[f].IsValid(): // its sharing group has an address already
		case len(recorded) > 0 && d.lacksPool(recorded[0]):
			return Restoring.because("the Service had %s, whose IP pool is missing or not active; restore the pool, or wait: "+
				"the Service gets another address %.0f minutes after its creation", recorded[0], restoreWait.Minutes())
		case len(recorded) == 0 && m.Restored && d.mayLackBlocks(m, f):
			return Restoring.because("the Service was restored from a backup, and no IPAMBlock records its %s address; restore the IPAMBlocks, "+
				"or remove the label %s, or wait: the Service gets a new address %.0f minutes after its creation", f, RestoredLabel, restoreWait.Minutes())
		}
	}
	return Condition{}
}

func (s *Service) isNew(now time.Time) bool { return now.Before(s.Created.Add(restoreWait)) }

// lacksPool reports whether a lies in a block whose pool has yet to be created or activated.
func (d *decision) lacksPool(a netip.Addr) bool {
	isDecided := func(p pool.Pool) bool { return p.Status.Allocatable || p.Spec.Disabled || p.Deleting }
	return d.blockOf(a) != nil && !slices.ContainsFunc(d.pools.containing(a), isDecided)
}

// mayLackBlocks reports whether the blocks of the pools for m may still be missing because a restore is under
// way. If a Service from outside the restore shows an address of these pools, their blocks exist already.
func (d *decision) mayLackBlocks(m *member, f pool.Family) bool {
	from, _ := d.eligiblePools(m, f)
	isInPools := func(a netip.Addr) bool { return len(from.containing(a)) > 0 }
	provesBlocksExist := func(s *Service) bool {
		isBeingRestored := s.Restored && s.isNew(d.Now)
		return !isBeingRestored && slices.ContainsFunc(s.Shown, isInPools)
	}
	return len(from) > 0 && !d.hasService(provesBlocksExist)
}
