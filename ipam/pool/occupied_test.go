// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"fmt"
	"net/netip"
	"testing"
)

func TestCollisions(t *testing.T) {
	occupied := func(cidr, by string) Occupied { return Occupied{CIDR: netip.MustParsePrefix(cidr), By: by} }
	others := []Occupied{
		occupied("10.0.0.9/32", "node b"), occupied("10.0.0.5/32", "node a"), occupied("10.0.0.5/32", "node a"),
		occupied("10.96.0.0/16", "the Services"), occupied("fd00::5/128", "node a"),
	}
	reserve := func(cidrs ...string) (rs []Reservation) {
		for _, c := range cidrs {
			rs = append(rs, Reservation{CIDRs: []netip.Prefix{netip.MustParsePrefix(c)}})
		}
		return rs
	}
	for name, tt := range map[string]struct {
		cidr     string
		change   func(*Pool)
		reserved []Reservation
		want     string
	}{
		"elsewhere":               {cidr: "10.64.0.0/16", want: "[]"},
		"among the nodes":         {cidr: "10.0.0.0/24", want: "[10.0.0.5 of node a 10.0.0.9 of node b]"},
		"the gateway is a node":   {cidr: "10.0.0.0/24", change: func(p *Pool) { p.Spec.Gateway.Addr = netip.MustParseAddr("10.0.0.5") }, want: "[10.0.0.9 of node b]"},
		"one node is reserved":    {cidr: "10.0.0.0/24", reserved: reserve("10.0.0.8/30"), want: "[10.0.0.5 of node a]"},
		"all are reserved":        {cidr: "10.0.0.0/24", reserved: reserve("10.0.0.0/28"), want: "[]"},
		"it hands out nothing":    {cidr: "10.0.0.0/24", change: func(p *Pool) { p.Spec.Disabled = true }, want: "[]"},
		"it goes":                 {cidr: "10.0.0.0/24", change: func(p *Pool) { p.Deleting = true }, want: "[]"},
		"around the Services":     {cidr: "10.0.0.0/8", reserved: reserve("10.0.0.0/24"), want: "[10.96.0.0/16 of the Services]"},
		"within the Services":     {cidr: "10.96.7.0/24", want: "[10.96.0.0/16 of the Services]"},
		"half of it is reserved":  {cidr: "10.96.7.0/24", reserved: reserve("10.96.7.0/25"), want: "[10.96.0.0/16 of the Services]"},
		"what they share is, too": {cidr: "10.96.7.0/24", reserved: reserve("10.96.7.0/25", "10.96.7.128/25"), want: "[]"},
		"IPv6":                    {cidr: "fd00::/64", want: "[fd00::5 of node a]"},
	} {
		t.Run(name, func(t *testing.T) {
			p := Pool{Name: "p", Spec: Spec{CIDR: netip.MustParsePrefix(tt.cidr)}.WithDefaults()}
			if tt.change != nil {
				tt.change(&p)
			}
			if got := fmt.Sprint(p.Collisions(NewUnassignable(p, tt.reserved), others)); got != tt.want {
				t.Errorf("%s, want %s", got, tt.want)
			}
		})
	}
}
