// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"testing"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

func TestChooseAddress(t *testing.T) {
	type choice = tunnel.AddressChoice
	old := addr("10.64.0.2")
	for name, tt := range map[string]struct {
		change func(*input)
		want   choice
	}{
		"an address stays":                        {func(*input) {}, choice{Use: old}},
		"also while its pool waits for admission": {func(in *input) { in.Pools[0].Generation++ }, choice{Use: old}},
		"none yet": {func(in *input) { in.Held = nil }, choice{TakeFrom: []string{"v4", "w"}}},
		"a manual pool comes last": {
			func(in *input) { in.Held, in.Pools[0].Spec.AssignmentMode = nil, pool.Manual }, choice{TakeFrom: []string{"w", "v4"}},
		},
		"a selector applies": {
			func(in *input) { in.Held, in.Pools[0].Spec.NodeSelector = nil, "zone=a" }, choice{TakeFrom: []string{"w"}},
		},
		"only a range allows tunnels, and the address lies outside it": {
			func(in *input) {
				in.Pools[0].Spec.AllowedUses = []pool.Use{pool.UseWorkload}
				in.Pools[0].Spec.Ranges = []pool.AddressRange{{Addresses: []pool.Interval{"10.65.0.0/24"}, AllowedUses: []pool.Use{pool.UseTunnel}}}
			},
			choice{Use: old},
		},
		"no range allows tunnels": {
			func(in *input) {
				forPods := pool.AddressRange{Addresses: []pool.Interval{"10.65.0.0/24"}, AllowedUses: []pool.Use{pool.UseWorkload}, AssignmentMode: pool.Automatic}
				in.Held, in.Pools[0].Spec.Ranges = nil, []pool.AddressRange{forPods}
			},
			choice{TakeFrom: []string{"w"}},
		},
		"an address of another program is not used": {func(in *input) { in.Held[0].Active.IfName = "" }, choice{TakeFrom: []string{"v4", "w"}}},
		"another Node object (cases T23, T30)":      {func(in *input) { in.UID = "new" }, choice{Confirm: old}},
		"a disabled pool serves until another does": {func(in *input) { in.Pools[0].Spec.Disabled = true }, choice{Use: old, TakeFrom: []string{"w"}}},
		"the other pool has served": {
			func(in *input) {
				in.Pools[0].Spec.Disabled, in.Held = true, append(in.Held, tunneltest.TunnelAddress(in.NodeFacts, "172.16.0.1", 0))
			},
			choice{Use: addr("172.16.0.1")},
		},
		"a deleted pool serves until another does": {func(in *input) { in.Pools[0].Deleting = true }, choice{Use: old, TakeFrom: []string{"w"}}},
		"the last pool is deleted, with pods": {
			func(in *input) {
				in.Pools[0].Deleting, in.Pools, in.Held = true, in.Pools[:1], append(in.Held, tunneltest.PodAddress("10.64.0.9", 1))
			},
			choice{Use: old},
		},
		"the last pool is deleted, without pods": {func(in *input) { in.Pools[0].Deleting, in.Pools = true, in.Pools[:1] }, choice{}},
		"no pool has a tunnel":                   {func(in *input) { in.Pools[0].Spec.VXLANMode, in.Pools, in.Endpoints = pool.Never, in.Pools[:1], nil }, choice{}},
		"but other nodes still send through it":  {func(in *input) { in.Pools[0].Spec.VXLANMode, in.Pools = pool.Never, in.Pools[:1] }, choice{Use: old}},
	} {
		t.Run(name, func(t *testing.T) {
			in := newInput()
			in.Pools = append(in.Pools, tunneltest.Pool("w", "172.16.0.0/24"))
			tt.change(in)
			needs, _ := in.Needs(in.NodeFacts)
			wantSame(t, "IPv4", needs.ChooseAddress(in.NodeFacts, tunnel.Type{Encap: tunnel.VXLAN, Family: pool.V4}), tt.want)
			wantSame(t, "IPv6, which no pool wants (case T56)", needs.ChooseAddress(in.NodeFacts, tunnel.Type{Encap: tunnel.VXLAN, Family: pool.V6}), choice{})
		})
	}
}

func TestNewTunnelWaitsForActivation(t *testing.T) {
	for name, tt := range map[string]struct {
		change  func(*input)
		offered bool
	}{
		"no address and no tunnel yet": {func(in *input) { in.Held, in.Endpoints = nil, in.Endpoints[1:] }, false},
		"beside another tunnel":        {func(in *input) { in.Held, in.Endpoints[0].Active = in.Held[1:], tunnel.IPIP.Types() }, false},
		"a published tunnel stays":     {func(in *input) { in.Held = nil }, true},
		"the node has its address":     {func(in *input) { in.Endpoints = in.Endpoints[1:] }, true},
	} {
		in := newInput()
		tt.change(in)
		wantSame(t, name+", admitted", in.plan().Endpoint.Tunnels().Uses(tunnel.VXLAN), true)
		in.Pools[0].Generation++
		wantSame(t, name+", changed", in.plan().Endpoint.Tunnels().Uses(tunnel.VXLAN), tt.offered)
	}
}

// A link that loses its last IPv4 address loses its routes.
func TestFullPoolKeepsTheOldAddress(t *testing.T) {
	in := inMode(tunneltest.IPIP)
	needs, _ := in.Needs(in.NodeFacts)
	old := in.Held[0]
	wantSame(t, "beside the new address", needs.ChooseAddress(in.NodeFacts, old.TunnelType()), tunnel.AddressChoice{})
	in.Held = in.Held[:1]
	wantSame(t, "alone", needs.ChooseAddress(in.NodeFacts, old.TunnelType()), tunnel.AddressChoice{Use: old.Addr})
	wantSame(t, "addresses", texts(in.plan().Addresses), []string{"address 10.64.0.2/32 on allod-ipip"})
}
