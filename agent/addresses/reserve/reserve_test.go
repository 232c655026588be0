// SPDX-License-Identifier: Apache-2.0

package reserve

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

func poolOf(name, cidr string, vxlan pool.TunnelMode) pool.Pool {
	return pool.Pool{Name: name, Spec: pool.Spec{CIDR: netip.MustParsePrefix(cidr), VXLANMode: vxlan}.WithDefaults()}
}

func occupying(cidrs ...string) (all []pool.Occupied) {
	for _, cidr := range cidrs {
		all = append(all, pool.Occupied{CIDR: netip.MustParsePrefix(cidr)})
	}
	return all
}

func always(occupied []pool.Occupied) Source {
	return func(context.Context) ([]pool.Occupied, error) { return occupied, nil }
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func storeWith(t *testing.T, pools ...pool.Pool) datastore.Store {
	t.Helper()
	s := memstore.New(memstore.Options{}).Store()
	for _, p := range pools {
		_, err := s.Pools.Create(t.Context(), p.Name, p)
		must(t, err)
	}
	return s
}

func storedIn(t *testing.T, s datastore.Store) []pool.Reservation {
	t.Helper()
	entries, err := s.Reservations.List(t.Context(), datastore.Query{})
	must(t, err)
	return valuesOf(entries)
}

func wantText(t *testing.T, what string, got any, want string) {
	t.Helper()
	if fmt.Sprint(got) != want {
		t.Errorf("%s: %v\nwant %s", what, got, want)
	}
}

func ofCluster(cidrs ...string) pool.Reservation {
	r := pool.Reservation{Name: "allod-cluster-addresses"}
	for _, cidr := range cidrs {
		r.CIDRs = append(r.CIDRs, netip.MustParsePrefix(cidr))
	}
	return r
}

func TestSyncFollowsTheCluster(t *testing.T) {
	s := storeWith(t, poolOf("lan", "192.0.2.0/24", pool.Never), poolOf("pods", "10.64.0.0/16", pool.Always), poolOf("v6", "fd00:64::/112", pool.Always))
	foreign := pool.Reservation{Name: clusterName + "-mine", CIDRs: []netip.Prefix{netip.MustParsePrefix("10.64.9.0/24")}}
	_, err := s.Reservations.Create(t.Context(), foreign.Name, foreign)
	must(t, err)

	occupied := occupying("10.64.0.8/32", "192.0.2.9/32", "192.0.2.9/32", "198.51.100.1/32", "10.64.0.7/32", "10.64.200.0/24", "10.96.0.0/16", "fd00:64::7/128")
	occupied[0].Secondary = true
	must(t, Sync(t.Context(), s, always(occupied)))
	stored := storedIn(t, s)
	wantText(t, "reserved", stored[0].CIDRs, "[10.64.0.7/32 10.64.0.8/32 10.64.200.0/24 192.0.2.9/32 fd00:64::7/128]")
	wantText(t, "left out of routes", Underlays(stored), "[10.64.0.7 fd00:64::7]")
	wantText(t, "left out of blackholes", ServiceRanges(stored), "[10.64.200.0/24 of the Services]")

	must(t, Sync(t.Context(), s, always(occupying("192.0.2.10/32"))))
	wantText(t, "after the nodes have changed", storedIn(t, s), fmt.Sprint([]pool.Reservation{ofCluster("192.0.2.10/32"), foreign}))

	must(t, Sync(t.Context(), s, always(nil)))
	wantText(t, "without an overlap", storedIn(t, s), fmt.Sprint("[", foreign, "]"))
}

func TestManyNodesFillSeveralReservations(t *testing.T) {
	s := storeWith(t, poolOf("lan", "10.0.0.0/16", pool.Never))
	var nodes []pool.Occupied
	for a := netip.MustParseAddr("10.0.0.1"); len(nodes) < 5000; a = a.Next() {
		nodes = append(nodes, pool.Occupied{CIDR: netip.PrefixFrom(a, 32)})
	}
	must(t, Sync(t.Context(), s, always(nodes)))
	before := storedIn(t, s)
	wantText(t, "sizes", []int{len(before[0].CIDRs), len(before[1].CIDRs)}, "[4096 904]")

	must(t, Sync(t.Context(), s, always(nodes[1:])))
	if after := storedIn(t, s); len(after[0].CIDRs) != maxCIDRs-1 || !slices.Equal(after[1].CIDRs, before[1].CIDRs) {
		t.Error("an address has moved between reservations, so it was free for a moment")
	}
}

func TestPoolIsActivatedAfterTheReservation(t *testing.T) {
	s := storeWith(t, poolOf("old", "198.51.100.0/24", pool.Never))
	must(t, Sync(t.Context(), s, always(occupying("198.51.100.1/32"))))
	var atActivation []pool.Reservation
	s.PoolStatus = func(_ context.Context, e datastore.Entry[string, pool.Pool]) (datastore.Entry[string, pool.Pool], error) {
		atActivation = storedIn(t, s)
		return e, nil
	}
	lan := datastore.Entry[string, pool.Pool]{Value: poolOf("lan", "192.0.2.0/24", pool.Never)}
	lan.Value.Status.Allocatable = true

	unknown := errors.New("the nodes are not known")
	_, err := BeforeActivation(s, func(context.Context) ([]pool.Occupied, error) { return nil, unknown }).PoolStatus(t.Context(), lan)
	if !errors.Is(err, unknown) || atActivation != nil {
		t.Errorf("without the nodes: %v, activated: %t", err, atActivation != nil)
	}

	_, err = BeforeActivation(s, always(occupying("192.0.2.9/32"))).PoolStatus(t.Context(), lan)
	must(t, err)
	wantText(t, "reserved at the activation", atActivation, fmt.Sprint([]pool.Reservation{ofCluster("192.0.2.9/32", "198.51.100.1/32")}))
}

func TestWiderCIDRIsReservedBeforeItTakesEffect(t *testing.T) {
	lan := poolOf("lan", "192.0.2.0/25", pool.Never)
	lan.Edit = &pool.Edit{Spec: poolOf("lan", "192.0.2.0/24", pool.Never).Spec}
	wantText(t, "reserved", Changes(nil, []pool.Pool{lan}, occupying("192.0.2.200/32"))[0].CIDRs, "[192.0.2.200/32]")
}

func TestAddressSpacesGetNoReservation(t *testing.T) {
	blue := poolOf("blue", "192.0.2.0/24", pool.Never)
	blue.Spec.AddressSpace = "blue"
	wantText(t, "for nodes", Changes(nil, []pool.Pool{blue}, occupying("192.0.2.9/32")), "[]")
	wantText(t, "for Services", ServiceChanges(nil, []pool.Pool{blue}, []netip.Addr{netip.MustParseAddr("192.0.2.9")}), "[]")
}

func TestServiceAddressesAreReservedInRangesForPods(t *testing.T) {
	lan := poolOf("lan", "192.0.2.0/24", pool.Never)
	lan.Spec.Ranges = []pool.AddressRange{
		{Addresses: []pool.Interval{"192.0.2.0/25"}},
		{Addresses: []pool.Interval{"192.0.2.128/25"}, AllowedUses: []pool.Use{pool.UseLoadBalancer}},
	}
	addrs := []netip.Addr{netip.MustParseAddr("192.0.2.9"), netip.MustParseAddr("192.0.2.200")}
	wantText(t, "reserved", ServiceChanges(nil, []pool.Pool{lan}, addrs)[0].CIDRs, "[192.0.2.9/32]")
}

func TestSyncWithheld(t *testing.T) {
	addrs := []netip.Addr{netip.MustParseAddr("10.0.0.5"), netip.MustParseAddr("fd00::5")}
	for _, space := range []string{"", "blue"} {
		s := storeWith(t).Spaces.Open(space)
		must(t, SyncWithheld(t.Context(), s, nil, addrs))
		stored := storedIn(t, s)
		if len(stored) != 1 || !withheld.IsListedIn(stored[0], addrs[0]) || !withheld.IsListedIn(stored[0], addrs[1]) {
			t.Fatalf("space %q has %+v", space, stored)
		}
		must(t, SyncWithheld(t.Context(), datastore.Store{Spaces: s.Spaces}, stored, addrs)) // Without a change, it needs no table.
		must(t, SyncWithheld(t.Context(), s, stored, nil))
		if left := storedIn(t, s); len(left) > 0 {
			t.Errorf("space %q still has %+v", space, left)
		}
	}
}
