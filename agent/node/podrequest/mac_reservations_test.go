// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// lanPool is an active pool with two named ranges.
func lanPool() pool.Pool {
	ranges := []pool.AddressRange{{Name: "low", Addresses: []pool.Interval{"10.1.0.0/25"}}, {Name: "high", Addresses: []pool.Interval{"10.1.0.128/25"}}}
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.1.0.0/24"), AssignmentMode: pool.Manual, Ranges: ranges}
	return AsActive(pool.Pool{Name: "lan", Spec: spec.WithDefaults()})
}

// readWithReservations reads the request of net1, whose network names two ranges of p. The pod's net2 is on the same network,
// its net3 on one with another pool, and its net4 on one with any pool. reserved has an IP for each of them, from net1 on. It also returns the log.
func readWithReservations(t *testing.T, p pool.Pool, reserved ...string) (_ Request, log string) {
	r := requestOn("net1")
	r.Num4, r.Pools4 = 1, []string{"lan/high", "lan/other"}
	return readRequestAmong(t, r, []pool.Pool{p}, reserved...)
}

func readRequestAmong(t *testing.T, r agentapi.AddRequest, pools []pool.Pool, reserved ...string) (_ Request, log string) {
	store := memstore.New(memstore.Options{}).Store()
	for i, addr := range reserved {
		host := pool.MACReservation{MAC: fmt.Sprint("02:00:00:00:00:0", i+1), Addrs: []netip.Addr{netip.MustParseAddr(addr)}}
		name := fmt.Sprint("of-net", i+1)
		if _, err := store.Reservations.Create(t.Context(), name, pool.Reservation{Name: name, Hosts: []pool.MACReservation{host}}); err != nil {
			t.Fatal(err)
		}
	}
	const networks = `[{"name": "a", "mac": "02:00:00:00:00:01"}, {"name": "a", "mac": "02:00:00:00:00:02"}, {"name": "b", "mac": "02:00:00:00:00:03"},
		{"name": "any", "mac": "02:00:00:00:00:04"}]`
	var logged strings.Builder
	c := besideCluster{pod: kube.Meta{Networks: multus.ParseNetworks(networks, "shop"), Controller: block.StatefulSetKind + "/db", Annotations: kv{annotation.StickyKey: "Retain"}}}
	c.pod.FirstNetwork = multus.ParseNetworks(`[{"name": "any", "mac": "02:00:00:00:00:09"}]`, "shop")
	rd := Reader{
		Node: "n1", Objects: c, Live: c, Reservations: store.Reservations,
		ListPools: NewPoolLister(func(context.Context, datastore.Query) (entries []datastore.Entry[string, pool.Pool], _ error) {
			for _, p := range pools {
				entries = append(entries, datastore.Entry[string, pool.Pool]{Key: p.Name, Value: p})
			}
			return entries, nil
		}),
		Log: slog.New(slog.NewTextHandler(&logged, nil)),
	}
	got, err := rd.Read(t.Context(), r)
	if err != nil {
		t.Fatal(err)
	}
	return got, logged.String()
}

func TestReservedIPsOfSiblingsAreLeftToThem(t *testing.T) {
	got, _ := readWithReservations(t, lanPool(), "10.1.0.1", "10.1.0.2", "10.1.0.3", "10.1.0.4")
	if want := []netip.Prefix{netip.MustParsePrefix("10.1.0.2/32"), netip.MustParsePrefix("10.1.0.4/32")}; !slices.Equal(got.ForOtherInterfaces, want) {
		t.Errorf("got %v, want %v", got.ForOtherInterfaces, want)
	}
}

// Finding such an IP costs a read of the sibling's definition.
func TestFirstInterfaceLooksOnlyAtPoolsThatServeIt(t *testing.T) {
	for mode, want := range map[pool.AssignmentMode]int{pool.Manual: 0, pool.Automatic: 1} {
		p, r := lanPool(), requestOn("eth0")
		p.Spec.AssignmentMode, r.Num4, r.Pools4 = mode, 1, nil
		if got, _ := readRequestAmong(t, r, []pool.Pool{p}, "10.9.0.1", "10.9.0.2", "10.9.0.3", "10.1.0.4"); len(got.ForOtherInterfaces) != want {
			t.Errorf("%s: got %v", mode, got.ForOtherInterfaces)
		}
	}
}

