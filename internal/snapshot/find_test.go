// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/internal/fixtures/snapshottest"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// An address without an owner counts as reserved if automatic assignment never hands it out (INV-13).
func TestStateOfAnAddress(t *testing.T) {
	s := snapshottest.Sound(t)
	s.Pools[0].Spec.Gateway = pool.Gateway{Addr: netip.MustParseAddr("10.64.0.1")}
	s.Reservations = []pool.Reservation{{Name: "routers", CIDRs: []netip.Prefix{netip.MustParsePrefix("10.64.0.64/31")}}}
	for addr, want := range map[string]string{
		"10.64.0.1":  snapshot.StateReserved,
		"10.64.0.64": snapshot.StateReserved,
		"10.64.0.65": snapshot.StateAllocated,
		"10.64.0.66": snapshot.StateFree,
	} {
		if got := s.Find(netip.MustParseAddr(addr))[0].State(s); got != want {
			t.Errorf("%s: got %s, want %s", addr, got, want)
		}
	}
}

// A record in another address space explains a report only if it names the pod that reports (INV-13).
func TestIsOfOtherSpace(t *testing.T) {
	s := snapshottest.Sound(t)
	s.AddressSpace = "blue"
	finder := snapshot.NewFinder(s.In(""))
	for name, tt := range map[string]struct {
		pod  block.Owner
		want bool
	}{
		"the recorded pod":             {block.Owner{Namespace: "shop", Pod: "web-0", PodUID: "95f1"}, true},
		"a later pod with its name":    {block.Owner{Namespace: "shop", Pod: "web-0", PodUID: "77"}, false},
		"its UID in another namespace": {block.Owner{Namespace: "lab", Pod: "web-0", PodUID: "95f1"}, false},
	} {
		if got := finder.IsOfOtherSpace(netip.MustParseAddr("10.64.0.65"), tt.pod); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
