// SPDX-License-Identifier: Apache-2.0

package tunnels

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

var (
	vxlan     = tunnel.SetOf(tunnel.Type{Encap: tunnel.VXLAN, Family: pool.V4})
	ipip      = tunnel.IPIP.Types()
	wireguard = tunnel.SetOf(tunnel.Type{Encap: tunnel.WireGuard, Family: pool.V4})
)

// soundTunnels returns a cluster with the nodes a, b, c and so on. Each node has one block.
func soundTunnels(nodes byte) TunnelFacts {
	spec := pool.Spec{CIDR: netip.MustParsePrefix("10.64.0.0/16"), VXLANMode: pool.Always}.WithDefaults()
	f := TunnelFacts{ClusterFacts: tunnel.ClusterFacts{Config: datastore.ConfigDefaults(), Pools: pool.DecideStatus([]pool.Pool{{Name: "v4", Spec: spec}}, nil)}}
	f.Config.NodeNetwork = datastore.NetworkEnabled
	for i := range nodes {
		name, underlay, first := string(rune('a'+i)), netip.AddrFrom4([4]byte{192, 0, 2, i + 1}), netip.AddrFrom4([4]byte{10, 64, i, 0})
		f.nodes = append(f.nodes, ownerlookup.NodeSummary{Name: name, UID: name, Internal: []netip.Addr{underlay}, Is: owner.Present})
		f.Endpoints = append(f.Endpoints, tunnel.Endpoint{
			Node: name, NodeUID: name, Created: time.Unix(int64(i), 0),
			Underlay: tunnel.PairOf(underlay), Addresses: [tunnel.Direct]tunnel.Pair{tunnel.VXLAN: {V4: first.Next()}},
			Active: vxlan, MAC: tunnel.MAC{0x66, 5: i}, MTU: 1450,
		})
		f.Affinities = append(f.Affinities, tunnel.Affinity{
			Key:   datastore.AffinityKey{Owner: block.Host(name), CIDR: netip.PrefixFrom(first, 26)},
			Value: datastore.Affinity{State: datastore.Confirmed},
		})
	}
	return f
}

// move gives node i another address, in its Node and in its endpoint.
func (f *TunnelFacts) move(i int, addr string) {
	f.nodes[i].Internal[0] = netip.MustParseAddr(addr)
	f.Endpoints[i].Underlay = tunnel.PairOf(f.nodes[i].Internal...)
}

// set changes the setting wireguard, and the active tunnels of the first nodes.
func (f *TunnelFacts) set(mode datastore.WireGuardMode, active ...tunnel.Set) {
	f.Config.WireGuard = mode
	for i, s := range active {
		f.Endpoints[i].Active = s
	}
}

func summary(l List) string {
	var states []string
	for _, r := range l.Tunnels {
		states = append(states, r.State)
	}
	text := strings.Join(states, " ")
	for _, p := range l.Problems {
		text += fmt.Sprintf("; %s %s %v", p.Severity, p.Code, p.Nodes)
	}
	return text
}

