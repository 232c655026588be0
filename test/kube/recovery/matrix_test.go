// SPDX-License-Identifier: Apache-2.0

//go:build integration

package recovery

import (
	"context"
	"fmt"
	"hash/fnv"
	"math/rand/v2"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
)

// agents says what the agents do around the mishap.
type agents string

const (
	runOn   agents = "the agents run on"
	restart agents = "the agents restart"
	// The node without an agent starts its new pods in direct mode.
	oneIsDown agents = "one agent is down until the new pods run"
)

type testCase struct {
	kind   string
	mishap mishap
	agents agents
}

func (tc testCase) String() string {
	return fmt.Sprintf("%s %s, and %s", tc.kind, tc.mishap, tc.agents)
}

var shortForm = []testCase{
	{everyKind, deleted, restart},
	{v1alpha1.KindBlock, restored, oneIsDown},
}

func listCases() (all []testCase) {
	for _, kind := range append([]string{everyKind, kindNode}, allodKinds...) {
		for _, m := range []mishap{deleted, restored, recreated} {
			for _, a := range []agents{runOn, restart, oneIsDown} {
				all = append(all, testCase{kind, m, a})
			}
		}
	}
	return all
}

var _ = Describe("No address is lost or used twice after", func() {
	cases := shortForm
	if *exhaustive {
		cases = listCases()
	}
	for _, tc := range cases {
		It(tc.String(), func(ctx SpecContext) { tc.run(ctx) })
	}
})

func (tc testCase) run(ctx context.Context) {
	seed := must(fixture.Seed())
	GinkgoWriter.Printf("ALLOD_SEED=%d\n", seed)
	name := fnv.New64()
	fmt.Fprint(name, tc)
	c := newCluster(ctx, rand.New(rand.NewPCG(seed, name.Sum64())))
	old := []*lab.Node{c.addNode(ctx, "node-a"), c.addNode(ctx, "node-b")}

	By("starting pods before and after a backup")
	ending := c.startOrdinaryPod(ctx, c.pick(old))
	c.startEveryType(ctx, old)
	backup := c.copyObjects(ctx, tc.kind)
	c.startEveryType(ctx, old)
	c.endPod(ctx, ending)
	c.awaitAgreement(ctx)

	By("the mishap")
	var down []*lab.Node
	switch tc.agents {
	case restart:
		down = old
		c.Collector.Kill()
	case oneIsDown:
		down = []*lab.Node{c.pick(old)}
	}
	for _, n := range down {
		n.Agent.Kill()
	}
	c.cause(ctx, tc.mishap, tc.kind, backup)
	if tc.agents == restart {
		Expect(c.Collector.Start()).To(Succeed())
		c.startAgents(down)
		down = nil
	}
	// The operator, or a GitOps tool, applies the manifests again.
	Expect(c.Server.Apply(ctx, []byte(manifests))).To(Succeed())

	By("starting new pods at once")
	steps := []func(){
		func() { c.startOrdinaryPod(ctx, old[0]) },
		func() { c.startOrdinaryPod(ctx, old[1]) },
		func() { c.startEveryType(ctx, old) },
		func() { c.startEveryType(ctx, []*lab.Node{c.addNode(ctx, "node-new")}) },
	}
	for _, i := range c.random.Perm(len(steps)) {
		steps[i]()
	}
	c.startAgents(down)

	By("judging")
	c.awaitAgreement(ctx)
	c.expectPodsReachEachOther(ctx)
	c.expectServicesUnchanged(ctx)
	c.endOwners(ctx)
	c.awaitAgreement(ctx)
}
