// SPDX-License-Identifier: Apache-2.0

package pooladmin

import (
	"errors"
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/internal/commit"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// These tests stop a collector between its reads and its writes. The tests of package ipam cover whole calls.

// world is a store that leaves activation to its Admin.
type world struct {
	Admin
	t *testing.T
}

func newWorld(t *testing.T) world {
	s := memstore.New(memstore.Options{ActivateLater: true}).Store()
	return world{Admin{Homes: home.Homes{Store: &records.Store{Store: s, Backoff: commit.NewBackoff(nil, nil)}}}, t}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func (w world) get(name string) poolEntry { return must(w.Store.Pools.Get(w.t.Context(), name)) }

func (w world) create(name, cidr string, blockSize int) {
	spec := pool.Spec{CIDR: netip.MustParsePrefix(cidr), BlockSize: blockSize}
	must(w.Store.Pools.Create(w.t.Context(), name, pool.Pool{Name: name, Spec: spec.WithDefaults()}))
}

func (w world) edit(name string, change func(*pool.Spec)) {
	e := w.get(name)
	spec := e.Value.Written()
	change(&spec)
	e.Value = e.Value.WithSpec(spec)
	must(w.Store.Pools.Update(w.t.Context(), e))
}

func (w world) reconcile() { must(w.ReconcilePools(w.t.Context())) }

func (w world) toggleFinalizer(name string) {
	e := w.get(name)
	e.Value.Status.Finalizer = !e.Value.Status.Finalizer
	must(w.Store.PoolStatus(w.t.Context(), e))
}

func (w world) remove(name string) { must(0, w.Store.Pools.Delete(w.t.Context(), w.get(name))) }

// One collector widens a pool, while another activates a new pool in the added part. Only one may succeed (INV-1).
func TestWideningRacesANewPool(t *testing.T) {
	for _, first := range []string{"wide", "new"} {
		w := newWorld(t)
		w.create("wide", "10.0.0.0/29", 30)
		w.reconcile()
		w.edit("wide", func(s *pool.Spec) { s.CIDR = netip.MustParsePrefix("10.0.0.0/28") })
		early := must(w.readActivation(t.Context()))
		w.create("new", "10.0.0.8/29", 31)
		order := []*activationState{early, must(w.readActivation(t.Context()))}
		if first == "new" {
			slices.Reverse(order)
		}
		for _, r := range order {
			if _, _, err := w.storeActivation(t.Context(), r); err != nil {
				t.Fatal(err)
			}
		}
		wide, status := w.get("wide").Value.Spec.CIDR, w.get("new").Value.Status
		if status.Allocatable != (first == "new") || (wide.Bits() == 28) != (first == "wide") {
			t.Errorf("%s is first: one pool has %v, and the other is %+v", first, wide, status)
		}
	}
}

// A decision holds only for the pool as it was read. Even a write that changes nothing must fail after another
// collector's, or two overlapping pools could both become active (INV-1).
func TestStatusIsStoredOnlyForThePoolThatWasJudged(t *testing.T) {
	rewrite := func(w world) {
		w.toggleFinalizer("v4")
		w.toggleFinalizer("v4")
	}
	for name, tt := range map[string]struct {
		isDecided bool // the write would change nothing
		rival     func(world)
		want      error
	}{
		"nothing happens":             {false, func(world) {}, nil},
		"a rival decides the same":    {false, world.reconcile, nil},
		"a rival writes the pool":     {false, rewrite, failure.ErrStale},
		"a rival confirms the status": {true, rewrite, failure.ErrStale},
		"it is activated and deleted": {false, func(w world) { w.reconcile(); w.remove("v4") }, failure.ErrStale},
		"it is activated and edited": {false, func(w world) {
			w.reconcile()
			w.edit("v4", func(s *pool.Spec) { s.BlockSize = 31 })
		}, failure.ErrStale},
		"it is replaced": {false, func(w world) {
			w.remove("v4")
			w.create("v4", "10.0.0.0/29", 30)
			w.reconcile()
		}, failure.ErrStale},
	} {
		w := newWorld(t)
		w.create("v4", "10.0.0.0/29", 30)
		if tt.isDecided {
			w.reconcile()
		}
		r := must(w.readActivation(t.Context()))
		tt.rival(w)
		if err := w.storeStatus(t.Context(), r.entries[0], r.decide()[0]); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", name, err, tt.want)
		}
	}
}

// Without its finalizer the pool would disappear before its blocks belong to the parts.
func TestSplitPoolOutlivesItsBlocks(t *testing.T) {
	w := newWorld(t)
	w.create("v4", "10.0.0.0/28", 31)
	w.reconcile()
	s := must(w.planSplit(t.Context(), SplitRequest{Pool: "v4", Into: 2}))
	w.toggleFinalizer("v4")
	if err := s.closeWhole(t.Context()); err != nil || !w.get("v4").Value.Deleting {
		t.Errorf("got %+v, %v", w.get("v4").Value, err)
	}
}

// Without its blocks, activation would not see that the gateway of a disabled successor is in use.
func TestBlocksOfANewDisabledPoolAreRead(t *testing.T) {
	p := pool.Pool{Name: "new", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), Disabled: true}.WithDefaults()}
	if got := findRangesToRead([]pool.Pool{p}); !slices.Equal(got, []netip.Prefix{p.Spec.CIDR}) {
		t.Errorf("got %v", got)
	}
}
