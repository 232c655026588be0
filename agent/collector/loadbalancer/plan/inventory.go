// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// Home is the name in the virtual affinity of the Services' blocks, which belong to no node. In a pool that also
// serves pods, Services and nodes borrow addresses from each other's blocks.
const Home = "load-balancer"

// inventory has the blocks at the time of a decision: addresses that have cooled down are free.
type inventory struct {
	blocks       []BlockEntry // as they are stored
	now          time.Time
	cooldown     time.Duration
	reservations []pool.Reservation
	slots        map[netip.Addr]block.Slot
	released     Released
	// byHandle has the allocated addresses of each Service and group.
	byHandle map[block.HandleID][]netip.Addr
	// byName also has the released addresses, and those of earlier Services, see withoutUID.
	byName     map[block.Owner][]netip.Addr
	nextChange time.Time // see Plan.NextChange
	// unassignable, by describePart, and queues are filled by queueOf.
	unassignable map[string]pool.Unassignable
	queues       map[string]*freeQueue
}

// newInventory indexes the slots of all blocks by address, by handle and by the owner's name.
func newInventory(s State) *inventory {
	k := newEmptyInventory(s, releasedIn(s))
	for a, slot := range k.released {
		k.addName(a, slot)
	}
	for _, e := range s.Blocks {
		b, _ := e.Value.Collect(s.Now, s.Cooldown)
		if at, ok := b.NextFree(s.Cooldown); ok {
			k.expectChange(at)
		}
		for a, slot := range b.All() {
			k.addSlot(a, slot)
		}
	}
	return k
}

// newEmptyInventory returns an inventory that knows the blocks of s, and has indexed no slot yet.
func newEmptyInventory(s State, released Released) *inventory {
	return &inventory{
		blocks: s.Blocks, now: s.Now, cooldown: s.Cooldown, reservations: append(slices.Clip(s.Reservations), pool.SuccessorGateways(s.Pools)),
		slots: map[netip.Addr]block.Slot{}, byHandle: map[block.HandleID][]netip.Addr{}, queues: map[string]*freeQueue{},
		released: released, byName: map[block.Owner][]netip.Addr{}, unassignable: map[string]pool.Unassignable{},
	}
}

func (k *inventory) addSlot(a netip.Addr, slot block.Slot) {
	k.slots[a] = slot
	if isServiceSlot(slot) {
		k.byHandle[slot.Handle] = append(k.byHandle[slot.Handle], a)
		k.addName(a, slot)
	}
}

func (k *inventory) addName(a netip.Addr, slot block.Slot) {
	name := withoutUID(slot.Active)
	k.byName[name] = append(k.byName[name], a)
}

// expectChange notes a time at which a pass may decide differently, although no object has changed.
func (k *inventory) expectChange(at time.Time) { k.nextChange = chooseEarlier(k.nextChange, at) }

// blockOf returns the block that contains a, or nil.
func (k *inventory) blockOf(a netip.Addr) *BlockEntry {
	for i := len(k.blocks) - 1; i >= 0; i-- { // of two overlapping blocks the later one has set the slot
		if k.blocks[i].Key.Contains(a) {
			return &k.blocks[i]
		}
	}
	return nil
}

// isServiceSlot reports whether a slot is allocated to a Service or a sharing group by this controller. All other
// allocations are left alone (INV-2).
func isServiceSlot(s block.Slot) bool { return s.OfService() && ipam.IsServiceHandle(s.Handle) }

// HasServiceAddress reports whether a change of b can matter to a plan. Unlike isServiceSlot it also counts
// addresses that cool down, and those that users of the library have assigned.
func HasServiceAddress(b block.Block) bool {
	for _, s := range b.All() {
		if s.Type == block.LoadBalancer {
			return true
		}
	}
	return false
}

// checkBlockOpen returns an error if the block that contains a exists and cannot allocate addresses.
func (k *inventory) checkBlockOpen(a netip.Addr) error {
	if e := k.blockOf(a); e != nil {
		return e.Value.CanAllocate()
	}
	return nil
}

// freeQueue has the free addresses of a pool or range in the order of their assignment: block by block, and in a
// block the longest free first (INV-5). It grows by a new block only when it runs out (INV-16).
type freeQueue struct {
	pool         pool.Pool
	unassignable pool.Unassignable
	inventory    *inventory
	blocksRead   int // the number of the inventory's blocks whose addresses have been added
	newBlocks    []netip.Prefix
	isExhausted  bool // the pool has no unused block left
	addrs        []netip.Addr
}

// queueOf returns the queue of p for r. Requests that may have the same addresses share one.
func (k *inventory) queueOf(p pool.Pool, r permit.Request) *freeQueue {
	part := describePart(p)
	if _, ok := k.unassignable[part]; !ok {
		k.unassignable[part] = pool.NewUnassignable(p, k.reservations)
	}
	skipped := r.Skipped(p, k.unassignable[part])
	key := fmt.Sprint(part, skipped)
	if q, ok := k.queues[key]; ok {
		return q
	}
	q := &freeQueue{pool: p, unassignable: skipped, inventory: k}
	k.queues[key] = q
	return q
}

func (q *freeQueue) addBlock(b block.Block) {
	if q.pool.HasBlock(b.CIDR) && b.CanAllocate() == nil {
		b, _ = b.Collect(q.inventory.now, q.inventory.cooldown)
		q.addrs = append(q.addrs, slices.DeleteFunc(slices.Collect(b.Free()), q.unassignable.Contains)...)
	}
}

// grow adds the addresses of the next block that has any. After the stored blocks that is the pool's next unused
// block, which grow does not store. It returns false if the pool has no block left.
func (q *freeQueue) grow() bool {
	stored := q.inventory.blocks
	for before := len(q.addrs); q.blocksRead < len(stored); {
		q.addBlock(stored[q.blocksRead].Value)
		q.blocksRead++
		if len(q.addrs) > before {
			return true
		}
	}
	if q.isExhausted {
		return false
	}
	taken := slices.Clone(q.newBlocks)
	for i := range stored {
		taken = append(taken, stored[i].Key)
	}
	for cidr := range pool.Walk(q.pool, Home, taken, q.unassignable) {
		if b, err := block.New(cidr, block.Affinity{}, 0, time.Time{}); err == nil {
			q.newBlocks = append(q.newBlocks, cidr)
			q.addBlock(b)
			return true
		}
	}
	q.isExhausted = true
	return false
}

// freeAddresses yields the addresses that are not taken, and adds a new block when the queue runs out. It
// removes taken addresses from the queue for good.
func (q *freeQueue) freeAddresses(taken func(netip.Addr) bool) iter.Seq[netip.Addr] {
	return func(yield func(netip.Addr) bool) {
		for i := 0; i < len(q.addrs) || q.grow(); {
			a := q.addrs[i]
			if taken(a) {
				q.addrs = slices.Delete(q.addrs, i, i+1)
				continue
			}
			if !yield(a) {
				return
			}
			i++
		}
	}
}
