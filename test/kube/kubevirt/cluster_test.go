// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/sync/errgroup"
	clocktesting "k8s.io/utils/clock/testing"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/lab"
	"github.com/allod/allod/test/kube/virt"
)

// cluster has three nodes with VXLAN between them, and KubeVirt's kinds.
type cluster struct {
	*lab.Lab
	virt     *virt.KubeVirt
	store    datastore.Store
	ipam     *ipam.Client
	canaries []*canary
	patience time.Duration // for a change that a step causes
}

func newCluster(ctx context.Context) *cluster {
	programs, remove, err := fixture.FindPrograms(ctx, "test-kubevirt", "ptp")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	c := &cluster{patience: fixture.Patience}
	c.Lab = suite.Must(lab.Start(ctx, lab.Options{Programs: programs, Families: []fixture.Family{fixture.IPv4}}))
	DeferCleanup(c.Close)
	store := suite.Must(kubestore.New(c.Server.Config(), kubestore.Options{}))
	DeferCleanup(store.Close)
	c.store, c.ipam = store.Store(), ipam.New(store.Store(), ipam.Options{Clock: store})

	Expect(c.Operator.Apply(ctx, lab.Configuration("nodeNetwork: Enabled")+lab.Pool("v4", "10.64.0.0/16", "vxlanMode: Always"))).To(Succeed())
	for _, name := range []string{"node-a", "node-b", "node-c"} {
		suite.Must(c.AddNode(ctx, name))
	}
	c.startAgents(ctx)
	c.virt = suite.Must(virt.Install(ctx, c.Server))
	for i, n := range c.Nodes {
		c.canaries = append(c.canaries, newCanary(ctx, c.virt, c.Nodes[(i+1)%len(c.Nodes)], n))
	}
	Expect(inParallel(c.canaries, func(b *canary) error { return b.migrate(ctx, c) })).To(Succeed(), "agents that started before KubeVirt was installed")
	return c
}

// inParallel calls fn for a few items at a time: too many CNI calls would miss their deadlines.
func inParallel[T any](items []T, fn func(T) error) error {
	var g errgroup.Group
	g.SetLimit(8)
	for _, item := range items {
		g.Go(func() error { return fn(item) })
	}
	return g.Wait()
}

func (c *cluster) startAgents(ctx context.Context) {
	Expect(inParallel(c.Nodes, func(n *lab.Node) error { return n.StartAgent(ctx) })).To(Succeed())
}

func (c *cluster) node(name string) *lab.Node {
	return c.Nodes[slices.IndexFunc(c.Nodes, func(n *lab.Node) bool { return n.Name == name })]
}

// collect runs a collector for which every grace period is over.
func (c *cluster) collect(ctx context.Context) {
	cache := suite.Must(ownerlookup.List(ctx, c.Server.Config(), func(int) {}))
	Expect(cache.ListVMs(ctx)).To(Succeed())
	clock := clocktesting.NewFakeClock(time.Now())
	runner := gc.NewRunner(gc.Options{Store: c.store, Client: c.ipam, Clock: clock, Owners: cache, Live: cache.Live()})
	Expect(runner.Once(ctx, clock.Step)).To(Succeed())
}
