// SPDX-License-Identifier: Apache-2.0

package fullness

import (
	"math/big"
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/ipam/pool"
)

func TestIsUnusable(t *testing.T) {
	routed, segment := Networks{}, Networks{IsSegment: true}
	router := netip.MustParseAddr("10.0.0.1")
	withRouter := Networks{IsSegment: true, Routers: []netip.Addr{router, router, netip.MustParseAddr("10.9.9.9")}}
	for name, tt := range map[string]struct {
		cidr      string
		use       pool.Use
		available []string
		on        Networks
		want      bool
	}{
		"nothing":                    {"10.0.0.0/24", pool.UseWorkload, nil, segment, false},
		"one":                        {"10.0.0.0/24", pool.UseWorkload, []string{"10.0.0.7"}, segment, false},
		"the broadcast address":      {"10.0.0.0/24", pool.UseWorkload, []string{"10.0.0.255"}, routed, true},
		"that and another":           {"10.0.0.0/24", pool.UseWorkload, []string{"10.0.0.7", "10.0.0.255"}, segment, false},
		"both ends, routed":          {"10.0.0.0/24", pool.UseWorkload, []string{"10.0.0.0", "10.0.0.255"}, routed, false},
		"both ends, on a segment":    {"10.0.0.0/24", pool.UseWorkload, []string{"10.0.0.0", "10.0.0.255"}, segment, true},
		"both ends and the router":   {"10.0.0.0/24", pool.UseWorkload, []string{"10.0.0.0", "10.0.0.1", "10.0.0.255"}, withRouter, true},
		"the router and another":     {"10.0.0.0/24", pool.UseWorkload, []string{"10.0.0.1", "10.0.0.7"}, withRouter, false},
		"another, the router is had": {"10.0.0.0/24", pool.UseWorkload, []string{"10.0.0.7"}, withRouter, false},
		"the last, for Services":     {"10.0.0.0/24", pool.UseLoadBalancer, []string{"10.0.0.255"}, segment, false},
		"the last of two":            {"10.0.0.0/31", pool.UseWorkload, []string{"10.0.0.1"}, segment, false},
		"the last of IPv6":           {"fd00::/120", pool.UseWorkload, []string{"fd00::ff"}, segment, false},
	} {
		r := Remainder{
			Pool:        pool.Pool{Spec: pool.Spec{CIDR: netip.MustParsePrefix(tt.cidr), AllowedUses: []pool.Use{tt.use}}},
			Usage:       pool.Usage{Available: big.NewInt(int64(len(tt.available)))},
			IsAvailable: func(addr netip.Addr) bool { return slices.Contains(tt.available, addr.String()) },
		}
		if got := r.IsUnusable(tt.on); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

// The broadcast address of the pool counts only for the range that has it. Only a part with few addresses costs a question.
func TestCountOfARange(t *testing.T) {
	whole := NewRemainder(pool.Pool{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}}, pool.Usage{}, pool.Unassignable{}, nil)
	for _, tt := range []struct {
		addresses  pool.Interval
		free, want int64
	}{{"10.0.0.7", 1, 1}, {"10.0.0.255", 1, 0}, {"10.0.0.128/25", 128, 128}} {
		isAsked := false
		part := whole.In(pool.AddressRange{Addresses: []pool.Interval{tt.addresses}}, pool.Usage{Available: big.NewInt(tt.free), Reserved: new(big.Int)})
		got := part.Count(func(string) Networks { isAsked = true; return Networks{} })
		if got.Available.Int64() != tt.want || got.Reserved.Int64() != tt.free-tt.want || isAsked != (tt.free == 1) {
			t.Errorf("%+v: got %v, asked: %t", tt, got, isAsked)
		}
	}
}

func TestRefusalIsReadAsItWasWritten(t *testing.T) {
	taken := pool.Usage{Allocated: big.NewInt(5), Cooling: big.NewInt(1)}
	for ranges, name := range map[string]string{"": "", "web": "web", "10.0.0.0-10.0.0.3 (+2 more)": "10.0.0.0-10.0.0.3"} {
		text := "assign IPv4: " + DescribeFull("lan", ranges, big.NewInt(5), big.NewInt(6))
		oneFree := pool.Usage{Allocated: big.NewInt(5), Cooling: new(big.Int)}
		if !IsCalledFull(text, "lan", name, taken) || IsCalledFull(text, "wan", name, taken) || IsCalledFull(text, "lan", "db", taken) || IsCalledFull(text, "lan", name, oneFree) {
			t.Errorf("%q is misread", text)
		}
	}
}
