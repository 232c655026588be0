// SPDX-License-Identifier: Apache-2.0

//go:build integration

package situations

import (
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/kube/lab"
)

func TestSituations(t *testing.T) { suite.Run(t, "situations") }

// The shared cluster. It has IPv4 only, and the pool default-v4.
var (
	cluster             *lab.Lab
	node1, node2, node3 *lab.Node
	// beforeFirstPool has what the cluster said while it had agents and no pool.
	beforeFirstPool struct {
		refusal string
		status  report
	}
)

var _ = BeforeSuite(func(ctx SpecContext) {
	suite.BePatient(200 * time.Millisecond)
	programs, remove, err := fixture.FindPrograms(ctx, "test-scenarios", "ptp")
	DeferCleanup(remove)
	Expect(err).NotTo(HaveOccurred())
	cluster = must(lab.Start(ctx, lab.Options{Programs: programs, Families: []fixture.Family{fixture.IPv4}}))
	DeferCleanup(cluster.Close)
	node1, node2, node3 = addNode(ctx, "node1"), addNode(ctx, "node2"), addNode(ctx, "node3")

	pod, refusal, err := node1.SchedulePod(ctx, "first", nil)
	Expect(err).NotTo(HaveOccurred())
	beforeFirstPool.refusal, beforeFirstPool.status = refusal, status(ctx)
	Expect(pod.Delete(ctx)).To(Succeed())

	Expect(cluster.Operator.Apply(ctx, configuration("")+lab.Pool("default-v4", "10.64.0.0/16", "vxlanMode: Always, natOutgoing: true"))).To(Succeed())
	awaitHealthy(ctx)
})

// The first cleanup runs last, so each spec must leave a healthy cluster. That also tests that a repair clears
// the finding.
var _ = BeforeEach(func() { DeferCleanup(awaitHealthy) })

var _ = JustAfterEach(func(ctx SpecContext) {
	if CurrentSpecReport().Failed() {
		GinkgoWriter.Println(run(ctx, "status").Stdout, cluster.Describe(ctx))
	}
})

// must is short for suite.Must.
func must[T any](value T, err error) T {
	GinkgoHelper()
	return suite.Must(value, err)
}
