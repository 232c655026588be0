// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kernel

import (
	"context"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/internal/fixtures/tunneltest"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/machine"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/kernel"
)

// crowded returns node 0 of an IPv4 cluster in which the routes to the last ten nodes use nexthop objects.
func crowded(mode tunneltest.Mode, script string) *machine.Machine {
	m := machine.Lone(script)
	*m.Cluster = mode.Cluster(1 + machine.PlainGateways + 10)
	m.Cluster.Pools = m.Cluster.Pools[:1]
	return m
}

// nexthopNames are the variables of the scripts below: the route to node 1005, its path and its nexthop.
const nexthopNames = `
L=allod-vxlan R="10.67.237.0/26 metric 2048 proto 108" VIA="via 192.0.5.248 dev allod-vxlan onlink"
REST="src 10.64.0.2 mtu 1450 initcwnd 10" ID=$(ip nexthop | awk '$4 == "192.0.5.248" { print $2 }')
`

var nexthopParts = regexp.MustCompile(` nhid \d+| initcwnd 10`)

// showPaths returns Allod's routes as if none used a nexthop. Which routes use one depends on the order of the writes.
func showPaths(m *machine.Machine) string {
	return nexthopParts.ReplaceAllString(m.Sh("ip route show proto 108"), "")
}

func countNexthops(m *machine.Machine) int {
	return strings.Count(m.Sh("ip nexthop show protocol 108"), "\n")
}

