// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/pool"
)

// changedPools shows a pool with a change when it is read by itself, and without the change in lists.
type changedPools struct {
	datastore.Table[string, pool.Pool]
	change func(*pool.Pool) // nil: the pool is gone
}

func (c changedPools) Get(ctx context.Context, name string) (poolEntry, error) {
	if c.change == nil {
		return poolEntry{}, datastore.ErrNotFound
	}
	e, err := c.Table.Get(ctx, name)
	c.change(&e.Value)
	return e, err
}

// The pool has changed since the request listed it, so its range may have blocks of another size by now. The
// request must not begin to use a block that no confirmed affinity ties to the pool (INV-1).
func TestChangedPoolGivesNoAddress(t *testing.T) {
	const second = "10.0.0.4/30"
	o := pod("node-a", "u1", "c1")
	automatic, static := request(o, 1, 0), with(request(o, 0, 0), "10.0.0.5")
	ofNodeB := func(a datastore.Affinity) func(*world) {
		return func(w *world) {
			w.putBlock(second, block.Host("node-b"))
			w.putAffinity("node-b", second, a)
		}
	}
	homeless := func(w *world) { w.putBlock(second, block.Affinity{}) }
	for name, tt := range map[string]struct {
		limit   int // of blocks; with 1 the node has to borrow
		prepare func(*world)
		request AttachRequest
	}{
		"a new block":                   {2, func(*world) {}, automatic},
		"a new block, static":           {2, func(*world) {}, static},
		"a new block without a home":    {1, func(*world) {}, static},
		"a block without a home":        {1, homeless, automatic},
		"a block without a home, named": {1, homeless, static},
		"a pending affinity":            {1, ofNodeB(datastore.Affinity{State: datastore.Pending, Pool: "v4"}), automatic},
		"the affinity of a later block": {1, ofNodeB(datastore.Affinity{State: datastore.Confirmed, Pool: "v4", BlockSeq: 1 << 62}), automatic},
	} {
		for what, change := range map[string]func(*pool.Pool){
			"gone":        nil,
			"replaced":    func(p *pool.Pool) { p.UID = "other" },
			"edited":      func(p *pool.Pool) { p.Generation++ },
			"deleted":     func(p *pool.Pool) { p.Deleting = true },
			"deactivated": func(p *pool.Pool) { p.Status.Allocatable = false },
			"narrowed": func(p *pool.Pool) {
				p.Edit = &pool.Edit{Spec: p.Spec, Reason: pool.ReasonChecking}
				p.Edit.Spec.CIDR = netip.MustParsePrefix("10.0.0.0/30")
			},
		} {
			t.Run(name+", "+what, func(t *testing.T) {
				w := newWorld(t)
				w.pool("v4", "10.0.0.0/29", size(30))
				w.config(func(c *datastore.Config) { c.MaxBlocksPerHost = tt.limit })
				w.mustGet(w.c, with(request(pod("node-a", "u0", "c0"), 0, 0), "10.0.0.0", "10.0.0.1", "10.0.0.2", "10.0.0.3"))
				tt.prepare(w)
				blocks, s := len(w.blocks()), w.mem.Store()
				s.Pools = changedPools{s.Pools, change}
				if got, err := w.attach(New(s, Options{Clock: w.clock}), tt.request); err == nil {
					t.Errorf("got %v", got)
				}
				if _, has := w.affinity("node-a", second); has || len(w.blocks()) != blocks {
					t.Errorf("the node has an affinity: %t; %d blocks exist, want %d", has, len(w.blocks()), blocks)
				}
				w.mustGet(w.c, tt.request)
				w.verify()
			})
		}
	}
}

// The pending affinity is released after the request has read the pool. Nothing has protected the pool since, so
// the request must read it again before it takes an address (INV-1, INV-6).
func TestAffinityIsReleasedDuringAnAcquisition(t *testing.T) {
	const cidr = "10.0.0.0/30"
	remove := func(w *world) { w.removeAffinity("node-a", netip.MustParsePrefix(cidr)) }
	for name, release := range map[string]func(*world){
		"deleted": remove,
		"being deleted": func(w *world) {
			w.putAffinity("node-a", cidr, datastore.Affinity{State: datastore.PendingDeletion, Pool: "v4"})
		},
		"created again": func(w *world) {
			remove(w)
			w.putAffinity("node-a", cidr, datastore.Affinity{State: datastore.Pending, Pool: "v4", PendingSince: epoch})
		},
	} {
		for poolState, want := range map[string]error{"unchanged": nil, "resized": ErrNoPool} {
			t.Run(name+", the pool is "+poolState, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := smallWorld(t)
					c := w.interrupted(memstore.Create, "blocks", func() {
						release(w)
						if want != nil {
							w.editPool("v4", func(s *pool.Spec) { s.BlockSize, s.Disabled = 31, true })
						}
					})
					_, err := w.attach(c, request(pod("node-a", "u1", "c1"), 1, 0))
					if hasHome := !w.block(cidr).Affinity.IsZero(); !errors.Is(err, want) || hasHome != (want == nil) {
						t.Errorf("got %v, want %v; the block has a home: %t", err, want, hasHome)
					}
					w.verify()
					w.claims()
				})
			})
		}
	}
}

