// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestNarrowAgreesWithASearch(t *testing.T) {
	addr := rapid.Custom(func(t *rapid.T) netip.Addr {
		return netip.MustParseAddr(fmt.Sprintf(rapid.SampledFrom([]string{"10.0.0.%d", "fd00::%x"}).Draw(t, "family"), rapid.IntRange(0, 31).Draw(t, "n")))
	})
	prefix := rapid.Custom(func(t *rapid.T) netip.Prefix {
		a := addr.Draw(t, "addr")
		return netip.PrefixFrom(a, a.BitLen()-rapid.SampledFrom([]int{0, 1, 2, 4, 32}).Draw(t, "host bits"))
	})
	host := rapid.Map(rapid.SliceOfN(addr, 1, 3), func(addrs []netip.Addr) MACReservation { return MACReservation{Addrs: addrs} })
	rapid.Check(t, func(t *rapid.T) {
		cidrs := rapid.SliceOfN(prefix, 0, 3).Draw(t, "cidrs")
		isAsked := func(p netip.Prefix) bool { return slices.ContainsFunc(cidrs, p.Overlaps) }
		var all, want []Reservation
		for _, name := range []string{"b", "a", "c"} {
			r := Reservation{Name: name, AddressSpace: name, CIDRs: rapid.SliceOfN(prefix, 0, 4).Draw(t, "reserved"), Hosts: rapid.SliceOfN(host, 0, 4).Draw(t, "hosts")}
			part := Reservation{Name: name, AddressSpace: name}
			for _, cidr := range r.CIDRs {
				if isAsked(cidr) {
					part.CIDRs = append(part.CIDRs, cidr)
				}
			}
			for i, h := range r.Hosts {
				if slices.ContainsFunc(Reservation{Hosts: r.Hosts[i : i+1]}.Prefixes(), isAsked) {
					part.Hosts = append(part.Hosts, h)
				}
			}
			if all = append(all, r); len(part.Prefixes()) > 0 {
				want = append(want, part)
			}
		}
		if got := IndexReservations(all).Narrow(cidrs...); !reflect.DeepEqual(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
	})
}

func TestReservationsElsewhereCostNoAllocations(t *testing.T) {
	p := Pool{Spec: Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), BlockSize: 26}}
	elsewhere := Reservation{Name: "other", Hosts: []MACReservation{{Addrs: []netip.Addr{netip.MustParseAddr("10.1.0.1")}}}}
	count := func(reservations []Reservation) float64 {
		return testing.AllocsPerRun(1, func() {
			NewUnassignable(p, reservations)
			BelongsToCluster(reservations, p.Spec.CIDR.Addr())
		})
	}
	if none, many := count(nil), count(slices.Repeat([]Reservation{elsewhere}, 100)); many > none {
		t.Errorf("%.0f allocations with 100 reservations, and %.0f without", many, none)
	}
}

func TestOnlyOverlappingPoolsAreCompared(t *testing.T) {
	var pools []Pool
	for _, cidr := range []string{"10.0.1.0/24", "10.1.0.0/24", "10.0.0.0/16", "fd00::/64", "10.0.0.0/24", "10.1.0.0/24"} {
		pools = append(pools, Pool{Spec: Spec{CIDR: netip.MustParsePrefix(cidr)}})
	}
	pools[5].Spec.AddressSpace = "tenant"
	if got := groupOverlapping(pools); !reflect.DeepEqual(got, [][]int{{2, 4, 0}}) {
		t.Errorf("got the groups %v", got)
	}
}