func TestRoutedInterfaceIgnoresReservationsOnALAN(t *testing.T) {
	pods := AsActive(pool.Pool{Name: "pods", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.64.0.0/16"), PodNetwork: true}.WithDefaults()})
	lan := lanPool()
	lan.Spec.AssignmentMode, lan.Spec.Ranges = pool.Automatic, nil
	for _, isRouted := range []bool{false, true} {
		r := requestOn("net1")
		r.Num4, r.Pools4, r.NeedGateway = 1, nil, isRouted
		got, _ := readRequestAmong(t, r, []pool.Pool{pods, lan}, "10.1.0.1", "10.1.0.2")
		if (len(got.ListFixed()) == 0) != isRouted || (len(got.ForOtherInterfaces) == 0) != isRouted {
			t.Errorf("routed %t: asks for %v, and leaves %v", isRouted, got.ListFixed(), got.ForOtherInterfaces)
		}
	}
}

// Whatever keeps the pool from serving must fail the ADD, so the interface still asks for its reserved IP.
func TestInterfaceAsksForItsReservedIPInAnyRangeAndStateOfThePool(t *testing.T) {
	widen := func(p *pool.Pool) {
		p.Edit = &pool.Edit{Spec: p.Spec}
		p.Edit.Spec.CIDR = netip.MustParsePrefix("10.1.0.0/23")
	}
	for name, tt := range map[string]struct {
		change   func(*pool.Pool)
		reserved string
	}{
		"another range":     {func(*pool.Pool) {}, "10.1.0.5"},
		"disabled":          {func(p *pool.Pool) { p.Spec.Disabled = true }, "10.1.0.5"},
		"being deleted":     {func(p *pool.Pool) { p.Deleting = true }, "10.1.0.5"},
		"not active yet":    {func(p *pool.Pool) { p.Status = pool.Status{} }, "10.1.0.5"},
		"a widening waits":  {widen, "10.1.1.5"},
		"a narrowing waits": {func(p *pool.Pool) { widen(p); p.Spec, p.Edit.Spec = p.Edit.Spec, p.Spec }, "10.1.1.5"},
	} {
		p := lanPool()
		tt.change(&p)
		got, log := readWithReservations(t, p, tt.reserved)
		if fmt.Sprint(got.ListFixed(), got.V4.Pools) != "["+tt.reserved+"] [lan]" || !got.Has(choice.Reserved) || log != "" {
			t.Errorf("%s: asks for %v of %v, and logs %q", name, got.ListFixed(), got.V4.Pools, log)
		}
	}
}

func TestWarningNamesTheUnusedReservation(t *testing.T) {
	got, log := readWithReservations(t, lanPool(), "10.9.0.5")
	if got.ListFixed() != nil || !slices.Contains(got.V4.Pools, "lan/high") {
		t.Errorf("asks for %v of %v", got.ListFixed(), got.V4.Pools)
	}
	if !strings.Contains(log, "02:00:00:00:00:01 in IPReservation of-net1") || !strings.Contains(log, "none is in a pool") {
		t.Errorf("logs %q", log)
	}
	if _, log := readWithReservations(t, lanPool()); log != "" {
		t.Errorf("without a reservation it logs %q", log)
	}
}

// The ADD must fail until the rename is complete. Otherwise the VM would get an automatic IP of the network's other pool.
func TestRenameSkipsNoReservation(t *testing.T) {
	old, waiting, renamed := lanPool(), lanPool(), lanPool()
	waiting.Name = "office"
	renamed.Name, renamed.Succeeds, renamed.FormerNames = "office", "the UID of lan", []string{"lan"}
	for name, tt := range map[string]struct {
		pools     []pool.Pool
		requested string
		want      bool
	}{
		"the network is changed first": {[]pool.Pool{old, waiting}, "office/low", true},
		"the network is changed last":  {[]pool.Pool{renamed}, "lan/low", true},
		"an unknown name":              {[]pool.Pool{renamed}, "wan", false},
	} {
		request := pool.Request{Requester: pool.Requester{Use: pool.UseWorkload}, Family: pool.V4, Requested: []string{"dmz", tt.requested}}
		if got := hasPoolFor(netip.MustParseAddr("10.1.0.5"), tt.pools, request); got != tt.want {
			t.Errorf("%s: the reservation applies: %t", name, got)
		}
	}
}
