// SPDX-License-Identifier: Apache-2.0

package pooladmin

import (
	"net/netip"
	"testing"

	"k8s.io/utils/clock"

	"github.com/allod/allod/ipam/pool"
)

// The gateway that a split chooses for a part is never a reserved address (INV-13).
func TestChosenGatewayIsNotReserved(t *testing.T) {
	for reserved, want := range map[string]netip.Addr{
		"10.0.1.0/29": netip.MustParseAddr("10.0.0.6"),
		"10.0.0.4/30": netip.MustParseAddr("10.0.0.3"),
		"10.0.0.0/29": {},
	} {
		w := newWorld(t)
		w.Store.Clock = clock.RealClock{}
		w.create("part", "10.0.0.0/29", 29)
		r := pool.Reservation{Name: "routers", CIDRs: []netip.Prefix{netip.MustParsePrefix(reserved)}}
		must(w.Store.Reservations.Create(t.Context(), r.Name, r))
		split := poolSplit{admin: w.Admin}
		if got, err := split.findFreeAddr(t.Context(), w.get("part").Value); got != want || err != nil {
			t.Errorf("%s is reserved: got %v, %v; want %v", reserved, got, err, want)
		}
	}
}
