// SPDX-License-Identifier: Apache-2.0

package sweep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam/block"
)

const (
	period = 5 * time.Minute
	jitter = 0.2 // of the period, so that the nodes of a cluster do not write at the same time
	// urgentPeriod is the time between two passes while a sandbox may be starting or ending.
	urgentPeriod = 4 * time.Second
	// urgentBurst limits the passes that follow each other within a second.
	urgentBurst = 5

	passTimeout = 2 * time.Minute
	// A pass stops asking the runtime after askTimeout or askLimit sandboxes. The next pass goes on
	// from there.
	askTimeout = 30 * time.Second
	askLimit   = 100 // sandboxes
)

// ErrUnproven means that a sandbox missing from the list may exist all the same.
var ErrUnproven = errors.New("the list of sandboxes may not be complete")

// Sweeper releases the addresses of this node's lost sandboxes. Set the fields before the first
// call. Run and Pass are not safe for concurrent use, InUse is.
type Sweeper struct {
	// Runtimes has all runtimes that this machine may have. Each pass chooses the one that runs the
	// node's pods.
	Runtimes []Source
	Node     string
	// OwnPod is the UID of the pod that this process runs in; "" outside a pod.
	OwnPod string
	// Reread compares the node's cached records with the store.
	Reread func(context.Context) error
	// Allocations returns the addresses that may belong to sandboxes of this node, from the cache and the ledger.
	Allocations func(context.Context) ([]Allocation, error)
	// MarkListed notes in the ledger which sandboxes the runtime has listed.
	MarkListed func(ctx context.Context, isListed func(containerID string) bool) error
	// Detach serves the DEL that the sandbox of an allocation never had.
	Detach func(context.Context, Allocation) error
	// MarkForgotten is called instead of Detach while the allocation may have a link.
	MarkForgotten func(context.Context, Allocation) error
	// ListAlive returns the UIDs of the node's pods that have not ended, and are not being deleted.
	ListAlive func() map[string]bool
	// ListUnfinished returns the UIDs of the node's pods that have not ended, also of those that are being deleted.
	// Until the pods are known, a missing UID means nothing.
	ListUnfinished func(context.Context) (uids map[string]bool, areKnown bool)
	// Hurry is notified when a pod or a record has changed.
	Hurry loop.Signal
	// Uptime returns the time since the machine's boot.
	Uptime func() time.Duration
	// InFlight reports whether a request for the attachment is being served.
	InFlight func(block.Attachment) bool
	// Report gets the number of addresses by result after each pass; may be nil.
	Report func(map[Result]int)
	// StuckPodsChanged is called after each change of the result of ListStuckPods; may be nil. It must not block.
	StuckPodsChanged func()
	Log              *slog.Logger

	firstSeen  firstSeen
	stuckSince map[string]time.Time // by the UID of the pod
	lastAsked  string               // last container ID that the runtime was asked for
	// proven is the runtime that last proved to run the node's pods.
	proven atomic.Pointer[Source]
	stuck  atomic.Pointer[[]string]
	// missedAnswers counts the calls of Network that have timed out in a row.
	missedAnswers atomic.Int64
}

// ListStuckPods returns the UIDs of the pods that are gone or finished, but have an address in a READY or forgotten
// sandbox. While the runtime does not answer, the list stays as it is. Any goroutine may call it.
func (s *Sweeper) ListStuckPods() []string {
	if uids := s.stuck.Load(); uids != nil {
		return *uids
	}
	return nil
}

// stuckAfter is the time that a kubelet gets to stop the sandbox of a pod without a grace period. Each report costs a write.
const stuckAfter = 3 * time.Second

// confirmStuck returns those of the pods that the passes have found stuck for stuckAfter.
func (s *Sweeper) confirmStuck(uids []string, now time.Time) []string {
	since := make(map[string]time.Time, len(uids))
	for _, uid := range uids {
		since[uid] = cmp.Or(s.stuckSince[uid], now)
	}
	s.stuckSince = since
	return slices.DeleteFunc(uids, func(uid string) bool { return now.Sub(since[uid]) < stuckAfter })
}

