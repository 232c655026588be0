// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"net/netip"
	"slices"
	"time"

	"go4.org/netipx"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// BlockEntry is a block as it is stored.
type BlockEntry = datastore.Entry[netip.Prefix, block.Block]

// Index is a [State] that takes single changes of Services, intents and blocks, and decides only about what
// they touch. A change of anything else needs a new Index. An Index is not safe for concurrent use.
type Index struct {
	// base has the blocks that overlap territory, in order. It has no Services and no intents.
	base      State
	territory Territory

	services  map[string]*record // by UID
	intents   map[block.HandleID]*record
	slots     map[netip.Addr]*record // the addresses that are allocated to an owner, or remembered for one
	linked    map[link][]*record
	outsiders map[string]*Service // by UID

	touched map[link]bool // where the next decision begins
	// awaited has the Services whose next version is yet to be put, each with the start of the wait.
	awaited map[*record]time.Time

	counts map[Reason]int // see Plan.Services
	// waiting has the Services that lack an address. Those in restoring come from a backup, and whether they
	// wait for their blocks depends on all other Services (see mayLackBlocks).
	waiting, restoring map[*record]bool
	mayBeFreed         bool      // an address may have become available since the last decision
	nextChange         time.Time // see Plan.NextChange; it may be too early
}

// NewIndex returns an Index of s, and the result of [Decide] for s.
func NewIndex(s State) (*Index, Plan) {
	p, outcomes := newDecision(s, newInventory(s)).decide()
	x := &Index{
		base: s, territory: territoryOf(s), nextChange: p.NextChange,
		services: map[string]*record{}, intents: map[block.HandleID]*record{}, slots: map[netip.Addr]*record{}, linked: map[link][]*record{},
		touched: map[link]bool{}, awaited: map[*record]time.Time{}, outsiders: map[string]*Service{},
		counts: map[Reason]int{}, waiting: map[*record]bool{}, restoring: map[*record]bool{},
	}
	x.base.Services, x.base.Intents, x.base.Blocks, x.base.Released = nil, nil, nil, p.Released
	for _, e := range s.Blocks {
		if x.territory.Overlaps(e.Key) {
			x.base.Blocks = append(x.base.Blocks, e)
		}
	}
	slices.SortFunc(x.base.Blocks, func(a, b BlockEntry) int { return a.Key.Compare(b.Key) })
	for _, e := range x.base.Blocks {
		for a, slot := range e.Value.All() {
			x.linkSlot(a, slot)
		}
	}
	for a := range p.Released {
		x.linkSlot(a, x.Slot(a))
	}
	for _, in := range s.Intents {
		x.PutIntent(in)
	}
	for _, service := range s.Services {
		x.PutService(service.UID, service)
	}
	x.touched, x.mayBeFreed = map[link]bool{}, false
	x.noteResult(p, outcomes, s.Now)
	return x, p
}

// Territory is the set of addresses whose blocks an Index has. Where pods use other ranges of a pool, it leaves
// their many blocks out. It is immutable.
type Territory struct{ addrs, pools *netipx.IPSet }

// territoryOf returns the ranges for Services, the blocks with an address of a Service, and the other addresses of
// their pools that a Service shows or asks for.
func territoryOf(s State) Territory {
	var addrs, ofPools netipx.IPSetBuilder
	for _, e := range s.Blocks {
		if HasServiceAddress(e.Value) {
			addrs.AddPrefix(e.Key)
			for _, p := range pools(s.Pools).containing(e.Key.Addr()) {
				ofPools.AddPrefix(p.Spec.CIDR)
			}
		}
	}
	for _, p := range s.Pools {
		if ForServices(p) {
			ofPools.AddPrefix(p.Spec.CIDR)
			addRangesForServices(&addrs, p)
		}
	}
	// A builder fails only for an invalid prefix or range, which it leaves out.
	var t Territory
	t.pools, _ = ofPools.IPSet()
	t.addrs, _ = addrs.IPSet()
	for _, service := range s.Services {
		for _, a := range slices.Concat(service.Shown, requestedBy(service, s.Pools)) {
			if t.lacks(a) {
				addrs.Add(a)
			}
		}
	}
	t.addrs, _ = addrs.IPSet()
	return t
}

// Overlaps reports whether the block cidr belongs into the Index.
func (t Territory) Overlaps(cidr netip.Prefix) bool { return t.addrs.OverlapsPrefix(cidr) }

// lacks reports whether a [State] would have the block of a, and the Index may not.
func (t Territory) lacks(a netip.Addr) bool { return t.pools.Contains(a) && !t.addrs.Contains(a) }

// Territory returns the addresses whose blocks have to be put.
func (x *Index) Territory() Territory { return x.territory }

// Service returns the Service with this UID, or nil.
func (x *Index) Service(uid string) *Service {
	if r := x.services[uid]; r != nil {
		return r.service
	}
	return nil
}

// PutService replaces the Service with this UID, or removes it if s is nil. It returns false if a decision about s
// needs a block outside the territory, and so a new Index.
func (x *Index) PutService(uid string, s *Service) (ok bool) {
	before := x.services[uid]
	var after *record
	if s != nil {
		if before != nil && before.service.Version == s.Version {
			return true
		}
		after = serviceRecord(s, requestedBy(s, x.base.Pools))
	}
	if before != nil {
		x.forgetOutcome(before)
		delete(x.awaited, before)
	}
	if x.outsiders[uid] != nil || x.base.isOutsider(s) {
		x.WakeWaiting() // their conditions name outsiders
	}
	if delete(x.outsiders, uid); x.base.isOutsider(s) {
		x.outsiders[uid] = s
	}
	replaceRecord(x, x.services, uid, after)
	return s == nil || !slices.ContainsFunc(slices.Concat(s.Shown, after.requested), x.territory.lacks)
}

