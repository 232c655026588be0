// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
)

// fullStreams starts streams of the full MTU between all pods, in both directions.
func fullStreams(ctx context.Context, pods ...*lab.Pod) traffic.Streams {
	GinkgoHelper()
	var all []traffic.Path
	for i, one := range pods {
		for _, other := range pods[:i] {
			all = append(all, traffic.Between(one.Netns, other.IPs), traffic.Between(other.Netns, one.IPs))
		}
	}
	return traffic.StartOf(ctx, fixture.Flow{Size: pods[0].Node.MTU}, all...)
}

// routeByHand gives node-a and node-b routes to each other's pods, until the end of the spec. The
// routes cover whole pools, so Allod's routes win as long as they exist.
func (s *subnets) routeByHand(ctx context.Context) {
	GinkgoHelper()
	for from, to := range map[*lab.Node]*lab.Node{s.a: s.b, s.b: s.a} {
		for f, pool := range podRanges {
			must(from.Run(ctx, `ip route add "$1" via "$2"`, pool.String(), to.IP(f).String()))
			DeferCleanup(from.Run, "ip route del "+pool.String())
		}
	}
}

// awaitMode waits until node-a and node-b have completed a change of vxlanMode.
func (s *subnets) awaitMode(ctx context.Context, mode string) {
	GinkgoHelper()
	if mode == "Never" {
		for _, n := range s.Nodes {
			Eventually(ctx, output(n, linksAndRoutes)).Should(BeEmpty())
			Eventually(ctx, s.recordedTunnelIPs(n)).Should(BeEmpty(), "breaks INV-3")
		}
	} else {
		s.connected(ctx, s.client, s.borrower, throughVXLAN)
		s.connected(ctx, s.remote, s.borrower, throughVXLAN)
	}
	s.connected(ctx, s.client, s.remote, map[string]way{"Always": throughVXLAN, "CrossSubnet": direct, "Never": direct}[mode])
}

// itChangesMode adds specs that begin and end with CrossSubnet.
func itChangesMode(s *subnets) {
	// oneWayEach is the way between a node that has followed a change and a node that has not.
	oneWayEach := way{Plain: 1, VXLAN: 1}

	// The router drops pod addresses, so with Never no route can lead to node-c.
	It("loses no packet in any change between Always, CrossSubnet and Never with the operator's routes", func(ctx SpecContext) {
		s.routeByHand(ctx)
		t := fullStreams(ctx, s.client, s.remote)
		for _, mode := range []string{"Always", "Never", "Always", "CrossSubnet", "Never", "CrossSubnet"} {
			By(mode)
			s.setMode(ctx, mode)
			s.awaitMode(ctx, mode)
			t.Flow(ctx)
		}
		t.LostNothing(ctx)
	})

	// late changes the mode while the agent of node-b is stopped.
	late := func(ctx context.Context, t traffic.Streams, mode string, meanwhile way) {
		GinkgoHelper()
		By(mode)
		Expect(s.b.Agent.Stop()).To(Succeed())
		s.setMode(ctx, mode)
		awaitPasses(ctx, s.a)
		s.connected(ctx, s.client, s.remote, meanwhile)
		t.Flow(ctx)
		Expect(s.b.StartAgent(ctx, fastResync)).To(Succeed())
		s.awaitMode(ctx, mode)
	}

	It("loses no packet between CrossSubnet and Always while one agent is stopped (case T46)", func(ctx SpecContext) {
		t := fullStreams(ctx, s.client, s.remote, s.borrower)
		late(ctx, t, "Always", oneWayEach)
		late(ctx, t, "CrossSubnet", oneWayEach)
		t.LostNothing(ctx)
	})

	It("loses no packet from and to Never while one agent is stopped", func(ctx SpecContext) {
		s.routeByHand(ctx)
		t := fullStreams(ctx, s.client, s.remote)
		late(ctx, t, "Never", direct)
		late(ctx, t, "Always", direct)
		late(ctx, t, "Never", oneWayEach)
		late(ctx, t, "CrossSubnet", direct)
		t.LostNothing(ctx)
	})
}
