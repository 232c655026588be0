// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
)

// Blocks are small, so that nodes claim blocks all the time, and the collector gives them back.
var blockBits = map[fixture.Family]int{fixture.IPv4: 29, fixture.IPv6: 125}

// pools are valid in both versions. All nodes borrow from the one block of "scarce", and use its
// addresses again at once. The pool "spare" is for wakeCollector. The grace period ends between any
// two passes of the collector, so a wrong verdict has its effect in a short test.
var pools = lab.Configuration("leakGracePeriod: 1ms") +
	lab.Pool("default-v4", "10.64.0.0/16", fmt.Sprint("blockSize: ", blockBits[fixture.IPv4])) +
	lab.Pool("default-v6", "fd00:64::/112", fmt.Sprint("blockSize: ", blockBits[fixture.IPv6])) +
	lab.Pool("scarce", "10.65.0.0/27", "blockSize: 27, assignmentMode: Manual") +
	lab.Pool("spare", "10.99.0.0/24", "assignmentMode: Manual")

// cluster is a lab with three nodes, on which Allod was installed by its own command. Errors fail the spec.
type cluster struct {
	*lab.Lab
	workstation

	ledger    fixture.Ledger
	steady    []*pod // one on each node, for as long as the cluster runs
	load      *load
	agentArgs map[*lab.Node][]string
}

// running is the cluster of the present spec, or nil.
var running *cluster

var _ = JustAfterEach(func(ctx SpecContext) {
	if running != nil && CurrentSpecReport().Failed() {
		GinkgoWriter.Println(running.Describe(ctx))
	}
})

// newCluster starts a cluster with the manifests and programs of a version. The operator routes
// the pods' addresses, and the load does not run yet.
func newCluster(ctx context.Context, v *version) *cluster {
	GinkgoHelper()
	c := &cluster{Lab: must(lab.Start(ctx, lab.Options{Programs: v.Programs})), agentArgs: map[*lab.Node][]string{}}
	running = c
	DeferCleanup(func() error {
		running = nil
		return c.Close()
	})
	c.workstation = workstation{must(c.Server.Workstation(GinkgoT().TempDir(), nil))}
	c.download(ctx, v)
	c.follow(ctx, "kubectl apply -f install.yaml")
	Expect(c.Operator.Apply(ctx, pools)).To(Succeed())
	if v == today {
		c.markPodNetwork(ctx)
	}
	Expect(c.CarryPods(ctx, true)).To(Succeed())
	for _, name := range []string{"node-a", "node-b", "node-c"} {
		n := must(c.AddNode(ctx, name))
		c.agentArgs[n] = append(slices.Clone(n.Agent.Args), "--direct-kubeconfig", n.InstalledKubeconfig())
		c.install(ctx, n, v)
		c.startAgent(ctx, n, v)
		c.steady = append(c.steady, c.start(ctx, n, podOn(n, "steady-"+name)))
	}
	c.route(ctx, "replace", c.steady...)
	return c
}

// apply applies a manifest as the administrator. The collector admits new pools.
func (c *cluster) apply(ctx context.Context, manifest string) {
	GinkgoHelper()
	Expect(c.Server.Apply(ctx, []byte(manifest))).To(Succeed())
}

// install replaces the plugin and the network configuration, with the settings of the DaemonSet.
func (c *cluster) install(ctx context.Context, n *lab.Node, v *version) {
	GinkgoHelper()
	daemonSet := []string{"ALLOD_FAMILIES=IPv4,IPv6", "ALLOD_NODE_ADDRESSES=" + n.IPs[0].String(), "ALLOD_READY_FILE=" + n.ReadyFile()}
	Expect(n.Install(ctx, v.Bin, daemonSet...)).To(Succeed())
}

// startAgent returns when the agent of a version is ready.
func (c *cluster) startAgent(ctx context.Context, n *lab.Node, v *version) {
	GinkgoHelper()
	n.Agent.Binary, n.Agent.Args = v.agent(), c.agentArgs[n]
	Expect(n.Agent.Start()).To(Succeed())
	Expect(n.Agent.AwaitReady(ctx)).To(Succeed())
}

// sum adds the series of a metric that have a label.
func sum(metrics, name, label string) (total float64) {
	for line := range strings.Lines(metrics) {
		var value float64
		_, err := fmt.Sscan(line[strings.LastIndex(line, " ")+1:], &value)
		if err == nil && strings.HasPrefix(line, name+"{") && strings.Contains(line, label) {
			total += value
		}
	}
	return total
}
