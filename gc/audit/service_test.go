// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// serviceStage is the input of a case about a Service. At first shop/web shows the address of the line.
type serviceStage struct {
	snapshot.Snapshot
	snapshottest.Cast
	services []Service
	err      error
}

func (s *serviceStage) Services() ([]Service, error) { return s.services, s.err }

const (
	ofLibrary = "1 allocated lb-1 1020 type=loadBalancer"
	ofWeb     = ofLibrary + " pod=shop/ svc=web svcuid=s1"
	ofOther   = ofLibrary + " pod=shop/ svc=other svcuid=s2"
	ofGroup   = ofLibrary + " pod=shop/ sharing=dns"
)

func alone(block.Slot) block.Owner { return block.Owner{} } // the UID identifies such a Service

func grouped(s *serviceStage) {
	s.services[0].OwnerAt = func(block.Slot) block.Owner { return block.Owner{Namespace: "shop", SharingKey: "dns"} }
}
func noService(s *serviceStage) { s.services, s.Is = nil, nil }
func forbidden(s *serviceStage) { s.Is[""], s.err = owner.Unknown, errors.New("forbidden") }
func showsFree(s *serviceStage) { s.services[0].Shown[0] = netip.MustParseAddr("10.64.0.70") }

var serviceCases = []struct {
	name, line string
	plant      func(*serviceStage)
	want       Code // of the only finding; "" for none
	severity   Severity
	what       string
}{
	{name: "its own address", line: ofWeb},
	{name: "the address of its group", line: ofGroup, plant: grouped},
	{name: "its own address after it got a key", line: ofWeb, plant: grouped},
	{name: "the status is not written yet", line: ofWeb, plant: func(s *serviceStage) { s.services[0].Shown = nil }},
	{name: "a user of the library wrote the slot", line: ofLibrary},
	{name: "an address of no pool", line: ofWeb, plant: func(s *serviceStage) { s.services[0].Shown[0] = netip.MustParseAddr("192.0.2.1") }},
	{name: "a reserved address", line: ofWeb, plant: func(s *serviceStage) {
		showsFree(s)
		s.Reservations = []pool.Reservation{{Name: "theirs", CIDRs: []netip.Prefix{netip.MustParsePrefix("10.64.0.70/32")}}}
	}},
	{"a deleted Service", ofWeb, noService, LeakedAddress, SeverityProblem, "Service shop/web, and that Service is deleted"},
	{"an empty group", ofGroup, noService, LeakedAddress, SeverityProblem, `"dns" in namespace shop, and that group has no Service`},
	{"no slot", ofWeb, showsFree, ServiceAddressUnrecorded, SeverityProblem, "10.64.0.70, which is free"},
	{"no slot for a reserved address that Allod has assigned", ofWeb, func(s *serviceStage) {
		showsFree(s)
		s.services[0].Served = true
		s.Reservations = []pool.Reservation{{Name: "static", CIDRs: []netip.Prefix{netip.MustParsePrefix("10.64.0.70/32")}}}
	}, ServiceAddressUnrecorded, SeverityProblem, "10.64.0.70"},
	{"the last member lost its key", ofGroup, nil, ServiceAddressUnrecorded, SeverityProblem, "still allocated to sharing group"},
	{"two Services show it", ofOther, func(s *serviceStage) {
		s.services = append(s.services, Service{UID: "s2", OwnerAt: alone, Shown: s.services[0].Shown})
	}, ServiceAddressConflict, SeverityProblem, "allocated to Service shop/other"},
	{"a pod has it", snapshottest.LineWeb0, func(s *serviceStage) { s.Is["95f1"] = owner.Present }, ServiceAddressConflict, SeverityProblem, "allocated to pod shop/web-0"},
	{"a pod can get it", ofWeb, func(s *serviceStage) {
		showsFree(s)
		s.Pools[0].Spec.AllowedUses = []pool.Use{pool.UseWorkload}
	}, ServiceAddressConflict, SeverityProblem, "can give to a pod"},
	{"it waits", ofWeb, func(s *serviceStage) { s.services[0].Waits = "full" }, ServiceWaits, SeverityProblem, "full"},
	{"it waits briefly", ofWeb, func(s *serviceStage) { s.services[0].Waits, s.services[0].Brief = "cools", true }, ServiceWaits, SeverityNotice, "cools"},
	{"INV-2 no permission", ofWeb, forbidden, UnknownServices, SeverityProblem, "forbidden"},
	{"no permission and no address", ofLibrary, forbidden, UnknownServices, SeverityNotice, "forbidden"},
}

