// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

var (
	addr   = netip.MustParseAddr
	prefix = netip.MustParsePrefix
)

func wantSame(t *testing.T, what string, got, want any) {
	t.Helper()
	if d := cmp.Diff(want, got, cmpopts.EquateEmpty(), cmpopts.EquateComparable(netip.Addr{}, netip.Prefix{})); d != "" {
		t.Errorf("%s (-want +got):\n%s", what, d)
	}
}

func texts[T fmt.Stringer](all []T) (out []string) {
	for _, v := range all {
		out = append(out, v.String())
	}
	return out
}

func reasons(problems []tunnel.Problem) (out []tunnel.Reason) {
	for _, p := range problems {
		out = append(out, p.Reason)
	}
	return out
}

// input is node 0 in an IPv4 cluster of three nodes.
type input struct {
	tunnel.ClusterFacts
	tunnel.NodeFacts
}

func newInput() *input {
	in := &input{tunneltest.Cluster(3), tunneltest.Node(0)}
	in.Pools = in.Pools[:1]
	return in
}

func (in *input) plan() *tunnel.Desired { return tunnel.Plan(in.ClusterFacts, in.NodeFacts) }

func (in *input) hostRoute(node int, a string, seq uint64) {
	in.Endpoints[node].HostRoutes = append(in.Endpoints[node].HostRoutes, tunnel.HostRoute{Addr: addr(a), Seq: seq})
}

func TestRoutes(t *testing.T) {
	const own, one, two = "blackhole 10.64.0.0/26", "route 10.64.1.0/26 via 192.0.2.12", "route 10.64.2.0/26 via 192.0.2.13"
	for name, tt := range map[string]struct {
		change      func(*input)
		routes      []string
		published   []tunnel.HostRoute
		unreachable int
	}{
		"each block leads to its node": {change: func(*input) {}, routes: []string{own, one, two}},
		"only confirmed affinities count (INV-6)": {
			change: func(in *input) {
				in.Affinities[2].Value.State, in.Affinities[4].Value.State = datastore.Pending, datastore.PendingDeletion
			},
			routes: []string{own},
		},
		"a block with two affinities leads to the newer (case T22)": {
			change: func(in *input) {
				in.Affinities = slices.Insert(in.Affinities, 0, tunneltest.Affinity("node-2", "10.64.1.0/26", 2))
			},
			routes: []string{own, "route 10.64.1.0/26 via 192.0.2.13", two},
		},
		"a node without an endpoint": {
			change: func(in *input) { in.Endpoints = in.Endpoints[:2] }, routes: []string{own, one}, unreachable: 1,
		},
		"a peer without a tunnel address": {
			change: func(in *input) { in.Endpoints[1].Addresses[tunnel.VXLAN] = tunnel.Pair{} }, routes: []string{own, one, two},
		},
		"a peer with this node's address (case T15)": {
			change: func(in *input) { in.Endpoints[1].Underlay = in.Host.Addrs }, routes: []string{own, two}, unreachable: 1,
		},
		"of two endpoints with one address the newer counts (case T68)": {
			change: func(in *input) { in.Endpoints[1].Underlay = in.Endpoints[2].Underlay }, routes: []string{own, two}, unreachable: 1,
		},
		"of two endpoints with one MAC address the newer counts": {
			change: func(in *input) { in.Endpoints[1].MAC = in.Endpoints[2].MAC }, routes: []string{own, two}, unreachable: 1,
		},
		"a peer on an underlay of the other family": {
			change: func(in *input) { in.Endpoints[1].Underlay.V4 = netip.Addr{} }, routes: []string{own, two}, unreachable: 1,
		},
		"the owner of a block routes a borrowed address (case T25)": {
			change: func(in *input) { in.hostRoute(1, "10.64.0.9", 5) },
			routes: []string{"route 10.64.0.9/32 via 192.0.2.12", own, one, two},
		},
		"the newest borrower wins (case T26)": {
			change: func(in *input) { in.hostRoute(1, "10.64.0.9", 6); in.hostRoute(2, "10.64.0.9", 5) },
			routes: []string{"route 10.64.0.9/32 via 192.0.2.12", own, one, two},
		},
		"the owner of a block overrules an earlier borrower (case T26)": {
			change: func(in *input) {
				in.hostRoute(1, "10.64.0.9", 5)
				in.Held = append(in.Held, tunneltest.PodAddress("10.64.0.9", 6))
			},
			routes: []string{own, one, two}, published: []tunnel.HostRoute{{Addr: addr("10.64.0.9"), Seq: 6}},
		},
		"a borrowed tunnel address is published (case T24)": {
			change: func(in *input) { in.Held[0] = tunneltest.TunnelAddress(in.NodeFacts, "10.64.1.9", 3) },
			routes: []string{own, one, two}, published: []tunnel.HostRoute{{Addr: addr("10.64.1.9"), Seq: 3}},
		},
		"nobody attracts addresses outside the pools": {
			change: func(in *input) {
				in.hostRoute(1, "192.0.2.1", 1)
				in.Affinities = append(in.Affinities, tunneltest.Affinity("node-1", "10.0.0.0/8", 1))
			},
			routes: []string{own, one, two},
		},
		"a pool that is being retired keeps its routes": {
			change: func(in *input) {
				in.Pools[0].Deleting, in.Pools[0].Spec.Disabled, in.Pools[0].Status.Allocatable = true, true, false
			},
			routes: []string{own, one, two},
		},
		"a pool in use keeps its routes without finalizer and status": {
			change: func(in *input) { in.Pools[0].Status = pool.Status{} }, routes: []string{own, one, two},
		},
		"a node that lacks its address displaces no other": {
			change: func(in *input) {
				in.Endpoints[2].Underlay, in.Endpoints[2].Problems = in.Endpoints[1].Underlay, []tunnel.Problem{{Reason: tunnel.NoUnderlay}}
			},
			routes: []string{own, one}, unreachable: 1,
		},
		"a pool with NAT alone": {change: func(in *input) { in.Pools[0].Spec.VXLANMode = pool.Never }},
	} {
		t.Run(name, func(t *testing.T) {
			in := newInput()
			tt.change(in)
			d := in.plan()
			wantSame(t, "routes", texts(d.Routes), tt.routes)
			wantSame(t, "published host routes", d.Endpoint.HostRoutes, tt.published)
			wantSame(t, "unreachable nodes", d.Unreachable, tt.unreachable)
		})
	}
}

