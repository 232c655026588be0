// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"context"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
	"github.com/allod/allod/test/fixture/traffic"
	"github.com/allod/allod/test/kube/virt"
)

var _ = Describe("With the real virt-controller, a VM", func() {
	It("keeps its addresses through a restart on another node, and through a stop and a start", func(ctx SpecContext) {
		v := createVM(ctx, "restarted", nodeA)
		v.restart(ctx, nodeB)
		v.restart(ctx, nodeB)
		v.stop(ctx)
		v.expectAllocated(ctx)
		v.start(ctx, nodeC)
		v.deleteAndRelease(ctx)
	})

	It("keeps its addresses through migrations to every node and back, and through a restart after them", func(ctx SpecContext) {
		v := createVM(ctx, "migrated", nodeA)
		v.migrate(ctx, nodeB)
		v.migrate(ctx, nodeC)
		v.migrate(ctx, nodeA)
		v.restart(ctx, nodeB)
		v.deleteAndRelease(ctx)
	})

	It("loses no packet if a migration is cancelled before the target runs, and migrates later", func(ctx SpecContext) {
		v := createVM(ctx, "cancelled-early", nodeA)
		streams := traffic.Start(ctx, v.listPaths()...)
		v.beginMigration(ctx, nodeB)
		streams.Flow(ctx)
		deleteObject(ctx, virt.Migrations, v.migration)
		v.target.awaitDeletionRequest(ctx)
		v.target.remove(ctx)
		awaitRemoval(ctx, virt.Migrations, v.migration)
		streams.LostNothing(ctx)

		v.migrate(ctx, nodeB)
		v.deleteAndRelease(ctx)
	})

	It("loses no packet if a migration is cancelled while the memory is copied, and migrates later", func(ctx SpecContext) {
		v := createVM(ctx, "cancelled-late", nodeA)
		v.migrate(ctx, nodeB) // The source of the cancelled migration was once a target itself.
		streams := traffic.Start(ctx, v.listPaths()...)
		v.beginMigration(ctx, nodeA)
		v.copyMemory(ctx)
		v.requestAbort(ctx)
		streams.Flow(ctx)
		v.handler.reportAborted(ctx)
		awaitRemoval(ctx, virt.Migrations, v.migration)
		streams.Flow(ctx)
		v.target.exit(ctx)
		streams.LostNothing(ctx)

		v.migrate(ctx, nodeC)
		v.deleteAndRelease(ctx)
	})

	It("gets its packets on the target if the cancellation comes too late", func(ctx SpecContext) {
		v := createVM(ctx, "cancelled-too-late", nodeA)
		v.beginMigration(ctx, nodeB)
		v.copyMemory(ctx)
		v.requestAbort(ctx)
		v.switchOver(ctx)
		awaitRemoval(ctx, virt.Migrations, v.migration)
		v.awaitReachable(ctx)
		v.deleteAndRelease(ctx)
	})

	It("migrates within the cluster after a decentralized migration was cancelled", func(ctx SpecContext) {
		v := createVM(ctx, "sender", nodeA)
		// Only KubeVirt's synchronization controller would connect to this URL, and it does not run.
		const receiver = listenHost + ":9185"
		v.requestMigration(ctx, fields{"sendTo": fields{"migrationID": "elsewhere", "connectURL": receiver}})
		awaitField(ctx, virt.Instances, v.name, "status.migrationState.targetState.syncAddress", receiver)
		deleteObject(ctx, virt.Migrations, v.migration)
		awaitRemoval(ctx, virt.Migrations, v.migration)

		v.migrate(ctx, nodeB)
		v.deleteAndRelease(ctx)
	})

	// This spec waits for the whole grace period, so it covers all cases that need the collector.
	It("loses its addresses to the collector when it is deleted, but not while it runs or is stopped", func(ctx SpecContext) {
		running := createVM(ctx, "running", nodeA)
		running.migrate(ctx, nodeB)
		stopped := createVM(ctx, "stopped", nodeB)
		stopped.stop(ctx)

		deleted := createVM(ctx, "deleted", nodeC)
		deleted.migrate(ctx, nodeA)
		deleted.delete(ctx)
		interrupted := createVM(ctx, "deleted-while-migrating", nodeA)
		interrupted.beginMigration(ctx, nodeC)
		interrupted.copyMemory(ctx)
		interrupted.delete(ctx)

		// The collector looks every half grace period, so it may notice the deletion that much later.
		for _, v := range []*vm{deleted, interrupted} {
			Eventually(ctx, v.listAllocated).WithTimeout(2*leakGracePeriod+fixture.Patience).WithPolling(5*time.Second).
				Should(BeEmpty(), "the collector leaves the addresses of %s, which breaks INV-3", v.name)
			v.expectNothingLeft(ctx)
		}

		running.expectAllocated(ctx)
		running.awaitReachable(ctx)
		stopped.expectAllocated(ctx)
		stopped.start(ctx, nodeA)
		running.deleteAndRelease(ctx)
		stopped.deleteAndRelease(ctx)
	})
})

// listAllocated returns those of the VM's addresses that the datastore shows as allocated.
func (v *vm) listAllocated(ctx context.Context) (fixture.IPs, error) {
	holdings, err := cluster.Operator.Holdings(ctx)
	var allocated fixture.IPs
	for _, holding := range holdings {
		if holding.State == fixture.Allocated && slices.Contains(v.ips, holding.Address) {
			allocated = append(allocated, holding.Address)
		}
	}
	return allocated, err
}

func (v *vm) expectAllocated(ctx context.Context) {
	GinkgoHelper()
	Expect(v.listAllocated(ctx)).To(ConsistOf(v.ips), "%s has lost an address, which breaks INV-2", v.name)
}

// deleteAndRelease ends a spec without the wait for the collector. Without --force, the command
// release refuses an address whose VM, VMI or launcher still exists.
func (v *vm) deleteAndRelease(ctx context.Context) {
	GinkgoHelper()
	expectCleanCheck(ctx)
	v.delete(ctx)
	suite.Must(cluster.Operator.Must(ctx, "", "release", v.ips[0].String()))
	v.expectNothingLeft(ctx)
}

// expectNothingLeft checks the datastore and the nodes for traces of a VM whose addresses were
// released.
func (v *vm) expectNothingLeft(ctx context.Context) {
	GinkgoHelper()
	Expect(v.listAllocated(ctx)).To(BeEmpty(), "%s still has an address, which breaks INV-3", v.name)
	Eventually(ctx, func(g Gomega) {
		handles, err := cluster.Kinds.Resource(v1alpha1.Resource(v1alpha1.KindHandle)).List(ctx, metav1.ListOptions{})
		g.Expect(err).NotTo(HaveOccurred())
		for _, handle := range handles.Items {
			g.Expect(handle.GetName()).NotTo(HaveSuffix(vmNamespace + "-" + v.name))
		}
		for _, node := range cluster.Nodes {
			routing, err := node.Run(ctx, "ip -4 rule; ip -6 rule; ip route show table all")
			g.Expect(err).NotTo(HaveOccurred())
			for _, ip := range v.ips {
				g.Expect(strings.Fields(routing)).NotTo(ContainElement(ip.String()), "routes and rules of %s", node.Name)
			}
		}
	}).Should(Succeed())
	expectCleanCheck(ctx)
}

// expectCleanCheck fails if `allod-agent check` finds a problem.
func expectCleanCheck(ctx context.Context) {
	GinkgoHelper()
	suite.Must(cluster.Operator.Must(ctx, "", "check"))
}
