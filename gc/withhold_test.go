// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"iter"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// newWithholdingCluster has a collector that records nothing for pods.
func newWithholdingCluster(t *testing.T) *reportingCluster {
	c := newReportingCluster(t)
	c.stop()
	c.leavesPodsToAgents = true
	c.startCollector()
	after(3 * time.Minute)
	return c
}

func (c *reportingCluster) Reserve(_ context.Context, found withheld.Findings) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.found = found
	return nil
}

func (c *reportingCluster) findings() withheld.Findings {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.found
}

func (c *reportingCluster) listWithheld() []netip.Addr {
	found := c.findings()
	addrs := slices.Clone(found.Certain)
	for _, r := range found.Reports {
		addrs = append(addrs, r.Addr)
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	return slices.Compact(addrs)
}

func (c *reportingCluster) wantWithheld(want ...netip.Addr) {
	c.t.Helper()
	if got := c.listWithheld(); !slices.Equal(got, want) {
		c.t.Fatalf("withheld: %v, want %v", got, want)
	}
}

// After a loss, a report withholds its address at once (INV-1), and makes no record. The agent is told once, because
// it then lists its blocks.
func TestReportAfterALossIsWithheld(t *testing.T) {
	for _, lose := range []func(*reportingCluster, memstore.State){
		func(c *reportingCluster, _ memstore.State) { deleteAll(c, c.store.Blocks) },
		func(c *reportingCluster, backup memstore.State) {
			c.stop()
			c.mem.Restore(backup)
			c.startCollector()
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newWithholdingCluster(t)
			addr := c.run("node-a", "old")
			backup := c.mem.Snapshot()
			c.end("old")
			c.run("node-a", "heir", addr)
			lose(c, backup)
			after(time.Second)
			c.wantWithheld(addr)
			told := listAll(c, c.store.Affinities)[0].Rev
			after(5 * time.Minute)
			c.wantWithheld(addr)
			if listAll(c, c.store.Affinities)[0].Rev != told {
				t.Error("the agent was told again")
			}
			if got, _ := ipam.New(c.store, ipam.Options{}).AssignmentAttributes(t.Context(), addr); got.Active.Pod == "heir" {
				t.Errorf("the report has made the record %+v", got)
			}
			c.forget("heir")
			after(calmInterval)
			c.wantWithheld()
		})
	}
}

// A report lags behind each DEL, so it counts only in the second search. A broken watch must not end a reservation (INV-1).
func TestSearchForReports(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/28", 28)
	c.hear()
	w := withholder{Runner: NewRunner(Options{Store: c.mem.Store(), Client: c.client(), Owners: same{owner.Present, owner.Present}})}
	for i, step := range []struct {
		isCurrent bool
		reports   int
	}{{true, 0}, {true, 1}, {false, 0}, {true, 1}} {
		w.Reports = reporting{holders: []owner.Holder{{Addr: addrAt(1)}}, current: step.isCurrent}
		if found, _, isCurrent := w.search(c.state); isCurrent != step.isCurrent || len(found.Reports) != step.reports {
			t.Errorf("search %d: %+v, current: %t", i, found.Reports, isCurrent)
		}
	}
	c.state.ApplyBlock(datastore.Change[netip.Prefix, block.Block]{})
	if _, _, isCurrent := w.search(c.state); isCurrent {
		t.Error("a search counts while the blocks are being listed")
	}
}

// A new collector starts with a sign of a loss, and searches several times in a row.
func TestReportOfAnEndingPodMustLast(t *testing.T) {
	for _, is := range []owner.Presence{owner.Terminating, owner.Absent} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t)
			c.pool("v4", "10.0.0.0/28", 28)
			c.hear()
			c.state.losses.addAllRanges()
			r := NewRunner(Options{Store: c.mem.Store(), Client: c.client(), Owners: same{owner.Present, is}})
			r.Reports = reporting{holders: []owner.Holder{{Addr: addrAt(1)}}, current: true}
			expect := func(w *withholder, when string, reports int) {
				t.Helper()
				if found, _, _ := w.search(c.state); len(found.Reports) != reports {
					t.Errorf("%v, %s: %+v", is, when, found.Reports)
				}
			}
			first := &withholder{Runner: r}
			expect(first, "after the sign", 0)
			after(alertInterval - time.Millisecond)
			expect(first, "just too early", 0)
			after(time.Millisecond)
			expect(first, "when it has lasted", 1)

			name := withheld.ReservationName("")
			c.state.ApplyReservation(put(name, "r", pool.Reservation{Name: name, CIDRs: []netip.Prefix{netip.PrefixFrom(addrAt(1), 32)}}))
			expect(&withholder{Runner: r}, "the next collector", 1)
		})
	}
}

