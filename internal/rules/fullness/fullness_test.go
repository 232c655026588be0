// SPDX-License-Identifier: Apache-2.0

package fullness

import (
	"fmt"
	"math/big"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/ipam/pool"
)

func TestListUnusable(t *testing.T) {
	router := netip.MustParseAddr("10.0.0.1")
	networks := func(string) Networks {
		return Networks{Routers: []netip.Addr{router, router, netip.MustParseAddr("10.9.9.9")}}
	}
	forPods := pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}
	lan, forServices := forPods, forPods
	forPods.PodNetwork, forServices.AllowedUses = true, []pool.Use{pool.UseLoadBalancer}
	besideRouter := forServices
	besideRouter.Gateway.Addr = netip.MustParseAddr("10.0.0.254")
	const many = "10.0.0.0 10.0.0.1 10.0.0.2 10.0.0.3 10.0.0.255"
	for name, tt := range map[string]struct {
		spec             pool.Spec
		available, want  string
		hasOnlyBroadcast bool
	}{
		"nothing":                  {forPods, "", "[]", false},
		"one":                      {forPods, "10.0.0.7", "[]", false},
		"the broadcast address":    {forPods, "10.0.0.255", "[10.0.0.255]", true},
		"the router and another":   {forPods, "10.0.0.1 10.0.0.7", "[10.0.0.1]", false},
		"many of a pod network":    {forPods, many, "[10.0.0.0 10.0.0.255]", false},
		"many of a LAN":            {lan, many, "[10.0.0.0 10.0.0.1 10.0.0.255]", false},
		"the last, for Services":   {forServices, "10.0.0.255", "[]", false},
		"the same, with a gateway": {besideRouter, "10.0.0.1 10.0.0.255", "[10.0.0.255]", false},
		"the last of two":          {pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.2/31")}, "10.0.0.3", "[]", false},
		"the ends of IPv6":         {pool.Spec{CIDR: netip.MustParsePrefix("fd00::/120")}, "fd00:: fd00::ff", "[fd00::]", false},
	} {
		available := strings.Fields(tt.available)
		r := Remainder{
			Pool:        pool.Pool{Spec: tt.spec.WithDefaults()},
			Usage:       pool.Usage{Available: big.NewInt(int64(len(available)))},
			IsAvailable: func(addr netip.Addr) bool { return slices.Contains(available, addr.String()) },
		}
		if got := fmt.Sprint(r.ListUnusable(networks)); got != tt.want || r.HasOnlyBroadcastLeft() != tt.hasOnlyBroadcast {
			t.Errorf("%s: got %s and %t", name, got, r.HasOnlyBroadcastLeft())
		}
	}
}

// The broadcast address of the pool counts only for the range that has it. Only a part with few addresses costs a question.
func TestCountOfARange(t *testing.T) {
	whole := NewRemainder(pool.Pool{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}}, pool.Usage{}, pool.Unassignable{}, nil)
	for _, tt := range []struct {
		addresses  pool.Interval
		free, want int64
	}{{"10.0.0.7", 1, 1}, {"10.0.0.255", 1, 0}, {"10.0.0.128/25", 128, 127}} {
		isAsked := false
		part := whole.In(pool.AddressRange{Addresses: []pool.Interval{tt.addresses}}, pool.Usage{Available: big.NewInt(tt.free), Reserved: new(big.Int)})
		got := part.Count(func(string) Networks { isAsked = true; return Networks{} })
		if got.Available.Int64() != tt.want || got.Reserved.Int64() != tt.free-tt.want || isAsked != (tt.free == 1) {
			t.Errorf("%+v: got %v, asked: %t", tt, got, isAsked)
		}
	}
}
