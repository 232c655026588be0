// SPDX-License-Identifier: Apache-2.0

package fullness

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/ipam/pool"
)

// An operator may delete the reservation that the error names, so it must be in the way.
func TestFindReserved(t *testing.T) {
	ranges := []pool.AddressRange{{Addresses: []pool.Interval{"10.0.0.8/29"}}}
	for _, tt := range []struct {
		ranges      []pool.AddressRange
		cidr, space string
		want        bool
	}{
		{nil, "10.0.0.1/32", "", true},
		{nil, "10.0.0.1/32", "blue", false},
		{ranges, "10.0.0.1/32", "", false},
		{ranges, "10.0.0.0/28", "", true},
	} {
		p := pool.Pool{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), Ranges: tt.ranges}}
		r := pool.Reservation{CIDRs: []netip.Prefix{netip.MustParsePrefix(tt.cidr)}, AddressSpace: tt.space}
		if got := FindReserved([]pool.Pool{p}, []pool.Reservation{r}); (got != nil) != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}

// Allod's own reservation must not be edited, so the error names the range that it stands for.
func TestServiceRangeIsNamedInPlaceOfItsReservation(t *testing.T) {
	for _, tt := range []struct {
		name, cidr     string
		isServiceRange bool
	}{
		{pool.ClusterReservation, "10.96.5.0/24", true},
		{pool.ClusterReservation + "-2", "10.96.5.0/24", true},
		{pool.ClusterReservation, "10.96.5.1/32", false},
		{"printers", "10.96.5.0/24", false},
	} {
		text := (&ReservedError{[]pool.Reservation{{Name: tt.name, CIDRs: []netip.Prefix{netip.MustParsePrefix(tt.cidr)}}}}).Error()
		if strings.Contains(text, tt.cidr) != tt.isServiceRange || strings.Contains(text, tt.name) == tt.isServiceRange {
			t.Errorf("%+v: %s", tt, text)
		}
	}
}

func TestServiceRangeHidesNoOtherReservation(t *testing.T) {
	cidrs := []netip.Prefix{netip.MustParsePrefix("10.96.5.0/25")}
	text := (&ReservedError{[]pool.Reservation{{Name: pool.ClusterReservation, CIDRs: cidrs}, {Name: "printers", CIDRs: cidrs}}}).Error()
	if !strings.Contains(text, "10.96.5.0/25") || !strings.Contains(text, "printers") {
		t.Error(text)
	}
}
