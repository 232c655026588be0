// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/internal/commit"
)

// The block writes of an ADD get no reply. Whenever they arrive, the sandbox ends up with exactly the addresses
// that the ADD has returned, and after a failure an older sandbox has its address back (INV-2, INV-3, INV-7).
func TestADDWithLostWrites(t *testing.T) {
	older, o := pod("node-a", "u0", "c0"), pod("node-a", "u1", "c1")
	const reply, request, late = memstore.LostReply, memstore.LostRequest, memstore.LateRequest
	for name, tt := range map[string]struct {
		faults    []memstore.Fault // of the first writes
		arrivesAt int              // late requests arrive before this write, or else after the ADD
		readFails bool             // the read after the first write
		want      error
	}{
		"the reply is lost":                     {faults: []memstore.Fault{reply}},
		"the request is late":                   {faults: []memstore.Fault{late}},
		"it arrives during the second attempt":  {faults: []memstore.Fault{late}, arrivesAt: 2},
		"applied, and the next read fails":      {faults: []memstore.Fault{reply}, readFails: true, want: ErrUnknownOutcome},
		"late, and the next read fails":         {faults: []memstore.Fault{late}, readFails: true, want: ErrUnknownOutcome},
		"all attempts are late":                 {faults: []memstore.Fault{late, late, late}, want: ErrUnknownOutcome},
		"the first attempt overtakes the fence": {faults: []memstore.Fault{late, request, request}, arrivesAt: 4, want: ErrUnknownOutcome},
		"the last attempt is applied":           {faults: []memstore.Fault{request, request, reply}, want: ErrUnknownOutcome},
	} {
		for kind, r := range requestsAfter(older, o) {
			t.Run(name+", "+kind, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := smallWorld(t)
					w.mustAttach(older, 1, 0)
					c, f := w.ticking(func(f *memstore.Faults, write int) {
						if write == 1 && tt.readFails {
							f.PlanRead(f.Reads()+1, memstore.ErrUnreachable)
						}
						if write == tt.arrivesAt {
							f.Deliver()
						}
					})
					for i, fault := range tt.faults {
						f.Plan(i+1, fault)
					}
					_, err := w.attach(c, r)
					if !errors.Is(err, tt.want) {
						t.Errorf("got %v, want %v", err, tt.want)
					}
					if err == nil && r.Owner.PodUID == older.PodUID {
						delete(w.ledger, older.Attachment())
					}
					f.Deliver()
					w.verify()
				})
			})
		}
	}
}

// requestsAfter returns the three ways in which an ADD writes a block that the sandbox older uses.
func requestsAfter(older, o block.Owner) map[string]AttachRequest {
	return map[string]AttachRequest{
		"automatic": request(o, 1, 0),
		"static":    with(request(o, 0, 0), "10.0.0.1"),
		"take-over": request(pod(older.Node, older.PodUID, o.ContainerID), 1, 0),
	}
}

// A rival gets the address that a request has planned, and with the same sequence. The request must neither take
// the rival's record for its own write (INV-1), nor release it when it fails (INV-2).
func TestRivalWithTheSamePlan(t *testing.T) {
	for name, change := range map[string]func(*AutoAssignRequest){
		"another handle": func(r *AutoAssignRequest) { r.Handle = "rival" },
		"another owner":  func(r *AutoAssignRequest) { r.Owner.Pod = "rival" },
	} {
		for _, lost := range []int{0, commit.MaxFaults} {
			t.Run(fmt.Sprintf("%s, %d lost writes", name, lost), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					w := smallWorld(t)
					w.mustAttach(pod("node-a", "u0", "c0"), 1, 0)
					r := auto("node-a", "mine", 1, 0)
					rival := r
					change(&rival)
					c, f := w.process("slow")
					for k := 1; k <= lost; k++ {
						f.Plan(k, memstore.LostRequest)
					}
					w.interrupt(f, memstore.Update, "blocks", func() { w.create(w.c.AutoAssign(t.Context(), rival)) })
					got, err := c.AutoAssign(t.Context(), r)
					if (err != nil) != (lost > 0) || (err == nil && got.V4[0].Addr != addrOf("10.0.0.2")) {
						t.Errorf("got %v, %v", addrs(got.All()), err)
					}
					if s := w.slot(addrOf("10.0.0.1")); s.Handle != rival.Handle || s.Active != rival.Owner {
						t.Errorf("the rival's address is %+v", s)
					}
				})
			})
		}
	}
}

