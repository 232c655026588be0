// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/ipam/pool"
)

func TestNATExcept(t *testing.T) {
	in := dualStack(tunneltest.VXLAN)
	in.Underlays = []netip.Addr{addr("10.70.0.2"), addr("10.70.0.3")} // nodes inside the pool count as outside
	in.Config.NATExcept = "172.16.0.0/12,2001:db8:7::/48,172.16.5.0/24,10.70.0.3/32,192.0.2.12/32"
	d := in.plan()
	for destination, want := range map[string]bool{
		"172.31.255.255": false, "172.32.0.0": true, "2001:db8:7::1": false, "2001:db8:8::1": true,
		"10.70.0.2": true, "10.70.0.3": false, "192.0.2.12": false, "192.0.2.13": true, "10.64.1.9": false,
	} {
		table, pod := d.Tables[0], addr("10.64.0.9")
		if addr(destination).Is6() {
			table, pod = d.Tables[1], addr("fd00:64::9")
		}
		wantSame(t, "NAT towards "+destination, table.NATRules().Translate(pod, addr(destination)), want)
	}
}

func TestNATIgnoresTheHistoryOfPools(t *testing.T) {
	histories := map[string]pool.Status{
		"not seen by the collector": {},
		"created disabled":          {Reason: pool.ReasonDisabled},
		"disabled later":            {Reason: pool.ReasonDisabled, Finalizer: true},
		"created invalid":           {Reason: pool.ReasonInvalid},
	}
	specs := map[string]func(*pool.Spec){
		"a plain range":     func(s *pool.Spec) { s.VXLANMode, s.NATOutgoing = pool.Never, false },
		"NAT":               func(s *pool.Spec) { s.VXLANMode = pool.Never },
		"a mode and NAT":    func(*pool.Spec) {},
		"for LoadBalancers": func(s *pool.Spec) { s.AllowedUses = []pool.Use{pool.UseLoadBalancer} },
	}
	for _, cidr := range []string{"172.16.0.0/24", "192.0.2.0/24"} { // the second one contains the nodes
		for spec, change := range specs {
			in, p := newInput(), tunneltest.Pool("more", cidr)
			change(&p.Spec)
			in.Pools = append(in.Pools, p)
			want := in.plan().Tables[0].NATRules()
			for history, status := range histories {
				in.Pools[1].Status = status
				wantSame(t, cidr+", "+spec+", "+history, in.plan().Tables[0].NATRules(), want)
			}
		}
	}
}

func TestStrayPoolChangesNoNAT(t *testing.T) {
	for name, tt := range map[string]struct {
		cidr, reason string
	}{
		"around a pool in use, before its refusal": {"8.0.0.0/6", ""},
		"refused for an overlap":                   {"172.16.0.0/12", pool.ReasonCIDROverlap},
	} {
		in, stray := newInput(), tunneltest.Pool("stray", tt.cidr)
		want := in.plan().Tables
		stray.Status = pool.Status{Reason: tt.reason}
		in.Pools = append(in.Pools, stray)
		wantSame(t, name, in.plan().Tables, want)
	}
}