// The block is no longer the one that the request has read, and the request must not take from it (INV-1, INV-6).
func TestBlockChangesBeforeTheWrite(t *testing.T) {
	for name, change := range map[string]func(*world){
		"it is replaced, and has not the size of its pool": func(w *world) {
			w.recreateBlocks()
			w.editPool("v4", func(s *pool.Spec) { s.BlockSize = 31 })
		},
		"another node has it": func(w *world) { w.mustAttach(pod("node-b", "u2", "c2"), 1, 0) },
	} {
		for kind, r := range newAddressRequests() {
			t.Run(name+", "+kind, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := smallWorld(t)
					w.config(func(c *datastore.Config) { c.StrictAffinity = true })
					leave(w, "node-a", 1)
					if got, err := w.attach(w.interrupted(memstore.Update, "blocks", func() { change(w) }), r); err == nil {
						t.Errorf("got %v", got)
					}
					w.verify()
				})
			})
		}
	}
}

// An address in use must be recorded although its block or its pool changes during the call (INV-1).
func TestBookingFollowsAChange(t *testing.T) {
	for _, tt := range []struct {
		before memstore.Verb
		change func(*world)
	}{
		{memstore.Get, func(w *world) { w.editPool("v4", func(s *pool.Spec) { s.NATOutgoing = !s.NATOutgoing }) }},
		{memstore.Update, (*world).loseBlocks},
		{memstore.Update, func(w *world) {
			w.loseBlocks()
			w.putBlock("10.0.0.0/30", block.Affinity{})
		}},
	} {
		w, o := smallWorld(t), pod("node-a", "u1", "c1")
		c := w.interrupted(tt.before, "blocks", func() { tt.change(w) })
		w.create(nil, c.Book(t.Context(), pool.Node{Name: o.Node}, []Booking{inUse("10.0.0.1", o)})[0])
		w.ledger[o.Attachment()] = []netip.Addr{addrOf("10.0.0.1")}
		w.verify()
		if home := w.block("10.0.0.0/30").Affinity; home != block.Host(o.Node) {
			t.Errorf("the address is in a block that the node has not acquired: its home is %q", home)
		}
	}
}

// A record in a block that is being deleted would vanish with the block, and its address be given again (INV-1).
func TestBlockThatIsBeingDeletedGetsNoRecord(t *testing.T) {
	for _, node := range []string{"node-a", "node-b"} {
		for _, hasHome := range []bool{true, false} {
			w, o, marked := smallWorld(t), pod(node, "u1", "c1"), true
			w.mustAttach(pod("node-a", "u0", "c0"), 1, 0)
			if !hasHome {
				w.releaseAffinity("node-a", "10.0.0.0/30")
			}
			c, _ := w.allocation(node, &marked)
			for name, err := range map[string]error{
				"automatic": errorOf(w.attach(c, request(o, 1, 0))),
				"static":    errorOf(w.attach(c, with(request(o, 0, 0), "10.0.0.2"))),
				"booking":   c.Book(t.Context(), pool.Node{Name: node}, []Booking{inUse("10.0.0.2", o)})[0],
			} {
				if err == nil || errors.Is(err, errHeld) {
					t.Errorf("%s on %s, the block has a home: %t: %v; want a refusal without a write", name, node, hasHome, err)
				}
			}
		}
	}
}

// resizedWorld has an active pool with blocks of two addresses. It also has a block of four addresses from an
// earlier pool, which names node-a and has no affinity.
func resizedWorld(t *testing.T) *world {
	w := newWorld(t)
	w.activateLater()
	w.pool("v4", "10.0.0.0/29", size(31))
	w.reconcile()
	w.putBlock("10.0.0.0/30", block.Host("node-a"))
	return w
}

