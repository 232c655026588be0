// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"fmt"
	"testing"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/tunnel"
)

func TestWhoMaySendToTheTunnels(t *testing.T) {
	const subnetOnly = "IPv4: port 4789, IPIP false, 192.0.0.0/16 []"
	for name, tt := range map[string]struct {
		change func(*input)
		want   []string
	}{
		"nodes in the subnet need no entry": {func(*input) {}, []string{subnetOnly}},
		"a node in another subnet, even before it has a tunnel": {
			func(in *input) { in.Endpoints[1].Underlay, in.Endpoints[1].Active = pair("203.0.113.9"), 0 },
			[]string{"IPv4: port 4789, IPIP false, 192.0.0.0/16 [203.0.113.9]"},
		},
		"nodes behind NAT with one private address": {
			func(in *input) {
				in.Endpoints[1].Underlay, in.Endpoints[1].Private = pair("203.0.113.9"), pair("172.16.0.2")
				in.Endpoints[2].Underlay, in.Endpoints[2].Private = pair("203.0.113.8"), pair("172.16.0.2")
			},
			[]string{"IPv4: port 4789, IPIP false, 192.0.0.0/16 [172.16.0.2 203.0.113.8 203.0.113.9]"},
		},
		"an underlay address without a subnet": {
			func(in *input) { in.Host.Segments = in.Host.Segments[1:] },
			[]string{"IPv4: port 4789, IPIP false, invalid Prefix [192.0.2.12 192.0.2.13]"},
		},
		"an IPv6 underlay, also without an IPv6 pool": {
			func(in *input) {
				in.Host.Addrs, in.Endpoints[1].Underlay = pair("2001:db8:1::11"), pair("2001:db8:3::9")
			},
			[]string{"IPv6: port 4789, IPIP false, 2001:db8:1::/64 [2001:db8:3::9]"},
		},
		"IPIP without NAT and without a tunnel address": {
			func(in *input) {
				tunneltest.IPIP.ApplyTo(&in.ClusterFacts)
				in.Endpoints, in.Held, in.Pools[0].Spec.NATOutgoing = nil, nil, false
			},
			[]string{"IPv4: port 0, IPIP true, 192.0.0.0/16 []"},
		},
		"a link that is not offered yet": {
			func(in *input) { in.Endpoints, in.Held, in.Pools[0].Generation = nil, nil, 2 },
			[]string{subnetOnly},
		},
		"a link that the kernel has refused": {func(in *input) { in.Broken = tunnel.VXLAN.Types() }, nil},
		"WireGuard Preferred":                {func(in *input) { tunneltest.Preferred.ApplyTo(&in.ClusterFacts) }, []string{subnetOnly}},
		"WireGuard Required":                 {func(in *input) { tunneltest.Required.ApplyTo(&in.ClusterFacts) }, nil},
	} {
		in := newInput()
		tt.change(in)
		var got []string
		for _, table := range in.plan().Tables {
			if table.FiltersSenders() {
				got = append(got, fmt.Sprintf("%s: port %d, IPIP %t, %s %s", table.Family, table.Port, table.HasIPIP, table.Subnet, table.Senders))
			}
		}
		wantSame(t, name, got, tt.want)
	}
}

// Case T1: the filter accepts the same senders as soon as the interface is back.
func TestTheSubnetOutlastsItsInterface(t *testing.T) {
	for nic, want := range map[string]string{"": "192.0.0.0/16", "lo": "invalid Prefix"} {
		in := newInput()
		r := tunnel.Reconciler{Kernel: &stuck{have: in.plan().State}}
		r.Follow(in.ClusterFacts, in.NodeFacts, r.Resync)
		in.Host.NIC, in.Host.Segments = nic, nil
		wantSame(t, "with the interface "+nic, r.Follow(in.ClusterFacts, in.NodeFacts, r.Resync).Tables[0].Subnet.String(), want)
	}
}

func TestSenderChanges(t *testing.T) {
	in := newInput()
	in.Host.Segments = nil
	before := in.plan().Tables[0]
	in.Endpoints[1].Underlay = pair("203.0.113.9")
	after := in.plan().Tables[0]
	wantSame(t, "a node moves", fmt.Sprint(tunnel.Change{Old: before, New: after}.SenderChanges()), "[203.0.113.9] [192.0.2.12] true")

	after.Port++
	for name, c := range map[string]tunnel.Change{"other rules": {Old: before, New: after}, "a new table": {New: after}, "a removal": {Old: before}} {
		_, _, ok := c.SenderChanges()
		wantSame(t, name, ok, false)
	}
}
