// SPDX-License-Identifier: Apache-2.0

package tunnel_test

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/tunnel"
)

func bestRoute(s tunnel.State, to netip.Addr) (best tunnel.Route) {
	for _, r := range s.Routes {
		if r.Dst.Contains(to) && (r.Dst.Bits() > best.Dst.Bits() || r.Dst == best.Dst && r.Metric < best.Metric) {
			best = r
		}
	}
	return best
}

// nextHop returns the underlay address to which a kernel with s sends a VXLAN packet, or the zero Addr.
func nextHop(s tunnel.State, to netip.Addr) netip.Addr {
	best := bestRoute(s, to)
	for _, n := range s.Neighbours {
		for _, e := range s.FDB {
			if n.Addr == best.Via && n.MAC == e.MAC {
				return e.Dst
			}
		}
	}
	return netip.Addr{}
}

// Addresses and blocks move between nodes, and agents die and leave their endpoints behind. Every
// live node must reach every address of another live node, whatever the order of its lists.
func TestEveryAddressIsReached(t *testing.T) {
	const nodes = 4
	rapid.Check(t, func(t *rapid.T) {
		c, seq := tunneltest.Cluster(nodes), uint64(1)
		var all [nodes]tunnel.NodeFacts
		var dead [nodes]bool
		for i := range all {
			all[i] = tunneltest.Node(i)
		}
		anyNode, singles := rapid.IntRange(0, nodes-1), rapid.Bool().Draw(t, "blocks of one address")
		anyAddress := func(t *rapid.T) tunnel.Allocation {
			seq++
			form := rapid.SampledFrom([]string{"10.64.%d.%d", "fd00:64::%d0%d"}).Draw(t, "family")
			a := tunneltest.PodAddress(fmt.Sprintf(form, rapid.IntRange(5, 6).Draw(t, "block"), rapid.IntRange(1, 2).Draw(t, "ordinal")), seq)
			if singles {
				a.Block = netip.PrefixFrom(a.Addr, a.Addr.BitLen())
			}
			return a
		}
		release := func(a tunnel.Allocation) {
			for i := range all {
				all[i].Held = slices.DeleteFunc(all[i].Held, func(h tunnel.Allocation) bool { return h.Addr == a.Addr })
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"release": func(t *rapid.T) { release(anyAddress(t)) },
			"assign": func(t *rapid.T) {
				a, n := anyAddress(t), &all[anyNode.Draw(t, "node")]
				release(a)
				n.Held = append(n.Held, a)
			},
			"claim": func(t *rapid.T) {
				a := anyAddress(t)
				c.Affinities = append(c.Affinities, tunneltest.Affinity(all[anyNode.Draw(t, "node")].Name, a.Block.String(), a.Seq))
			},
			"kill or start": func(t *rapid.T) { i := anyNode.Draw(t, "node"); dead[i] = !dead[i] },
			"": func(t *rapid.T) {
				live := slices.DeleteFunc([]int{0, 1, 2, 3}, func(i int) bool { return dead[i] })
				for _, i := range live {
					c.Endpoints[i] = tunnel.Plan(c, all[i]).Endpoint
				}
				seen := c
				seen.Affinities, seen.Endpoints = rapid.Permutation(c.Affinities).Draw(t, "affinities"), rapid.Permutation(c.Endpoints).Draw(t, "endpoints")
				for _, from := range live {
					s := tunnel.Plan(seen, all[from]).State
					for _, to := range live {
						for _, a := range all[to].Held {
							if got := nextHop(s, a.Addr); from != to && got != all[to].Host.Addrs.V4 {
								t.Fatalf("node %d sends packets for %s to %s; node %d has the address", from, a.Addr, got, to)
							}
						}
					}
				}
			},
		})
	})
}