func TestTunnelProblems(t *testing.T) {
	const outdated = "EndpointOutdated Ready Ready; problem EndpointOutdated [a]"
	for _, tt := range []struct {
		name       string
		plant      func(f *TunnelFacts)
		want, says string
	}{
		{
			"only a warning", func(f *TunnelFacts) { f.Endpoints[0].Report(tunnel.Problemf(tunnel.HostFirewall, "ufw runs")) },
			"Ready Ready Ready; notice HostFirewall [a]", "ufw runs",
		},
		{
			"a condition (case T59)", func(f *TunnelFacts) {
				f.Endpoints[0].Active = 0
				f.Endpoints[0].Report(tunnel.Problemf(tunnel.KernelFeatureMissing, "load vxlan"))
			},
			"KernelFeatureMissing Ready Ready; problem KernelFeatureMissing [a]", "load vxlan",
		},
		{
			"no endpoints", func(f *TunnelFacts) { f.Endpoints = f.Endpoints[2:] },
			"NoEndpoint NoEndpoint Ready; problem NoEndpoint [a b]", "allod-agent runs",
		},
		{
			"a new node in the pool", func(f *TunnelFacts) {
				f.move(0, "10.64.9.9")
				f.nodes[0].Addrs, f.Endpoints = f.nodes[0].Internal, f.Endpoints[1:]
			},
			"NodeInPool Ready Ready; problem NodeInPool [a]; problem NoEndpoint [a]", "10.64.9.9 of node a overlaps pool",
		},
		{
			"an endpoint without a Node", func(f *TunnelFacts) { f.nodes = f.nodes[1:] },
			"NodeMissing Ready Ready; problem NodeMissing [a]", "kubectl delete tunnelendpoint",
		},
		{
			"a block without a Node", func(f *TunnelFacts) { f.nodes, f.Endpoints = f.nodes[1:], f.Endpoints[1:] },
			"NodeMissing Ready Ready; problem NodeMissing [a]", "the collector releases",
		},
		{
			"a pending affinity without a Node", func(f *TunnelFacts) {
				f.nodes, f.Endpoints = f.nodes[1:], f.Endpoints[1:]
				f.Affinities[0].Value.State = datastore.Pending
			},
			"Ready Ready", "",
		},
		{
			"Nodes cannot be read", func(f *TunnelFacts) { f.nodes, f.unknown, f.Endpoints = nil, "forbidden", f.Endpoints[1:] },
			"NoEndpoint Ready Ready; problem NoEndpoint [a]", "not compared: forbidden",
		},
		{
			"not Ready", func(f *TunnelFacts) { f.nodes[0].Is = owner.Silent },
			"NodeNotReady Ready Ready; problem NodeNotReady [a]", "kubectl describe node",
		},
		{
			"another UID (case T23)", func(f *TunnelFacts) { f.nodes[0].UID = "new" },
			outdated, "an earlier Node",
		},
		{
			"another InternalIP", func(f *TunnelFacts) { f.nodes[0].Internal[0] = netip.MustParseAddr("192.0.2.9") },
			outdated, "address 192.0.2.9",
		},
		{
			"no link", func(f *TunnelFacts) { f.Endpoints[0].Active = 0 },
			outdated, "asks for a tunnel",
		},
		{
			"one address twice (case T68)", func(f *TunnelFacts) { f.move(1, "192.0.2.1") },
			"EndpointRefused Ready Ready; problem EndpointRefused [a]", "the endpoint of node b",
		},
		{
			"one node on IPv6", func(f *TunnelFacts) { f.move(0, "fd00::1") },
			"UnderlayFamily Ready Ready; problem UnderlayFamily [a]", "runs over IPv6",
		},
		{
			"one node on IPv4", func(f *TunnelFacts) {
				f.move(0, "fd00::1")
				f.move(1, "fd00::2")
			},
			"Ready Ready UnderlayFamily; problem UnderlayFamily [c]", "runs over IPv4",
		},
		{
			"never enabled", func(f *TunnelFacts) { f.Config.NodeNetwork, f.Endpoints = "", nil },
			"Off Off Off; notice NetworkOff []", "--node-network Enabled",
		},
		{
			"the setting was lost", func(f *TunnelFacts) { f.Config.NodeNetwork, f.Endpoints = "", f.Endpoints[1:] },
			"NoEndpoint Ready Ready; problem NetworkOff []; problem NoEndpoint [a]", "is not set",
		},
		{
			"disabled", func(f *TunnelFacts) {
				f.Config.NodeNetwork, f.Endpoints = datastore.NetworkDisabled, f.Endpoints[:1]
			},
			"EndpointOutdated Off Off; notice NetworkOff []; problem EndpointOutdated [a]", "has not removed",
		},
		{
			"no pool with VXLAN", func(f *TunnelFacts) { f.Pools[0].Spec.VXLANMode, f.Endpoints = pool.Never, nil },
			"Off Off Off; notice NoTunnelledPool []", "needs vxlanMode",
		},
		{
			"VXLAN for a family without a pool", func(f *TunnelFacts) { f.set("", tunnel.VXLAN.Types()) },
			"Ready Ready Ready", "",
		},
		{
			"one node holds up the change to IPIP", func(f *TunnelFacts) {
				f.Pools[0].Spec.VXLANMode, f.Pools[0].Spec.IPIPMode = pool.Never, pool.Always
				f.set("", vxlan, vxlan|ipip, vxlan|ipip)
				for i := 1; i < 3; i++ {
					f.Endpoints[i].Report(tunnel.Problemf(tunnel.ModeChanging, "node a still uses it"))
				}
			},
			"EndpointOutdated Ready Ready; problem EndpointOutdated [a]; notice ModeChanging [b c]", "ask for (ipip)",
		},
		{
			"one node still sends through WireGuard", func(f *TunnelFacts) {
				f.set(datastore.WireGuardDisabled, vxlan|wireguard)
				f.Endpoints[1].Standby = wireguard
			},
			outdated, "earlier mode (wireguard)",
		},
		{
			"a standby tunnel that no node needs", func(f *TunnelFacts) { f.Endpoints[0].Standby = ipip },
			outdated, "earlier mode (ipip)",
		},
		{
			"clear text in spite of Required (case T54)", func(f *TunnelFacts) { f.set(datastore.WireGuardRequired, vxlan|wireguard, wireguard, wireguard) },
			outdated, "clear text (vxlan)",
		},
		{
			"WireGuard without nodeNetwork", func(f *TunnelFacts) {
				f.Config.NodeNetwork, f.Endpoints = "", nil
				f.set(datastore.WireGuardRequired)
			},
			"Off Off Off; notice NetworkOff []; problem NothingEncrypted []", "wireguard: Required",
		},
		{
			"a faulty configuration", func(f *TunnelFacts) { f.Config.VXLANPort = -1 },
			"Ready Ready Ready; problem ConfigurationFaulty []", "spec.vxlanPort",
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := soundTunnels(3)
			tt.plant(&f)
			var table strings.Builder
			table.WriteString(tableOf(f.List()))
			if got := summary(f.List()); got != tt.want || !strings.Contains(table.String(), tt.says) {
				t.Errorf("%s\nwant %s, and %q in\n%s", got, tt.want, tt.says, &table)
			}
		})
	}
}

