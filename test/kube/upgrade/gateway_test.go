// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/kube/apiserver"
)

var _ = fromFirstRelease && It("A pool with the gateway second stops the released version, which releases nothing in use and recovers", func(ctx SpecContext) {
	const unreadable = `"second" is neither an address nor`
	c := newCluster(ctx, today)
	n := c.Nodes[0]
	pool := apiserver.Manifest(v1alpha1.KindPool, "moved", "cidr: 10.71.0.0/24, gateway: second, assignmentMode: Manual")
	Expect(c.Operator.Apply(ctx, pool)).To(Succeed())
	object := podOn(n, "moved")
	object.Annotations = map[string]string{"ipam.allod.io/ipv4pools": `["moved"]`}
	p := c.start(ctx, n, object)
	Expect(c.follow(ctx, "spec.gateway")).To(Equal("moved"), "pools that the manual's command lists")

	c.restartCollector(released)
	Eventually(ctx, c.Collector.Log).Should(ContainSubstring("is neither an address nor"))
	Expect(n.Agent.Stop()).To(Succeed())
	c.install(ctx, n, released)
	refused := must(n.Sandbox(ctx, c.create(ctx, podOn(n, "of-another-pool"))))
	Expect(refused.TryAdd(ctx)).To(MatchError(ContainSubstring(unreadable)))
	Expect(c.faults(ctx).Err()).To(Succeed())

	By("following the manual late")
	Expect(c.end(ctx, p)).To(Succeed())
	c.run(ctx, commands(`"gateway":"first"`), "POOL=moved")
	c.startAgent(ctx, n, released)
	c.startLoad(ctx)
	c.awaitServed(ctx, n)
	c.judge(ctx)
})