func TestBlockOfServicesNeedsNoRestartOfPods(t *testing.T) {
	s := snapshottest.Sound(t)
	for i := range s.Affinities {
		s.Affinities[i].Key.Owner = block.Affinity{Type: block.VirtualAffinity, Name: "load-balancer"}
	}
	s.Blocks = nil
	found := Objects(s, nil)
	if len(found) == 0 || found[0].Code != BlockMissing || strings.Contains(found[0].Why+found[0].Action.String(), "pods") {
		t.Errorf("found %+v", found)
	}
}

func TestServices(t *testing.T) {
	for _, tc := range serviceCases {
		t.Run(tc.name, func(t *testing.T) {
			s := &serviceStage{Snapshot: snapshottest.Sound(t)}
			s.At, s.Nodes, s.Is = at("12:00:00"), []string{"node-a"}, map[string]owner.Presence{"": owner.Present}
			s.Pools[0].Spec.AllowedUses = []pool.Use{pool.UseLoadBalancer}
			s.Blocks[0] = snapshottest.Stored(t, snapshottest.Wire(func(w *block.Wire) { w.Slots[0] = tc.line }))
			s.services = []Service{{Name: "shop/web", UID: "s1", OwnerAt: alone, Shown: []netip.Addr{s.Blocks[0].Addr(1)}}}
			if tc.plant != nil {
				tc.plant(s)
			}
			got := Owners(s.Snapshot, s)
			if len(got) == 0 && tc.want == "" {
				return
			}
			if len(got) != 1 || got[0].Code != tc.want || got[0].Severity != tc.severity || !strings.Contains(got[0].What, tc.what) {
				t.Errorf("found %+v, want %s %s: %s", got, tc.severity, tc.want, tc.what)
			}
		})
	}
}

func TestTwoServicesShowOneAddress(t *testing.T) {
	const recorded, free, outside = "", "10.64.0.70", "192.0.2.1"
	for _, tc := range []struct {
		name, line, addr string
		served, grouped  bool
		conflicts        int
	}{
		{"the record is lost", ofLibrary, free, true, false, 2},
		{"the pool is lost too", ofLibrary, outside, true, false, 2},
		{"a user of the library has the record", ofLibrary, recorded, false, false, 2},
		{"a deleted Service has the record", ofLibrary + " pod=shop/ svc=gone svcuid=s3", recorded, true, false, 2},
		{"one of them has the record", ofWeb, recorded, true, false, 1},
		{"a group whose record is lost", ofLibrary, free, true, true, 0},
		{"another program shares its own address", ofLibrary, outside, false, false, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := &serviceStage{Snapshot: snapshottest.Sound(t)}
			s.At, s.Nodes, s.Is = at("12:00:00"), []string{"node-a"}, map[string]owner.Presence{"": owner.Present}
			s.Pools[0].Spec.AllowedUses = []pool.Use{pool.UseLoadBalancer}
			s.Blocks[0] = snapshottest.Stored(t, snapshottest.Wire(func(w *block.Wire) { w.Slots[0] = tc.line }))
			addr := netip.MustParseAddr(cmp.Or(tc.addr, s.Blocks[0].Addr(1).String()))
			s.services = []Service{{Name: "shop/web", UID: "s1", OwnerAt: alone, Shown: []netip.Addr{addr}, Served: tc.served}}
			if tc.grouped {
				grouped(s)
			}
			s.services = append(s.services, Service{Name: "shop/twin", UID: "s2", OwnerAt: s.services[0].OwnerAt, Shown: []netip.Addr{addr}})

			got := slices.DeleteFunc(Owners(s.Snapshot, s), func(f Finding) bool { return f.Code != ServiceAddressConflict })
			if len(got) != tc.conflicts {
				t.Fatalf("found %+v, want %d conflicts", got, tc.conflicts)
			}
			for _, f := range got {
				if text := f.Object + f.What; !strings.Contains(text, "shop/web") || !strings.Contains(text, "shop/twin") {
					t.Errorf("%+v does not name both Services", f)
				}
			}
		})
	}
}
