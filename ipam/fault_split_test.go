// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"net/netip"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// handedOver fails the test unless the two parts of v4 hand out, v4 is gone, and every
// block and claim names the part around it.
func (w *world) handedOver() {
	w.t.Helper()
	w.wantStatus(map[string]string{"v4": "", "v4-0": pool.ReasonOK, "v4-1": pool.ReasonOK})
	want := func(cidr netip.Prefix) string {
		if netip.MustParsePrefix("10.0.0.0/29").Contains(cidr.Addr()) {
			return "v4-0"
		}
		return "v4-1"
	}
	for _, e := range w.blocks() {
		if e.Value.Pool != want(e.Key) {
			w.t.Errorf("block %v is of pool %q", e.Key, e.Value.Pool)
		}
	}
	claims, err := w.mem.Store().Affinities.List(w.t.Context(), datastore.Query{})
	w.create(nil, err)
	for _, e := range claims {
		if e.Value.Pool != want(e.Key.CIDR) {
			w.t.Errorf("claim %v is of pool %q", e.Key, e.Value.Pool)
		}
	}
}

func splitScenarios() []scenario {
	split := func(plan bool) func(w *world, c *Client) error {
		return func(w *world, c *Client) error {
			_, err := c.SplitPool(w.t.Context(), SplitRequest{Pool: "v4", Into: 2, Plan: plan})
			return err
		}
	}
	inUse := func(w *world) {
		w.pool("v4", "10.0.0.0/28", size(30))
		if w.mem.Store().PoolStatus != nil {
			w.reconcile()
		}
		w.mustAttach(pod("node-a", "u1", "c1"), 5, 0)
		w.mustAttach(pod("node-b", "u2", "c2"), 1, 0)
		w.mustAttach(pod("node-c", "u3", "c3"), 1, 0)
	}
	later := func(w *world) { w.activateLater(); inUse(w) }
	begun := func(w *world) { // a node died in the middle of a claim
		later(w)
		w.mustDetach(pod("node-c", "u3", "c3"))
		var cidr netip.Prefix
		for _, e := range w.blocks() {
			if e.Value.Affinity == block.Host("node-c") {
				cidr = e.Key
			}
		}
		w.releaseAffinity("node-c", cidr.String())
		w.create(w.mem.Store().Affinities.Create(w.t.Context(), datastore.AffinityKey{Owner: block.Host("node-d"), CIDR: cidr},
			datastore.Affinity{State: datastore.Pending, Pool: "v4", PendingSince: w.clock.Now()}))
	}
	return []scenario{
		{method: "SplitPool", name: "in use", setup: later, run: split(false), after: (*world).handedOver},
		{method: "SplitPool", name: "in use, a store that admits by itself", setup: inUse, run: split(false), after: (*world).handedOver},
		{method: "SplitPool", name: "a claim is pending", setup: begun, run: split(false), after: (*world).handedOver},
		{method: "SplitPool", name: "split already", setup: func(w *world) { later(w); w.create(nil, split(false)(w, w.c)) }, run: split(false), reads: true, after: (*world).handedOver},
		{method: "SplitPool", name: "only planned", setup: later, run: split(true), reads: true},
		{method: "SplitPool", name: "another pool overlaps", setup: func(w *world) { later(w); w.pool("x", "10.0.0.8/29", size(30)) }, run: split(false), want: ErrInvalid, reads: true},
		{method: "SplitPool", name: "no such pool", setup: func(w *world) { w.activateLater() }, run: split(false), want: datastore.ErrNotFound, reads: true},
	}
}
