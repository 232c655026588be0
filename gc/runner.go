// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/utils/clock"

	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/internal/storewatch"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/vmipam"
)

// Options configure a Runner. Log and Observer may be nil.
type Options struct {
	Store  datastore.Store
	Client *ipam.Client // on the same store
	// Clock is the clock that stamps the store, the same as in Client; nil: the clock of this
	// process.
	Clock    clock.PassiveClock
	Owners   OwnerLookup
	Live     LiveLookup
	Log      *slog.Logger
	Observer Observer
	// Hurry, unless nil, makes the next pass come early, for example because a node is gone.
	Hurry <-chan struct{}
	// Workers is the number of live reads at the same time; 0 means DefaultWorkers.
	Workers int
	// InUse, unless nil, makes the Runner record the addresses in use again after the store has lost them.
	InUse ipam.InUseFunc
	// Reserver, unless nil, keeps the addresses that pods report without a record from other pods. Without Reports,
	// Run then returns an error.
	Reserver withheld.Reserver
	Reports  ReportLookup
}

// DefaultWorkers is the default of Options.Workers.
const DefaultWorkers = 20

// Observer receives the results of a Runner. Its methods are called from several goroutines, and
// must not take long.
type Observer interface {
	// Scanned is called after each pass.
	Scanned(s Snapshot, took time.Duration)
	// Reclaimed is called for each leaked address that was released.
	Reclaimed(l Leak)
	// Failed is called for each failed piece of work in a Plan. op is one of a few texts.
	Failed(op string)
}

// Runner runs the collector. Two Runners can be at work when a clock jumps during a leader
// election. They do no harm, because every write carries the identity of the object that the pass
// saw (INV-8).
type Runner struct {
	Options
	vms     *vmipam.Client
	changes chan func(*State)
	visits  chan func(*State) // unbuffered: a function that was sent is called
	lost    chan struct{}     // holds a token while the State has signs of lost records
	// reportsDue is pending if the reports of pods must be compared with the records at once.
	reportsDue loop.Signal
}

// NewRunner returns a Runner. It makes no calls before Run.
func NewRunner(o Options) *Runner {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Observer == nil {
		o.Observer = noObserver{}
	}
	if o.Clock == nil {
		o.Clock = clock.RealClock{}
	}
	o.Workers = cmp.Or(o.Workers, DefaultWorkers)
	return &Runner{
		Options: o, vms: vmipam.New(o.Client, o.Store, o.Log),
		changes: make(chan func(*State), 64), visits: make(chan func(*State)), lost: make(chan struct{}, 1), reportsDue: loop.NewSignal(),
	}
}

type noObserver struct{}

func (noObserver) Scanned(Snapshot, time.Duration) {}
func (noObserver) Reclaimed(Leak)                  {}
func (noObserver) Failed(string)                   {}

// Run collects until ctx ends, and returns the cause. After Run has returned, nothing is written.
func (r *Runner) Run(ctx context.Context) error {
	if r.Reserver != nil && r.Reports == nil {
		return errors.New("start the collector: Options.Reserver needs Options.Reports")
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return watchTable(ctx, r, r.Store.Blocks, "blocks", (*State).ApplyBlock) })
	g.Go(func() error {
		return watchTable(ctx, r, r.Store.Affinities, "block affinities", (*State).ApplyAffinity)
	})
	g.Go(func() error { return watchTable(ctx, r, r.Store.Pools, "IP pools", (*State).ApplyPool) })
	g.Go(func() error { return watchTable(ctx, r, r.Store.Handles, "IPAM handles", (*State).ApplyHandle) })
	g.Go(func() error {
		return watchTable(ctx, r, r.Store.Reservations, "IP reservations", (*State).ApplyReservation)
	})
	g.Go(func() error {
		return watchTable(ctx, r, r.Store.Config, "IPAM configurations", func(s *State, c datastore.Change[string, datastore.Config]) {
			s.ApplyConfig(c)
			r.warnFaulty(ctx, c)
		})
	})
	g.Go(func() error { return r.restoreRecords(ctx) })
	g.Go(func() error { return r.withholdReported(ctx) })
	g.Go(func() error { return r.loop(ctx, g) })
	return g.Wait()
}