func (s *Sweeper) setStuckPods(uids []string) {
	if slices.Equal(uids, s.ListStuckPods()) {
		return
	}
	s.stuck.Store(&uids)
	if s.StuckPodsChanged != nil {
		s.StuckPodsChanged()
	}
}

// Run makes passes until ctx ends, and returns nil. Every five to six minutes it first rereads the records. The passes
// in between ask only the runtime, and only while a sandbox may be starting or ending. If no runtime exists, Run waits
// for one. It logs an error only when the error changes.
func (s *Sweeper) Run(ctx context.Context) error {
	logged := "" // the last error that was logged
	limit := rate.NewLimiter(1, urgentBurst)
	periodic := time.After(0)
	var again <-chan time.Time
	for limit.Wait(ctx) == nil {
		isPeriodic := false
		select {
		case <-periodic:
			isPeriodic = true
			periodic = time.After(wait.Jitter(period, jitter))
		case <-s.Hurry:
		case <-again:
		case <-ctx.Done():
			return nil
		}
		if again = nil; !isPeriodic && !s.isUrgent(ctx) {
			continue
		}
		results, err := s.pass(ctx, time.Now(), isPeriodic)
		if ctx.Err() != nil {
			return nil
		}
		if !isPeriodic { // the other results would be counted again every few seconds
			maps.DeleteFunc(results, func(r Result, _ int) bool { return r != Released && r != Retained && r != VM })
		}
		if s.Report != nil {
			s.Report(results)
		}
		if logged = s.logChange(logged, err); !errors.Is(err, ErrNoSocket) {
			again = time.After(loop.UntilNextBeat(urgentPeriod))
		}
	}
	return nil
}

// isUrgent reports whether a pod has an address although it is ending, or a sandbox although it was never listed. A stuck
// pod counts until a pass has taken it off the list.
func (s *Sweeper) isUrgent(ctx context.Context) bool {
	allocations, err := s.Allocations(ctx)
	isAlive := s.ListAlive()
	return err != nil || len(s.ListStuckPods()) > 0 || slices.ContainsFunc(allocations, func(h Allocation) bool {
		return h.isOfPodOn(s.Node) && (!isAlive[h.Owner.PodUID] || (h.Owner.ContainerID != "" && !h.WasListed))
	})
}

// logChange logs err unless it equals logged, the last error. It returns the new last error.
func (s *Sweeper) logChange(logged string, err error) string {
	switch {
	case err == nil && logged != "":
		s.Log.Info("sandbox sweep works")
	case err == nil || err.Error() == logged:
	case errors.Is(err, ErrNoSocket):
		s.Log.Info("sandbox sweep is off until a container runtime exists", "err", err)
	default:
		s.Log.Warn("sandbox sweep: addresses of lost sandboxes may stay allocated", "err", err)
	}
	if err == nil {
		return ""
	}
	return err.Error()
}

// Pass makes one comparison. now must come from this process's clock, with its monotonic reading.
// Pass returns the number of addresses by result, and all errors. A failure for one sandbox does
// not keep the other addresses from being released (case R14).
func (s *Sweeper) Pass(ctx context.Context, now time.Time) (map[Result]int, error) {
	const mustReread = true
	return s.pass(ctx, now, mustReread)
}

