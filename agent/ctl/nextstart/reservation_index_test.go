// SPDX-License-Identifier: Apache-2.0

package nextstart

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

func TestNarrowKeepsOnlyWhatConcernsThePod(t *testing.T) {
	addr := func(last byte) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, last}) }
	host := func(name, mac string, last byte) pool.MACReservation {
		return pool.MACReservation{Name: name, MAC: mac, Addrs: []netip.Addr{addr(last)}}
	}
	s := snapshot.Snapshot{Reservations: []pool.Reservation{
		{Name: "a", NamespaceSelector: "team", Hosts: []pool.MACReservation{host("first", "own", 1), host("unrelated", "x", 2), host("rival", "y", 4)}},
		{Name: "b", Hosts: []pool.MACReservation{host("has its IP", "z", 3), host("second", "own", 4)}},
	}}
	narrowed := NewReservationIndex(s).Narrow([]string{"own"}, []snapshot.Place{{Addr: addr(3)}, {Addr: addr(4)}}).Reservations
	var got []string
	for _, e := range pool.ListMACEntries(narrowed...) {
		got = append(got, e.Reservation+" "+e.Name)
	}
	if want := []string{"a first", "a rival", "b has its IP", "b second"}; !slices.Equal(got, want) || narrowed[0].NamespaceSelector != "team" {
		t.Errorf("got %q of %+v, want %q", got, narrowed, want)
	}
}

func TestNarrowKeepsTheCIDRsAroundThePodsIPs(t *testing.T) {
	around, elsewhere := netip.MustParsePrefix("10.0.0.0/30"), netip.MustParsePrefix("10.0.1.0/30")
	s := snapshot.Snapshot{Reservations: []pool.Reservation{{Name: "a", CIDRs: []netip.Prefix{around, elsewhere}}}}
	got := NewReservationIndex(s).Narrow(nil, []snapshot.Place{{Addr: netip.MustParseAddr("10.0.0.2")}}).Reservations
	if len(got) != 1 || got[0].Name != "a" || !slices.Equal(got[0].CIDRs, []netip.Prefix{around}) {
		t.Errorf("got %+v", got)
	}
}
