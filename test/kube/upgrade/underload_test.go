// SPDX-License-Identifier: Apache-2.0

//go:build integration

package upgrade

import (
	. "github.com/onsi/ginkgo/v2"
)

var _ = Describe("A cluster of the released version, under load,", Ordered, func() {
	var c *cluster
	var ranged *rangedPools
	BeforeAll(func(ctx SpecContext) {
		c = newCluster(ctx, released)
		ranged = newRangedPools(ctx, c)
		c.startLoad(ctx)
	})

	DescribeTable("loses no address and no packet",
		func(ctx SpecContext, v *version, o order) {
			streams := c.streams(ctx)
			c.changeTo(ctx, v, o)
			ranged.check(ctx, v)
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
