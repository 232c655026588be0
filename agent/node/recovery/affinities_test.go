// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"net/netip"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

func TestAffinityStaysUnlessItsBlockIsLostAndUnused(t *testing.T) {
	s := newSpace(t)
	store := s.mem.Store()
	expect := func(when string, wantsAffinity bool) {
		must(t, s.repairAffinities(t.Context()))
		if _, err := store.Affinities.Get(t.Context(), datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: testBlock}); (err == nil) != wantsAffinity {
			t.Fatalf("%s: reading the affinity gives %v", when, err)
		}
	}
	_, _, err := s.operator.ClaimAffinity(t.Context(), pool.Node{Name: "node-a"}, testBlock)
	must(t, err)
	expect("the cache lacks the block", true)

	e, err := store.Blocks.Get(t.Context(), testBlock)
	must(t, err, store.Blocks.Delete(t.Context(), e), s.Cache.Reread(t.Context()))
	s.pods = []kube.PodState{adoptPod("u1", "10.0.0.2", nil)}
	expect("a pod without an entry runs", true)
	hasFailed := false
	s.faults.Hook(func(_ context.Context, op memstore.Op) error {
		if op.Table == kv.Pools && !hasFailed {
			hasFailed = true // only once, so that a release would succeed
			return memstore.ErrUnreachable
		}
		return nil
	})
	if s.repairAffinities(t.Context()) == nil {
		t.Error("the report was judged without the pools")
	}
	s.faults.Hook(nil)
	s.pods = nil
	if s.Review(t.Context()); !s.Compared.IsShut() {
		t.Error("no comparison is due")
	}
	must(t, s.Recorder.Ledger.Put(entryOf("u1", "10.0.0.2")))
	expect("an entry is not recorded yet", true)
	must(t, s.Recorder.Ledger.End(isAny))
	expect("no pod runs", false)
}

func TestLostAffinityIsWrittenAgain(t *testing.T) {
	s := newSpace(t)
	must(t, s.add(sandboxOwner("u1"), addr2))
	affinities := s.mem.Store().Affinities
	e, err := affinities.Get(t.Context(), datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: testBlock})
	must(t, err, affinities.Delete(t.Context(), e), s.Reread(t.Context()))
	if !s.Compared.IsShut() {
		t.Error("no comparison is due")
	}
	must(t, s.compare())
	_, err = affinities.Get(t.Context(), e.Key)
	must(t, err)
}

// An ADD is about to create the block of a pending affinity.
func TestOnlyAConfirmedAffinityLosesItsBlock(t *testing.T) {
	for a, want := range map[datastore.Affinity]int{{State: datastore.Confirmed}: 1, {State: datastore.Pending}: 0} {
		s := newSpace(t)
		must(t, s.add(sandboxOwner("u1"), addr2))
		_, err := s.mem.Store().Affinities.Create(t.Context(), datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: netip.MustParsePrefix("10.0.0.8/29")}, a)
		if got := s.listLostBlocks(t.Context()); err != nil || len(got) != want {
			t.Errorf("%v: got %v, %v", a.State, got, err)
		}
	}
}

// The node also sees a block without a home if it has a record there. The block stays closed until the node acts.
func TestBlockWithoutAHomeIsLost(t *testing.T) {
	s := newSpace(t)
	must(t, s.add(sandboxOwner("u1"), addr2))
	const mustBeEmpty = false
	key := datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: testBlock}
	must(t, s.operator.ReleaseAffinity(t.Context(), key, mustBeEmpty))
	_, err := s.mem.Store().Affinities.Create(t.Context(), key, datastore.Affinity{State: datastore.Confirmed})
	must(t, err, s.Cache.Reread(t.Context()))
	if got := s.listLostBlocks(t.Context()); len(got) != 1 {
		t.Errorf("got %v", got)
	}
}
