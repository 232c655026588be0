// SPDX-License-Identifier: Apache-2.0

package sweep

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

const (
	period = 5 * time.Minute
	jitter = 0.2 // of the period, so that the nodes of a cluster do not write at the same time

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
	// Holdings returns the allocated addresses that may belong to sandboxes of this node.
	Holdings func(context.Context) ([]Holding, error)
	// Release releases addresses, as ipam.Client.ReleaseIPs does.
	Release func(context.Context, []ipam.Release) (ipam.Released, error)
	// Detach takes a sandbox off its sticky addresses, as its DEL would.
	Detach func(context.Context, block.Attachment) error
	// InFlight reports whether a request for the attachment is being served.
	InFlight func(block.Attachment) bool
	// Report gets the number of addresses by result after each pass; may be nil.
	Report func(map[Result]int)
	Log    *slog.Logger

	firstSeen firstSeen
	lastAsked string // last container ID that the runtime was asked for
	// proven is the runtime that last proved to run the node's pods.
	proven atomic.Pointer[Source]
}

// Run makes a pass every five to six minutes until ctx ends, and returns nil. If no runtime exists,
// Run waits for one. It logs an error only when the error changes.
func (s *Sweeper) Run(ctx context.Context) error {
	const sliding = true // the period begins at the end of a pass
	logged := ""         // the last error that was logged
	wait.JitterUntilWithContext(ctx, func(ctx context.Context) {
		results, err := s.Pass(ctx, time.Now())
		if ctx.Err() != nil {
			return
		}
		if s.Report != nil {
			s.Report(results)
		}
		logged = s.logChange(logged, err)
	}, period, jitter, sliding)
	return nil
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
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	answers, failed := s.listSandboxes(ctx)
	if len(answers) == 0 {
		return nil, failed
	}
	holdings, err := s.Holdings(ctx)
	if err != nil {
		return nil, fmt.Errorf("addresses of node %s: %w", s.Node, err)
	}
	chosen := s.chooseAnswer(answers, holdings)
	s.firstSeen = s.firstSeen.updated(holdings, now)
	results := passInput{
		node: s.Node, ownPod: s.OwnPod, now: now, holdings: holdings, first: s.firstSeen, sandboxes: chosen.sandboxes, inFlight: s.InFlight,
	}.classifyHoldings()
	errAsk := s.confirmMissing(ctx, chosen.runtime, holdings, results)
	errRelease := errors.Join(s.detachOutliving(ctx, holdings, results), s.releaseGone(ctx, holdings, results))
	counts := map[Result]int{}
	for _, r := range results {
		counts[r]++
	}
	if counts[Unproven] > 0 {
		err = s.unprovenError(answers, failed)
	}
	return counts, errors.Join(err, errAsk, errRelease)
}

// confirmMissing asks the runtime about each sandbox that its list lacks. In results it replaces missing by
// gone, Live or Failed, or by Postponed if the pass has reached its limit.
func (s *Sweeper) confirmMissing(ctx context.Context, runtime Source, holdings []Holding, results []Result) error {
	start := time.Now()
	answers := map[string]Result{} // by container ID
	for i, r := range results {
		if r == missing {
			answers[holdings[i].Slot.Active.ContainerID] = Postponed
		}
	}
	failed := map[string]error{}
	for _, id := range nextBatch(slices.Sorted(maps.Keys(answers)), s.lastAsked) {
		if time.Since(start) >= askTimeout || ctx.Err() != nil {
			break
		}
		s.lastAsked = id
		isGone, err := runtime.Gone(ctx, id)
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
		if r == missing {
			results[i] = answers[holdings[i].Slot.Active.ContainerID]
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

// detachOutliving handles the addresses that outlive their sandbox, such as sticky ones. If the sandbox is gone,
// it takes the sandbox off the address, and replaces gone in results by Retained or Failed.
func (s *Sweeper) detachOutliving(ctx context.Context, holdings []Holding, results []Result) (failed error) {
	for i, h := range holdings {
		if results[i] != gone || h.Slot.Type.EndsWithSandbox() {
			continue
		}
		results[i] = Retained
		if err := s.Detach(ctx, h.Slot.Active.Attachment()); err != nil {
			results[i] = Failed
			failed = errors.Join(failed, err)
		}
	}
	return failed
}

// releaseGone releases the addresses whose sandbox does not exist. In results it replaces gone by Released,
// Changed or Failed.
func (s *Sweeper) releaseGone(ctx context.Context, holdings []Holding, results []Result) error {
	var index []int // for each element of rs, its place in holdings and results
	var rs []ipam.Release
	for i, r := range results {
		if r == gone {
			index = append(index, i)
			rs = append(rs, holdings[i].toRelease())
		}
	}
	if len(rs) == 0 {
		return nil
	}
	released, err := s.Release(ctx, rs)
	for n, i := range index {
		results[i] = Failed
		if n < len(released.Outcomes) {
			results[i] = resultOf(released.Outcomes[n])
		}
	}
	return err
}

func resultOf(o block.Outcome) Result {
	switch o {
	case 0: // the block could not be written
		return Failed
	case block.Released:
		return Released
	}
	return Changed
}
