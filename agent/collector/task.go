// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"time"

	"github.com/allod/allod/internal/loop"
)

// retryAfter is the time after which a task repeats a pass that has left work undone.
const retryAfter = 5 * time.Second

// task is a loop that reacts to changes in the cluster, independently of the passes of the gc.Runner.
type task struct {
	changed loop.Signal // pending while a pass is due
	// pause is the minimum time between two passes, so that a burst of changes causes only one.
	pause time.Duration
}

func newTask(pause time.Duration) task { return task{loop.NewSignal(), pause} }

// wake makes a pass due. It does not block.
func (t task) wake() { t.changed.Notify() }

// repeat calls pass at once and then after each wake, until ctx ends. If pass returns false, it is also called
// again after retryAfter. Two calls are at least t.pause apart.
func (t task) repeat(ctx context.Context, pass func(context.Context) (done bool)) {
	for {
		var retry <-chan time.Time
		if !pass(ctx) {
			retry = time.After(retryAfter)
		}
		paused := time.After(t.pause)
		select {
		case <-t.changed:
		case <-retry:
		case <-ctx.Done():
			return
		}
		select {
		case <-paused:
		case <-ctx.Done():
			return
		}
	}
}
