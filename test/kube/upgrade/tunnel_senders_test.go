// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/lab"
)

var _ = It("The filter of tunnel senders comes with an upgrade and goes with a rollback, and nodes in two subnets lose no packet", func(ctx SpecContext) {
	l := must(lab.Start(ctx, lab.Options{Programs: today.Programs}))
	DeferCleanup(l.Close)
	const tunnelled = "vxlanMode: Always, natOutgoing: true"
	Expect(l.Operator.Apply(ctx, lab.Configuration("nodeNetwork: Enabled")+
		lab.Pool("default-v4", "10.64.0.0/16", tunnelled)+lab.Pool("default-v6", "fd00:64::/112", tunnelled))).To(Succeed())
	start := func(n *lab.Node, v *version) {
		n.Agent.Binary = v.agent()
		Expect(n.StartAgent(ctx)).To(Succeed())
	}
	join := func(name string, subnet fixture.Subnet, v *version) (*lab.Node, *lab.Pod) {
		n := must(l.AddNodeIn(ctx, subnet, name))
		start(n, v)
		return n, must(n.AddPod(ctx, "on-"+name))
	}
	a, podA := join("node-a", fixture.FirstSubnet, released)
	b, podB := join("node-b", fixture.SecondSubnet, released)
	across := traffic.Between(podB.Netns, podA.IPs)
	across.Works(ctx)
	streams := traffic.Start(ctx, across)
	fromOutside := traffic.Wrapped{From: l.Outside.Netns, Node: a.Station, Link: a.Tunnel, Pod: podA.Station}
	fromOutside.Arrives(ctx)
	listTable := func() (string, error) { return a.Run(ctx, "nft --stateless list table ip allod") }
	before := must(listTable())

	By("the upgrade, and a restart")
	for _, n := range []*lab.Node{a, b, a} {
		start(n, today)
		streams.Flow(ctx)
	}
	Eventually(ctx, listTable).ShouldNot(Equal(before))
	fromOutside.IsDropped(ctx)

	By("a node joins in the other subnet")
	_, podC := join("node-c", fixture.SecondSubnet, today)
	traffic.Between(podC.Netns, podA.IPs).Works(ctx)

	By("a flushed ruleset is restored")
	streams.LostNothing(ctx)
	must(a.Run(ctx, "nft flush ruleset"))
	Eventually(ctx, listTable).Should(ContainSubstring(b.IP(fixture.IPv4).String()))
	fromOutside.IsDropped(ctx)

	By("the rollback")
	streams = traffic.Start(ctx, across)
	start(a, released)
	Eventually(ctx, listTable).Should(Equal(before))
	fromOutside.Arrives(ctx)
	streams.LostNothing(ctx)
})
