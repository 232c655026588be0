// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// use returns a pool whose first addresses are in use. The next ones are cooling.
func use(name, cidr string, allocated, cooling int) gc.PoolUse {
	p := pool.Pool{Name: name, UID: "uid-" + name, Generation: 2, Spec: pool.Spec{CIDR: netip.MustParsePrefix(cidr)}.WithDefaults()}
	u := pool.NewUnassignable(p, nil)
	t, a := pool.NewTally(p.Spec.CIDR, u), p.Spec.CIDR.Addr()
	var taken []netip.Addr
	for i := range allocated + cooling {
		taken = append(taken, a)
		if i < allocated {
			t.Allocated(a)
		} else {
			t.Cooling(a)
		}
		a = a.Next()
	}
	return gc.PoolUse{Pool: p, Unassignable: u, Usage: t.Usage(), Taken: taken}
}

func TestStatusOf(t *testing.T) {
	wide := []gc.PoolUse{use("wide", "10.0.0.0/8", 0, 0)}
	for i := range 7 {
		wide = append(wide, use(fmt.Sprintf("p%d", i), fmt.Sprintf("10.%d.0.0/16", i), 0, 0))
	}
	inactive := use("a", "10.0.0.0/30", 4, 0)
	inactive.IsInactive = true
	for name, tt := range map[string]struct {
		p    gc.PoolUse
		all  []gc.PoolUse
		want string // figures and conditions
		says string
	}{
		"some are left":      {use("a", "10.0.0.0/30", 2, 1), nil, "4 2 1 0 1 Exhausted=False/AddressesLeft Overlapping=False/NoOverlap", ""},
		"none is left":       {use("a", "10.0.0.0/30", 4, 0), nil, "4 4 0 0 0 Exhausted=True/NoAddressLeft Overlapping=False/NoOverlap", "add a pool"},
		"it is not active":   {inactive, nil, "4 4 0 0 0 Exhausted=False/NotActive Overlapping=False/NoOverlap", ""},
		"the last ones cool": {use("a", "10.0.0.0/30", 3, 1), nil, "4 3 1 0 0 Exhausted=True/AddressesCooling Overlapping=False/NoOverlap", "ipCooldownSeconds"},
		"more than 64 bits":  {use("a", "fd00::/48", 1, 0), nil, "1208925819614629174706176 1 0 0 1208925819614629174706175 Exhausted=False/AddressesLeft Overlapping=False/NoOverlap", ""},
		"others overlap":     {wide[0], wide, "16777216 0 0 0 16777216 Exhausted=False/AddressesLeft Overlapping=True/CIDROverlap", "p0 (10.0.0.0/16), p1 (10.1.0.0/16), p2 (10.2.0.0/16), p3 (10.3.0.0/16), p4 (10.4.0.0/16), 2 more;"},
		"it is overlapped":   {wide[3], wide, "65536 0 0 0 65536 Exhausted=False/AddressesLeft Overlapping=True/CIDROverlap", "overlaps wide (10.0.0.0/8);"},
	} {
		t.Run(name, func(t *testing.T) {
			s := statusOf(tt.p, gc.Snapshot{Pools: tt.all}, nil)
			got, says := fmt.Sprint(s.Capacity, " ", s.Allocated, " ", s.Cooling, " ", s.Reserved, " ", s.Available), ""
			for _, c := range s.Conditions {
				got += fmt.Sprintf(" %s=%s/%s", c.Type, c.Status, c.Reason)
				says += c.Message
				if c.ObservedGeneration != 2 || c.Message == "" {
					t.Errorf("%+v", c)
				}
			}
			if got != tt.want || !strings.Contains(says, tt.says) {
				t.Errorf("%s\n%s\nwant %s\n%s", got, says, tt.want, tt.says)
			}
		})
	}
}

