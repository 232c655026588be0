// SPDX-License-Identifier: Apache-2.0

//go:build integration

package cluster

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

var _ = Describe("an IPv4 pool on three nodes in two subnets", Ordered, func() {
	c := withCluster(fixture.IPv4)
	var near pair // in one subnet

	BeforeAll(func(ctx SpecContext) {
		Expect(c.CarryPods(ctx, true)).To(Succeed())
		c.apply(ctx, never)
		c.addNodes(ctx, fixture.FirstSubnet, fixture.FirstSubnet, fixture.SecondSubnet)
		c.addPods(ctx)
		near = pair(c.members)
	})

	It("changes from the operator's routes to "+vxlan.String(), func(ctx SpecContext) {
		near.routeByHand(ctx)
		c.settle(ctx)
		c.change(ctx, vxlan, near)
	})
	c.itChangesTo(vxlan.crossSubnet(), "")
	c.itChangesTo(ipip.crossSubnet(), " (case T71)")
	c.itChangesTo(ipip, "")
	c.itSurvivesRestarts("IPIP")
	c.itChangesTo(ipip.preferred(), "")
	c.itChangesTo(ipip.required(), "")
	c.itChangesTo(ipip, " again")

	It("changes back to VXLAN node by node, and an agent is killed halfway", func(ctx SpecContext) {
		a, late := c.members[0], c.members[2]
		streams := stream(ctx, c.pairs()...)
		Expect(late.Agent.Stop()).To(Succeed())
		c.apply(ctx, vxlan)
		halfway := append(outers(vxlan, near), outers(ipip, pair{a, late})...)
		c.awaitOuters(ctx, halfway)
		a.start(ctx)
		streams.Flow(ctx)
		c.expectOnly(halfway)
		pair{a, late}.hostToPod().Works(ctx)

		late.start(ctx)
		c.settle(ctx)
		c.awaitOuters(ctx, outers(vxlan, c.pairs()...))
		streams.LostNothing(ctx)
	})

	It("changes back to the operator's routes, and the nodes are as before the first tunnel", func(ctx SpecContext) {
		near.routeByHand(ctx)
		c.change(ctx, never, near)
	})
})

// routeByHand gives each node a route for the pool through the other node. The routes end with the
// spec, because they would hide a missing route of Allod.
func (p pair) routeByHand(ctx context.Context) {
	GinkgoHelper()
	for i, m := range p {
		suite.Must(m.Run(ctx, `ip route add "$1" via "$2" proto static`, podRanges[fixture.IPv4], p[1-i].IPs[0].String()))
		DeferCleanup(m.Run, "ip route del "+podRanges[fixture.IPv4]+" proto static")
	}
}

var _ = Describe("an IPv6 pool on two nodes without IPv4", Ordered, func() {
	c := withCluster(fixture.IPv6)

	BeforeAll(func(ctx SpecContext) {
		c.apply(ctx, vxlan)
		c.addNodes(ctx, fixture.FirstSubnet, fixture.SecondSubnet)
		c.addPods(ctx)
	})

	c.itSurvivesRestarts("VXLAN")
	c.itChangesTo(vxlan.preferred(), "")
	c.itSurvivesRestarts("preferred WireGuard")
	c.itChangesTo(vxlan.required(), "")
	c.itChangesTo(vxlan, "")
})
