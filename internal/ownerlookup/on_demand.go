// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/allod/allod/internal/loop"
)

// idleTimeout is the time without a question after which a watch on demand ends. Passes are closer together
// than that.
const idleTimeout = 15 * time.Minute

// demand runs watches only while passes ask about their objects. So a cluster that does not use a kind gets
// no call for it.
type demand struct {
	asked    loop.Signal // pending after a question
	watching atomic.Bool
}

func newDemand() *demand { return &demand{asked: loop.NewSignal()} }

func (d *demand) noteQuestion() { d.asked.Notify() }

// run starts the watches at a question, and stops them after idleTimeout without one. It returns when ctx ends.
func (d *demand) run(ctx context.Context, watches ...func(context.Context)) {
	for {
		select {
		case <-d.asked:
			d.watchWhileAsked(ctx, watches)
		case <-ctx.Done():
			return
		}
	}
}

func (d *demand) watchWhileAsked(ctx context.Context, watches []func(context.Context)) {
	d.watching.Store(true)
	defer d.watching.Store(false)
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for _, watch := range watches {
		running.Go(func() { watch(ctx) })
	}
	for {
		select {
		case <-d.asked:
		case <-time.After(idleTimeout):
			return
		case <-ctx.Done():
			return
		}
	}
}
