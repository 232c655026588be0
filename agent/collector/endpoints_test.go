// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/tunnel"
)

// fakeEndpoints implements endpointTable.
type fakeEndpoints map[string]tunnel.Endpoint

func (f fakeEndpoints) All() []tunnel.Endpoint { return slices.Collect(maps.Values(f)) }

func (f fakeEndpoints) SetNotReady(_ context.Context, node string, notReady bool) error {
	e := f[node]
	e.NotReady = notReady
	f[node] = e
	return nil
}

func (f fakeEndpoints) DeleteOrphan(_ context.Context, e tunnel.Endpoint) error {
	delete(f, e.Node)
	return nil
}

func (f fakeEndpoints) add(node, underlay string, notReady bool) {
	f[node] = tunnel.Endpoint{Node: node, NodeUID: "uid", Underlay: tunnel.PairOf(netip.MustParseAddr(underlay)), NotReady: notReady}
}

func TestOnlyRivalsThatAreNotReadyAreMarked(t *testing.T) {
	endpoints := fakeEndpoints{}
	endpoints.add("ready", "192.0.2.1", true)
	endpoints.add("dead", "192.0.2.1", false)
	endpoints.add("replaced", "192.0.2.1", false)
	endpoints.add("deleted", "192.0.2.1", false)
	endpoints.add("alone", "192.0.2.2", true)
	j := &endpointJanitor{endpoints: endpoints, nodes: func() []ownerlookup.NodeSummary {
		return []ownerlookup.NodeSummary{
			{Name: "ready", UID: "uid", Is: owner.Present},
			{Name: "dead", UID: "uid", Is: owner.Silent},
			{Name: "replaced", UID: "another", Is: owner.Present},
			{Name: "alone", UID: "uid", Is: owner.Silent},
		}
	}}
	j.reconcile(t.Context())
	for node, want := range map[string]bool{"ready": false, "dead": true, "replaced": true, "deleted": true, "alone": false} {
		if endpoints[node].NotReady != want {
			t.Errorf("%s is marked: %t", node, !want)
		}
	}
}

func TestEndpointsWithoutANodeAreDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		endpoints := fakeEndpoints{}
		endpoints.add("deleted", "192.0.2.1", false)
		endpoints.add("unseen", "192.0.2.2", false) // the watch has missed its Node
		j := &endpointJanitor{
			task: newTask(janitorPause), endpoints: endpoints, nodes: func() []ownerlookup.NodeSummary { return nil },
			liveNode: func(_ context.Context, name string) (owner.Presence, error) {
				return map[string]owner.Presence{"deleted": owner.Absent, "unseen": owner.Present}[name], nil
			},
		}
		runFor := func(d time.Duration, want ...string) {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			defer cancel()
			j.repeat(ctx, j.reconcile)
			if left := slices.Sorted(maps.Keys(endpoints)); !slices.Equal(left, want) {
				t.Errorf("endpoints %v, want %v", left, want)
			}
		}
		runFor(orphanGrace-time.Second, "deleted", "unseen")
		runFor(time.Minute, "unseen")
	})
}
