// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"net/netip"
	"strings"
	"testing"
)

// reservationOf returns a reservation with hosts of the form "MAC IP...".
func reservationOf(name string, hosts ...string) Reservation {
	r := Reservation{Name: name}
	for _, text := range hosts {
		words := strings.Fields(text)
		m := MACReservation{MAC: words[0]}
		for _, addr := range words[1:] {
			m.Addrs = append(m.Addrs, netip.MustParseAddr(addr))
		}
		r.Hosts = append(r.Hosts, m)
	}
	return r
}

func TestMACConflicts(t *testing.T) {
	for second, isConflict := range map[string]bool{ // beside "a 10.1.0.1"
		"b 10.1.0.2": false, "a 10.1.0.1": false, "a fd00::1": false, "a 10.1.0.2": false, "b 10.1.0.1": true, "b 10.1.0.2 10.1.0.1": true,
	} {
		all := []Reservation{reservationOf("first", "a 10.1.0.1"), reservationOf("second", second)}
		own := ListEntriesOfMAC(all, "a")[0]
		other, exists := FindOtherMAC(all, own.Addr, own.MAC)
		err := CheckNoMACConflict(own, other)
		if exists != isConflict || (err != nil) != isConflict {
			t.Errorf("%s: found %v, %v", second, other, err)
		}
		if err != nil && (!strings.Contains(err.Error(), "first") || !strings.Contains(err.Error(), "second")) {
			t.Errorf("%s: want both reservations in %q", second, err)
		}
	}
}

func TestEntryExcludesNamespace(t *testing.T) {
	ofTeam := Namespace{Name: "shop", Labels: map[string]string{"team": "a"}}
	for _, tt := range []struct {
		selector  string
		namespace Namespace
		want      string
	}{
		{"", Namespace{}, ""},
		{"team=a", ofTeam, ""},
		{"team=b", ofTeam, "does not select namespace shop"},
		{"team=a &&", ofTeam, "cannot be read"},
		{"!team", Namespace{Name: "shop"}, "are not known"},
		{"!team", Namespace{}, "needs a namespace"},
	} {
		r := reservationOf("vms", "a 10.1.0.1")
		r.NamespaceSelector = tt.selector
		if got := ListMACEntries(r)[0].ExcludesNamespace(tt.namespace); !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("%q and %v: got %q, want %q", tt.selector, tt.namespace, got, tt.want)
		}
	}
}

func TestValidateSelectorOfReservation(t *testing.T) {
	withHost := reservationOf("vms", "02:00:00:00:00:01 10.1.0.1")
	onlyCIDRs := Reservation{Name: "routers", CIDRs: []netip.Prefix{netip.MustParsePrefix("10.1.0.0/30")}}
	for _, tt := range []struct {
		r        Reservation
		selector string
		isValid  bool
	}{{withHost, "team in (a, b)", true}, {withHost, "a && b", false}, {onlyCIDRs, "", true}, {onlyCIDRs, "team=a", false}} {
		tt.r.NamespaceSelector = tt.selector
		if err := tt.r.Validate(); (err == nil) != tt.isValid {
			t.Errorf("%s with %q: %v", tt.r.Name, tt.selector, err)
		}
	}
}
