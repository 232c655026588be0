// SPDX-License-Identifier: Apache-2.0

package show

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/gc/snapshot/snapshottest"
	"github.com/allod/allod/ipam/pool"
)

// Of the four reserved addresses, 10.64.0.65 is allocated, and 10.64.0.68 cools down (INV-13).
func TestCountsOfAReservation(t *testing.T) {
	s := snapshottest.Sound(t)
	s.Reservations = []pool.Reservation{{Name: "routers", CIDRs: []netip.Prefix{
		netip.MustParsePrefix("10.64.0.64/31"), netip.MustParsePrefix("10.64.0.68/31"), netip.MustParsePrefix("192.0.2.0/24"),
	}}}
	want := []ReservedRow{{Pool: "default-v4", CIDR: "10.64.0.0/16", Reserved: "4", InUse: "1"}}
	if got := reservationRows(s, s.Pools)[0].Pools; !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
