// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"context"
	"fmt"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
)

// way has the packets of one request and its answer, as the underlay counts them.
type way struct{ Plain, VXLAN int }

var direct, throughVXLAN = way{Plain: 2}, way{VXLAN: 2}

// tracerSize is the size of the packets that are counted. No other UDP packet has this size.
const tracerSize = 777

// subnets is a site with node-a and node-b in one subnet, and node-c behind the router.
type subnets struct {
	*site
	plain, vxlan func(context.Context) (int, error)
}

func (s *subnets) startCounting(ctx context.Context) {
	s.plain = must(s.Count(ctx, fmt.Sprint("meta l4proto udp meta length ", tracerSize)))
	s.vxlan = must(s.Count(ctx, fmt.Sprint("udp dport 4789 meta length ", tracerSize+50)))
}

func (s *subnets) trace(ctx context.Context, from *lab.Pod, to netip.Addr) (way, error) {
	before := way{must(s.plain(ctx)), must(s.vxlan(ctx))}
	_, err := fixture.Packet(tracerSize).Reach(ctx, from.Netns, fixture.EchoAt(to))
	return way{must(s.plain(ctx)) - before.Plain, must(s.vxlan(ctx)) - before.VXLAN}, err
}

// awaitWay waits until the packets between two pods take a way. No family means both.
func (s *subnets) awaitWay(ctx context.Context, from, to *lab.Pod, want way, families ...fixture.Family) {
	GinkgoHelper()
	if len(families) == 0 {
		families = s.Families
	}
	for _, f := range families {
		Eventually(ctx, s.trace).WithArguments(from, to.IP(f)).Should(Equal(want), "%s from %s to %s", f, from.Name, to.Name)
	}
}

// connected is awaitWay, and then checks that each pod is reached from the other pod and its node.
func (s *subnets) connected(ctx context.Context, one, other *lab.Pod, want way) {
	GinkgoHelper()
	s.awaitWay(ctx, one, other, want)
	for from, to := range map[*lab.Pod]*lab.Pod{one: other, other: one} {
		Expect(traffic.Between(from.Netns, to.IPs).Carries(ctx, from.Node.MTU)).To(Equal(from.IPs), "source addresses")
		traffic.Between(from.Node.Netns, to.IPs).Works(ctx)
	}
}

var _ = Describe("a cluster with CrossSubnet, FORWARD policy drop and strict rp_filter", Ordered, func() {
	s := &subnets{site: withEveryPath(setup{crossSubnet: true, host: strictHost, proxy: []string{"--proxy-mode=iptables"}})}
	BeforeAll(s.startCounting)

	It("routes directly within a subnet, and through VXLAN across the router", func(ctx SpecContext) {
		s.connected(ctx, s.client, s.remote, direct)
		s.connected(ctx, s.client, s.borrower, throughVXLAN)
		s.connected(ctx, s.remote, s.borrower, throughVXLAN)
		const series = `ipam_tunnel_routes{result="direct"}`
		Eventually(ctx, metric(s.a, series)).Should(Equal(2.0), "a block of node-b in each family")
		Expect(metric(s.c, series)(ctx)).To(BeZero())
	})

	itLosesNothing(s.site)
	itChangesMode(s)

	It("is cut by a switch that drops pod addresses, and mended by Always (case T44)", func(ctx SpecContext) {
		Expect(s.CarryPods(ctx, false)).To(Succeed())
		traffic.Between(s.client.Netns, s.remote.IPs).IsCut(ctx)
		s.setMode(ctx, "Always")
		s.connected(ctx, s.client, s.remote, throughVXLAN)
		Expect(s.CarryPods(ctx, true)).To(Succeed())
		s.setMode(ctx, "CrossSubnet")
		s.awaitWay(ctx, s.client, s.remote, direct)
	})

	Context("without timed resyncs", func() {
		BeforeAll(func(ctx SpecContext) {
			for _, n := range s.Nodes {
				Expect(n.StartAgent(ctx, eventsOnly)).To(Succeed())
			}
		})
		itFollowsAddresses(s)
		itFollowsNICs(s)
	})
})
