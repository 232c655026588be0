// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"os"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
)

var _ = Describe("the setting nodeNetwork", Ordered, func() {
	var p pair
	calls := func() string { return string(must(os.ReadFile(p.a.Agent.CallLog))) }

	BeforeAll(func(ctx SpecContext) {
		c := emptyCluster(ctx, fixture.IPv4)
		c.apply(ctx, lab.Pool("v4", "10.64.0.0/16", tunnelled))
		p = c.pair(ctx)
	})

	It("is missing after an upgrade: pools with vxlanMode and natOutgoing start nothing", func(ctx SpecContext) {
		Expect(p.a.Run(ctx, allodObjects)).To(BeEmpty())
		Expect(p.recordedTunnelIPs(p.a)(ctx)).To(BeEmpty())
		Expect(calls()).NotTo(MatchRegexp("tunnelendpoints|servicecidrs"))
		p.across().IsCut(ctx)
	})

	It("connects running pods when it is Enabled", func(ctx SpecContext) {
		p.apply(ctx, lab.Configuration("nodeNetwork: Enabled"))
		p.across().Carries(ctx, p.a.MTU)
		awaitCondition(ctx, p.a, "Ready")
		Eventually(ctx, metric(p.a, `ipam_tunnel_peers{result="routed"}`)).Should(Equal(1.0))
		uid := p.kubectl(ctx, "get", "node", "node-a", "-o", "jsonpath={.metadata.uid}")
		Expect(must(p.a.Endpoint(ctx)).OwnerReferences).To(ConsistOf(HaveField("UID", BeEquivalentTo(uid))))
	})

	It("costs no call to the API server while nothing changes", func(ctx SpecContext) {
		Eventually(ctx, func() string { // a watch may start again at any time
			before := calls()
			awaitPasses(ctx, p.a)
			return calls()[len(before):]
		}).Should(BeEmpty())
	})

	It("cuts nothing when it gets lost, also after a restart", func(ctx SpecContext) {
		t := traffic.Start(ctx, p.across(), p.fromHost())
		p.kubectl(ctx, "delete", "ipamconfiguration", "default")
		awaitCondition(ctx, p.a, "NotEnabled")
		Expect(p.a.StartAgent(ctx, eager)).To(Succeed())
		awaitPasses(ctx, p.a)
		t.LostNothing(ctx)
	})

	It("comes with a VNI and a port that all nodes follow (cases T34, T65)", func(ctx SpecContext) {
		p.apply(ctx, lab.Configuration("nodeNetwork: Enabled, vxlanVNI: 7, vxlanPort: 8472"))
		Eventually(ctx, output(p.a, "ip -d link show allod-vxlan")).Should(MatchRegexp("vxlan id 7 .*dstport 8472"))
		p.across().Works(ctx)
	})

	It("leaves nothing behind when it is Disabled, also on a node whose agent was away (case T57)", func(ctx SpecContext) {
		p.b.Agent.Kill()
		p.apply(ctx, lab.Configuration("nodeNetwork: Disabled"))
		Expect(p.b.StartAgent(ctx)).To(Succeed())
		for _, n := range p.Nodes {
			Eventually(ctx, p.recordedTunnelIPs(n)).Should(BeEmpty(), "breaks INV-3")
			Expect(n.Run(ctx, allodObjects)).To(BeEmpty())
			Expect(n.Endpoint(ctx)).Error().To(MatchError(ContainSubstring("not found")))
		}
	})

	It("can be Enabled again", func(ctx SpecContext) {
		p.apply(ctx, lab.Configuration("nodeNetwork: Enabled"))
		p.fromHost().Works(ctx)
	})

	It("needs the rights of the manifest, and no others", func() {
		Expect(calls()).NotTo(MatchRegexp(`(?m)^\w+ 403 `))
		for _, call := range []string{
			`GET 200 \S*/servicecidrs`, `GET 200 \S*/tunnelendpoints\?\S*watch=true`, `POST 201 \S*/tunnelendpoints`,
			`GET 200 \S*/tunnelendpoints/node-a`, `PUT 200 \S*/tunnelendpoints/node-a`, `DELETE 200 \S*/tunnelendpoints/node-a`,
		} {
			Expect(calls()).To(MatchRegexp(call))
		}
	})
})
