// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"errors"
	"log/slog"
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

func openSpace(t *testing.T, store datastore.Store) *Space {
	agent, _ := newAgent(t)
	return New(agent).OpenSpace(store, Options{Log: slog.New(slog.DiscardHandler)})
}

// Another node has lost the affinity of a block. Its pods may have addresses there, or in blocks of this node (INV-1).
func TestVanishedAffinityIsASignOfALoss(t *testing.T) {
	s, cidr := openSpace(t, memstore.New(memstore.Options{}).Store()), netip.MustParsePrefix("10.0.0.0/29")
	s.others.isCurrent.Store(true)
	s.watchForLosses(storecache.Options{}).Vanished(cidr)
	if s.others.isCurrent.Load() || !s.newGuard(Applicant{}, nil).WasUsed(cidr) {
		t.Error("the pods of other nodes would not be compared again, or the block would be created")
	}
}

func TestOnlyANewListIsASignOfALoss(t *testing.T) {
	s := newSpace(t)
	hooks := s.watchForLosses(storecache.Options{})
	expect := func(when, uid string, isDue bool, podLists int) {
		if hooks.Relisted(t.Context()); s.Compared.IsShut() != isDue {
			t.Errorf("%s: a comparison is due: %t", when, !isDue)
		}
		if must(t, s.compare(), s.add(sandboxOwner(uid))); s.podLists != podLists {
			t.Errorf("%s: %d lists of pods, want %d", when, s.podLists, podLists)
		}
	}
	expect("after the start", "u1", false, 1)
	for range 2 {
		hooks.SawPool(activePool("other", "10.1.0.0/24"))
	}
	expect("after a write that leaves a pool unchanged", "u2", false, 1)
	hooks.ListedAgain()
	expect("after a new list", "u3", true, 2)
	expect("afterwards", "u4", false, 2)
}

// A sign of a loss must not undo a later release.
func TestComparisonSpendsItsSign(t *testing.T) {
	for name, sign := range map[string]func(testSpace){
		"a new list": func(s testSpace) {
			s.watchForLosses(storecache.Options{}).ListedAgain()
			s.Review(t.Context())
		},
		"a write of direct mode": func(s testSpace) { s.NoteOtherWriter() },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSpace(t)
			s.pods = []kube.PodState{adoptPod("u1", "10.0.0.2", nil), adoptPod("u2", "10.0.0.3", nil)}
			must(t, s.add(sandboxOwner("u1"), addr2), s.Recorder.Ledger.Put(entryOf("u2", "10.0.0.3")))
			if sign(s); !s.Compared.IsShut() {
				t.Fatal("no comparison is due")
			}
			must(t, s.compare())
			s.wantHolders(addr3, "u2", "u2")
			s.pods = nil
			must(t, s.release(addr2), s.release(addr3), s.compare())
			s.wantHolders(addr2, "", "")
			s.wantHolders(addr3, "", "")
		})
	}
}

// The cache has a block of a pool that has just been created again, so the node may use its addresses (INV-1).
func TestCachedBlockHoldsUpItsPool(t *testing.T) {
	store, p := memstore.New(memstore.Options{}).Store(), activePool("a", "10.0.0.0/24")
	_, err := store.Pools.Create(t.Context(), "a", pool.Pool{Name: "a", Spec: p.Spec.WithDefaults()})
	s := openSpace(t, store)
	b := ipam.Booking{Addr: netip.MustParseAddr("10.0.0.1"), Type: block.Workload, Handle: "net.u1", Owner: sandboxOwner("u1")}
	if err := errors.Join(err, s.IPAM.Book(t.Context(), pool.Node{Name: "node-a"}, []ipam.Booking{b})[0]); err != nil {
		t.Fatal(err)
	}
	if inside, outside := s.listCachedBlocks(p.Spec.CIDR), s.listCachedBlocks(netip.MustParsePrefix("10.1.0.0/24")); len(inside) != 1 || len(outside) != 0 {
		t.Errorf("got %v in the pool, and %v outside", inside, outside)
	}
}

// Other nodes keep away from a lost block while it has an affinity, so its node must write it again or give it up.
func TestLostBlockIsWrittenAgainOrGivenUp(t *testing.T) {
	for holder, want := range map[string]int{"u1": 1, "": 0} {
		s := newSpace(t)
		must(t, s.add(sandboxOwner("u1"), addr2), s.deleteBlock(), s.Recorder.Ledger.End(func(e ledger.Entry) bool { return e.PodUID != holder }), s.compare())
		s.wantHolders(addr2, holder, holder)
		if got, err := s.mem.Store().Affinities.List(t.Context(), datastore.Query{}); err != nil || len(got) != want {
			t.Errorf("with the entry %q: affinities: %v, %v", holder, got, err)
		}
	}
}

func TestReviewComparesOnlyAfterADisagreement(t *testing.T) {
	for name, change := range map[string]func(testSpace) error{
		"nothing":   func(testSpace) error { return nil },
		"no record": func(s testSpace) error { return s.Recorder.Ledger.Put(entryOf("u2", "10.0.0.3")) },
		"no entry":  func(s testSpace) error { return s.Recorder.Ledger.End(isAny) },
	} {
		s := newSpace(t)
		must(t, s.add(sandboxOwner("u1"), addr2), change(s))
		if s.Review(t.Context()); s.Compared.IsShut() == (name == "nothing") || s.Ready.IsShut() {
			t.Errorf("%s: a comparison is due: %t; ADDs wait: %t", name, s.Compared.IsShut(), s.Ready.IsShut())
		}
	}
}

// The record is lost, and the comparison is over, before the ADD writes its entry (INV-1).
func TestLossDuringAnAddNeedsAnotherComparison(t *testing.T) {
	s := newSpace(t)
	done := s.WatchAdd()
	s.adopter.noteLoss(nil)
	must(t, s.compare(), s.Recorder.Ledger.Put(entryOf("u1", "10.0.0.2")))
	if done(); !s.Ready.IsShut() {
		t.Error("the gate is open")
	}
	must(t, s.compare())
	s.wantHolders(addr2, "u1", "u1")
}

func TestFailedAddSettlesAnEntryWhoseAddressWasReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSpace(t)
		go func() { _ = s.adopter.run(t.Context()) }()
		synctest.Wait()
		must(t, s.Recorder.Ledger.Put(entryOf("u1", "10.0.0.2")))
		if first, second := s.SettleEntries(t.Context()), s.SettleEntries(t.Context()); !first || second {
			t.Errorf("got %t, then %t", first, second)
		}
		must(t, s.add(sandboxOwner("u2"), addr2))
	})
}
