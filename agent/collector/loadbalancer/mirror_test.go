// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// atRest runs a test with a follower that has given the Service "web" the address a0, and has seen all events.
func atRest(t *testing.T, name string, test func(w *world, f *follower)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			w := smallWorld(t)
			w.create("web")
			f := w.follower()
			defer f.stop()
			f.finish()
			test(w, f)
		})
	})
}

// expectNoPartialPass requires that a partial pass fails with want before it writes anything.
func (f *follower) expectNoPartialPass(want error) {
	f.w.t.Helper()
	before := f.writes()
	if _, err := f.PartialPass(f.w.t.Context()); !errors.Is(err, want) || f.writes() > before {
		f.w.t.Fatalf("the partial pass made %d writes and returned %v, want none and %v", f.writes()-before, err, want)
	}
}

var ofPod = ipam.Booking{Handle: "pod", Type: block.Workload}

// brokenWatch is a Cluster whose watch of Services has missed changes.
type brokenWatch struct{ ServiceClient }

func (brokenWatch) TakeChanges() plan.ServiceChanges { return plan.ServiceChanges{IsIncomplete: true} }

// After each of these changes the mirror may take a live IP for leaked, or a used one for free (INV-1, INV-2).
func TestMirrorIsOutdated(t *testing.T) {
	ofOther := block.Owner{Namespace: shop, Service: "other", ServiceUID: "other"}
	booking := ipam.Booking{Handle: ipam.ServiceHandle(ofOther), Type: block.LoadBalancer, Owner: ofOther}
	releaseWeb := func(w *world) {
		_, err := w.client().ReleaseByHandle(w.t.Context(), ipam.ServiceHandle(w.get("web").Owner()), "")
		w.must(err)
	}
	for name, change := range map[string]func(w *world, f *follower){
		"the watch of Services was broken": func(_ *world, f *follower) { f.Client = brokenWatch{f.Client} },
		"a watch of the store has started again": func(w *world, f *follower) {
			for c := range f.Tap(w.mem.Store()).Handles.Watch(w.t.Context()) {
				if c.Kind == datastore.Synced {
					break
				}
			}
			w.book(a1, ofPod) // a later event must not hide the restart
			f.catchUp()
		},
		"a full pass is due": func(*world, *follower) { <-time.After(resync) },
		"a full pass has failed": func(w *world, f *follower) { // it has taken the changes from the watches
			f.faults.PlanRead(f.faults.Reads()+1, memstore.ErrUnreachable)
			_, _ = f.Pass(w.t.Context())
		},
		"another leader has booked an IP":   func(w *world, f *follower) { w.book(a1, booking); f.catchUp() },
		"the same in a new block":           func(w *world, f *follower) { w.book(b0, booking); f.catchUp() },
		"another leader has released an IP": func(w *world, f *follower) { releaseWeb(w); f.catchUp() },
		"a restored store uses a revision again": func(w *world, f *follower) {
			w.book(a1, booking)
			e, err := w.mem.Store().Blocks.Get(w.t.Context(), netip.MustParsePrefix(a0+"/30"))
			w.must(err)
			e.Rev = f.mirror.index.Block(e.Key).Rev
			f.watch.noteBlock(datastore.Change[netip.Prefix, block.Block]{Kind: datastore.Put, Entry: e})
		},
		"an older version of the block comes back": func(w *world, f *follower) {
			ctx, blocks := w.t.Context(), w.mem.Store().Blocks
			backup, err := blocks.Get(ctx, netip.MustParsePrefix(a0+"/30"))
			w.must(err)
			w.create("new")
			f.finish()
			backup.Rev = f.mirror.index.Block(backup.Key).Rev
			_, err = blocks.Update(ctx, backup)
			w.must(err)
			f.catchUp()
		},
		"the block is deleted": func(w *world, f *follower) {
			e, err := w.mem.Store().Blocks.Get(w.t.Context(), netip.MustParsePrefix(a0+"/30"))
			w.must(errors.Join(err, w.mem.Store().Blocks.Delete(w.t.Context(), e)))
			f.catchUp()
		},
		"another leader has written an intent": func(w *world, f *follower) {
			_, err := w.mem.Store().Handles.Create(w.t.Context(), booking.Handle, datastore.Handle{Addrs: []netip.Addr{netip.MustParseAddr(a1)}})
			w.must(err)
			f.catchUp()
		},
		"the intent is deleted": func(w *world, f *follower) {
			e, err := w.mem.Store().Handles.Get(w.t.Context(), ipam.ServiceHandle(w.get("web").Owner()))
			w.must(errors.Join(err, w.mem.Store().Handles.Delete(w.t.Context(), e)))
			f.catchUp()
		},
		"a pool has changed": func(w *world, f *follower) { w.pool("v4", a0+"/30", disabled); f.catchUp() },
		"a node has an IP of the pool": func(w *world, f *follower) {
			r := pool.Reservation{Name: pool.ClusterReservation, CIDRs: []netip.Prefix{netip.MustParsePrefix(a1 + "/32")}}
			_, err := w.mem.Store().Reservations.Create(w.t.Context(), r.Name, r)
			w.must(err)
			f.catchUp()
		},
		"the cooldown has changed unseen": func(w *world, f *follower) {
			config := datastore.ConfigDefaults()
			config.IPCooldown = 10 * time.Minute
			w.must(w.client().SetConfig(w.t.Context(), config))
			w.create("new")
			f.catchUp("services")
		},
		"a Service needs its IP again unseen": func(w *world, f *follower) {
			w.change("web", clusterIP, func(s *plan.Service) { s.Condition = plan.Condition{} })
			f.catchUp()
			w.change("web", ofClass(ourClass))
		},
		"the same while it still has its condition": func(w *world, f *follower) {
			w.change("web", clusterIP)
			f.catchUp()
			w.change("web", ofClass(ourClass))
		},
		"a pod has released the IP that a Service is to lose": func(w *world, f *follower) {
			w.book(a1, ofPod)
			f.finish()
			_, err := w.client().ReleaseByHandle(w.t.Context(), ofPod.Handle, "")
			w.must(err)
			w.create("new", func(s *plan.Service) { s.Shown = []netip.Addr{netip.MustParseAddr(a1)} })
			f.catchUp("services")
		},
		"a Service shows an IP in a range for pods": func(w *world, f *follower) {
			w.pool("shared", "10.0.0.0/29", func(s *pool.Spec) {
				s.Ranges = []pool.AddressRange{
					{Addresses: []pool.Interval{"10.0.0.0/30"}},
					{Addresses: []pool.Interval{"10.0.0.4/30"}, AllowedUses: []pool.Use{pool.UseWorkload}},
				}
			})
			f.finish()
			w.create("new", otherShows("10.0.0.5"))
			f.catchUp()
		},
		"a write of a status has an unknown outcome": func(w *world, f *follower) {
			f.statusFaults[int(f.statuses.Load())+1] = memstore.LostReply
			w.create("new")
			f.catchUp()
			_, _ = f.pass()
		},
		"a write of an intent has an unknown outcome": func(w *world, f *follower) {
			f.faults.Plan(f.faults.Writes()+1, memstore.LostReply)
			w.create("new")
			f.catchUp()
			_, _ = f.pass()
		},
	} {
		atRest(t, name, func(w *world, f *follower) {
			change(w, f)
			f.expectNoPartialPass(errOutdated)
			f.expectNoPartialPass(errOutdated) // only a full pass repairs the mirror
		})
	}
}