var _ = Describe("nexthop objects", func() {
	Describe("one resync repairs, and the next writes nothing:", Ordered, ContinueOnFailure, func() {
		var m *machine.Machine
		var before string
		BeforeAll(func() {
			m = crowded(tunneltest.VXLAN, "")
			m.Resync()
			before = showPaths(m)
			Expect(countNexthops(m)).To(Equal(10))
		})
		DescribeTable("", func(script string) {
			m.Sh(nexthopNames + `show() { ip route; ip nexthop; }; old=$(show)` + "\n" + script + `; [ "$(show)" != "$old" ]`)
			m.Resync()
			Expect(showPaths(m)).To(Equal(before))
			Expect(countNexthops(m)).To(Equal(strings.Count(m.Sh("ip route"), "nhid")), "no nexthop is unused")
			Expect(m.Resync().Written).To(BeEmpty())
		},
			Entry("nexthops deleted", `ip nexthop flush protocol 108`),
			Entry("nexthop gateway", `ip nexthop replace id $ID via 192.0.9.8 dev $L onlink proto 108`),
			Entry("nexthop link", `ip nexthop replace id $ID via 192.0.5.248 dev eth0 proto 108`),
			Entry("nexthop blackhole", `ip nexthop replace id $ID blackhole proto 108`),
			Entry("nexthop protocol", `ip nexthop replace id $ID via 192.0.2.99 dev $L onlink`),
			Entry("nexthop twice", `ip nexthop add id 7 $VIA proto 108`),
			Entry("nexthop of a process that died", `ip nexthop add id 8 via 192.0.9.9 dev $L onlink proto 108`),
			Entry("route deleted", `ip route del $R`),
			Entry("route MTU", `ip route replace $R nhid $ID $REST mtu 1300`),
			Entry("route hop limit", `ip route replace $R nhid $ID $REST hoplimit 1`),
			Entry("route protocol", `ip route replace $R nhid $ID $REST proto static`),
			Entry("route metric", `ip route del $R; ip route add $R nhid $ID $REST metric 5`),
			Entry("route with a second path", `ip route prepend $R via 192.0.2.13 dev $L onlink`),
			Entry("routes of a node that left", `ip nexthop add id 9 via 192.0.9.9 dev eth0
				ip route add 10.99.0.0/26 metric 2048 proto 108 nhid $ID $REST; ip route add 10.99.1.0/26 proto 108 nhid 9`),
			Entry("address deleted", `ip address del 10.64.0.2/32 dev $L`),
			Entry("link down and up", `ip link set $L down; ip link set $L up`),
			Entry("link deleted", `ip link del $L`),
		)
	})

	DescribeTable("a nexthop lasts as long as the routes to its node, and a restart writes nothing", func(compatMode string) {
		m := crowded(tunneltest.VXLAN, "echo "+compatMode+" >/proc/sys/net/ipv4/nexthop_compat_mode")
		m.Resync()
		m.Restart()
		Expect(m.Resync().Written).To(BeEmpty())

		By("the hand-over from Flannel deletes the route that such a route has replaced")
		m.Sh("ip route add 10.67.237.0/24 via 192.0.5.248 dev eth0")
		flannel := []netip.Prefix{netip.MustParsePrefix("10.64.0.0/10")}
		Expect(machine.Inside(m, func() (int, error) { return m.Kernel.RemoveReplacedRoutes(flannel) })).To(Equal(1))

		By("a second block shares the nexthop, and a borrowed IP uses none")
		m.Cluster.Affinities = append(m.Cluster.Affinities, tunneltest.Affinity("node-1005", "10.100.0.0/26", 1))
		m.Cluster.Endpoints[1005].HostRoutes = []tunnel.HostRoute{{Addr: netip.MustParseAddr("10.101.0.5")}}
		m.Update()
		Expect(m.Sh("ip route show 10.100.0.0/26")).To(ContainSubstring("nhid"))
		Expect(m.Sh("ip route show 10.101.0.5")).To(HavePrefix("10.101.0.5 via"))
		Expect(countNexthops(m)).To(Equal(10))

		By("the first block is released")
		m.Cluster.Affinities = slices.DeleteFunc(m.Cluster.Affinities, func(a tunnel.Affinity) bool { return a.Key.CIDR.String() == "10.67.237.0/26" })
		m.Update()
		Expect(m.Sh("ip route show 10.67.237.0/26")).To(BeEmpty())
		Expect(m.Sh("ip route get 10.100.0.1")).To(ContainSubstring("via 192.0.5.248 dev allod-vxlan"))

		By("the second block moves to another node")
		m.Cluster.Affinities[len(m.Cluster.Affinities)-1] = tunneltest.Affinity("node-1006", "10.100.0.0/26", 2)
		m.Update()
		Expect(m.Sh("ip route get 10.100.0.1")).To(ContainSubstring("via 192.0.5.249 dev allod-vxlan"))
		Expect(countNexthops(m)).To(Equal(9))
		Expect(m.Resync().Written).To(BeEmpty())
	},
		Entry("by default", "1"),
		Entry("if routes do not show the gateways of their nexthops", "0"),
	)

	It("those of other programs stay, even with Allod's IDs, and the removal leaves none of Allod's", func() {
		// The first route finds all IDs taken that it tries, and falls back to a plain route.
		m := crowded(tunneltest.VXLAN, `for id in 1 $(seq $((108 << 24 | 1)) $((108 << 24 | 10))); do echo nexthop add id $id via 192.0.2.99 dev eth0; done | ip -batch -`)
		before, foreign := m.Snapshot(), m.Sh("ip nexthop")
		m.Resync()
		Expect(countNexthops(m)).To(Equal(9))
		m.ExpectRemoval(before)
		Expect(m.Sh("ip nexthop")).To(Equal(foreign))
	})

	It("direct routes use none, so they survive the loss of the carrier", func() {
		m := crowded(tunneltest.CrossSubnet, "")
		m.Resync()
		m.Sh("ip link set cable down")
		Expect(m.Sh("ip nexthop; ip route show 10.67.237.0/26")).To(HavePrefix("10.67.237.0/26 via 192.0.5.248 dev eth0"))
	})

	It("the watch reports the changes of other programs, and not those of Allod", func(ctx context.Context) {
		m := crowded(tunneltest.VXLAN, "")
		m.Resync()
		events := make(chan kernel.Event, 1000)
		go func() { _ = m.Do(func() error { return kernel.Watch(ctx, func(e kernel.Event) { events <- e }) }) }()
		addAddress := func(a string) chan kernel.Event {
			m.Sh("ip address replace " + a + " dev cable")
			return events
		}
		Eventually(addAddress, fixture.Patience).WithArguments("198.18.0.1").Should(Receive())

		m.Cluster.Endpoints = m.Cluster.Endpoints[:len(m.Cluster.Endpoints)-1]
		tunneltest.Join(m.Cluster, tunneltest.Node(2000))
		m.Update()
		m.Sh("ip nexthop add id 1 via 192.0.2.99 dev eth0; ip nexthop replace id 1 via 192.0.2.98 dev eth0; ip nexthop del id 1")
		addAddress("198.18.0.2")
		for e := range events {
			Expect(e).NotTo(BeZero())
			if e.Addr.String() == "198.18.0.2" {
				break
			}
		}

		for _, script := range []string{"ip nexthop del id $ID", "ip nexthop replace id $ID via 192.0.2.99 dev eth0"} {
			m.Sh(nexthopNames + script)
			Eventually(events, fixture.Patience).Should(Receive(BeZero()), script)
			m.Resync()
		}
	}, NodeTimeout(fixture.Patience))

	It("an upgrade and a downgrade lose no packet", func(ctx context.Context) {
		machine.ExpectNexthopsToCarry(ctx, tunneltest.VXLAN)
	})
})
