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

// Home is the name of the virtual owner of the Services' blocks.
const Home = "load-balancer"

// stock has the blocks at the time of a decision: addresses that have cooled down are free.
type stock struct {
	blocks       []block.Block
	reservations []pool.Reservation
	slots        map[netip.Addr]block.Slot
	released     Released
	// byHandle has the allocated addresses of each Service and group.
	byHandle map[block.HandleID][]netip.Addr
	// byName also has the released addresses, and those of earlier Services, see nameOf.
	byName     map[block.Owner][]netip.Addr
	nextChange time.Time         // see Plan.NextChange
	queues     map[string]*queue // by pool, made on first use
}

func newStock(s State) *stock {
	k := &stock{
		reservations: append(slices.Clip(s.Reservations), pool.SuccessorGateways(s.Pools)),
		slots:        map[netip.Addr]block.Slot{}, byHandle: map[block.HandleID][]netip.Addr{}, queues: map[string]*queue{},
		released: releasedIn(s), byName: map[block.Owner][]netip.Addr{},
	}
	for a, slot := range k.released {
		k.byName[nameOf(slot.Active)] = append(k.byName[nameOf(slot.Active)], a)
	}
	for _, e := range s.Blocks {
		b, _ := e.Value.Collect(s.Now, s.Cooldown)
		k.blocks = append(k.blocks, b)
		if at, ok := b.NextFree(s.Cooldown); ok {
			k.expectChange(at)
		}
		for a, slot := range b.All() {
			k.slots[a] = slot
			if ours(slot) {
				k.byHandle[slot.Handle] = append(k.byHandle[slot.Handle], a)
				k.byName[nameOf(slot.Active)] = append(k.byName[nameOf(slot.Active)], a)
			}
		}
	}
	return k
}

// expectChange notes a time at which a pass may decide differently, although no object has changed.
func (k *stock) expectChange(at time.Time) {
	if k.nextChange.IsZero() || at.Before(k.nextChange) {
		k.nextChange = at
	}
}

// ours reports whether this package has planned the allocation. All others are left alone (INV-2).
func ours(s block.Slot) bool { return s.OfService() && ipam.IsServiceHandle(s.Handle) }

// closed returns why the block of a gives no address.
func (k *stock) closed(a netip.Addr) error {
	if i := slices.IndexFunc(k.blocks, func(b block.Block) bool { return b.Contains(a) }); i >= 0 {
		return k.blocks[i].CanAllocate()
	}
	return nil
}

// queue has the free addresses of a pool in the order of their assignment: block by block, and in a block
// the longest free first (INV-5). It grows by a new block only when it runs out (INV-16).
type queue struct {
	pool         pool.Pool
	unassignable pool.Unassignable
	blocks       []netip.Prefix
	addrs        []netip.Addr
}

func (k *stock) queue(p pool.Pool) *queue {
	if q, ok := k.queues[p.Name]; ok {
		return q
	}
	q := &queue{pool: p, unassignable: pool.NewUnassignable(p, k.reservations)}
	for _, b := range k.blocks {
		q.add(b)
	}
	k.queues[p.Name] = q
	return q
}

func (q *queue) add(b block.Block) {
	q.blocks = append(q.blocks, b.CIDR)
	if q.pool.HasBlock(b.CIDR) && b.CanAllocate() == nil {
		q.addrs = append(q.addrs, slices.DeleteFunc(slices.Collect(b.Free()), q.unassignable.Contains)...)
	}
}

// grow adds a block that does not exist yet, and reports whether the pool had one.
func (q *queue) grow() bool {
	for cidr := range pool.Walk(q.pool, Home, q.blocks, q.unassignable) {
		if b, err := block.New(cidr, block.Affinity{}, 0, time.Time{}); err == nil {
			q.add(b)
			return true
		}
	}
	return false
}

// free yields the addresses that are not taken. A taken address leaves the queue for good.
func (q *queue) free(taken func(netip.Addr) bool) iter.Seq[netip.Addr] {
	return func(yield func(netip.Addr) bool) {
		for i := 0; i < len(q.addrs) || q.grow(); {
			switch a := q.addrs[i]; {
			case taken(a):
				q.addrs = slices.Delete(q.addrs, i, i+1)
			case yield(a):
				i++
			default:
				return
			}
		}
	}
}
