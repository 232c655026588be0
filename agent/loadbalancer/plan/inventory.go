// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"iter"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// Home is the name in the virtual affinity of the Services' blocks, which belong to no node. In a pool that also
// serves pods, Services and nodes borrow addresses from each other's blocks.
const Home = "load-balancer"

// inventory has the blocks at the time of a decision: addresses that have cooled down are free.
type inventory struct {
	blocks       []block.Block
	reservations []pool.Reservation
	slots        map[netip.Addr]block.Slot
	released     Released
	// byHandle has the allocated addresses of each Service and group.
	byHandle map[block.HandleID][]netip.Addr
	// byName also has the released addresses, and those of earlier Services, see withoutUID.
	byName     map[block.Owner][]netip.Addr
	nextChange time.Time             // see Plan.NextChange
	queues     map[string]*freeQueue // by describePart, made on first use
}

// newInventory indexes the slots of all blocks by address, by handle and by the owner's name.
func newInventory(s State) *inventory {
	k := &inventory{
		reservations: append(slices.Clip(s.Reservations), pool.SuccessorGateways(s.Pools)),
		slots:        map[netip.Addr]block.Slot{}, byHandle: map[block.HandleID][]netip.Addr{}, queues: map[string]*freeQueue{},
		released: releasedIn(s), byName: map[block.Owner][]netip.Addr{},
	}
	for a, slot := range k.released {
		k.byName[withoutUID(slot.Active)] = append(k.byName[withoutUID(slot.Active)], a)
	}
	for _, e := range s.Blocks {
		b, _ := e.Value.Collect(s.Now, s.Cooldown)
		k.blocks = append(k.blocks, b)
		if at, ok := b.NextFree(s.Cooldown); ok {
			k.expectChange(at)
		}
		for a, slot := range b.All() {
			k.slots[a] = slot
			if isServiceSlot(slot) {
				k.byHandle[slot.Handle] = append(k.byHandle[slot.Handle], a)
				k.byName[withoutUID(slot.Active)] = append(k.byName[withoutUID(slot.Active)], a)
			}
		}
	}
	return k
}

// expectChange notes a time at which a pass may decide differently, although no object has changed.
func (k *inventory) expectChange(at time.Time) {
	if k.nextChange.IsZero() || at.Before(k.nextChange) {
		k.nextChange = at
	}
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
	if i := slices.IndexFunc(k.blocks, func(b block.Block) bool { return b.Contains(a) }); i >= 0 {
		return k.blocks[i].CanAllocate()
	}
	return nil
}

// freeQueue has the free addresses of a pool or range in the order of their assignment: block by block, and in a
// block the longest free first (INV-5). It grows by a new block only when it runs out (INV-16).
type freeQueue struct {
	pool         pool.Pool
	unassignable pool.Unassignable
	blocks       []netip.Prefix
	addrs        []netip.Addr
}

func (k *inventory) queueOf(p pool.Pool) *freeQueue {
	key := describePart(p)
	if q, ok := k.queues[key]; ok {
		return q
	}
	q := &freeQueue{pool: p, unassignable: pool.NewUnassignable(p, k.reservations)}
	for _, b := range k.blocks {
		q.addBlock(b)
	}
	k.queues[key] = q
	return q
}

func (q *freeQueue) addBlock(b block.Block) {
	q.blocks = append(q.blocks, b.CIDR)
	if q.pool.HasBlock(b.CIDR) && b.CanAllocate() == nil {
		q.addrs = append(q.addrs, slices.DeleteFunc(slices.Collect(b.Free()), q.unassignable.Contains)...)
	}
}

// addNewBlock adds the addresses of the pool's next unused block to the queue, without storing the block. It
// returns false if the pool has no block left.
func (q *freeQueue) addNewBlock() bool {
	for cidr := range pool.Walk(q.pool, Home, q.blocks, q.unassignable) {
		if b, err := block.New(cidr, block.Affinity{}, 0, time.Time{}); err == nil {
			q.addBlock(b)
			return true
		}
	}
	return false
}

// freeAddresses yields the addresses that are not taken, and adds a new block when the queue runs out. It
// removes taken addresses from the queue for good.
func (q *freeQueue) freeAddresses(taken func(netip.Addr) bool) iter.Seq[netip.Addr] {
	return func(yield func(netip.Addr) bool) {
		for i := 0; i < len(q.addrs) || q.addNewBlock(); {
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
