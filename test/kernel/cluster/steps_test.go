// SPDX-License-Identifier: Apache-2.0

//go:build integration

package cluster

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

// itChangesTo adds a spec for a change of mode under traffic.
func (c *cluster) itChangesTo(m mode, remark string) {
	It("changes to "+m.String()+remark, Offset(1), func(ctx SpecContext) { c.change(ctx, m, c.pairs()...) })
}

// change changes the mode. The pairs must lose no packet, and the old mode must leave nothing.
func (c *cluster) change(ctx context.Context, m mode, pairs ...pair) {
	streams := stream(ctx, pairs...)
	c.apply(ctx, m)
	c.settle(ctx)
	c.awaitOuters(ctx, outers(m, pairs...))
	streams.LostNothing(ctx)
	for _, p := range c.pairs() {
		p.hostToPod().Works(ctx)
	}
	last := pairs[len(pairs)-1]
	last.pods().Carries(ctx, last[0].MTU)
}

// itSurvivesRestarts adds a spec that restarts one agent and kills another under traffic.
func (c *cluster) itSurvivesRestarts(tunnel string) {
	It("loses no packet of "+tunnel+" while agents are restarted and killed", Offset(1), func(ctx SpecContext) {
		a, b := c.members[0], c.members[1]
		c.captured()
		streams := stream(ctx, pair{a, b})
		Expect(a.Agent.Stop()).To(Succeed())
		b.Agent.Kill()
		streams.Flow(ctx)
		a.start(ctx)
		b.start(ctx)
		c.settle(ctx)
		streams.LostNothing(ctx)
		c.expectOnly(outers(c.mode, pair{a, b}))
	})
}