// The mirror follows the changes of blocks that leave the slots of Services alone. Otherwise it would plan with the
// IP of a pod (INV-1), or release with the UID of a deleted block, which does nothing (INV-3).
func TestMirrorFollowsBlocks(t *testing.T) {
	atRest(t, "pods get IPs", func(w *world, f *follower) {
		w.book(b0, ofPod)
		f.finish()
		w.book(a1, ofPod)
		w.create("new", dualStack)
		f.catchUp()
		f.mustPass()
		w.expect("new", a2+","+b0+"1", plan.Assigned)
	})
	atRest(t, "an event is older than the last full pass", func(w *world, f *follower) {
		w.book(a1, ofPod)
		w.book(a2, ofPod)
		_, err := f.Pass(w.t.Context())
		w.must(err)
		f.advance("blocks", 1)
		w.create("new")
		f.catchUp("services")
		f.mustPass()
		w.expect("new", a3, plan.Assigned)
	})
	atRest(t, "a block is restored with a lower sequence number", func(w *world, f *follower) {
		ctx, blocks := w.t.Context(), w.mem.Store().Blocks
		backup, err := blocks.Get(ctx, netip.MustParsePrefix(a0+"/30"))
		w.must(err)
		w.book(a1, ofPod)
		f.finish()
		e, err := blocks.Get(ctx, backup.Key)
		w.must(errors.Join(err, blocks.Delete(ctx, e)))
		_, err = blocks.Create(ctx, backup.Key, backup.Value)
		w.must(err)
		w.remove("web")
		f.catchUp()
		if f.mustPass(); len(w.slots()) > 0 {
			w.t.Fatalf("%v are left", w.slots())
		}
	})
}

