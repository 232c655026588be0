// SPDX-License-Identifier: Apache-2.0

package inuse

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/allod/allod/agent/internal/reserve"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/internal/withheld"
)

// verdictLasts is the time for which a Reserver does not judge a report again, because that takes calls.
const verdictLasts = 20 * time.Second

// Reserver is the withheld.Reserver of one address space. It is not safe for concurrent use.
type Reserver struct {
	Cluster Cluster
	Judge   Judge // without Pools and Loss
	Log     *slog.Logger

	verdicts map[withheld.Report]verdict
}

type verdict struct {
	counts bool
	// isElsewhere says that the address belongs to another address space. That does not change.
	isElsewhere bool
	loss        withheld.Loss
	at          time.Time
}

// Reserve implements withheld.Reserver.
func (r *Reserver) Reserve(ctx context.Context, found withheld.Findings) error {
	facts, err := r.Cluster.Facts(ctx)
	if err != nil {
		return err
	}
	verdicts := map[withheld.Report]verdict{}
	var due []withheld.Report
	for _, report := range found.Reports {
		node := facts.Node(report.Pod.Node)
		switch v := r.verdicts[report]; {
		case node == gc.Absent, node == gc.OutOfService, !mayHaveSandbox(facts, report.Pod):
		case v.isElsewhere, v.loss == found.Loss && time.Since(v.at) < verdictLasts:
			verdicts[report] = v
		default:
			due = append(due, report)
		}
	}
	fresh, err := r.judgeReports(ctx, found, due)
	if err != nil {
		return err
	}
	maps.Copy(verdicts, fresh)
	addrs := slices.Clone(found.Certain)
	for report, v := range verdicts {
		if !v.counts {
			continue
		}
		addrs = append(addrs, report.Addr)
		if !r.verdicts[report].counts {
			r.Log.InfoContext(ctx, "a pod reports an IP address that is not recorded for it, so no other pod gets it",
				"addr", report.Addr, "namespace", report.Pod.Namespace, "pod", report.Pod.Pod, "node", report.Pod.Node)
		}
	}
	r.verdicts = verdicts
	return reserve.SyncWithheld(ctx, r.Cluster.Spaces.Open(found.Space), found.Reservations, addrs)
}

func (r *Reserver) judgeReports(ctx context.Context, found withheld.Findings, reports []withheld.Report) (map[withheld.Report]verdict, error) {
	verdicts := map[withheld.Report]verdict{}
	if len(reports) == 0 {
		return verdicts, nil
	}
	all, err := r.Cluster.ListAllPools(ctx)
	if err != nil {
		return nil, err
	}
	here, err := CompareElsewhere(ctx, r.Cluster.Spaces, ListOtherSpaces(all, found.Space), reports)
	if err != nil {
		return nil, err
	}
	judge := r.Judge
	judge.Loss = found.Loss
	if judge.Pools, err = r.Cluster.withoutMigrating(ctx, found.Pools); err != nil {
		return nil, err
	}
	isHere, counts := setOf(here), setOf(judge.Select(ctx, here))
	for _, report := range reports {
		verdicts[report] = verdict{counts: counts[report.ID()], isElsewhere: !isHere[report.ID()], loss: found.Loss, at: time.Now()}
	}
	return verdicts, nil
}

func setOf(reports []withheld.Report) map[withheld.ReportID]bool {
	set := make(map[withheld.ReportID]bool, len(reports))
	for _, r := range reports {
		set[r.ID()] = true
	}
	return set
}
