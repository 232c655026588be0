// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/rules/withheld"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

const opWithhold = "withhold the addresses that pods report"

const (
	// calmInterval is the time between two searches for reports that lack a record.
	calmInterval = 20 * time.Second
	// alertInterval replaces it while there are such reports.
	alertInterval = 5 * time.Second
)

// withholder keeps the addresses that pods report without a record from other pods. Their agents
// see the reservation, and record them. It also tells an agent that a block waits for it.
type withholder struct {
	*Runner
	// These are the results of the last search.
	seen   map[withheld.ReportID]time.Time // since when
	closed map[datastore.AffinityKey]bool
	signs  int
}

// withholdReported runs a withholder until ctx ends.
func (r *Runner) withholdReported(ctx context.Context) error {
	if r.Reserver == nil {
		return nil
	}
	w := withholder{Runner: r}
	for interval := alertInterval; ; {
		isSecondLook := false
		select {
		case <-r.reportsDue:
		case <-time.After(interval):
			isSecondLook = interval == alertInterval
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		interval = alertInterval
		var found withheld.Findings
		var toTouch []datastore.AffinityKey
		isCurrent := false
		r.withState(ctx, func(s *State) { found, toTouch, isCurrent = w.search(s) })
		if !isCurrent {
			interval = changeDelay
			continue
		}
		err := r.Reserver.Reserve(ctx, found)
		for _, k := range toTouch {
			if errOfTouch := r.touchAffinity(ctx, k); errOfTouch != nil {
				delete(w.closed, k) // The next search returns it again.
				err = errors.Join(err, errOfTouch)
			}
		}
		r.reportFailure(ctx, opWithhold, err)
		// In a busy cluster some report always lags, so new ones get only one early look.
		if err == nil && len(found.Reports) == 0 && (len(w.seen) == 0 || isSecondLook) {
			interval = calmInterval
		}
	}
}

// search compares the reports with the records. It also returns the affinities of the blocks that are newly closed.
//
// A pod's report lags behind each ADD and DEL. So it is passed on only if the last search has found it too, or if
// there was a sign of a loss since. The report of a pod that is ending must last for alertInterval in any case, unless
// its address is withheld already. Otherwise a drain that also starts a new collector would keep a fixed address from
// the pod's successor.
func (w *withholder) search(s *State) (found withheld.Findings, toTouch []datastore.AffinityKey, isCurrent bool) {
	if s.Synced() != nil {
		return found, nil, false
	}
	found = withheld.Findings{
		Space: w.Store.Spaces.Name, Pools: slices.Collect(maps.Values(s.pools.Items)), Reservations: slices.Collect(maps.Values(s.reservations.Items)),
		Certain: slices.Clone(s.losses.waiting),
	}
	if w.InUse != nil && !s.losses.wasCompared { // The previous collector may have reserved them for devices or tunnels.
		found.Certain = withheld.List(found.Reservations)
	}
	reports, isCurrent := s.listUnrecordedReports(w.Reports, found.Pools)
	if !isCurrent {
		return found, nil, false
	}
	seen, now := map[withheld.ReportID]time.Time{}, time.Now()
	isAfterSign := w.signs != s.losses.signs
	for _, r := range reports {
		since, wasSeen := w.seen[r.ID()]
		if !wasSeen {
			since = now
		}
		seen[r.ID()] = since
		counts := wasSeen || isAfterSign
		if w.isEnding(r.Pod) && !withheld.Has(found.Reservations, r.Addr) {
			counts = now.Sub(since) >= alertInterval
		}
		if counts {
			found.Reports = append(found.Reports, r)
		}
	}
	closed := map[datastore.AffinityKey]bool{}
	for _, k := range s.listClosed(w.Owners) {
		closed[k] = true
		if !w.closed[k] {
			toTouch = append(toTouch, k)
		}
	}
	w.seen, w.closed, w.signs = seen, closed, s.losses.signs
	return found, toTouch, true
}

// isEnding reports whether a pod is being deleted, or has ended since its report was read.
func (w *withholder) isEnding(pod block.Owner) bool {
	is := w.Owners.Owners(owner.Holder{Type: block.Workload, Owner: pod})[0]
	return is == owner.Terminating || is == owner.Absent
}

// listUnrecordedReports returns the addresses in the pools that pods report, and that are not recorded for them. It
// looks at every pod while the State waits, so it unpacks only the few records that can matter.
func (s *State) listUnrecordedReports(f ReportLookup, pools []pool.Pool) (reports []withheld.Report, isCurrent bool) {
	var active []netip.Prefix
	for _, p := range pools {
		if p.Status.Finalizer { // a disabled pool still gives its retained addresses
			active = append(active, p.Spec.CIDR)
		}
	}
	holders, isCurrent := f.Reported(func(addr netip.Addr) bool {
		return slices.ContainsFunc(active, func(cidr netip.Prefix) bool { return cidr.Contains(addr) })
	})
	if !isCurrent {
		return nil, false
	}
	isReporter := map[string]bool{} // by the pod's UID
	for h := range holders {
		held := s.heldAt(h.Addr, pools)
		if held != nil && held.isPackedFor(h.Namespace, h.PodUID) {
			continue
		}
		if r := (withheld.Report{Addr: h.Addr, Pod: h.Owner, HasRecord: held != nil}); held == nil || !r.IsRecordedIn(held.slot()) {
			reports = append(reports, r)
			isReporter[h.PodUID] = true
		}
	}
	if len(reports) == 0 {
		return nil, true
	}
	hasRecord := map[withheld.Interface]bool{}
	for _, r := range s.blocks.Items {
		for i := range r.held {
			if held := &r.held[i]; held.other == nil && !isReporter[held.podUID()] {
				continue
			}
			for _, o := range r.held[i].slot().Sandboxes() {
				if isReporter[o.PodUID] {
					hasRecord[withheld.InterfaceOf(o, r.cidr.Addr())] = true
				}
			}
		}
	}
	for i, r := range reports {
		reports[i].HasOtherAddress = hasRecord[withheld.InterfaceOf(r.Pod, r.Addr)]
	}
	return reports, true
}