// Only the watch of blocks knows the pools that Services no longer use, so no pass runs before it is in sync (INV-14).
func TestFirstPassWaitsForTheBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := smallWorld(t).leader()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := l.Run(ctx); !errors.Is(err, context.DeadlineExceeded) || l.passes.Load() > 0 {
			t.Errorf("%v after %d passes", err, l.passes.Load())
		}
	})
}

// A failed read confirms nothing (INV-2). Each case fails the last read before the first write.
func TestPartialPassNeedsItsReads(t *testing.T) {
	const setupReads = 3
	for name, tt := range map[string]struct {
		change func(w *world, f *follower)
		read   int
	}{
		"the setup":                {func(w *world, _ *follower) { w.create("new") }, setupReads},
		"the Service of a release": {func(w *world, _ *follower) { w.remove("web") }, setupReads + 1},
		"the block of a move": {func(w *world, f *follower) {
			w.change("web", shares("k", 80))
			f.finish()
			w.create("mate", shares("k", 443))
		}, setupReads + 1},
		"a block that another leader has written": {func(w *world, _ *follower) { w.serve("new") }, 1},
	} {
		atRest(t, name, func(w *world, f *follower) {
			tt.change(w, f)
			f.catchUp()
			f.faults.PlanRead(f.faults.Reads()+tt.read, memstore.ErrUnreachable)
			f.expectNoPartialPass(memstore.ErrUnreachable)
		})
	}
}

// Until the watch delivers a written status, the mirror has the Service without its IP. It must not decide by that.
func TestWrittenStatusIsAwaited(t *testing.T) {
	atRest(t, "a new Service", func(w *world, f *follower) {
		w.create("new")
		f.catchUp()
		f.mustPass()
		f.expectNoPartialPass(nil)
	})
}

// A write that has failed stops the later writes of its step. Otherwise a Service would show an IP without a record
// (INV-1), or lose one that a delayed status still gives it (INV-2).
func TestFailedWriteEndsItsStep(t *testing.T) {
	for _, table := range []string{kv.Handles, kv.Blocks, "statuses"} {
		w := smallWorld(t)
		w.serve("web")
		o := w.get("web").Owner()
		w.book(a2, ipam.Booking{Handle: ipam.ServiceHandle(o), Type: block.LoadBalancer, Owner: o})
		w.change("web", dualStack)
		l := w.leader()
		l.faults.Hook(func(_ context.Context, op memstore.Op) error {
			if op.Write > 0 && op.Table == table {
				return datastore.ErrRefused
			}
			return nil
		})
		if table == "statuses" {
			l.refuse = func(*plan.Service) error { return datastore.ErrRefused }
		}
		_, err := l.Pass(t.Context())
		_, isBooked := w.slots()[netip.MustParseAddr(b0)]
		_, isKept := w.slots()[netip.MustParseAddr(a2)]
		if !errors.Is(err, datastore.ErrRefused) || w.shows("web") != a0 || !isKept || isBooked != (table == "statuses") {
			t.Errorf("writes of %s fail: %v; web shows %s, and %v are allocated", table, err, w.shows("web"), w.slots())
		}
		intent, _ := w.mem.Store().Handles.Get(t.Context(), ipam.ServiceHandle(o)) // a missing intent lists nothing
		if isBooked && !slices.Contains(intent.Value.Addrs, netip.MustParseAddr(b0)) {
			t.Errorf("%s is booked, and the intent lists %v", b0, intent.Value.Addrs)
		}
	}
}

