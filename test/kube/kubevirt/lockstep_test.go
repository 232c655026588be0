// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubevirt

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	. "github.com/onsi/gomega"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/suite"
)

// Replays run side by side, one step a round. They share the barrier and the restarts of a round.

// replayCalmly replays with agents that keep running.
func (c *cluster) replayCalmly(ctx context.Context, replays []*replay) {
	for round := c.advance(ctx, replays); len(round) > 0; round = c.advance(ctx, replays) {
		c.verify(ctx, round)
	}
}

// replayWithKills kills all agents after each step of killed. The steps of direct happen while no
// agent runs, so direct mode serves their CNI calls.
func (c *cluster) replayWithKills(ctx context.Context, killed, direct []*replay) {
	for len(unfinished(killed))+len(unfinished(direct)) > 0 {
		before := c.advance(ctx, killed)
		for _, n := range c.Nodes {
			n.Agent.Kill()
		}
		after := c.advance(ctx, direct)
		stored := sync.OnceValue(func() records { return suite.Must(c.readRecords(ctx)) })
		for _, r := range after {
			if r.step().Add != "" { // no agent has helped yet; a DEL may be in the queue
				r.fail(r.checkRecords(stored()))
			}
		}
		c.startAgents(ctx)
		c.verify(ctx, slices.Concat(before, after))
	}
}

func sound(replays []*replay) []*replay {
	return slices.DeleteFunc(slices.Clone(replays), func(r *replay) bool { return r.err != nil })
}

func unfinished(replays []*replay) []*replay {
	return slices.DeleteFunc(sound(replays), func(r *replay) bool { return r.done == len(r.Steps) })
}

// advance lets each replay take its next step, and returns the replays that did.
func (c *cluster) advance(ctx context.Context, replays []*replay) []*replay {
	round := unfinished(replays)
	Expect(inParallel(round, func(r *replay) error {
		r.fail(r.next(ctx, c))
		return ctx.Err()
	})).To(Succeed())
	return sound(round)
}

// verify passes the barrier on each node with an alternate owner, and waits for the expectations.
func (c *cluster) verify(ctx context.Context, round []*replay) {
	Expect(inParallel(c.canaries, func(b *canary) error {
		if !slices.ContainsFunc(round, func(r *replay) bool { return r.hasAlternateOn(b.target) }) {
			return nil
		}
		return b.migrate(ctx, c)
	})).To(Succeed())
	c.await(ctx, round)
}

func (c *cluster) await(ctx context.Context, round []*replay) {
	var stored records
	c.poll(ctx, round, func() { stored = suite.Must(c.readRecords(ctx)) }, func(r *replay) error {
		err := r.checkRecords(stored)
		if r.expectsNoWrite() {
			r.fail(err)
		}
		return err
	})
	routes := suite.Must(c.openRoutes())
	defer routes.close()
	c.poll(ctx, round, func() {}, func(r *replay) error { return r.checkTraffic(routes) })
}

// poll repeats read and check until each replay has passed the check, or has failed.
func (c *cluster) poll(ctx context.Context, waiting []*replay, read func(), check func(*replay) error) {
	ctx, cancel := context.WithTimeout(ctx, c.patience)
	defer cancel()
	late := fixture.Retry(ctx, func(context.Context) (last error) {
		read()
		waiting = slices.DeleteFunc(sound(waiting), func(r *replay) bool {
			err := check(r)
			last = cmp.Or(err, last)
			return err == nil
		})
		return last
	})
	if late != nil {
		c.patience = 10 * time.Second // the run has failed, and must end within the limit of go test
	}
	for _, r := range waiting {
		r.fail(check(r))
	}
}

// verifyCollected checks the last step of each replay again, after a pass of the collector.
func (c *cluster) verifyCollected(ctx context.Context, replays []*replay) {
	c.collect(ctx)
	for _, r := range replays {
		r.collected = true
	}
	c.await(ctx, replays)
}