func TestProblems(t *testing.T) {
	for name, tt := range map[string]struct {
		change    func(*input)
		want      tunnel.Reason
		link, nat bool
	}{
		"this node is in the pool": {change: func(in *input) { in.Host.Addrs.V4 = addr("10.70.0.1") }, want: tunnel.NodeInPool, link: true, nat: true},
		"IPIP without an IPv4 underlay": {
			change: func(in *input) {
				in.Pools[0].Spec.VXLANMode, in.Pools[0].Spec.IPIPMode = pool.Never, pool.Always
				in.Host.Addrs.V4, in.Endpoints = netip.Addr{}, nil
			},
			want: tunnel.PoolRefused, nat: true,
		},
		"no InternalIP":               {change: func(in *input) { in.Host.Underlay = tunnel.Underlay{} }, want: tunnel.NoUnderlay, nat: true},
		"no tunnel address":           {change: func(in *input) { in.Held = nil }, want: tunnel.NoTunnelAddress, link: true, nat: true},
		"an MTU beyond the interface": {change: func(in *input) { in.MTU = 1500 }, want: tunnel.MTUTooLarge, link: true, nat: true},
		"a newer node has this node's address": {
			change: func(in *input) { in.Endpoints[1].Underlay = in.Host.Addrs }, want: tunnel.EndpointRefused, link: true, nat: true,
		},
		"another node wins an address": {change: func(in *input) { in.hostRoute(1, "10.64.0.2", 9) }, want: tunnel.AddressOutranked, link: true, nat: true},
		"no room for IPv6": {
			change: func(in *input) { in.ClusterFacts, in.Host.MTU = tunneltest.Cluster(3), 1300 },
			want:   tunnel.MTUTooSmall, link: true, nat: true,
		},
		"too many borrowed addresses": {
			change: func(in *input) {
				for a := addr("10.70.0.0"); len(in.Held) < 5000; a = a.Next() {
					in.Held = append(in.Held, tunneltest.PodAddress(a.String(), 1))
				}
			},
			want: tunnel.TooManyHostRoutes, link: true, nat: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			in := newInput()
			tt.change(in)
			d := in.plan()
			wantSame(t, "problems", reasons(d.Endpoint.Problems), []tunnel.Reason{tt.want})
			wantSame(t, "link, routes, NAT", []bool{len(d.Links) > 0, len(d.Routes) > 0, len(d.Tables) > 0}, []bool{tt.link, tt.link, tt.nat})
			if err := stored(d.Endpoint).Validate(); err != nil {
				t.Error(err)
			}
		})
	}
}

