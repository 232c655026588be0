// SPDX-License-Identifier: Apache-2.0

package fullness

import (
	"math/big"
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/ipam/pool"
)

func TestOf(t *testing.T) {
	for name, tt := range map[string]struct {
		cidr      string
		use       pool.Use
		available []string
		want      Level
	}{
		"nothing":                {"10.0.0.0/24", pool.UseWorkload, nil, Nothing},
		"one":                    {"10.0.0.0/24", pool.UseWorkload, []string{"10.0.0.7"}, HasRoom},
		"the broadcast address":  {"10.0.0.0/24", pool.UseWorkload, []string{"10.0.0.255"}, OnlyBroadcast},
		"that and another":       {"10.0.0.0/24", pool.UseWorkload, []string{"10.0.0.7", "10.0.0.255"}, HasRoom},
		"the network address":    {"10.0.0.0/24", pool.UseWorkload, []string{"10.0.0.0"}, OnlyEnds},
		"both ends":              {"10.0.0.0/24", pool.UseWorkload, []string{"10.0.0.0", "10.0.0.255"}, OnlyEnds},
		"both ends and another":  {"10.0.0.0/24", pool.UseWorkload, []string{"10.0.0.0", "10.0.0.7", "10.0.0.255"}, HasRoom},
		"the last, for Services": {"10.0.0.0/24", pool.UseLoadBalancer, []string{"10.0.0.255"}, HasRoom},
		"the last of two":        {"10.0.0.0/31", pool.UseWorkload, []string{"10.0.0.1"}, HasRoom},
		"the last of IPv6":       {"fd00::/120", pool.UseWorkload, []string{"fd00::ff"}, HasRoom},
	} {
		p := pool.Pool{Spec: pool.Spec{CIDR: netip.MustParsePrefix(tt.cidr), AllowedUses: []pool.Use{tt.use}}}
		isAvailable := func(addr netip.Addr) bool { return slices.Contains(tt.available, addr.String()) }
		if got := Of(p, pool.Usage{Available: big.NewInt(int64(len(tt.available)))}, isAvailable); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}

func TestCount(t *testing.T) {
	for _, tt := range []struct {
		level       Level
		isOnSegment bool
		want        int64
	}{{HasRoom, true, 1}, {OnlyEnds, false, 1}, {OnlyEnds, true, 0}, {OnlyBroadcast, false, 0}} {
		got := tt.level.Count(pool.Usage{Available: big.NewInt(1), Reserved: new(big.Int)}, "lan", func(string) bool { return tt.isOnSegment })
		if got.Available.Int64() != tt.want || got.Reserved.Int64() != 1-tt.want {
			t.Errorf("%+v: %v are available, and %v reserved", tt, got.Available, got.Reserved)
		}
	}
}

// The broadcast address of the pool counts only for the range that has it.
func TestOfRange(t *testing.T) {
	p := pool.Pool{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24")}}
	for addresses, want := range map[pool.Interval]Level{"10.0.0.7": HasRoom, "10.0.0.255": OnlyBroadcast} {
		r := pool.AddressRange{Addresses: []pool.Interval{addresses}}
		if got := OfRange(p, r, pool.Usage{Available: big.NewInt(1)}, func(netip.Addr) bool { return true }); got != want {
			t.Errorf("%s: got %d", addresses, got)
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
