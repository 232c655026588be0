// SPDX-License-Identifier: Apache-2.0

//go:build integration

package store

import (
	"log/slog"
	"net/netip"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// hasManagedFields reports whether the stored object has managedFields, and logs the object's size.
func hasManagedFields(t *testing.T, kind, name, after string) bool {
	t.Helper()
	o := object(t, kind, name)
	text, err := o.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%s after %s: %d bytes", kind, after, len(text))
	return len(o.GetManagedFields()) > 0
}

// checkStaysCleared checks that an object has no managedFields, even after an update that does not mention
// them. An older version sends such updates.
func checkStaysCleared(t *testing.T, kind, name string) {
	t.Helper()
	if hasManagedFields(t, kind, name, "an update") {
		t.Errorf("%s: the update has left managedFields", kind)
	}
	o := object(t, kind, name)
	o.SetAnnotations(map[string]string{"example.org/note": "older"})
	write(t, kind, o)
	if hasManagedFields(t, kind, name, "an older version's update") {
		t.Errorf("%s: an older version's update has brought managedFields back", kind)
	}
}

// createAndUpdate creates the only object of a kind, updates it, and returns its name.
func createAndUpdate[K comparable, V any](t *testing.T, table datastore.Table[K, V], kind string, k K, v V) string {
	t.Helper()
	e := create(t, table, k, v)
	all, err := raw.Resource(v1alpha1.Resource(kind)).List(t.Context(), metav1.ListOptions{})
	if err != nil || len(all.Items) != 1 {
		t.Fatalf("list %s: %v, %v; want one object", kind, all, err)
	}
	name := all.Items[0].GetName()
	if !hasManagedFields(t, kind, name, "its creation") {
		t.Fatalf("%s: a new object has no managedFields, so this test shows nothing", kind)
	}
	updated, err := table.Update(t.Context(), e)
	if err != nil || updated.Rev == e.Rev {
		t.Fatalf("update %s: revision %s, then %s, %v", kind, e.Rev, updated.Rev, err)
	}
	return name
}

func TestUpdatesClearManagedFieldsOfRecords(t *testing.T) {
	s, c := open(t)
	for space, store := range map[string]datastore.Store{"": s.Store(), "blue": s.Store().Spaces.Open("blue")} {
		blocks, affinities, handles := v1alpha1.KindBlock, v1alpha1.KindAffinity, v1alpha1.KindHandle
		if space != "" {
			blocks, affinities, handles = v1alpha1.KindSpaceBlock, v1alpha1.KindSpaceAffinity, v1alpha1.KindSpaceHandle
		}
		key := datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: cidr}
		affinity := datastore.Affinity{State: datastore.Confirmed, Pool: "v4"}
		checkStaysCleared(t, blocks, createAndUpdate(t, store.Blocks, blocks, cidr, newBlock(t, "node-a")))
		checkStaysCleared(t, affinities, createAndUpdate(t, store.Affinities, affinities, key, affinity))
		checkStaysCleared(t, handles, createAndUpdate(t, store.Handles, handles, "web", datastore.Handle{}))
		if reads, writes := c.count(); reads != 0 || writes != 6 {
			t.Errorf("%d reads and %d writes for 3 creations and 3 updates", reads, writes)
		}
	}
}

// Operators write these kinds, perhaps with server-side apply, which needs managedFields.
func TestUpdatesKeepManagedFieldsOfConfiguration(t *testing.T) {
	s, _ := open(t)
	store := s.Store()
	reservation := pool.Reservation{Name: "routers", CIDRs: []netip.Prefix{cidr}}
	for kind, name := range map[string]string{
		v1alpha1.KindPool:          createAndUpdate(t, store.Pools, v1alpha1.KindPool, "v4", pool.Pool{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.64.0.0/16")}}),
		v1alpha1.KindReservation:   createAndUpdate(t, store.Reservations, v1alpha1.KindReservation, "routers", reservation),
		v1alpha1.KindConfiguration: createAndUpdate(t, store.Config, v1alpha1.KindConfiguration, datastore.DefaultConfig, datastore.ConfigDefaults()),
	} {
		if !hasManagedFields(t, kind, name, "an update") {
			t.Errorf("%s: the update has cleared managedFields", kind)
		}
	}
}

func TestUpdatesClearManagedFieldsOfEndpoints(t *testing.T) {
	const kind = v1alpha1.KindTunnelEndpoint
	endpoints, err := kube.NewEndpoints(server.Config(), nil, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	publish := func(node string, mtu int) {
		t.Helper()
		e := tunnel.Endpoint{
			Node: node, NodeUID: "11111111-1111-4111-8111-111111111111", MTU: mtu, Underlay: tunnel.PairOf(netip.MustParseAddr("192.0.2.1")),
		}
		if wrote, err := endpoints.Publish(t.Context(), e); err != nil || !wrote {
			t.Fatalf("publish: wrote %t, %v", wrote, err)
		}
	}
	publish("updated", 1400)
	hasManagedFields(t, kind, "updated", "its creation")
	publish("updated", 1450)
	checkStaysCleared(t, kind, "updated")

	publish("annotated", 1400)
	if err := endpoints.SetNotReady(t.Context(), "annotated", true); err != nil {
		t.Fatal(err)
	}
	checkStaysCleared(t, kind, "annotated")
}