// A release that has failed is reported, so that it is tried again (INV-3).
func TestFailedReleaseIsAFailure(t *testing.T) {
	w := smallWorld(t)
	w.serve("web")
	w.remove("web")
	l := w.leader()
	l.faults.Hook(func(_ context.Context, op memstore.Op) error {
		if op.Write > 0 && op.Table == kv.Blocks {
			return datastore.ErrRefused
		}
		return nil
	})
	if _, err := l.Pass(t.Context()); !errors.Is(err, datastore.ErrRefused) {
		t.Error(err)
	}
}

// Another leader serves a new Service before each read of a full pass in turn. If the pass read the Services before
// the blocks, it would take the new slot for leaked (INV-2).
func TestServicesAreReadLast(t *testing.T) {
	const reads = 6
	for k := range reads {
		w := smallWorld(t)
		l := w.leader()
		l.interrupt(func(op memstore.Op) bool { return op.Index == k+1 }, func() { w.serve("web") })
		if _, err := l.Pass(t.Context()); err != nil || len(w.slots()) != 1 {
			t.Errorf("before read %d: %v, and %v are allocated", k+1, err, w.slots())
		}
	}
}

// A sharing group has lost its last member, and another leader gives its address to a new member before each read of
// a full pass in turn. That leader need not write the group's intent, so no conflict stops the pass. Only the order of
// the reads keeps it from releasing the address (INV-2).
func TestNewMemberOfAnEmptyGroupKeepsItsAddress(t *testing.T) {
	const reads = 6
	for k := range reads {
		w := smallWorld(t)
		w.serve("old", shares("k", 80))
		w.remove("old")
		l := w.leader()
		l.interrupt(func(op memstore.Op) bool { return op.Index == k+1 }, func() { w.serve("web", shares("k", 80)) })
		_, err := l.Pass(t.Context())
		w.must(err)
		if _, isAllocated := w.slots()[netip.MustParseAddr(a0)]; !isAllocated || w.shows("web") != a0 {
			t.Errorf("before read %d: web shows %q, and %v are allocated; want %s in both", k+1, w.shows("web"), w.slots(), a0)
		}
	}
}

// queriedBlocks is a table of blocks that records the query of its last list.
type queriedBlocks struct {
	datastore.Table[netip.Prefix, block.Block]
	last datastore.Query
}

func (q *queriedBlocks) List(ctx context.Context, query datastore.Query) ([]plan.BlockEntry, error) {
	q.last = query
	return q.Table.List(ctx, query)
}

// A block that is missing from the list looks free (INV-1, INV-14). So the list is consistent and complete, and also
// has a block of Services whose label is lost or names a deleted pool.
func TestFullPassListsEveryBlock(t *testing.T) {
	for label, want := range map[string][]string{"v4": {"v4", "v6"}, "deleted": {"deleted", "v4", "v6"}, "": nil} {
		w := smallWorld(t)
		w.serve("web")
		e, err := w.mem.Store().Blocks.Get(t.Context(), netip.MustParsePrefix(a0+"/30"))
		w.must(err)
		l := w.leader()
		e.Value.Pool = label
		l.watch.noteBlock(datastore.Change[netip.Prefix, block.Block]{Kind: datastore.Put, Entry: e})
		blocks := &queriedBlocks{Table: l.Store.Blocks}
		l.Store.Blocks = blocks
		w.must(l.work())
		if q := blocks.last; !slices.Equal(q.Pools, want) || !q.Strict || q.MayBeStale {
			t.Errorf("with the label %q the query is %+v", label, q)
		}
	}
}