func TestOverlapsCluster(t *testing.T) {
	var nodes []pool.Occupied
	for i := range 7 {
		nodes = append(nodes, pool.Occupied{CIDR: netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), 32), By: fmt.Sprint("node ", i)})
	}
	services := pool.Occupied{CIDR: netip.MustParsePrefix("10.96.0.0/16"), By: "the Services"}
	for name, tt := range map[string]struct {
		cidr     string
		occupied []pool.Occupied
		want     string
	}{
		"nothing is known": {"10.0.0.0/8", nil, ""},
		"elsewhere":        {"10.64.0.0/16", append(nodes, services), "False NoOverlap the pool cannot allocate the IP of a node or a Service"},
		"many nodes": {"10.0.0.0/24", nodes, "True ClusterAddresses the pool can allocate 10.0.0.0 of node 0, 10.0.0.1 of node 1, 10.0.0.2 of node 2, 10.0.0.3 of node 3, " +
			"10.0.0.4 of node 4, others; the collector has not excluded them yet: if that lasts, read its log"},
		"Services": {"10.96.8.0/24", append(nodes, services), "True ClusterAddresses the pool can allocate 10.96.0.0/16 of the Services; " +
			"the collector has not excluded them yet: if that lasts, read its log"},
	} {
		got := ""
		for _, c := range statusOf(use("a", tt.cidr, 0, 0), gc.Snapshot{}, tt.occupied).Conditions {
			if c.Type == v1alpha1.ConditionOverlapsCluster {
				got = fmt.Sprint(c.Status, " ", c.Reason, " ", c.Message)
			}
		}
		if got != tt.want {
			t.Errorf("%s: %s\nwant %s", name, got, tt.want)
		}
	}
}

// Case T53: a pool with a tunnel names a node in it, even if the address is reserved.
func TestOverlapsClusterWithNodeNetwork(t *testing.T) {
	const named = "True ClusterAddresses 10.0.0.7 of node b overlaps pool a"
	addr := netip.MustParsePrefix("10.0.0.7/32")
	for name, tt := range map[string]struct {
		vxlan               pool.TunnelMode
		nat, off, secondary bool
		want                string
	}{
		"VXLAN":               {vxlan: pool.Always, want: named},
		"NAT":                 {nat: true, want: "False"},
		"neither":             {want: "False"},
		"the network is off":  {vxlan: pool.Always, off: true, want: "False"},
		"a secondary address": {vxlan: pool.Always, secondary: true, want: "False"},
	} {
		p := use("a", "10.0.0.0/24", 0, 0)
		p.Pool.Spec.VXLANMode, p.Pool.Spec.NATOutgoing = tt.vxlan, tt.nat
		p.Unassignable = pool.NewUnassignable(p.Pool, []pool.Reservation{{CIDRs: []netip.Prefix{addr}}})
		c := overlapsClusterCondition(p, []pool.Occupied{{CIDR: addr, By: "node b", Secondary: tt.secondary}}, !tt.off)
		if got := fmt.Sprint(c.Status, " ", c.Reason, " ", c.Message); !strings.HasPrefix(got, tt.want) {
			t.Errorf("%s: %s\nwant %s", name, got, tt.want)
		}
	}
}

// These fields are the columns of "kubectl get ippools".
func TestSummaryOfStatus(t *testing.T) {
	tunnelled := use("a", "10.0.0.0/30", 3, 1)
	tunnelled.Pool.Spec.VXLANMode, tunnelled.Pool.Spec.NATOutgoing = pool.Always, true
	refused := use("a", "10.0.0.0/30", 4, 0)
	refused.Pool.Status = pool.Status{Reason: pool.ReasonCIDROverlap, ObservedGeneration: 2}
	enabledAgain := use("a", "10.0.0.0/30", 1, 0)
	enabledAgain.Pool.Status = pool.Status{Reason: pool.ReasonDisabled, ObservedGeneration: 1}
	occupied := []pool.Occupied{{CIDR: netip.MustParsePrefix("10.9.0.2/32"), By: "node b"}}
	for want, p := range map[string]gc.PoolUse{
		"Full 4/4 VXLAN yes":            tunnelled,
		"CIDROverlap 4/4 none no":       refused,
		"OK 1/4 none no":                enabledAgain,
		"OverlapsCluster 0/256 none no": use("a", "10.9.0.0/24", 0, 0),
		"OK 2/1.2e24 none no":           use("a", "fd00::/48", 2, 0),
	} {
		s := statusOf(p, gc.Snapshot{}, occupied)
		if got := strings.Join([]string{s.State, s.Used, s.Tunnel, s.NAT}, " "); got != want {
			t.Errorf("%q; want %q", got, want)
		}
	}
}

// kubectl prints the edited CIDR beside the state.
func TestStateShowsARefusedEdit(t *testing.T) {
	for reason, want := range map[string]string{"": "OK", pool.ReasonCIDROverlap: "EditPending"} {
		p := use("lan", "10.0.0.0/24", 1, 0)
		p.Pool.Edit = &pool.Edit{Spec: p.Pool.Spec, Reason: reason}
		if got := statusOf(p, gc.Snapshot{Pools: []gc.PoolUse{p}}, nil).State; got != want {
			t.Errorf("with an edit of the reason %q the state is %s, want %s", reason, got, want)
		}
	}
}
