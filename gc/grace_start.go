// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"golang.org/x/sync/errgroup"
)

// A cache lacks an owner that is gone, but also one that its watch has not brought yet. If that started the grace
// period, the period could be over when the owner is really deleted. So a Runner starts it with a live read.

// forever is longer than every grace period.
const forever = time.Duration(math.MaxInt64)

// graceStart is a grace period that waits for its live read. Either leak or dead is set.
type graceStart struct {
	key  allocationID
	leak *Leak
	dead *DeadOwner
}

// planGraceStarts plans a live read for each candidate that has had none.
func (p *pass) planGraceStarts() {
	var due []aged[graceStart]
	for i := range p.suspects {
		if l := &p.suspects[i]; l.Verdict == Candidate && p.gone[l.identity()].awaitsRead {
			due = append(due, aged[graceStart]{item: graceStart{key: l.identity(), leak: l}})
		}
	}
	for i := range p.deadOwners {
		if d := &p.deadOwners[i]; d.Verdict == Candidate && p.gone[d.key].awaitsRead {
			due = append(due, aged[graceStart]{item: graceStart{key: d.key, dead: d}})
		}
	}
	p.plan.graceStarts = limitToBatch(p, due, func(x, y graceStart) int { return cmp.Compare(x.key.seq, y.key.seq) })
}

// confirm returns nil if live reads find that only the grace period keeps the address.
func (g graceStart) confirm(ctx context.Context, live *liveReads, p Policy) error {
	if g.dead != nil {
		d := *g.dead
		d.GoneFor = forever
		return confirmDeadOwner(ctx, live, d, p)
	}
	l := *g.leak
	l.GoneFor = forever
	return Releaser{Live: live.live, Policy: p}.confirmLeak(ctx, live, l)
}

// confirmGraceStarts returns those grace periods of p that may start.
func (r *Runner) confirmGraceStarts(ctx context.Context, p Plan) (confirmed []allocationID) {
	live := newLiveReads(r.Live)
	results := make([]error, len(p.graceStarts))
	var g errgroup.Group
	g.SetLimit(r.Workers)
	for i, start := range p.graceStarts {
		g.Go(func() error {
			results[i] = start.confirm(ctx, live, p.Policy)
			return nil
		})
	}
	_ = g.Wait() // the errors are in results
	r.reportFailure(ctx, opRelease, withoutErrors(errors.Join(results...), errOwned, errSilent))
	for i, start := range p.graceStarts {
		if results[i] == nil {
			confirmed = append(confirmed, start.key)
		}
	}
	return confirmed
}

// startGrace starts the grace period of an absence that a live read has confirmed.
func (s *State) startGrace(k allocationID, now time.Time) {
	if a, ok := s.gone[k]; ok {
		a.since, a.awaitsRead = now, false
		s.gone[k] = a
	}
}
