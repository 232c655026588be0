// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/allod/allod/agent/addresses/reserve"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/withheld"
)

// verdictLasts is the time for which a Reserver does not judge a report again, because that takes calls.
const verdictLasts = 20 * time.Second

// Reserver is the withheld.Reserver of one address space. It is not safe for concurrent use.
type Reserver struct {
	Finder Finder
	Judge  Judge // without Space, Pools, Reservations and ReadNode
	Log    *slog.Logger

	verdicts map[withheld.Report]datedVerdict
}

type datedVerdict struct {
	verdict
	isInOtherSpace bool // the address is recorded for the pod in another address space
	at             time.Time
}

// Reserve implements withheld.Reserver.
func (r *Reserver) Reserve(ctx context.Context, found withheld.Findings) error {
	pods, err := r.Finder.Pods(ctx)
	if err != nil {
		return err
	}
	verdicts := map[withheld.Report]datedVerdict{}
	var due []withheld.Report
	for _, report := range found.Reports {
		switch last := r.verdicts[report]; {
		case !mayHaveSandbox(pods, report.Pod): // that needs no call, and can change at any moment
		case r.stillHolds(ctx, found.Space, last):
			verdicts[report] = last
		default:
			due = append(due, report)
		}
	}
	fresh, err := r.judgeReports(ctx, pods, found, due)
	if err != nil {
		return err
	}
	for _, report := range due {
		v, isHere := fresh[report.ID()]
		verdicts[report] = datedVerdict{v, !isHere, time.Now()}
	}
	addrs := slices.Clone(found.Certain)
	for report, v := range verdicts {
		if !v.withholds {
			continue
		}
		addrs = append(addrs, report.Addr)
		if !r.verdicts[report].withholds {
			r.Log.InfoContext(ctx, "a pod reports an IP address that is not recorded for it, so no other pod gets it",
				"addr", report.Addr, "namespace", report.Pod.Namespace, "pod", report.Pod.Pod, "node", report.Pod.Node)
		}
	}
	r.verdicts = verdicts
	return reserve.SyncWithheld(ctx, r.Finder.Spaces.Open(found.Space), found.Reservations, addrs)
}

// stillHolds reports whether v can be used again. Thousands of pods of other networks must not cost a call each, so for
// them only the network is read again.
func (r *Reserver) stillHolds(ctx context.Context, space string, v datedVerdict) bool {
	if v.isOnOtherNetwork {
		return !r.Judge.Networks.MayServe(ctx, space, v.networks)
	}
	return v.isInOtherSpace || time.Since(v.at) < verdictLasts
}

// judgeReports leaves out the reports whose records are in another address space.
func (r *Reserver) judgeReports(ctx context.Context, pods PodLookup, found withheld.Findings, reports []withheld.Report) (map[withheld.ReportID]verdict, error) {
	if len(reports) == 0 {
		return nil, nil
	}
	all, err := r.Finder.ListAllPools(ctx)
	if err != nil {
		return nil, err
	}
	here, err := CompareElsewhere(ctx, r.Finder.Spaces, ListOtherSpaces(all, found.Space), reports)
	if err != nil {
		return nil, err
	}
	judge := r.Judge
	judge.Space, judge.ReadNode = found.Space, func(_ context.Context, name string) owner.Presence { return pods.Node(name) }
	judge.Reservations = found.Reservations
	if judge.Pools, err = r.Finder.withoutMigrating(ctx, found.Pools); err != nil {
		return nil, err
	}
	verdicts := map[withheld.ReportID]verdict{}
	for _, report := range here {
		verdicts[report.ID()] = judge.decide(ctx, report)
	}
	return verdicts, nil
}
