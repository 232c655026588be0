// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam/pool"
)

// spaceRunners runs one gc.Runner for each address space. A Runner sees only the store of its space, so it cannot
// release the same address in another one.
//
// The Runner of the default space always runs. That of another space starts with the first pool of the space, and
// ends when the space has neither a pool nor a record.
type spaceRunners struct {
	task
	// pools returns the pools of all spaces, and whether the list is complete.
	pools func() ([]pool.Pool, bool)
	// withBlocks is datastore.Spaces.WithBlocks.
	withBlocks func(ctx context.Context, node string) ([]string, error)
	// newRunner returns the Runner of a space. It completes o, which has the Observer and Hurry.
	newRunner func(space string, o gc.Options) *gc.Runner
	report    *reporter

	hasListedBlocks bool

	mu      sync.Mutex
	running map[string]spaceRunner // only reconcile writes it
}

// spaceRunner controls the Runner of one space.
type spaceRunner struct {
	hurry loop.Signal
	stop  func()
}

// spacesPause is short, because the first pool of a space is not active until its Runner has started.
const spacesPause = 100 * time.Millisecond

// run works until ctx ends, and returns when all Runners have ended.
func (s *spaceRunners) run(ctx context.Context) error {
	s.repeat(ctx, s.reconcile)
	for _, r := range s.running {
		r.stop()
	}
	return nil
}

// reconcile starts and stops Runners, and reports whether nothing is left to retry.
func (s *spaceRunners) reconcile(ctx context.Context) (done bool) {
	pools, isComplete := s.pools()
	if !isComplete {
		return true // The watch wakes the task when the list is complete.
	}
	wanted := map[string]bool{"": true}
	for _, p := range pools {
		wanted[p.Spec.AddressSpace] = true
	}
	for space := range s.running {
		if !wanted[space] && s.report.isSpaceEmpty(space) {
			s.stopRunner(space)
		}
	}
	s.startRunners(ctx, slices.Collect(maps.Keys(wanted)))
	if s.hasListedBlocks {
		return true
	}
	// Blocks outlive their pool if somebody removes its finalizer. If that has happened while no collector ran,
	// only the blocks name the space.
	spaces, err := s.withBlocks(ctx, "")
	if err != nil && !apierrors.IsForbidden(err) { // auth.Monitor reports a missing permission.
		s.report.warn(ctx, opSpaces, err)
		return false
	}
	s.hasListedBlocks = true
	s.startRunners(ctx, spaces)
	return true
}

// startRunners starts the Runners of those spaces that have none.
func (s *spaceRunners) startRunners(ctx context.Context, spaces []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, space := range spaces {
		if _, isRunning := s.running[space]; isRunning {
			continue
		}
		r := spaceRunner{hurry: loop.NewSignal()}
		runner := s.newRunner(space, gc.Options{Observer: s.report.addSpace(space, s.wake), Hurry: r.hurry})
		r.stop = startUntilStopped(ctx, func(ctx context.Context) {
			_ = runner.Run(ctx) // the only error is the end of ctx
		})
		s.running[space] = r
	}
}

func (s *spaceRunners) stopRunner(space string) {
	s.running[space].stop()
	s.report.removeSpace(space)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.running, space)
}

// hurry makes the next pass of each Runner come early. It does not block.
func (s *spaceRunners) hurry() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.running {
		r.hurry.Notify()
	}
}

// startUntilStopped calls run in a goroutine. stop cancels the context of run, and waits until it has returned.
func startUntilStopped(ctx context.Context, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}
