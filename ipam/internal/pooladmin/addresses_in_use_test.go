// SPDX-License-Identifier: Apache-2.0

package pooladmin_test

import (
	"context"
	"iter"
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// A router in a pod has the gateway without a record. No new pod may get that address when the gateway moves (INV-1).
func TestActivationRecordsTheFormerGateway(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	former := netip.MustParseAddr("10.0.0.0")
	for _, cidr := range []string{"10.0.0.0/24", "10.0.0.0/23"} {
		store := memstore.New(memstore.Options{ActivateLater: true}).Store()
		var reported []ipam.Booking
		c := ipam.New(store, ipam.Options{InUse: func(context.Context, []pool.Pool) (iter.Seq[ipam.Booking], error) {
			return slices.Values(reported), nil
		}})
		spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), Gateway: pool.Gateway{First: true}}.WithDefaults()
		_, err := store.Pools.Create(t.Context(), "lan", pool.Pool{Name: "lan", Spec: spec})
		must(err)
		_, err = c.ReconcilePools(t.Context())
		must(err)

		reported = []ipam.Booking{{Addr: former, Type: block.Workload, Handle: "shop.router", Owner: block.Owner{Namespace: "shop", Pod: "router", PodUID: "u1", Node: "node-a"}}}
		e, err := store.Pools.Get(t.Context(), "lan")
		must(err)
		spec.CIDR, spec.Gateway = netip.MustParsePrefix(cidr), pool.Gateway{Second: true}
		e.Value = e.Value.WithSpec(spec)
		_, err = store.Pools.Update(t.Context(), e)
		must(err)
		pools, err := c.ReconcilePools(t.Context())
		must(err)
		found, err := c.Locate(t.Context(), former)
		must(err)
		if pools[0].Edit != nil || len(found) != 1 || found[0].Handle != "shop.router" {
			t.Errorf("%s: the edit is %+v, and the record %+v", cidr, pools[0].Edit, found)
		}
	}
}

func TestOvertakenActivationRecordsNothing(t *testing.T) {
	store, addr := memstore.New(memstore.Options{ActivateLater: true}).Store(), netip.MustParseAddr("10.0.0.5")
	slow := ipam.New(store, ipam.Options{InUse: func(ctx context.Context, _ []pool.Pool) (iter.Seq[ipam.Booking], error) {
		_, err := ipam.New(store, ipam.Options{}).ReconcilePools(ctx)
		owner := block.Owner{Namespace: "shop", Pod: "web", PodUID: "u1", Node: "node-a"}
		return slices.Values([]ipam.Booking{{Addr: addr, Type: block.Workload, Handle: "shop.web", Owner: owner}}), err
	}})
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}.WithDefaults()
	if _, err := store.Pools.Create(t.Context(), "lan", pool.Pool{Name: "lan", Spec: spec}); err != nil {
		t.Fatal(err)
	}
	if _, err := slow.ReconcilePools(t.Context()); err != nil {
		t.Fatal(err)
	}
	if found, err := slow.Locate(t.Context(), addr); err != nil || len(found) > 0 {
		t.Errorf("recorded: %+v, %v", found, err)
	}
}
