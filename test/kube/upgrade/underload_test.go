// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/pool"
)

var _ = Describe("A cluster of the released version, under load,", Ordered, func() {
	var c *cluster
	BeforeAll(func(ctx SpecContext) {
		c = newCluster(ctx, released)
		c.startLoad(ctx)
	})

	_ = fromBeforeRanges && It("keeps the address of a DRA device after its pod has ended", func(ctx SpecContext) {
		store := must(kubestore.New(c.Server.Config(), kubestore.Options{}))
		defer store.Close()
		library, n := ipam.New(store.Store(), ipam.Options{Clock: store}), c.Nodes[0]
		object := c.create(ctx, podOn(n, "with-device"))
		owner := block.Owner{
			Network: "allod.io/default-v4", IfName: "eth0", Claim: "nic", Namespace: object.Namespace, Pod: object.Name, PodUID: string(object.UID), Node: n.Name,
		}
		request := ipam.AutoAssignRequest{Num4: 1, Type: block.DRA, Handle: "dra.claim.pod", Owner: owner, Host: pool.Node{Name: n.Name}}
		addr := must(library.AutoAssign(ctx, request)).V4[0].Addr
		c.keep(block.DRA, addr)
		before := must(library.AssignmentAttributes(ctx, addr))

		Expect(c.end(ctx, must(c.attach(ctx, n, object)))).To(Succeed())
		c.judge(ctx)
		Expect(must(library.AssignmentAttributes(ctx, addr)).Slot).To(Equal(before.Slot))
		c.drop(block.DRA, addr)
		must(library.ReleaseByHandle(ctx, request.Handle, n.Name))
	})

	DescribeTable("loses no address and no packet",
		func(ctx SpecContext, v *version, o order) {
			streams := c.streams(ctx)
			c.changeTo(ctx, v, o)
			streams.LostNothing(ctx)
			c.load.report()
		},
		Entry("in an upgrade, agents first", today, agentsFirst),
		Entry("in a downgrade, agents first", released, agentsFirst),
		Entry("in a second upgrade, collector first", today, collectorFirst),
		Entry("in a downgrade, collector first", released, collectorFirst),
		Entry("in a third upgrade", today, agentsFirst),
	)
})