// A pod that is being deleted can run for a long time, so its report must not wait for the next calm search (INV-1).
func TestEndingPodIsProtectedSoonAfterALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newWithholdingCluster(t)
		addr := c.run("node-a", "slow")
		c.stop()
		c.arePodsEnding = true
		deleteAll(c, c.store.Blocks)
		c.startCollector()
		after(time.Second)
		c.wantWithheld()
		after(alertInterval)
		c.wantWithheld(addr)
	})
}

func TestWhichReportsAreUnrecorded(t *testing.T) {
	pools := []pool.Pool{{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/16"), BlockSize: 24}, Status: pool.Status{Finalizer: true}}}
	for name, tt := range map[string]struct {
		slot                   block.Slot
		edit                   func(*owner.Holder)
		isUnrecorded, hasOther bool
	}{
		"its own":                      {podSlot("c1"), func(*owner.Holder) {}, false, false},
		"its own, sticky":              {podSlot("c1", isSticky), func(*owner.Holder) {}, false, false},
		"retained":                     {podSlot("c1", isRetained), func(*owner.Holder) {}, true, false},
		"another pod's":                {podSlot("c1"), func(h *owner.Holder) { h.PodUID = "other" }, true, false},
		"a second IP":                  {podSlot("c1"), func(h *owner.Holder) { h.Addr = addrAt(1) }, true, true},
		"a second IP, sticky":          {podSlot("c1", isSticky), func(h *owner.Holder) { h.Addr = addrAt(1) }, true, true},
		"a second interface":           {podSlot("c1"), func(h *owner.Holder) { h.Addr, h.IfName = addrAt(1), "net1" }, true, false},
		"its UID in another namespace": {podSlot("c1"), func(h *owner.Holder) { h.Namespace, h.IfName = "lab", "net1" }, true, false},
	} {
		s, h := NewState(), HolderOf(addrAt(0), tt.slot)
		putBlocks(t, s, "b1", allocated{Slot: tt.slot})
		h.Network, h.ContainerID = "", ""
		tt.edit(&h)
		got, _ := s.listUnrecordedReports(reporting{holders: []owner.Holder{h}, current: true}, pools)
		if (len(got) > 0) != tt.isUnrecorded || (len(got) > 0 && got[0].HasOtherAddress != tt.hasOther) {
			t.Errorf("%s: got %+v", name, got)
		}
		if len(got) > 0 && got[0].HasRecord != (h.Addr == addrAt(0)) {
			t.Errorf("%s: the address has a record: %t", name, got[0].HasRecord)
		}
	}
}

// A block stays closed until its agent learns of the loss, so a failed attempt to tell it is repeated.
func TestAgentIsToldOfAClosedBlockAfterAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newWithholdingCluster(t)
		c.run("node-a", "web")
		c.forget("web")
		c.stop()
		deleteAll(c, c.store.Blocks)
		before := listAll(c, c.store.Affinities)[0].Rev
		store, faults := c.mem.Client("collector")
		var works atomic.Bool
		faults.Hook(func(_ context.Context, op memstore.Op) error {
			if op.Table == kv.Affinities && op.Write > 0 && !works.Load() {
				return errNoAnswer
			}
			return nil
		})
		c.store.Affinities = store.Affinities
		c.startCollector()
		after(time.Minute)
		works.Store(true)
		after(time.Minute)
		if listAll(c, c.store.Affinities)[0].Rev == before {
			t.Error("the affinity is unchanged")
		}
	})
}

// The record of a device would open a closed block, so its address is withheld instead (INV-1), until its pool is deleted.
func TestDeviceOpensNoClosedBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newWithholdingCluster(t)
		addr := c.run("node-a", "web")
		c.stop()
		deleteAll(c, c.store.Blocks)
		c.pods["web"] = owner.Holder{Type: block.DRA, Addr: addr, Owner: block.Owner{Pod: "web", PodUID: "web", Node: "node-a", Claim: "nic"}}
		c.startCollector()
		after(time.Second)
		if got, blocks := c.findings().Certain, listAll(c, c.store.Blocks); !slices.Equal(got, []netip.Addr{addr}) || len(blocks) > 0 {
			t.Errorf("%v are withheld, and %d blocks exist", got, len(blocks))
		}
		c.forget("web")
		deleteAll(c, c.store.Pools)
		after(time.Hour)
		c.wantWithheld()
	})
}