// The creation of a block has arrived after its pool was replaced. Other blocks overlap it, so it must give no
// address to its home or to a borrower (INV-1).
func TestBlockOfAnotherSizeGivesNoAddress(t *testing.T) {
	for _, node := range []string{"node-a", "node-b"} {
		w := resizedWorld(t)
		w.mustAttach(pod("node-c", "u0", "c0"), 8, 0)
		if got, err := w.attach(w.c, request(pod(node, "u1", "c1"), 1, 0)); !errors.Is(err, ErrExhausted) {
			t.Errorf("%s gets %v, %v", node, got, err)
		}
		w.create(nil, w.c.RepairHostAffinities(t.Context(), "node-a"))
		if _, has := w.affinity("node-a", "10.0.0.0/30"); has || !w.block("10.0.0.0/30").Affinity.IsZero() {
			t.Errorf("after an ADD on %s, node-a still has the block", node)
		}
	}
}

// A sandbox has an address in a block of another size. No ADD may return it while another block can contain the
// same address (INV-1).
func TestAddressInABlockOfAnotherSizeIsNotReused(t *testing.T) {
	for name, tt := range map[string]struct {
		container string
		prepare   func(*world)
	}{
		"the pool is active": {"c1", func(*world) {}},
		"a new sandbox":      {"c2", func(*world) {}},
		"a block overlaps": {"c1", func(w *world) {
			w.putBlock("10.0.0.0/31", block.Affinity{})
			w.disable("v4", true)
			w.reconcile()
		}},
		"an affinity overlaps": {"c1", func(w *world) {
			w.putAffinity("node-b", "10.0.0.0/31", datastore.Affinity{State: datastore.Pending, Pool: "v4"})
			w.disable("v4", true)
			w.reconcile()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			w := resizedWorld(t)
			e := w.blocks()[0]
			e.Value, _ = e.Value.Allocate(block.Request{N: 1, Type: block.Workload, Handle: "net.c1", Owner: pod("node-a", "u1", "c1"), Now: epoch})
			w.create(w.mem.Store().Blocks.Update(t.Context(), e))
			tt.prepare(w)
			if got, err := w.c.Attach(t.Context(), request(pod("node-a", "u1", tt.container), 1, 0)); err == nil && got.V4[0].Block == e.Key {
				t.Errorf("got %s of block %s", got.V4[0].Addr, e.Key)
			}
		})
	}
}

// An address in use is recorded even in a pool that is not active. Its new block must not overlap a block that
// exists, or one that another pool may create (INV-1).
func TestBookingCreatesNoOverlappingBlock(t *testing.T) {
	for name, tt := range map[string]struct {
		prepare func(*world)
		want    error
	}{
		"a block": {func(w *world) { w.putBlock("10.0.0.0/31", block.Affinity{}) }, ErrNoPool},
		"an affinity": {func(w *world) {
			w.putAffinity("node-b", "10.0.0.0/31", datastore.Affinity{State: datastore.Pending, Pool: "v4"})
		}, ErrNoPool},
		"a pool with smaller blocks": {func(w *world) { w.pool("z", "10.0.0.0/31", size(31)) }, ErrNoPool},
		"a pool with equal blocks":   {func(w *world) { w.pool("z", "10.0.0.0/29", size(30)) }, nil},
		"a pool elsewhere":           {func(w *world) { w.pool("z", "10.1.0.0/31", size(31)) }, nil},
		"a block from before an edit": {func(w *world) {
			w.editPool("v4", func(s *pool.Spec) { s.BlockSize = 31 })
			w.reconcile()
			w.putBlock("10.0.0.0/31", block.Affinity{})
			w.editPool("v4", func(s *pool.Spec) { s.BlockSize = 30 })
		}, ErrNoPool},
	} {
		for _, mayAcquire := range []bool{true, false} {
			w := newWorld(t)
			w.activateLater()
			w.pool("v4", "10.0.0.0/30", size(30))
			w.config(func(c *datastore.Config) { c.StrictAffinity, c.AutoAllocateBlocks = true, mayAcquire })
			tt.prepare(w)
			before := len(w.blocks())
			err := w.c.Book(t.Context(), pool.Node{Name: "node-a"}, []Booking{inUse("10.0.0.3", pod("node-a", "u1", "c1"))})[0]
			if isCreated := len(w.blocks()) > before; !errors.Is(err, tt.want) || isCreated != (tt.want == nil) {
				t.Errorf("%s, autoAllocateBlocks %t: %v, want %v; the block was created: %t", name, mayAcquire, err, tt.want, isCreated)
			}
		}
	}
}

