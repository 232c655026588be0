// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	"context"
	"net/netip"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/lab"
)

// rangedPools are a pool with a Manual range, and a pool in an address space. The released version writes a range copy
// for each, which covers the addresses that expectToServe asks for.
type rangedPools struct {
	c      *cluster
	backup string // the range copies as the released version has written them
}

var manualRange = netip.MustParsePrefix("10.72.0.64/26")

// newRangedPools needs a cluster of the released version.
func newRangedPools(ctx context.Context, c *cluster) *rangedPools {
	GinkgoHelper()
	c.apply(ctx, lab.Pool("lan", "10.72.0.0/24",
		"assignmentMode: Manual, ranges: [{addresses: [10.72.0.16/28]}, {name: db, assignmentMode: Manual, addresses: ["+manualRange.String()+"]}]")+
		lab.Pool("blue", cidrOfSpaces.String(), "assignmentMode: Manual, allowedUses: [Workload], addressSpace: blue"))
	r := &rangedPools{c: c}
	Eventually(ctx, r.listCopies).Should(And(ContainSubstring("allod-ranges-lan"), ContainSubstring("allod-ranges-blue")))
	r.backup = r.listCopies(ctx)
	r.expectToServe(ctx)
	return r
}

// listCopies returns the manifests of all range copies.
func (r *rangedPools) listCopies(ctx context.Context) string {
	GinkgoHelper()
	return strings.TrimSpace(r.c.run(ctx, `kubectl get ipreservations.ipam.allod.io -o json | jq -r '.items[]
		| select(.metadata.name | startswith("allod-ranges-")) | "---", ({apiVersion, kind, metadata: {name: .metadata.name}, spec} | tojson)'`))
}

// expectToServe starts a pod in the Manual range, and one in the address space, on each node.
func (r *rangedPools) expectToServe(ctx context.Context) {
	GinkgoHelper()
	for _, n := range r.c.Nodes {
		inRange := r.c.join(ctx, n, networkWith("db", fixture.Object{"ipv4Pools": []string{"lan/db"}}))
		r.c.ledger.Added(inRange.CNI(), inRange.IPs...)
		Expect(inRange.IPs).To(ConsistOf(Satisfy(manualRange.Contains)))
		Expect(r.c.join(ctx, n, inBlue).IPs).To(ConsistOf(Satisfy(cidrOfSpaces.Contains)))
	}
}

// check requires the range copies that belong to the version, which the whole cluster runs.
func (r *rangedPools) check(ctx context.Context, v *version) {
	GinkgoHelper()
	if v == released {
		By("finding the range copies written again")
		Eventually(ctx, r.listCopies).Should(Equal(r.backup))
		r.expectToServe(ctx)
		return
	}
	By("finding no range copy")
	Eventually(ctx, r.listCopies).Should(BeEmpty())

	By("restoring the range copies while no collector runs")
	Expect(r.c.Collector.Stop()).To(Succeed())
	r.c.apply(ctx, r.backup)
	r.c.load.awaitRound(ctx, r.c.Nodes...)
	r.expectToServe(ctx)
	Expect(r.listCopies(ctx)).To(Equal(r.backup))
	Expect(r.c.Collector.Start()).To(Succeed())
	Eventually(ctx, r.listCopies).Should(BeEmpty())

	By("restoring them beside the collector")
	r.c.apply(ctx, r.backup)
	Eventually(ctx, r.listCopies).Should(BeEmpty())
	r.c.judge(ctx)
}
