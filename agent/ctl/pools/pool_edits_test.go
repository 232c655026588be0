// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/pool"
)

func TestOnlyAnUnrelatedListOfTheSameNameIsRefused(t *testing.T) {
	list := func(name, mac, addr string) []pool.Reservation {
		return []pool.Reservation{{Name: name, Hosts: []pool.MACReservation{{MAC: mac, Addrs: []netip.Addr{netip.MustParseAddr(addr)}}}}}
	}
	lan, other := list("lan", "02:00:00:00:00:01", "10.0.0.1"), list("lan", "02:00:00:00:00:02", "10.0.0.2")
	for name, c := range map[string]struct {
		stored, applied []pool.Reservation
		isRefused       bool
	}{
		"other machines":      {lan, other, true},
		"another name":        {lan, list("lab", "02:00:00:00:00:02", "10.0.0.2"), false},
		"a new IP":            {lan, list("lan", "02:00:00:00:00:01", "10.0.0.2"), false},
		"a new MAC address":   {lan, list("lan", "02:00:00:00:00:02", "10.0.0.1"), false},
		"no machines to lose": {[]pool.Reservation{{Name: "lan"}}, other, false},
	} {
		if err := checkNoListIsReplaced(c.stored, c.applied); (err != nil) != c.isRefused {
			t.Errorf("%s: error %v, want a refusal: %t", name, err, c.isRefused)
		}
	}
}