func (s *Sweeper) pass(ctx context.Context, now time.Time, mustReread bool) (map[Result]int, error) {
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	answers, failed := s.listSandboxes(ctx)
	if len(answers) == 0 {
		return nil, failed
	}
	if mustReread {
		if err := s.Reread(ctx); err != nil {
			return nil, fmt.Errorf("addresses of node %s: %w", s.Node, err)
		}
	}
	allocations, err := s.Allocations(ctx)
	if err != nil {
		return nil, fmt.Errorf("addresses of node %s: %w", s.Node, err)
	}
	chosen := s.chooseAnswer(answers, allocations)
	errMark := s.MarkListed(ctx, func(id string) bool {
		return slices.ContainsFunc(chosen.sandboxes, func(sandbox Sandbox) bool { return sandbox.ID == id })
	})
	s.firstSeen = s.firstSeen.updated(allocations, now)
	isUnfinished, arePodsKnown := s.ListUnfinished(ctx)
	input := passInput{
		node: s.Node, ownPod: s.OwnPod, now: now, uptime: s.Uptime(), isAlive: s.ListAlive(),
		allocations: allocations, first: s.firstSeen, sandboxes: chosen.sandboxes, inFlight: s.InFlight,
		isUnfinished: isUnfinished, arePodsKnown: arePodsKnown,
	}
	if arePodsKnown && provesRuntime(chosen.sandboxes, allocations, s.OwnPod, s.Node) {
		s.setStuckPods(s.confirmStuck(input.listStuckPods(), now))
	}
	results := input.classifyAllocations()
	errAsk := s.confirmEnded(ctx, chosen.runtime, allocations, results)
	errRelease := s.detachGone(ctx, allocations, results)
	counts := map[Result]int{}
	for _, r := range results {
		counts[r]++
	}
	if counts[Unproven] > 0 {
		err = s.unprovenError(answers, failed)
	}
	return counts, errors.Join(err, errMark, errAsk, errRelease)
}

// confirmEnded asks the runtime about each sandbox that is missing or stopped. It replaces these results by
// gone, Live or Failed, or by Postponed if the pass has reached its limit.
func (s *Sweeper) confirmEnded(ctx context.Context, runtime Source, allocations []Allocation, results []Result) error {
	start := time.Now()
	questions := map[string]func(context.Context, string) (bool, error){} // by container ID
	for i, h := range allocations {
		if results[i] == missing {
			questions[h.Owner.ContainerID] = runtime.Gone
		}
		if results[i] == stopped {
			questions[h.Owner.ContainerID] = runtime.IsTornDown
		}
	}
	answers := map[string]Result{}
	failed := map[string]error{}
	for _, id := range nextBatch(slices.Sorted(maps.Keys(questions)), s.lastAsked) {
		if time.Since(start) >= askTimeout || ctx.Err() != nil {
			break
		}
		s.lastAsked = id
		isGone, err := questions[id](ctx, id)
		switch {
		case err != nil:
			answers[id] = Failed
			failed[id] = err
		case isGone:
			answers[id] = gone
		default:
			answers[id] = Live
		}
	}
	for i, r := range results {
		if r == missing || r == stopped {
			results[i] = cmp.Or(answers[allocations[i].Owner.ContainerID], Postponed)
		}
	}
	if len(failed) == 0 {
		return nil
	}
	// Each pass reports the error of the same sandbox, so that it is logged only once.
	lowestID := slices.Min(slices.Collect(maps.Keys(failed)))
	return fmt.Errorf("%d sandboxes may be gone: %w", len(failed), failed[lowestID])
}

// nextBatch returns the IDs that a pass asks for. ids are sorted. The batch starts after last and
// continues at the beginning, so no ID waits for ever behind failing ones.
func nextBatch(ids []string, last string) []string {
	from, found := slices.BinarySearch(ids, last)
	if found {
		from++
	}
	ids = slices.Concat(ids[from:], ids[:from])
	return ids[:min(len(ids), askLimit)]
}

// detachGone serves one DEL for each interface whose sandbox has ended. In results it replaces gone by Released,
// Retained, VM, Forgotten or Failed.
func (s *Sweeper) detachGone(ctx context.Context, allocations []Allocation, results []Result) error {
	type interfaceIn struct {
		space string
		owner block.Owner
	}
	errs := map[interfaceIn]error{}
	var failed error
	for i, h := range allocations {
		if results[i] != gone {
			continue
		}
		if h.MayHaveLink {
			results[i], failed = Forgotten, cmp.Or(failed, s.MarkForgotten(ctx, h))
			continue
		}
		k := interfaceIn{h.Space, h.Owner}
		if _, isDone := errs[k]; !isDone {
			errs[k] = s.Detach(ctx, h)
			failed = cmp.Or(failed, errs[k])
		}
		switch {
		case errs[k] != nil:
			results[i] = Failed
		case h.Type.Migrates():
			results[i] = VM
		case h.Type.EndsWithSandbox():
			results[i] = Released
		default:
			results[i] = Retained
		}
	}
	return failed
}
