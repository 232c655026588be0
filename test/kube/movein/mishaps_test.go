// SPDX-License-Identifier: Apache-2.0

//go:build integration

package movein

import (
	"net/netip"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
)

var _ = Describe("A move from Flannel", Ordered, func() {
	var c *cluster
	var a, b *node
	BeforeAll(func() {
		c = newCluster(fixture.IPv4)
		c.installFlannel("nft", nil)
		a, b = c.addFlannelNode(), c.addFlannelNode()
		a.addPod()
	})

	It("frees no address if another command moves a node at the end of a rollback", func() {
		c.migrate("flannel")
		looks := 0
		out, err := c.writesOf([]string{"migrate", "flannel", "--rollback"}, func(write string) bool {
			defer GinkgoRecover()
			if strings.HasPrefix(write, "DELETE") && strings.Contains(write, "allod-look-") {
				if looks++; looks == 2*len(c.nodes) { // the last look has seen both nodes with Flannel
					c.migrate("flannel", "--node", "node-a")
				}
			}
			return false
		})
		Expect(err).To(HaveOccurred())
		Expect(out).To(ContainSubstring("10.244.0.2 is still allocated to pod default/web-"))
		a.addPod()
		c.isClean(flannelNetwork)
	})

	It("stops when the API server goes away, and goes on afterwards", func() {
		out, err := c.writesOf([]string{"migrate", "flannel"}, func(write string) bool {
			if strings.HasPrefix(write, "DELETE") && strings.Contains(write, "allod-move-") {
				c.Server.Kill()
			}
			return false
		})
		Expect(err).To(HaveOccurred())
		Expect(out).To(ContainSubstring("run the same command again to continue the migration"))
		Expect(c.Server.Restart(c.ctx)).To(Succeed())
		c.migrate("flannel")
		Expect(c.states("flannel")).To(HaveEach("moved"))
		c.isClean(flannelNetwork)
	})

	It("reports the block of a node that is registered again with another range, and releases it", func() {
		c.Collector.Kill() // it would release the block while the Node is missing
		b.stopFlannel()
		Expect(b.Unregister(c.ctx)).To(Succeed())
		Expect(b.Register(c.ctx)).To(Succeed())
		b.subnets = []netip.Prefix{netip.MustParsePrefix("10.244.7.0/24")}
		b.describe()
		b.sh("ip link delete cni0; ip link delete flannel.1")
		b.restartAgent()
		b.startFlannel()

		Expect(b.tryPod()).Error().To(MatchError(ContainSubstring("is outside the pod CIDRs")), "breaks INV-1")
		const conflict = "Allod still gives it addresses of block 10.244.1.0/24"
		Expect(c.refused("flannel")).To(ContainSubstring(conflict))
		Expect(c.admin().Run(c.ctx, "", "check")).To(And(HaveField("Exit", 3), HaveField("Stdout", ContainSubstring(conflict))))
		c.migrate("flannel", "--rollback", "--node", "node-b")
		c.migrate("flannel")
		Expect(b.addPod().IPs[0]).To(Satisfy(b.subnets[0].Contains))
		Expect(must(c.Operator.Must(c.ctx, "", "show", "--blocks"))).NotTo(ContainSubstring("10.244.1.0/24"))
	})

	It("hands no node over while a node that has just joined has Flannel", func() {
		var late *node
		out, err := c.writesOf([]string{"migrate", "flannel", "--finish"}, func(write string) bool {
			defer GinkgoRecover()
			if late == nil && strings.Contains(write, "/nodes/") {
				late = c.addFlannelNode()
			}
			return false
		})
		Expect(err).To(HaveOccurred())
		Expect(out).To(ContainSubstring("node node-c has Flannel"))
		resident := late.addPod()
		late.stopFlannel()
		c.migrate("flannel", "--finish")
		late.hasNoFlannel()
		a.addPod().reachesAll(residents{pods: []*pod{resident}})
		c.isClean(flannelNetwork)
	})
})