// Await holds back every decision that involves s, until another version of s is put. The caller knows that there
// is one, because its write of the status has succeeded or has met a conflict.
func (x *Index) Await(s *Service, since time.Time) {
	if r := x.services[s.UID]; r != nil && r.service == s {
		x.awaited[r] = since
	}
}

// AwaitsSince returns the start of the longest wait for a Service, or the zero Time.
func (x *Index) AwaitsSince() (first time.Time) {
	for _, since := range x.awaited {
		first = chooseEarlier(first, since)
	}
	return first
}

// Intent returns the intent of an owner. Its Rev is "" if it does not exist.
func (x *Index) Intent(h block.HandleID) Intent {
	if r := x.intents[h]; r != nil {
		return *r.intent
	}
	return Intent{Key: h}
}

// PutIntent replaces an intent, or removes it if its Rev is "".
func (x *Index) PutIntent(in Intent) {
	var after *record
	if in.Rev != "" && ipam.IsServiceHandle(in.Key) {
		after = intentRecord(in)
	}
	replaceRecord(x, x.intents, in.Key, after)
}

// Block returns a block. Its Rev is "" if it does not exist.
func (x *Index) Block(cidr netip.Prefix) BlockEntry {
	if i, exists := x.searchBlock(cidr); exists {
		return x.base.Blocks[i]
	}
	return BlockEntry{Key: cidr}
}

func (x *Index) searchBlock(cidr netip.Prefix) (i int, exists bool) {
	return slices.BinarySearchFunc(x.base.Blocks, cidr, func(e BlockEntry, cidr netip.Prefix) int { return e.Key.Compare(cidr) })
}

// BlockOf returns the block that contains a. Its Rev is "" if there is none.
func (x *Index) BlockOf(a netip.Addr) BlockEntry {
	for bits, size := a.BitLen(), 1; size <= block.MaxSize; bits, size = bits-1, 2*size {
		if e := x.Block(netip.PrefixFrom(a, bits).Masked()); e.Rev != "" {
			return e
		}
	}
	return BlockEntry{}
}

// Slot returns the slot of a as it is stored, even if its cooldown has ended.
func (x *Index) Slot(a netip.Addr) block.Slot {
	slot, _ := x.BlockOf(a).Value.Slot(a)
	return slot
}

// PutBlock replaces a block, or removes it if its Rev is "".
func (x *Index) PutBlock(e BlockEntry) {
	before := x.Block(e.Key).Value
	i, existed := x.searchBlock(e.Key)
	exists := e.Rev != ""
	switch {
	case existed && exists:
		x.base.Blocks[i] = e
	case existed:
		x.base.Blocks = slices.Delete(x.base.Blocks, i, i+1)
	case exists:
		x.base.Blocks = slices.Insert(x.base.Blocks, i, e)
	default:
		return
	}
	if existed != exists || before.CanAllocate() != nil || e.Value.CanAllocate() != nil {
		x.mayBeFreed = true
	}
	for ordinal := range max(before.Size(), e.Value.Size()) {
		a := block.AddrAt(e.Key, ordinal)
		was, _ := before.Slot(a)
		slot, _ := e.Value.Slot(a)
		if slot == was {
			continue
		}
		if slot.State == block.Free {
			x.mayBeFreed = true
		} else {
			x.base.Released.note(a, slot)
		}
		if slot.State == block.Cooling {
			x.nextChange = chooseEarlier(x.nextChange, slot.FreeAt(x.base.Cooldown))
		}
		x.touched[linkOf(a)] = true
		x.linkSlot(a, slot)
	}
}

// HaveSameServiceSlots reports whether two versions of a block allocate the same addresses to Services, each with
// the same identity (INV-8).
func HaveSameServiceSlots(x, y block.Block) bool {
	isSubset := func(part, whole block.Block) bool {
		for a, slot := range part.All() {
			if other, _ := whole.Slot(a); isServiceSlot(slot) && (other.Handle != slot.Handle || other.Seq != slot.Seq) {
				return false
			}
		}
		return true
	}
	return isSubset(x, y) && isSubset(y, x)
}

// linkSlot links a to the owner that it is allocated to, or else remembered for. slot is the slot of a.
func (x *Index) linkSlot(a netip.Addr, slot block.Slot) {
	var after *record
	if last, isRemembered := x.base.Released[a]; isServiceSlot(slot) {
		after = slotRecord(a, slot)
	} else if isRemembered {
		after = slotRecord(a, last)
	}
	replaceRecord(x, x.slots, a, after)
}

// WakeWaiting makes the next decision include all Services that lack an address.
func (x *Index) WakeWaiting() { x.mayBeFreed = true }

// chooseEarlier returns the earlier of two times. The zero Time stands for never.
func chooseEarlier(x, y time.Time) time.Time {
	if x.IsZero() || (!y.IsZero() && y.Before(x)) {
		return y
	}
	return x
}
