// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"errors"
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// storeRangeCopy writes the range copy of a pool in 10.0.0.0/28, as a restore does.
func (w *world) storeRangeCopy(poolName string) {
	w.t.Helper()
	r := pool.Reservation{Name: pool.RangeCopyName(poolName), CIDRs: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/28")}}
	w.create(w.mem.Store().Reservations.Create(w.t.Context(), r.Name, r))
}

func (w *world) hasRangeCopy(poolName string) bool {
	_, err := w.mem.Store().Reservations.Get(w.t.Context(), pool.RangeCopyName(poolName))
	return !errors.Is(err, datastore.ErrNotFound)
}

func TestActivationDeletesRangeCopies(t *testing.T) {
	w := newWorld(t)
	w.activateLater()
	w.pool("lan", "10.0.0.0/28", withRanges(30, rangeOf("pods", "10.0.0.4/30")))
	w.pool("lost", "10.1.0.0/28", size(30))
	blue := w.mem.Store().Spaces.Open("blue")
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/28"), AddressSpace: "blue", AssignmentMode: pool.Manual}
	w.create(blue.Pools.Create(t.Context(), "blue", pool.Pool{Name: "blue", Spec: spec.WithDefaults()}))
	w.storeRangeCopy("blue")
	w.create(New(blue, Options{}).ReconcilePools(t.Context()))
	w.reconcile()
	if all, err := w.mem.Store().Reservations.List(t.Context(), datastore.Query{}); err != nil || len(all) > 0 {
		t.Fatalf("after the activation the reservations are %v, with the error %v", all, err)
	}

	stays := map[string]bool{"lan": false, "blue": false, "lost": true, "missing": true}
	for name := range stays {
		w.storeRangeCopy(name)
	}
	w.reconcile()
	for name, want := range stays {
		if got := w.hasRangeCopy(name); got != want {
			t.Errorf("the copy of %s exists: %t, want %t", name, got, want)
		}
	}
}

// Agents would obey a copy that outlasts the ranges of its pool.
func TestRangeCopyGoesBeforeTheRanges(t *testing.T) {
	for name, change := range map[string]func(*world){
		"the ranges are removed": func(w *world) { w.editPool("lan", func(s *pool.Spec) { s.Ranges = nil }) },
		"the pool is deleted":    func(w *world) { w.deletePool("lan") },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.activateLater()
			hasRanges := func() bool {
				e, _ := w.mem.Store().Pools.Get(t.Context(), "lan")
				return len(e.Value.Spec.Ranges) > 0
			}
			w.pool("lan", "10.0.0.0/28", withRanges(30, rangeOf("pods", "10.0.0.4/30")))
			w.reconcile()
			w.storeRangeCopy("lan")
			change(w)
			w.pool("other", "10.1.0.0/28", withRanges(30, rangeOf("pods", "10.1.0.4/30")))

			err := w.reconcileRefusing("reservations", Options{}, func(string) bool { return true })
			if other, _ := w.statusOf("other"); !errors.Is(err, errMayNot) || !hasRanges() || !other.Allocatable {
				t.Fatalf("the copy cannot be deleted: %v; lan has its ranges: %t; the other pool has %+v", err, hasRanges(), other)
			}
			w.reconcile()
			if hasRanges() || w.hasRangeCopy("lan") {
				t.Errorf("the ranges exist: %t; their copy exists: %t", hasRanges(), w.hasRangeCopy("lan"))
			}
		})
	}
}