// No node can write a lost block of a pool that is being deleted. Its affinity routes the pods until they end.
func TestClosedBlockDoesNotKeepADeletedPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newWithholdingCluster(t)
		c.run("node-a", "web")
		deleteAll(c, c.store.Blocks)
		deleteAll(c, c.store.Pools)
		after(time.Hour)
		if n := len(listAll(c, c.store.Affinities)); n != 1 {
			t.Errorf("%d affinities while the pod runs, want 1", n)
		}
		c.forget("web")
		after(time.Hour)
		if left := listAll(c, c.store.Pools); len(left) > 0 {
			t.Errorf("the pool stays: %+v", left)
		}
	})
}

// Only a comparison tells a new collector which devices and tunnels wait for a record (INV-1).
func TestNewCollectorKeepsTheReservationUntilItHasCompared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newWithholdingCluster(t)
		c.stop()
		r := pool.Reservation{Name: withheld.ReservationName(""), CIDRs: []netip.Prefix{netip.PrefixFrom(addrAt(1), 32)}}
		_, err := c.store.Reservations.Create(t.Context(), r.Name, r)
		c.must(err)
		c.setFault(errNoAnswer)
		c.startCollector()
		after(time.Minute)
		c.wantWithheld(addrAt(1))
		c.setFault(nil)
		after(time.Minute)
		c.wantWithheld()

		c.stop()
		deleteAll(c, c.store.Pools) // so that there is nothing to compare
		c.startCollector()
		after(time.Minute)
		c.wantWithheld()
	})
}

// A disabled pool still gives its retained addresses to new pods (INV-1).
func TestReportsCountInEveryPoolThatWasActivated(t *testing.T) {
	for _, tt := range []struct{ wasActivated, isDisabled bool }{{true, false}, {true, true}, {false, false}} {
		p := pool.Pool{Spec: pool.Spec{CIDR: netip.PrefixFrom(addrAt(0), 24), BlockSize: 24, Disabled: tt.isDisabled}, Status: pool.Status{Finalizer: tt.wasActivated}}
		got, _ := NewState().listUnrecordedReports(reporting{holders: []owner.Holder{{Addr: addrAt(1)}}, current: true}, []pool.Pool{p})
		if (len(got) > 0) != tt.wasActivated {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
}

// The empty result of a search that does not count would end the reservation (INV-14).
func TestReservationIsNotWrittenWhileThePodsAreUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newWithholdingCluster(t)
		c.stop()
		c.found = withheld.Findings{Certain: []netip.Addr{addrAt(1)}}
		r := NewRunner(Options{Store: c.store, Client: ipam.New(c.store, ipam.Options{}), Owners: reporting{}, Reports: reporting{}, Reserver: c, Live: noLivePods{}})
		go func() { _ = r.Run(t.Context()) }()
		after(calmInterval)
		c.wantWithheld(addrAt(1))
	})
}

func TestReserverNeedsReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newWithholdingCluster(t)
		c.stop()
		ctx, cancel := context.WithTimeout(t.Context(), calmInterval)
		defer cancel()
		r := NewRunner(Options{Store: c.store, Client: ipam.New(c.store, ipam.Options{}), Owners: reporting{}, Reserver: c, Live: noLivePods{}})
		if err := r.Run(ctx); err == nil || ctx.Err() != nil {
			t.Errorf("got %v", err)
		}
	})
}

func TestAddressWaitsUntilItsPoolIsKnownToBeDeleted(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/28", 28)
	c.pool("other", "10.1.0.0/28", 28)
	c.hear()
	expect := func(when string, s *State, want int) {
		s.losses.waiting = []netip.Addr{addrAt(1)}
		if s.noteWaiting(); len(s.losses.waiting) != want {
			t.Errorf("%s: %v wait", when, s.losses.waiting)
		}
	}
	expect("the pools are not listed yet", NewState(), 1)
	expect("the pool exists", c.state, 1)
	p := c.state.pools.Items["v4"]
	p.Deleting = true
	c.state.pools.Items["v4"] = p
	expect("the pool is being deleted", c.state, 0)
}

