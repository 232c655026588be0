// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

import (
	"context"
	"time"

	"github.com/allod/allod/gc"
)

// nodeReport stands for the NodeReport of a node.
type nodeReport struct {
	listStuckPods func() []string // of the last agent
	stuckPods     []string
	hinderedSince time.Time // since when no agent has been able to write it; zero while one is
	lapsedAt      time.Time // when that had last gone on for half a grace period
}

// writeReports lets each working agent write its report. The caller holds the mutex.
func (w *world) writeReports() {
	for _, n := range w.nodes {
		switch r := &n.report; {
		case n.agent.isWorking() && n.backend != nil && r.listStuckPods != nil:
			r.stuckPods, r.hinderedSince = r.listStuckPods(), time.Time{}
		case r.hinderedSince.IsZero():
			r.hinderedSince = time.Now()
		case time.Since(r.hinderedSince) >= gracePeriod/2: // passes are that far apart
			r.lapsedAt = time.Now()
		}
	}
}

// hasLapsed reports whether a grace period may have run out for want of a report. A restart of the agent is no such case.
func (r *nodeReport) hasLapsed() bool { return time.Since(r.lapsedAt) < gracePeriod/2 }

func (w *world) readStuckPods(node string) (stuck gc.StuckPods) {
	w.locked(func() {
		if n := w.nodes[node]; n != nil && n.agent.isAlive() {
			stuck.UIDs = n.report.stuckPods
		}
	})
	return stuck
}

func (l liveFacts) StuckPods(_ context.Context, node string) (gc.StuckPods, error) {
	_, err := l.readAtOnce()
	return l.p.w.readStuckPods(node), err
}

// watchedReports are the facts of a collector, with its watch of the NodeReports.
type watchedReports struct {
	collectorFacts
	p *process
}

func (f watchedReports) StuckPods(node string) gc.StuckPods {
	if _, isCurrent := f.read(); !isCurrent {
		return gc.StuckPods{}
	}
	return f.p.w.readStuckPods(node)
}