// The table names a shared problem once, and passes no control character of an endpoint on.
func TestTunnelTable(t *testing.T) {
	f := soundTunnels(8)
	f.Endpoints = f.Endpoints[:2]
	f.Endpoints[0].Standby, f.Endpoints[1].Active = ipip, ipip
	f.Endpoints[0].Addresses[tunnel.IPIP].V4 = netip.MustParseAddr("10.64.0.10")
	f.Endpoints[1].Addresses[tunnel.IPIP].V4 = netip.MustParseAddr("10.64.1.1")
	f.Endpoints[0].HostRoutes = []tunnel.HostRoute{{Addr: netip.MustParseAddr("10.64.1.9")}}
	f.Endpoints[1].Report(tunnel.Problemf("Odd\a", "one\ntwo\x1b[2J"))
	var got strings.Builder
	got.WriteString(tableOf(f.List()))
	const want = `NODE   UNDERLAY    TUNNELS               TUNNEL ADDRESSES       MTU    BLOCKS   HOST ROUTES   STATE
a      192.0.2.1   vxlan,ipip(standby)   10.64.0.1,10.64.0.10   1450   1        1             Ready
b      192.0.2.2   ipip                  10.64.1.1              1450   1        0             Odd?
c      -           -                     -                      -      1        0             NoEndpoint
d      -           -                     -                      -      1        0             NoEndpoint
e      -           -                     -                      -      1        0             NoEndpoint
f      -           -                     -                      -      1        0             NoEndpoint
g      -           -                     -                      -      1        0             NoEndpoint
h      -           -                     -                      -      1        0             NoEndpoint

wireguard: Disabled
probes: no results

problem Odd?: node b
  one?two?[2J

problem NoEndpoint: nodes c, d, e, f, g and 1 more
  the node has no TunnelEndpoint, so other nodes do not reach its pods; check that allod-agent runs on the node, and read its log
`
	if d := cmp.Diff(want, got.String()); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	f.Config.NodeNetwork = ""
	if got, want := summary(f.List().OfNode("h")), "NoEndpoint; problem NetworkOff []; problem NoEndpoint [h]"; got != want {
		t.Errorf("only node h: %s\nwant %s", got, want)
	}
}

func tableOf(l List) string {
	return l.Grid(false).Text(output.Terminal{Width: output.DefaultWidth}, true) + l.Footer(problem.Agent)
}