func TestTakingNoLossesIsNoComparison(t *testing.T) {
	c := newCluster(t)
	c.hear()
	for _, want := range []bool{false, true} {
		c.state.losses = losses{wasCompared: want}
		if c.state.takeLosses(); c.state.losses.wasCompared != want {
			t.Errorf("compared: %t, want %t", !want, want)
		}
	}
}

func TestOnlyAConfirmedAffinityOfANodeClosesItsBlock(t *testing.T) {
	cidr, node := netip.PrefixFrom(addrAt(0), 24), block.Host("node-a")
	confirmed := datastore.Affinity{State: datastore.Confirmed}
	for name, tt := range map[string]struct {
		key      datastore.AffinityKey
		affinity datastore.Affinity
		isClosed bool
	}{
		"confirmed":        {datastore.AffinityKey{Owner: node, CIDR: cidr}, confirmed, true},
		"pending":          {datastore.AffinityKey{Owner: node, CIDR: cidr}, datastore.Affinity{State: datastore.Pending}, false},
		"of no node":       {datastore.AffinityKey{Owner: block.Affinity{Type: "virtual", Name: "lb"}, CIDR: cidr}, confirmed, false},
		"of another block": {datastore.AffinityKey{Owner: node, CIDR: netip.PrefixFrom(addrAt(256), 24)}, confirmed, false},
	} {
		s, device := NewState(), ipam.Booking{Addr: addrAt(1), Type: block.DRA, Handle: "dra.nic"}
		s.blocks.Items = map[netip.Prefix]*blockRecord{cidr: {cidr: cidr}} // A borrower has written it, without a home.
		s.ApplyAffinity(put(tt.key, "a1", tt.affinity))
		if got := s.findUnrecorded(slices.Values([]ipam.Booking{device}), cidr.Contains, nil, reporting{same: same{node: owner.Present}}); (len(got) == 0) != tt.isClosed {
			t.Errorf("%s: %v are recorded", name, got)
		}
	}
}

// Only the reservation protects a waiting address (INV-1).
func TestNewlyWaitingAddressIsWithheldAtOnce(t *testing.T) {
	s := NewState()
	putBlocks(t, s, "b1", allocated{Slot: podSlot("c1")})
	r := NewRunner(Options{Client: newCluster(t).client(), Owners: same{node: owner.Absent}, InUse: func(context.Context, []pool.Pool) (iter.Seq[ipam.Booking], error) {
		return slices.Values([]ipam.Booking{heirOf(addrAt(0), block.DRA)}), nil
	}})
	go func() { (<-r.visits)(s) }()
	spec := pool.Spec{CIDR: netip.PrefixFrom(addrAt(0), 24), BlockSize: 24}
	if err := r.compareLosses(t.Context(), losses{ranges: []netip.Prefix{spec.CIDR}}, []pool.Pool{{Spec: spec}}); err != nil || len(r.reportsDue) == 0 {
		t.Errorf("%v wait, and %d searches are due: %v", s.losses.waiting, len(r.reportsDue), err)
	}
}

// Without InUse no comparison would ever end the reservation.
func TestCollectorThatNeverComparesKeepsNoOldReservation(t *testing.T) {
	c := newCluster(t)
	c.hear()
	r := pool.Reservation{Name: withheld.ReservationName(""), CIDRs: []netip.Prefix{netip.PrefixFrom(addrAt(1), 32)}}
	c.state.ApplyReservation(put(r.Name, "r1", r))
	w := withholder{Runner: NewRunner(Options{Store: c.mem.Store(), Client: c.client(), Reports: &reportingCluster{}})}
	if found, _, isCurrent := w.search(c.state); !isCurrent || len(found.Certain) > 0 {
		t.Errorf("%v are withheld, current: %t", found.Certain, isCurrent)
	}
}

func TestClosedBlockOfASilentNodeDoesNotKeepADeletedPool(t *testing.T) {
	s, lookup := NewState(), reporting{same{node: owner.Silent}, nil, true}
	key := datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: netip.PrefixFrom(addrAt(0), 24)}
	s.ApplyPool(put("v4", "p1", pool.Pool{Name: "v4", Deleting: true, Spec: pool.Spec{CIDR: key.CIDR, BlockSize: 24}}))
	s.ApplyAffinity(put(key, "a1", datastore.Affinity{State: datastore.Confirmed, Pool: "v4"}))
	s.Scan(lookup, epoch)
	if plan, _ := s.Scan(lookup, epoch.Add(time.Hour)); len(plan.Claims) != 1 {
		t.Errorf("releases %v", plan.Claims)
	}
}