// The reply to a write is lost, and its address is released before the request looks again. The request must not
// return that address as its own (INV-1).
func TestReleasedPlanIsNotAdopted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, o := smallWorld(t), pod("node-a", "u1", "c1")
		w.mustAttach(pod("node-a", "u0", "c0"), 1, 0)
		c, f := w.process("slow")
		f.Plan(1, memstore.LostReply)
		w.interrupt(f, memstore.Get, "blocks", func() { w.mustDetach(o) })
		w.mustGet(c, request(o, 1, 0))
		w.verify()
	})
}

// The record changes after a request has written it, and then the request fails. Its rollback must leave the newer
// record alone (INV-2, INV-8).
func TestRollbackLeavesAChangedRecord(t *testing.T) {
	older, o := pod("node-a", "u0", "c0"), pod("node-a", "u1", "c1")
	for name, change := range map[string]func(*world, netip.Addr){
		"the same owner has it again": func(w *world, addr netip.Addr) {
			w.setOwner(addr, block.OwnerUpdate{Alternate: &older})
			w.setOwner(addr, block.OwnerUpdate{Alternate: &block.Owner{}})
		},
		"the block is restored": func(w *world, _ netip.Addr) { w.recreateBlocks() },
	} {
		for kind, r := range requestsAfter(older, o) {
			t.Run(name+", "+kind, func(t *testing.T) {
				w := smallWorld(t)
				w.mustAttach(older, 1, 0)
				var addr netip.Addr
				var want block.Slot
				r.Accept = func(got Assigned) error {
					addr = got.V4[0].Addr
					change(w, addr)
					want = w.slot(addr)
					return errMayNot
				}
				if _, err := w.attach(w.c, r); !errors.Is(err, errMayNot) || w.slot(addr) != want {
					t.Errorf("%v, and the record is %+v; want %+v", err, w.slot(addr), want)
				}
			})
		}
	}
}

// A failed take-over gives the whole record back, or the DEL of the older sandbox would not release it (INV-3).
func TestFailedTakeOverRestoresTheRecord(t *testing.T) {
	w, r := smallWorld(t), inSet("node-a", 1)
	older := r.Owner
	older.ContainerID, older.Keeper = "c0", ""
	addr := w.mustAttach(older, 1, 0)[0]
	want := w.slot(addr)
	r.Num6, r.Abandoned = 0, func() error { return errMayNot }
	_, err := w.attach(w.c, r)
	got := w.slot(addr)
	if want.Seq = got.Seq; !errors.Is(err, errMayNot) || got != want {
		t.Errorf("%v, and the record is %+v; want %+v", err, got, want)
	}
}

// AutoAssign releases the first family if it cannot get the second (INV-3, INV-11).
func TestFailedAutoAssignKeepsNothing(t *testing.T) {
	w := smallWorld(t)
	if _, err := w.c.AutoAssign(t.Context(), auto("node-a", "lb", 1, 1)); !errors.Is(err, ErrNoPool) {
		t.Errorf("got %v, want ErrNoPool", err)
	}
	w.verify()
}

// A write is late, and the next attempt finds nothing to change. It must write all the same, or the late write
// would be applied after the caller was told that nothing has changed (INV-7).
func TestLateWriteIsFenced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := smallWorld(t)
		w.mustAttach(pod("node-a", "u1", "c1"), 1, 0)
		c, f := w.process("slow")
		f.Plan(1, memstore.LateRequest)
		attempts := 0
		w.create(c.store.ChangeBlock(t.Context(), w.blocks()[0].Key, nil, func(e blockEntry) (block.Block, bool, error) {
			if attempts++; attempts > 1 {
				return e.Value, false, nil
			}
			next, _ := e.Value.ReleaseHandle(SandboxHandle("net", "c1"), epoch)
			return next, true, nil
		}))
		f.Deliver()
		w.verify()
	})
}

