// SPDX-License-Identifier: Apache-2.0

package hosts

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/ipam/pool"
)

// reservationOf returns a reservation with hosts of the form "MAC IP...".
func reservationOf(name string, hosts ...string) pool.Reservation {
	r := pool.Reservation{Name: name}
	for _, text := range hosts {
		words := strings.Fields(text)
		h := pool.Host{MAC: words[0]}
		for _, addr := range words[1:] {
			h.Addrs = append(h.Addrs, netip.MustParseAddr(addr))
		}
		r.Hosts = append(r.Hosts, h)
	}
	return r
}

func TestConflicts(t *testing.T) {
	for name, tt := range map[string]struct {
		second string // beside "a 10.1.0.1"
		chosen int    // for the MAC address a, on a network with all pools; 0 for a conflict
	}{
		"another host":        {"b 10.1.0.2", 1},
		"a repeated row":      {"a 10.1.0.1", 1},
		"the other family":    {"a fd00::1", 2},
		"one IP twice":        {"b 10.1.0.1", 0},
		"two IPs of a family": {"a 10.1.0.2", 0},
		"others conflict":     {"b 10.1.0.2 10.1.0.3", 1},
	} {
		all := []pool.Reservation{reservationOf("first", "a 10.1.0.1"), reservationOf("second", tt.second)}
		chosen, err := Choose(all, WithMAC(all, "a"))
		if len(chosen) != tt.chosen || (err != nil) != (tt.chosen == 0) {
			t.Errorf("%s: chose %v, %v", name, chosen, err)
		}
		if err != nil && (!strings.Contains(err.Error(), "first") || !strings.Contains(err.Error(), "second")) {
			t.Errorf("%s: want both reservations in %q", name, err)
		}
	}
}
