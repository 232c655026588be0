// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/kube/lab"
)

// order says which programs are replaced first.
type order string

const (
	agentsFirst    order = "agents first"
	collectorFirst order = "collector first"
)

// changeTo upgrades or downgrades the cluster under load, as the manual says. It plays the
// controllers of the DaemonSet and the Deployment. The ledger is judged halfway and at the end.
func (c *cluster) changeTo(ctx context.Context, v *version, o order) {
	GinkgoHelper()
	c.applyManifests(ctx, v)
	first, second := c.replaceAgents, c.replaceCollector
	if o == collectorFirst {
		first, second = second, first
	}
	first(ctx, v)
	c.judge(ctx)
	second(ctx, v)
	c.judge(ctx)
}

func (c *cluster) applyManifests(ctx context.Context, v *version) {
	GinkgoHelper()
	By("applying the manifests of " + v.name)
	c.download(ctx, v)
	if v == today {
		c.take(ctx, stepMark, "install.yaml")
		c.markPodNetwork(ctx)
		c.follow(ctx, "kubectl apply -f install.yaml")
	} else {
		const crds = "kubectl get crds -o jsonpath='{.items[*].metadata.generation}'"
		before := c.run(ctx, crds)
		c.follow(ctx, "install.yaml | kubectl apply")
		Expect(c.run(ctx, crds)).To(Equal(before), "generations of the CRDs")
	}
	Expect(c.Server.AwaitRoles(ctx)).To(Succeed())
	c.load.awaitRound(ctx, c.Nodes...)
}

func (c *cluster) replaceCollector(ctx context.Context, v *version) {
	GinkgoHelper()
	By("starting the collector of " + v.name)
	c.restartCollector(v)
	c.load.awaitRound(ctx, c.Nodes...)
}

func (c *cluster) restartCollector(v *version) {
	GinkgoHelper()
	Expect(c.Collector.Stop()).To(Succeed())
	c.Collector.Binary = v.agent()
	Expect(c.Collector.Start()).To(Succeed())
}

// replaceAgents takes another way on each node. So in every change each plugin meets the agent of
// the other version.
func (c *cluster) replaceAgents(ctx context.Context, v *version) {
	GinkgoHelper()
	ways := []func(context.Context, *lab.Node, *version){c.replacePod, c.replacePluginFirst, c.replaceAgentFirst}
	for i, n := range c.Nodes {
		By("bringing " + n.Name + " to " + v.name)
		ways[i](ctx, n, v)
	}
}

// replacePod is the way of the DaemonSet: the agent ends, the init container installs, and the next
// agent starts. Direct mode serves in between, first that of the one version, then that of the other.
func (c *cluster) replacePod(ctx context.Context, n *lab.Node, v *version) {
	GinkgoHelper()
	Expect(n.Agent.Stop()).To(Succeed())
	c.load.awaitRound(ctx, n)
	c.install(ctx, n, v)
	c.load.awaitRound(ctx, n)
	c.startAgent(ctx, n, v)
	c.awaitServed(ctx, n)
}

// replacePluginFirst installs beside the running agent.
func (c *cluster) replacePluginFirst(ctx context.Context, n *lab.Node, v *version) {
	GinkgoHelper()
	c.install(ctx, n, v)
	c.awaitServed(ctx, n)
	n.Agent.Kill() // the next version finds what a crash leaves
	c.startAgent(ctx, n, v)
	c.awaitServed(ctx, n)
}

func (c *cluster) replaceAgentFirst(ctx context.Context, n *lab.Node, v *version) {
	GinkgoHelper()
	Expect(n.Agent.Stop()).To(Succeed())
	c.startAgent(ctx, n, v)
	c.awaitServed(ctx, n)
	c.install(ctx, n, v)
	c.awaitServed(ctx, n)
}

// awaitServed returns when the agent itself has served further ADDs and DELs. Rounds of the load
// would not show that: a plugin that cannot reach the agent uses direct mode.
func (c *cluster) awaitServed(ctx context.Context, n *lab.Node) {
	GinkgoHelper()
	served := func(name string) float64 {
		_, text, err := n.Agent.Get(ctx, "/metrics")
		Expect(err).NotTo(HaveOccurred())
		Expect(c.load.err()).To(Succeed())
		return sum(text, name, `result="ok"`)
	}
	const adds, dels = "ipam_assign_duration_seconds_count", "ipam_release_duration_seconds_count"
	// One request may have begun before this call.
	for name, before := range map[string]float64{adds: served(adds), dels: served(dels)} {
		Eventually(ctx, served).WithArguments(name).Should(BeNumerically(">=", before+2), "%s of %s", name, n.Name)
	}
}
