// SPDX-License-Identifier: Apache-2.0

//go:build integration

package network

import (
	"context"
	"net/netip"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
)

// cluster is a lab whose errors fail the spec.
type cluster struct{ *lab.Lab }

// running is the lab of the present spec, or nil.
var running *lab.Lab

var _ = JustAfterEach(func(ctx SpecContext) {
	if running != nil && CurrentSpecReport().Failed() {
		GinkgoWriter.Println(running.Describe(ctx))
	}
})

// emptyCluster starts a cluster without pools and nodes. No family means both. Nodes and their agents
// are slow to start, so let the specs of an Ordered container share a cluster from BeforeAll.
func emptyCluster(ctx context.Context, families ...fixture.Family) cluster {
	GinkgoHelper()
	l := must(lab.Start(ctx, lab.Options{Programs: programs, Servers: servers, Families: families}))
	running = l
	DeferCleanup(func() error {
		running = nil
		return l.Close()
	})
	return cluster{l}
}

// podRanges are the pools of newCluster, "v4" and "v6".
var podRanges = map[fixture.Family]netip.Prefix{
	fixture.IPv4: netip.MustParsePrefix("10.64.0.0/16"),
	fixture.IPv6: netip.MustParsePrefix("fd00:64::/112"),
}

// newCluster is emptyCluster with the node network enabled, and with a pool for each family.
func newCluster(ctx context.Context, families ...fixture.Family) cluster {
	GinkgoHelper()
	c := emptyCluster(ctx, families...)
	c.apply(ctx, lab.Configuration("nodeNetwork: Enabled")+c.pools(tunnelled))
	return c
}

// pools returns the manifest of the pools of newCluster, with further fields.
func (c cluster) pools(fields string) (manifest string) {
	for _, f := range c.Families {
		manifest += lab.Pool(string(f[len("IP"):]), podRanges[f].String(), fields)
	}
	return manifest
}

// tunnelled has the fields of the default pool.
const tunnelled = "vxlanMode: Always, natOutgoing: true"

// setMode sets the vxlanMode of the pools of newCluster.
func (c cluster) setMode(ctx context.Context, mode string) {
	GinkgoHelper()
	c.apply(ctx, c.pools("natOutgoing: true, vxlanMode: "+mode))
}

// apply runs `allod-agent apply`, which also admits pools.
func (c cluster) apply(ctx context.Context, manifest string) {
	GinkgoHelper()
	Expect(c.Operator.Apply(ctx, manifest)).To(Succeed())
}

// run runs a command of allod-agent and returns its output.
func (c cluster) run(ctx context.Context, args ...string) string {
	GinkgoHelper()
	return must(c.Operator.Must(ctx, "", args...))
}

// node adds a node and starts its agent with further flags.
func (c cluster) node(ctx context.Context, name string, flags ...string) *lab.Node {
	GinkgoHelper()
	n := must(c.AddNode(ctx, name))
	Expect(n.StartAgent(ctx, flags...)).To(Succeed())
	return n
}

// awaitCondition waits until a condition of the node's TunnelEndpoint is true.
func awaitCondition(ctx context.Context, n *lab.Node, condition string) {
	GinkgoHelper()
	Eventually(ctx, n.Endpoint).Should(Satisfy(func(e *v1alpha1.TunnelEndpoint) bool {
		return meta.IsStatusConditionTrue(e.Status.Conditions, condition)
	}), "condition %s of %s", condition, n.Name)
}
