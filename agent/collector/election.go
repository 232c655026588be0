// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/tools/leaderelection"
)

// election runs a worker in one of several replicas.
type election struct {
	lease  *lease
	log    *slog.Logger
	leader atomic.Value // string: the holder of the lease, as last seen
}

// releaseTimeout limits the calls that give the lease back.
const releaseTimeout = 5 * time.Second

// errLeaseLost must end the process, because another replica may be collecting and this one's state may be stale.
var errLeaseLost = fmt.Errorf("the lease could not be renewed for %v: another replica may be the leader now", renewDeadline)

// run waits for the lease and calls work, until ctx ends. Then it gives the lease back. work must
// return when its context ends, and write nothing afterwards. If the lease is lost, run returns
// errLeaseLost.
//
// The lease must not be given back while work can still write. client-go's ReleaseOnCancel does not wait
// for work: it releases the lease as soon as its context ends, and also after a failed renewal. So run
// keeps client-go renewing until work has returned, and then releases the lease itself.
func (e *election) run(ctx context.Context, work func(context.Context) error) error {
	electionCtx, stopElection := context.WithCancel(context.WithoutCancel(ctx))
	defer stopElection()
	won := make(chan struct{})
	elector, err := leaderelection.NewLeaderElector(leaderelection.LeaderElectionConfig{
		Lock: e.lease, LeaseDuration: leaseDuration, RenewDeadline: renewDeadline, RetryPeriod: retryPeriod,
		Callbacks: leaderelection.LeaderCallbacks{
			OnStartedLeading: func(context.Context) { close(won) },
			OnStoppedLeading: func() {},
			OnNewLeader: func(name string) {
				if name != "" { // "" means that the lease was given back, and another replica takes it soon
					e.leader.Store(name)
					e.log.Info("the lease is held", "lease", e.lease.Describe(), "by", name)
				}
			},
		},
	})
	if err != nil {
		return fmt.Errorf("lease %s: %w", e.lease.Describe(), err)
	}
	electionEnded := make(chan struct{})
	var g errgroup.Group
	g.Go(func() error {
		defer close(electionEnded)
		elector.Run(electionCtx)
		return nil
	})
	select {
	case <-won:
		err = runAsLeader(ctx, electionEnded, work)
	case <-ctx.Done():
	}
	stopElection()
	_ = g.Wait()
	if errors.Is(err, errLeaseLost) {
		return err // another replica has the lease, or takes it soon
	}
	releaseCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseTimeout)
	defer cancel()
	if releaseErr := e.lease.release(releaseCtx); releaseErr != nil {
		e.log.Warn("the lease could not be released, so the next replica waits until it expires", "lease", e.lease.Describe(), "err", releaseErr)
	}
	return err
}

// runAsLeader calls work and waits for it. If electionEnded is closed first, it cancels the context of work and
// returns errLeaseLost.
func runAsLeader(ctx context.Context, electionEnded <-chan struct{}, work func(context.Context) error) error {
	g, ctx := errgroup.WithContext(ctx)
	workDone := make(chan struct{})
	g.Go(func() error {
		defer close(workDone)
		return work(ctx)
	})
	g.Go(func() error {
		select {
		case <-electionEnded:
			return errLeaseLost
		case <-workDone:
			return nil
		}
	})
	return g.Wait()
}

// checkLeaderKnown returns an error while the holder of the lease is not known.
func (e *election) checkLeaderKnown() error {
	if name, _ := e.leader.Load().(string); name == "" {
		return fmt.Errorf("the holder of the lease %s is not known", e.lease.Describe())
	}
	return nil
}