// Case T37: packets to addresses of LoadBalancers are masqueraded. So are packets to a pool on the
// nodes' own segment.
func TestMasquerade(t *testing.T) {
	in := newInput()
	for _, cidr := range []string{"172.16.0.0/24", "172.17.0.0/24", "192.0.2.0/24", "192.168.10.0/24"} {
		p := tunneltest.Pool(cidr, cidr)
		p.Spec.VXLANMode, p.Spec.NATOutgoing = pool.Never, false
		p.Spec.PodNetwork = cidr != "192.168.10.0/24" // that is a LAN
		in.Pools = append(in.Pools, p)
	}
	in.Pools[2].Spec.AllowedUses = []pool.Use{pool.UseLoadBalancer}
	d := in.plan()
	wantSame(t, "problems", d.Endpoint.Problems, []tunnel.Problem{})
	wantSame(t, "sources", texts(d.Tables[0].Masquerade), []string{"10.64.0.0/10"})
	wantSame(t, "exempt", texts(d.Tables[0].Exempt), []string{"10.64.0.0/10", "172.16.0.0/24", "224.0.0.0/4"})
}

// Case T37 in a pool that pods and Services share, whichever of the two uses is the pool's own.
func TestRangeOfServicesIsOutsideThePodNetwork(t *testing.T) {
	for _, use := range []pool.Use{pool.UseWorkload, pool.UseLoadBalancer} {
		in := newInput()
		routes := in.plan().Routes
		lan := tunneltest.Pool("lan", "198.51.100.0/24")
		lan.Spec.VXLANMode, lan.Spec.AllowedUses = pool.Never, []pool.Use{use}
		lan.Spec.Ranges = []pool.AddressRange{
			{Addresses: []pool.Interval{"198.51.100.10-198.51.100.20"}, AllowedUses: []pool.Use{pool.UseLoadBalancer}},
			{Addresses: []pool.Interval{"198.51.100.21-198.51.100.30"}, AllowedUses: []pool.Use{pool.UseWorkload}},
		}
		own := in.Affinities[0]
		own.Key.CIDR, own.Value.Pool = netip.MustParsePrefix("198.51.100.0/26"), lan.Name
		in.Pools, in.Affinities = append(in.Pools, lan), append(in.Affinities, own)
		d := in.plan()
		wantSame(t, "routes", d.Routes, routes)
		rules := d.Tables[0].NATRules()
		wantSame(t, "to a Service", rules.Translate(addr("10.64.0.9"), addr("198.51.100.20")), true)
		wantSame(t, "to a pod", rules.Translate(addr("10.64.0.9"), addr("198.51.100.21")), false)
		wantSame(t, "from a pod", rules.Translate(addr("198.51.100.21"), addr("203.0.113.1")), true)
	}
}

// Cases T4, T10, T72. The fixed address must not change, or an upgrade would cut off each node.
func TestMACAddresses(t *testing.T) {
	c := tunneltest.Cluster(5000)
	wantSame(t, "MAC address of node-0", c.Endpoints[0].MAC.String(), "66:14:a5:40:5e:e9")
	v6 := tunneltest.Node(0)
	v6.Host.Addrs.V4 = netip.Addr{}
	tunneltest.Join(&c, v6)
	seen := map[tunnel.MAC]bool{}
	for _, e := range c.Endpoints {
		seen[e.MAC] = true
	}
	wantSame(t, "different addresses", len(seen), 5001)
}

func TestCovers(t *testing.T) {
	in := newInput()
	in.hostRoute(1, "10.64.0.9", 5)
	in.Held = append(in.Held, tunneltest.PodAddress("10.64.1.9", 1))
	in.Pools = append(in.Pools, tunneltest.Pool("routed", "172.16.0.0/24"))
	in.Pools[1].Spec.VXLANMode = pool.Never
	for a, want := range map[string]bool{
		"10.64.0.8": true, "10.64.1.9": true, "172.16.0.1": true,
		"10.64.0.9": false, "10.64.1.8": false, "10.64.9.1": false, "172.17.0.1": false,
	} {
		wantSame(t, a, in.plan().Covers(addr(a), tunneltest.PodAddress(a, 1).Block), want)
	}
}

func BenchmarkPlan(b *testing.B) {
	c, n := tunneltest.Cluster(5001), tunneltest.Node(0)
	for b.Loop() {
		tunnel.Plan(c, n)
	}
}

// The peers of an inherited link know its MAC address from Flannel's annotations.
func TestInheritedLinkKeepsItsMAC(t *testing.T) {
	n := tunneltest.Node(0)
	n.Inherited = tunnel.MAC{0x0a, 5: 1}
	plan := tunnel.Plan(tunneltest.Cluster(2), n)
	wantSame(t, "MAC address of the endpoint", plan.Endpoint.MAC, n.Inherited)
	wantSame(t, "link is inherited", plan.Links[0].Inherited && plan.Links[0].MAC == n.Inherited, true)
}
