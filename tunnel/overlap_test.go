// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// dualStack returns node 0 of a dual-stack cluster of three nodes, in which node 2 has borrowed an address of
// each family from node 1.
func dualStack(m mode) *input {
	in := &input{m.Cluster(3), tunneltest.Node(0)}
	in.Host.WireGuard.Handshaken = map[tunnel.PublicKey]bool{in.Endpoints[1].PublicKey: true, in.Endpoints[2].PublicKey: true}
	in.hostRoute(2, "10.64.1.21", 5)
	in.hostRoute(2, "fd00:64::115", 5)
	return in
}

// Case T53: an address of a machine, or a range of Services, changes the way of no other address in use.
func TestStrayCostsOnlyItsAddresses(t *testing.T) {
	modes := []mode{
		tunneltest.VXLAN, {IPIP: true, Tunnel: pool.Always}, {Tunnel: pool.CrossSubnet}, tunneltest.Preferred, tunneltest.Required,
	}
	strays := map[string]func(*input, netip.Addr){
		"node with an endpoint": func(in *input, a netip.Addr) {
			in.Endpoints = append(in.Endpoints, tunnel.Endpoint{Node: "stray", Underlay: tunnel.PairOf(a)})
		},
		"node without an agent": func(in *input, a netip.Addr) { in.Underlays = []netip.Addr{a} },
		"API server":            func(in *input, a netip.Addr) { in.Services = []pool.Occupied{{CIDR: netip.PrefixFrom(a, a.BitLen())}} },
	}
	// An unused corner, the own block, another node's block beside a borrowed address, and the borrowed address.
	places := []string{"10.70.0.1", "10.64.0.20", "10.64.1.20", "10.64.1.21", "fd00:64::7001", "fd00:64::14", "fd00:64::114", "fd00:64::115"}
	for _, m := range modes {
		before := dualStack(m).plan()
		for _, place := range places {
			a := addr(place)
			for name, plant := range strays {
				t.Run(fmt.Sprint(m, " ", name, " ", a), func(t *testing.T) {
					in := dualStack(m)
					plant(in, a)
					d := in.plan()
					wantUnharmed(t, before, d, a)
					wantSame(t, "route to the machine", bestRoute(d.State, a), tunnel.Route{})
					table := d.Tables[slices.Index(tunnel.Families(), pool.FamilyOf(a))]
					wantSame(t, "addresses that NAT treats as outside", table.Machines, []netip.Prefix{netip.PrefixFrom(a, a.BitLen())})
					if m.WireGuard == datastore.WireGuardRequired && !bestRoute(d.State, a.Next()).Dst.IsValid() {
						t.Errorf("packets for %s leave in clear text", a.Next())
					}
				})
			}
			for _, size := range []int{2, 8, 26} { // a part of a block, a few blocks, the whole pool
				services := netip.PrefixFrom(a, a.BitLen()-size).Masked()
				t.Run(fmt.Sprint(m, " Services ", services), func(t *testing.T) {
					in := dualStack(m)
					in.Services = []pool.Occupied{{CIDR: services}}
					d := in.plan()
					wantUnharmed(t, before, d, netip.Addr{})
					if r := bestRoute(d.State, a); r.Dst.IsValid() && r.Link == "" {
						t.Errorf("%s keeps the host from connecting to the Service %s", r, a)
					}
				})
			}
		}
	}
}

// wantUnharmed compares two plans for all addresses in the blocks of other nodes, but for lost.
func wantUnharmed(t *testing.T, before, after *tunnel.Desired, lost netip.Addr) {
	t.Helper()
	for _, block := range []netip.Prefix{prefix("10.64.1.0/26"), prefix("10.64.2.0/26"), prefix("fd00:64::100/122"), prefix("fd00:64::200/122")} {
		for a := block.Addr(); block.Contains(a); a = a.Next() {
			was, is := bestRoute(before.State, a), bestRoute(after.State, a)
			if is.Dst = was.Dst; a != lost && (is != was || is.Link == "") {
				t.Fatalf("%s took %+v, and now takes %+v", a, was, is)
			}
		}
	}
	wantSame(t, "problems", after.Endpoint.Problems, before.Endpoint.Problems)
	for i, table := range before.Tables {
		wantSame(t, "NAT", [][]netip.Prefix{after.Tables[i].Masquerade, after.Tables[i].Exempt}, [][]netip.Prefix{table.Masquerade, table.Exempt})
	}
	keys := map[tunnel.Route]bool{}
	for _, r := range after.Routes {
		keys[tunnel.Route{Dst: r.Dst, Metric: r.Metric}] = true
	}
	wantSame(t, "routes that the kernel can tell apart", len(keys), len(after.Routes))
}

// The parts of a split route must not be more specific than a route of the host that beat the whole.
func TestSplitRoutesSpareTheHostsNetworks(t *testing.T) {
	for name, tt := range map[string]struct{ machine, subnet, neighbour string }{
		"the bridge of the node's pods":       {"10.64.0.20", "10.64.0.1/26", "10.64.0.21"},
		"the LAN in an unused corner":         {"10.70.0.7", "10.70.0.7/24", "10.70.0.1"},
		"a small LAN in another node's block": {"10.64.1.20", "10.64.1.20/28", "10.64.1.17"},
	} {
		t.Run(name, func(t *testing.T) {
			in := inMode(tunneltest.Required)
			in.Underlays, in.Host.Subnets = []netip.Addr{addr(tt.machine)}, []netip.Prefix{prefix(tt.subnet)}
			wantSame(t, "route", bestRoute(in.plan().State, addr(tt.neighbour)), tunnel.Route{})
		})
	}
}

func TestPoolWithoutModeKeepsNATAroundANode(t *testing.T) {
	in := newInput()
	in.Pools[0].Spec.VXLANMode, in.Host.Addrs.V4 = pool.Never, addr("10.70.0.1")
	d := in.plan()
	table := d.Tables[0]
	wantSame(t, "problems", d.Endpoint.Problems, []tunnel.Problem{})
	wantSame(t, "sources, exempt, exempt within, machines",
		fmt.Sprint(table.Masquerade, table.Exempt, table.ExemptWithin, table.Machines), "[10.64.0.0/10] [224.0.0.0/4] [10.64.0.0/10] [10.70.0.1/32]")
}

func TestTunnelAddressYieldsToAMachine(t *testing.T) {
	in, vxlan := newInput(), tunnel.Type{Encap: tunnel.VXLAN, Family: pool.V4}
	in.Endpoints[1].Underlay.V4 = in.Held[0].Addr
	needs, _ := in.Needs(in.NodeFacts)
	wantSame(t, "while the address is recorded", needs.ChooseAddress(in.NodeFacts, vxlan), tunnel.AddressChoice{})
	in.Held = in.Held[1:]
	wantSame(t, "after its release", needs.ChooseAddress(in.NodeFacts, vxlan), tunnel.AddressChoice{TakeFrom: []string{in.Pools[0].Name}})
}

func TestDetourFollowsASplitRoute(t *testing.T) {
	in := newInput()
	in.Underlays = []netip.Addr{addr("10.64.1.20")}
	in.Held = append(in.Held, tunneltest.VMAddress("10.64.1.9", 3, "node-1", "node-0"))
	detours := slices.DeleteFunc(in.plan().Routes, func(r tunnel.Route) bool { return !r.Detour })
	wantSame(t, "detours", texts(detours), []string{"route 10.64.1.9/32 via 192.0.2.12 in table 108108"})
}