// watchTable follows t until ctx ends. It sends each change to loop, which owns the State and calls apply.
func watchTable[K comparable, V any](
	ctx context.Context, r *Runner, t datastore.Table[K, V], what string, apply func(*State, datastore.Change[K, V]),
) error {
	return storewatch.Follow(ctx, t, what, r.Log, func(c datastore.Change[K, V]) {
		select {
		case r.changes <- func(s *State) { apply(s, c) }:
		case <-ctx.Done():
		}
	})
}

// warnFaulty logs that the stored configuration breaks a rule.
func (r *Runner) warnFaulty(ctx context.Context, c datastore.Change[string, datastore.Config]) {
	if c.Kind != datastore.Put {
		return
	}
	if err := c.Entry.Value.Validate(); err != nil {
		r.Log.WarnContext(ctx, "the IPAMConfiguration is invalid: no pod gets an IP address until it is corrected, and the collector keeps every IP that a corrected one might keep", "err", err)
	}
}

const (
	// minPassInterval and maxPassInterval bound the time between passes.
	minPassInterval = 10 * time.Second
	maxPassInterval = 5 * time.Minute
	// changeDelay is the wait before an early pass, so that the pass sees several changes together.
	changeDelay = time.Second
)

// passInterval returns the time between passes: two passes in a grace period.
func passInterval(grace time.Duration) time.Duration {
	if grace <= 0 {
		return maxPassInterval
	}
	return min(max(grace/2, minPassInterval), maxPassInterval)
}

// loop owns the State. Another goroutine carries out the Plans, one at a time, so that loop never
// blocks the watches. A Plan may take minutes. Meanwhile the Plans of further passes are dropped,
// except for the activation of pools: an operator who has changed a pool does not wait.
func (r *Runner) loop(ctx context.Context, background *errgroup.Group) error {
	s := NewState()
	s.hasRunner = true
	next := newPassTimer()
	defer next.Stop()
	done := make(chan func(*State) bool, 1) // receives the result of carryOut
	active := make(chan struct{}, 1)
	isWorking := false         // a Plan is being carried out
	isActivating := false      // an activation runs beside that Plan
	isOperatorWaiting := false // a pool has changed, and no activation has started since
	for {
		// Wake restoreRecords if the store may have lost records.
		if len(s.losses.ranges) > 0 && len(r.lost) == 0 && s.Synced() == nil {
			r.lost <- struct{}{} // nobody else sends, so there is room
		}
		select {
		case visit := <-r.visits:
			visit(s)
		case apply := <-r.changes:
			apply(s)
			if s.usage.isUrgent || s.hints.isUrgent {
				next.fireEarly(minPassInterval)
			}
			if s.poolChanged { // an operator waits for the result
				s.poolChanged = false
				isOperatorWaiting = true
				next.fireWithin(changeDelay)
			}
		case <-r.Hurry:
			next.fireEarly(minPassInterval)
		case report := <-done:
			isWorking = false
			if report == nil { // the Plan was empty
				next.rest.Reset()
			} else {
				hasMoreToDo := report(s)
				next.fireAfterWork(hasMoreToDo)
			}
		case <-next.C:
			if s.Synced() != nil {
				next.fireAfter(changeDelay)
				continue
			}
			plan := r.scan(s)
			next.last = time.Now()
			next.fireAfter(passInterval(s.Config().LeakGracePeriod))
			if s.usage.isUrgent || s.hints.isUrgent {
				next.fireEarly(minPassInterval)
			}
			switch {
			case !isWorking:
				isWorking = true
				isOperatorWaiting = false
				background.Go(func() error {
					done <- r.carryOut(ctx, plan)
					return nil
				})
			case isOperatorWaiting && plan.Activate && !isActivating: // one at a time, because it reads every block
				isOperatorWaiting = false
				isActivating = true
				background.Go(func() error {
					r.carryOut(ctx, Plan{Activate: true})
					active <- struct{}{}
					return nil
				})
			}
		case <-active:
			isActivating = false
			if isOperatorWaiting { // another pool has changed meanwhile
				next.fireWithin(changeDelay)
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// scan makes one pass, and reports it to the Observer. It first measures how far the store's clock is ahead.
func (r *Runner) scan(s *State) Plan {
	began := time.Now()
	s.ahead = r.Clock.Now().Sub(began)
	plan, snapshot := s.Scan(r.Owners, began)
	plan.Activate = plan.Activate && r.Store.PoolStatus != nil // other stores decide activation with each write
	s.usage.noteSnapshot(snapshot)
	r.Observer.Scanned(snapshot, time.Since(began))
	return plan
}
