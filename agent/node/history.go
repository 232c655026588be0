// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"time"

	"github.com/allod/allod/cni/journal"
)

// journalFlushTimeout limits the time for which a hanging disk delays the agent's exit.
const journalFlushTimeout = 2 * time.Second

// startJournal starts to write the history journal. Call stop after the last request, so that its entries are
// written too.
func (a *Agent) startJournal() (stop func()) {
	stopping, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		a.history.Run(stopping)
	}()
	return func() {
		close(stopping)
		select {
		case <-stopped:
		case <-time.After(journalFlushTimeout):
			a.log.Warn("the disk does not respond, so the history journal lacks its last entries")
		}
	}
}

// withCause returns run with a cause for the allocations and releases that it makes.
func withCause(c journal.Cause, run func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error { return run(journal.WithCause(ctx, c)) }
}