// A node acquires its block again before each call of the release. The block must keep its address and a confirmed
// affinity, which alone keeps the pool from being replaced (INV-2, INV-6).
func TestBlockIsAcquiredAgainDuringItsRelease(t *testing.T) {
	key := datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: netip.MustParsePrefix("10.0.0.0/30")}
	synctest.Test(t, func(t *testing.T) {
		for call, reached := 1, true; reached; call++ {
			w := smallWorld(t)
			leave(w, "node-a", 1)
			c, f := w.process("collector")
			reached = false
			f.Hook(once(func(op memstore.Op) bool { return op.Index == call }, func(context.Context, memstore.Op) {
				reached = true
				w.mustAttach(pod("node-a", "u1", "c1"), 1, 0)
			}))
			if err := c.ReleaseAffinity(t.Context(), key, home.OnlyIfEmpty); err != nil && !errors.Is(err, ErrBlockNotEmpty) {
				t.Errorf("call %d: %v", call, err)
			}
			if reached && w.block("10.0.0.0/30").Affinity != key.Owner {
				t.Errorf("call %d: the block is in use, and has lost its home", call)
			}
			w.verify()
			w.claims()
		}
	})
}

// Only the affinity from before a block went to another node is out of date (INV-6).
func TestAffinityForTheBlockOfAnotherNode(t *testing.T) {
	const cidr = "10.0.0.0/30"
	for seq, stays := range map[uint64]bool{1: false, 1 << 62: true} {
		w := smallWorld(t)
		w.mustAttach(pod("node-b", "u0", "c0"), 1, 0)
		w.mustAttach(pod("node-a", "u1", "c1"), 1, 0)
		w.putAffinity("node-a", cidr, datastore.Affinity{State: datastore.Confirmed, Pool: "v4", BlockSeq: seq})
		w.create(nil, w.c.RepairHostAffinities(t.Context(), "node-a"))
		if _, has := w.affinity("node-a", cidr); has != stays {
			t.Errorf("the affinity with the sequence %d stays: %t", seq, has)
		}
		w.releaseAffinity("node-a", cidr)
		if home := w.block(cidr).Affinity; home != block.Host("node-b") {
			t.Errorf("the release of node-a's affinity leaves the block to %q", home)
		}
	}
}

// A block names the node, and is released before the node has confirmed its affinity. The affinity must not be
// confirmed, or it would stand for a block that the node does not have (INV-6).
func TestRepairReadsTheBlockAgain(t *testing.T) {
	const cidr = "10.0.0.0/30"
	for name, change := range map[string]func(*world){
		"deleted": (*world).loseBlocks,
		"another node has it": func(w *world) {
			w.loseBlocks()
			w.putBlock(cidr, block.Host("node-b"))
		},
		"its pool is resized": func(w *world) { w.editPool("v4", func(s *pool.Spec) { s.BlockSize = 31 }) },
	} {
		w := smallWorld(t)
		w.putBlock(cidr, block.Host("node-a"))
		w.create(nil, w.interrupted(memstore.Create, "affinities", func() { change(w) }).RepairHostAffinities(t.Context(), "node-a"))
		if a, has := w.affinity("node-a", cidr); has {
			t.Errorf("%s: the affinity is %s", name, a.State)
		}
	}
}

// The affinity of a lost block is the only sign that pods may use its addresses, so a new node name inherits it (INV-1).
func TestRenameKeepsTheAffinityOfALostBlock(t *testing.T) {
	w := smallWorld(t)
	w.mustAttach(pod("node-a", "u1", "c1"), 1, 0)
	w.loseBlocks()
	want, _ := w.affinity("node-a", "10.0.0.0/30")
	w.create(w.c.RenameNode(t.Context(), RenameNodeRequest{From: "node-a", To: "node-b"}))
	if got, _ := w.affinity("node-b", "10.0.0.0/30"); got != want {
		t.Errorf("the new name has %+v, want %+v", got, want)
	}

	w.putAffinity("node-b", "10.0.0.0/30", datastore.Affinity{State: datastore.Pending, Pool: "v4", PendingSince: epoch})
	_, err := w.c.RenameNode(t.Context(), RenameNodeRequest{From: "node-b", To: "node-c"})
	if _, has := w.affinity("node-b", "10.0.0.0/30"); err == nil || !has {
		t.Errorf("%v; the affinity of a request that may still create the block stays: %t", err, has)
	}
}