// After a lost write every failure is ErrUnknownOutcome, because only that makes the caller fence the write (INV-3).
func TestFailureAfterALostWriteIsUnknown(t *testing.T) {
	for name, tt := range map[string]struct {
		exists bool  // the lost write is an update, and not a creation
		later  error // the result of the later writes; nil if the caller gives up before them
	}{
		"the next update is refused":   {true, datastore.Refused(errMayNot)},
		"every update loses its race":  {true, datastore.ErrConflict},
		"the caller gives up":          {true, nil},
		"the next creation is refused": {false, datastore.Refused(errMayNot)},
		"every creation loses a race":  {false, datastore.ErrExists},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, value := smallWorld(t), datastore.Affinity{State: datastore.Pending, Pool: "v4"}
				key := datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: netip.MustParsePrefix("10.0.0.0/30")}
				var hint *affinityEntry
				if tt.exists {
					e, err := w.mem.Store().Affinities.Create(t.Context(), key, value)
					w.create(nil, err)
					hint = &e
				}
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				if tt.later == nil {
					time.AfterFunc(time.Microsecond, cancel) // during the first pause
				}
				c, f := w.process("slow")
				f.Plan(1, memstore.LateRequest)
				f.Hook(func(_ context.Context, op memstore.Op) error {
					if op.Write > 1 {
						return tt.later
					}
					return nil
				})
				_, err := commit.CreateOrUpdate(ctx, c.store.Backoff, c.store.Affinities, key, hint, commit.Constant(value),
					func(e affinityEntry) (datastore.Affinity, bool, error) { return e.Value, true, nil })
				if !errors.Is(err, ErrUnknownOutcome) {
					t.Errorf("got %v", err)
				}
			})
		})
	}
}

// A rollback releases the addresses that are unchanged, although another one of the same write has changed (INV-3).
func TestRollbackReleasesTheRest(t *testing.T) {
	w, other, r := smallWorld(t), pod("node-a", "u2", "c2"), request(pod("node-a", "u1", "c1"), 2, 0)
	r.Accept = func(got Assigned) error {
		w.setOwner(got.V4[1].Addr, block.OwnerUpdate{Active: &other})
		w.ledger[other.Attachment()] = addrs(got.V4[1:])
		return errMayNot
	}
	if _, err := w.attach(w.c, r); !errors.Is(err, errMayNot) {
		t.Errorf("got %v", err)
	}
	w.verify()
}

// SetOwner recognises its own write after a lost reply, and in a repeated call. It returns the sequence that a
// later release has to carry (INV-8).
func TestSetOwnerWithALostReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, next := smallWorld(t), pod("node-a", "u2", "c2")
		addr := w.mustAttach(pod("node-a", "u1", "c1"), 1, 0)[0]
		c, f := w.process("slow")
		f.Plan(1, memstore.LostReply)
		seen := w.slot(addr)
		for range 2 {
			got, err := c.SetOwner(t.Context(), addr, block.OwnerUpdate{Active: &next}, block.OwnerPrecondition{Seq: seen.Seq, Handle: seen.Handle})
			if s := w.slot(addr); err != nil || s.Active != next || got.Seq != s.Seq {
				t.Errorf("got the sequence %d, %v; the record is %+v", got.Seq, err, s)
			}
		}
	})
}

// A change fails in the attempt after its lost write. That write can still arrive, so the caller must be told to
// fence it, and not that the change has failed (INV-3).
func TestLostWriteOutweighsALaterError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := smallWorld(t)
		w.mustAttach(pod("node-a", "u1", "c1"), 1, 0)
		c, f := w.process("slow")
		f.Plan(1, memstore.LateRequest)
		f.Plan(2, memstore.CrashBefore)
		var next error
		_, err := c.store.ChangeBlock(t.Context(), w.blocks()[0].Key, nil, func(e blockEntry) (_ block.Block, _ bool, err error) {
			err, next = next, errMayNot
			return e.Value.Fence(epoch), true, err
		})
		if !errors.Is(err, ErrUnknownOutcome) {
			t.Errorf("got %v", err)
		}
	})
}

// updatedBlocks is a table of blocks that records the entry of its last update.
type updatedBlocks struct {
	datastore.Table[netip.Prefix, block.Block]
	last blockEntry
}

func (u *updatedBlocks) Update(ctx context.Context, e blockEntry) (blockEntry, error) {
	u.last = e
	return u.Table.Update(ctx, e)
}

// The UID and the revision are the preconditions of a write (INV-8). A cluster's store also needs the Origin.
func TestWriteNamesTheObjectThatWasRead(t *testing.T) {
	w := smallWorld(t)
	w.mustAttach(pod("node-a", "u1", "c1"), 1, 0)
	read, table := w.blocks()[0], &updatedBlocks{Table: w.mem.Store().Blocks}
	read.Origin = "labels"
	w.create(commit.CompareAndSwap(t.Context(), w.c.store.Backoff, table, read.Key, &read, func(e blockEntry) (block.Block, bool, error) { return e.Value, true, nil }))
	if got := table.last; got.UID != read.UID || got.Rev != read.Rev || got.Origin != read.Origin {
		t.Errorf("wrote %+v after reading %+v", got, read)
	}
}
