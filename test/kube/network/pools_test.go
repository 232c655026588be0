// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

var _ = Describe("the life of pools", Ordered, func() {
	// The first pool has a block for each of two nodes. Gateway, tunnel addresses and pods fill it.
	const first, second, small = "10.64.0.0/29", "10.65.0.0/16", "blockSize: 30, " + tunnelled
	var (
		p            pair
		late         *lab.Node
		guest, spare *lab.Pod
	)
	BeforeAll(func(ctx SpecContext) {
		c := emptyCluster(ctx, fixture.IPv4)
		c.apply(ctx, lab.Configuration("nodeNetwork: Enabled")+lab.Pool("first", first, small)+
			apiserver.Manifest("IPReservation", "ends", "reservedCIDRs: [10.64.0.0/32, 10.64.0.7/32]"))
		p = c.pair(ctx)
		spare = must(p.a.AddPod(ctx, "spare"))
	})

	It("a full pool is a condition of a new node, and its pods are reached all the same", func(ctx SpecContext) {
		p.apply(ctx, lab.Pool("pods-only", "10.66.0.0/24", "allowedUses: [Workload], "+tunnelled))
		late = p.node(ctx, "node-c", eager)
		awaitCondition(ctx, late, "NoTunnelAddress")
		guest = must(late.AddPod(ctx, "guest"))
		traffic.Between(p.podA.Netns, guest.IPs).Carries(ctx, late.MTU)
		Expect(p.run(ctx, "show", "tunnels")).To(ContainSubstring("no IPv4 tunnel address"))
	})

	It("the node borrows its tunnel address when one is free (cases T24, T66)", func(ctx SpecContext) {
		Expect(spare.Delete(ctx)).To(Succeed())
		awaitCondition(ctx, late, "Ready")
		for _, to := range []*lab.Pod{p.podA, p.podB} {
			Expect(traffic.Between(late.Netns, to.IPs).Works(ctx)).To(Equal(spare.IPs))
		}
	})

	It("tunnel addresses leave a disabled pool, and pods lose no packet (case T13)", func(ctx SpecContext) {
		t := traffic.Start(ctx, p.across(), traffic.Between(guest.Netns, p.podA.IPs), traffic.Between(p.podA.Netns, fixture.IPs{p.Outside.IP(fixture.IPv4)}))
		p.apply(ctx, lab.Pool("second", second, tunnelled)+lab.Pool("first", first, "disabled: true, "+small))
		for _, n := range p.Nodes {
			Eventually(ctx, p.recordedTunnelIPs(n)).Should(ConsistOf(within(second)))
			Expect(n.TunnelIPs()).To(Equal(must(p.recordedTunnelIPs(n)(ctx))), "breaks INV-2")
		}
		p.fromHost().Works(ctx)
		t.LostNothing(ctx)
	})

	It("a split moves no tunnel address and loses no packet", func(ctx SpecContext) {
		before, t := must(p.a.TunnelIPs()), traffic.Start(ctx, p.fromHost())
		p.run(ctx, "split", "ippool/second", "--into", "2", "--gateway", "10.65.128.1")
		awaitPasses(ctx, p.a)
		t.LostNothing(ctx)
		Expect(p.a.TunnelIPs()).To(Equal(before))
	})

	It("a pool of the other family gets its tunnel address without a restart, and gives it back (case T55)", func(ctx SpecContext) {
		p.apply(ctx, lab.Pool("v6", "fd00:64::/112", tunnelled))
		near, far := must(p.a.AddPod(ctx, "near", netip.MustParseAddr("fd00:64::1009"))), must(p.b.AddPod(ctx, "far", netip.MustParseAddr("fd00:64::2009")))
		traffic.Between(near.Netns, far.IPs).Carries(ctx, p.a.MTU)
		traffic.Between(p.a.Netns, far.IPs).Works(ctx)
		Expect(near.Delete(ctx)).To(Succeed())
		Expect(far.Delete(ctx)).To(Succeed())
		p.kubectl(ctx, "delete", "ippool", "v6", "--wait=false")
		for _, n := range p.Nodes {
			Eventually(ctx, p.recordedTunnelIPs(n)).Should(ConsistOf(within(second)), "breaks INV-3")
		}
	})

	It("a ServiceCIDR around running pods costs them no packet", func(ctx SpecContext) {
		t := traffic.Start(ctx, p.across(), traffic.Between(p.podA.Netns, guest.IPs))
		Expect(p.Server.Apply(ctx, []byte("apiVersion: networking.k8s.io/v1\nkind: ServiceCIDR\nmetadata: {name: more}\nspec: {cidrs: [10.66.0.0/24]}"))).To(Succeed())
		Eventually(ctx, output(late, "ip route show type blackhole")).ShouldNot(ContainSubstring("10.66.0."))
		awaitPasses(ctx, p.a)
		t.LostNothing(ctx)
		p.kubectl(ctx, "delete", "servicecidr", "more")
	})

	It("a node with another node's tunnel address costs only that address (case T53)", func(ctx SpecContext) {
		// Only node-b may lose a packet: its kernel drops the tunnel's routes together with the address.
		t := traffic.Start(ctx, traffic.Between(p.podA.Netns, guest.IPs), traffic.Between(p.podA.Netns, fixture.IPs{p.Outside.IP(fixture.IPv4)}))
		taken := must(p.b.TunnelIPs())[0]
		p.setInternalIPs(ctx, must(p.AddNode(ctx, "stray")), taken)
		Eventually(ctx, output(p.a, "ip route get "+taken.String())).Should(ContainSubstring("dev eth0"))
		Eventually(ctx, p.b.TunnelIPs).Should(ConsistOf(Not(Equal(taken))), "breaks INV-1")
		traffic.Between(p.b.Netns, p.podA.IPs).Works(ctx)
		p.across().Works(ctx)
		awaitCondition(ctx, p.a, "Ready")
		t.LostNothing(ctx)
	})

	It("a pool around the addresses of nodes is reported only by these nodes (case T53)", func(ctx SpecContext) {
		t := traffic.Start(ctx, p.across(), traffic.Between(p.podA.Netns, p.b.IPs))
		Expect(p.Server.Apply(ctx, []byte(lab.Pool("nodes", "192.0.2.12/30", "assignmentMode: Manual, "+tunnelled)))).To(Succeed())
		awaitCondition(ctx, p.b, "NodeInPool")
		Eventually(ctx, output(p.a, "nft list table ip allod")).Should(MatchRegexp(`daddr 192.0.2.12/31 masquerade`))
		awaitCondition(ctx, p.a, "Ready")
		Expect(traffic.Between(p.podA.Netns, p.b.IPs).Works(ctx)).To(Equal(p.a.IPs))
		t.LostNothing(ctx)
	})
})