// A new address needs a pool that is active now, because another pool may serve its range instead (INV-1).
func TestNewBookingNeedsAnActivePool(t *testing.T) {
	for name, change := range map[string]func(*world){
		"edited":  func(w *world) { w.editPool("v4", func(s *pool.Spec) { s.BlockSize = 31 }) },
		"deleted": func(w *world) { w.deletePool("v4") },
	} {
		w := newWorld(t)
		w.activateLater()
		w.pool("v4", "10.0.0.0/30", size(30))
		w.reconcile()
		w.mustAttach(pod("node-a", "u0", "c0"), 1, 0)
		change(w) // activation has not seen it yet
		booking := inUse("10.0.0.1", pod("node-a", "u1", "c1"))
		booking.New = true
		if err := w.c.Book(t.Context(), pool.Node{Name: "node-a"}, []Booking{booking})[0]; !errors.Is(err, ErrNoPool) {
			t.Errorf("the pool is %s: %v", name, err)
		}
		w.verify()
	}
}

// The collector may delete an affinity that is abandoned or being deleted at any moment. So it does not protect the
// pool, and a request renews it first (INV-1, INV-6).
func TestOldAffinityIsRenewedBeforeTheBlockIsCreated(t *testing.T) {
	for _, state := range []datastore.AffinityState{datastore.Pending, datastore.PendingDeletion} {
		w := smallWorld(t)
		w.putAffinity("node-a", "10.0.0.0/30", datastore.Affinity{State: state, Pool: "v4", BlockSeq: 7, PendingSince: epoch})
		w.pass(2 * home.PendingLifetime)
		c := w.interrupted(memstore.Create, "blocks", func() {
			if a, _ := w.affinity("node-a", "10.0.0.0/30"); a.State != datastore.Pending || !a.PendingSince.Equal(w.clock.Now()) || a.BlockSeq != 7 {
				t.Errorf("the affinity was %s, and is %+v", state, a)
			}
		})
		w.mustGet(c, request(pod("node-a", "u1", "c1"), 1, 0))
	}
}

// Another node creates the block first, and keeps it (INV-6).
func TestAcquisitionLeavesTheBlockOfAFasterNode(t *testing.T) {
	w := smallWorld(t)
	c := w.interrupted(memstore.Create, "blocks", func() { w.putBlock("10.0.0.0/30", block.Host("node-b")) })
	acquired, _, err := c.ClaimAffinity(t.Context(), pool.Node{Name: "node-a"}, netip.MustParsePrefix("10.0.0.0/30"))
	if _, has := w.affinity("node-a", "10.0.0.0/30"); err != nil || len(acquired) > 0 || has {
		t.Errorf("acquired %v, %v; the node has an affinity: %t", acquired, err, has)
	}
}

// A new block starts above the sequences of an earlier one, whose clock may have been ahead. Otherwise a release
// that was planned for the earlier block could match a new allocation (INV-8, INV-15).
func TestNewBlockStartsAboveEveryAffinity(t *testing.T) {
	const cidr, earlier = "10.0.0.0/30", uint64(1) << 62
	o := pod("node-a", "u1", "c1")
	bookings := []Booking{inUse("10.0.0.1", o)}
	for name, take := range map[string]func(*world) error{
		"a node":         func(w *world) error { return attachRun(with(request(o, 0, 0), "10.0.0.1"))(w, w.c) },
		"a virtual home": func(w *world) error { return w.c.BookVirtual(t.Context(), loadBalancers.Name, bookings)[0] },
		"no home": func(w *world) error {
			w.config(func(c *datastore.Config) { c.StrictAffinity, c.AutoAllocateBlocks = true, false })
			return w.c.Book(t.Context(), pool.Node{Name: o.Node}, bookings)[0]
		},
		"a block that was created late": func(w *world) error {
			w.putBlock(cidr, block.Host(o.Node))
			return w.c.Book(t.Context(), pool.Node{Name: o.Node}, bookings)[0]
		},
	} {
		w := smallWorld(t)
		w.putAffinity("node-b", cidr, datastore.Affinity{State: datastore.Confirmed, Pool: "v4", BlockSeq: earlier})
		w.create(nil, take(w))
		if seq := w.slot(addrOf("10.0.0.1")).Seq; seq <= earlier {
			t.Errorf("%s: the allocation has the sequence %d", name, seq)
		}
	}
}
