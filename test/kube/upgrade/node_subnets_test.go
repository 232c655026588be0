// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
	"github.com/allod/allod/test/kube/lab"
)

var _ = fromBeforeNodeSubnets && !fromBeforeRanges && Describe("A pool with a subnet for each node, as an older migration from Flannel has left it,", Ordered, func() {
	const bits = 29
	var (
		c       *cluster
		old     *lab.Node
		subnets = map[*lab.Node]netip.Prefix{}
		onRail  = lab.Network{
			Name: "rail", Main: fixture.Object{"type": "bridge", "bridge": "rail0", "isGateway": true},
			IPAM: fixture.Object{"families": []string{"IPv4"}, "ipv4Pools": []string{"rail"}, "mask": "block"},
		}
	)
	// startsPods fills each node's subnet, and expects no address beyond it.
	startsPods := func(ctx context.Context) {
		GinkgoHelper()
		for n, subnet := range subnets {
			isInSubnet := func(a string) bool { return subnet.Contains(netip.MustParseAddr(a)) }
			Expect(c.exhaust(ctx, n, onRail)).To(And(HaveLen(4), HaveEach(Satisfy(isInSubnet))), "addresses on %s, which has %s", n.Name, subnet)
		}
		c.servesOtherPools(ctx)
	}
	BeforeAll(func(ctx SpecContext) {
		c = newCluster(ctx, released)
		old = c.Nodes[2]
		c.apply(ctx, apiserver.Manifest(v1alpha1.KindPool, "rail", "cidr: 10.74.0.0/24, blockSize: 29, gateway: second, assignmentMode: Manual"))
		c.follow(ctx, `"strictAffinity":true`)
		for _, n := range c.Nodes {
			resident := c.join(ctx, n, onRail)
			c.ledger.Added(resident.CNI(), resident.IPs...)
			subnets[n] = netip.PrefixFrom(resident.IPs[0], bits).Masked()
		}
		startsPods(ctx)
	})

	It("serves an older agent while nodeSubnets waits for it", func(ctx SpecContext) {
		c.download(ctx, today)
		c.follow(ctx, "kubectl apply -f install.yaml")
		Expect(c.Server.AwaitRoles(ctx)).To(Succeed())
		c.restartCollector(today)
		c.replaceNode(ctx, c.Nodes[0], today)
		c.replaceNode(ctx, c.Nodes[1], today)
		c.run(ctx, commands(`"nodeSubnets":true`), "POOL=rail")
		Eventually(ctx, c.run).WithArguments(`kubectl get ippools.ipam.allod.io rail -o jsonpath='{.status.conditions[?(@.type=="EditPending")].message}'`).
			Should(ContainSubstring(old.Name))
		Eventually(ctx, c.exhaust).WithArguments(old, onRail).ShouldNot(BeEmpty()) // once its cache has the status
		startsPods(ctx)
	})

	It("needs no cluster-wide setting after the last upgrade", func(ctx SpecContext) {
		c.replaceNode(ctx, old, today)
		c.run(ctx, commands("kubectl wait ippools")+commands(`"strictAffinity":false`), "POOL=rail")
		startsPods(ctx)
		Expect(c.faults(ctx).Err()).To(Succeed())
	})

	It("serves the released version again after the manual's steps", func(ctx SpecContext) {
		Expect(c.follow(ctx, "spec.nodeSubnets")).To(Equal("rail"), "pools that the manual's command lists")
		for _, step := range []string{`"strictAffinity":true`, `"nodeSubnets":null`, "grep -q NodeSubnets"} {
			c.run(ctx, commands(step), "POOL=rail")
			startsPods(ctx)
		}
		c.download(ctx, released)
		c.follow(ctx, "install.yaml | kubectl apply")
		c.restartCollector(released)
		for _, n := range c.Nodes {
			c.replaceNode(ctx, n, released)
			startsPods(ctx)
		}
		Expect(c.faults(ctx).Err()).To(Succeed())
		Expect(c.changed()).To(BeEmpty())
	})
})
