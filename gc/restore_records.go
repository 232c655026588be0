// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"go4.org/netipx"

	"github.com/allod/allod/gc/internal/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/backoff"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

const opRestore = "record the addresses of running pods"

// restoreRecords compares the store with the pods after each sign of a loss, until ctx ends. It does not
// wait for a pass, because another node can acquire a lost block at any moment.
func (r *Runner) restoreRecords(ctx context.Context) error {
	pauses := backoff.Exponential{First: 200 * time.Millisecond, Max: minPassInterval}
	late := lateReports{searchedUntil: time.Now()}
	search := time.NewTicker(lateReportInterval)
	defer search.Stop()
	for {
		select {
		case <-r.lost:
		case <-search.C:
			reports := late.take(r.Facts, time.Now())
			r.withState(ctx, func(s *State) { s.noteLateReports(reports, time.Now()) })
			continue
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		var due losses
		var pools []pool.Pool
		r.withState(ctx, func(s *State) { due, pools = s.takeLosses() })
		err := r.compareLosses(ctx, due, pools)
		if due.hasSign {
			late.comparedAt = r.Clock.Now()
		}
		if err == nil {
			pauses.Reset()
			continue
		}
		r.reportFailure(ctx, opRestore, withoutErrors(err, ipam.ErrAddressInUse)) // the next comparison sees that owner
		if err := backoff.Sleep(ctx, pauses.Next()); err != nil {
			return err
		}
		r.withState(ctx, func(s *State) { // Put the losses back, so that they are compared again.
			for _, cidr := range due.ranges {
				s.losses.addRange(cidr)
			}
			maps.Copy(s.losses.nodes, due.nodes)
		})
	}
}

// withState calls use in the goroutine that owns the State, unless ctx ends first.
func (r *Runner) withState(ctx context.Context, use func(*State)) {
	done := make(chan struct{})
	select {
	case r.visits <- func(s *State) { defer close(done); use(s) }:
		<-done
	case <-ctx.Done():
	}
}

// withStateLater calls withState after silentAfter, and returns at once.
func (r *Runner) withStateLater(ctx context.Context, use func(*State)) {
	time.AfterFunc(silentAfter, func() { r.withState(ctx, use) })
}

// takeLosses removes the noted ranges and nodes from the State and returns them, with the pools that overlap the
// ranges. It leaves out a pool that is being deleted, and one without a status, whose activation will record its
// addresses. While a watch is starting it takes nothing: when that watch is in sync, all ranges are noted anyway.
func (s *State) takeLosses() (due losses, pools []pool.Pool) {
	if s.Synced() != nil {
		return due, nil
	}
	due.ranges, due.hasSign, due.nodes = s.losses.ranges, s.losses.hasSign, s.losses.nodes
	s.losses.ranges, s.losses.hasSign, s.losses.nodes = nil, false, map[string]netip.Addr{}
	for _, p := range s.pools.items {
		if !p.Deleting && p.Status.ObservedGeneration != 0 && slices.ContainsFunc(due.ranges, p.Spec.CIDR.Overlaps) {
			pools = append(pools, p)
		}
	}
	return due, pools
}

// compareLosses repairs what the store has lost in due.ranges. It records the addresses that are in use and lack a
// record, and repairs the affinities of blocks in use. Then it makes the agents of the affected nodes read their
// blocks again. It adds the nodes of the missing addresses to due.nodes.
func (r *Runner) compareLosses(ctx context.Context, due losses, pools []pool.Pool) error {
	if r.InUse == nil || len(pools) == 0 {
		return nil
	}
	var builder netipx.IPSetBuilder
	for _, cidr := range due.ranges {
		builder.AddPrefix(cidr)
	}
	ranges, err := builder.IPSet()
	if err != nil {
		return err
	}
	reported, err := r.InUse(ctx, pools)
	if err != nil {
		return err
	}
	var missing []missingRecord
	var unrouted []string
	var toTouch []datastore.AffinityKey
	r.withState(ctx, func(s *State) {
		missing = s.findUnrecorded(reported, ranges.Contains, pools, r.Facts, time.Now())
		unrouted = s.findUnroutedNodes(ranges.OverlapsPrefix, r.Facts)
		for _, k := range missing {
			due.nodes[k.Owner.Node] = k.Addr
		}
		toTouch = s.findAffinities(due.nodes)
	})
	errs := r.recordMissing(ctx, r.postponeWaiting(ctx, missing))
	for _, node := range unrouted {
		errs = append(errs, r.Client.RepairHostAffinities(ctx, node))
	}
	for _, k := range toTouch {
		errs = append(errs, r.touchAffinity(ctx, k))
	}
	return errors.Join(errs...)
}

// postponeWaiting returns the records that need not wait, and has the addresses of the others compared again later.
func (r *Runner) postponeWaiting(ctx context.Context, missing []missingRecord) (ready []missingRecord) {
	var waiting []netip.Addr
	for _, m := range missing {
		if m.mustWait {
			waiting = append(waiting, m.Addr)
		} else {
			ready = append(ready, m)
		}
	}
	if len(waiting) > 0 {
		r.Log.InfoContext(ctx, "pods report addresses that are recorded for ended pods; the records are corrected after a wait",
			"count", len(waiting), "addr", waiting[0], "wait", silentAfter)
		r.withStateLater(ctx, func(s *State) {
			for _, addr := range waiting {
				s.losses.addAddr(addr)
			}
		})
	}
	return ready
}

// recordMissing records the bookings, and returns the errors after which another attempt can succeed. A booking that
// replaces the record of another pod is made only if live reads confirm it. RecordInUse skips an address that its user
// has just released, but a restore may have brought that release back. So each booking is later treated as a late report.
func (r *Runner) recordMissing(ctx context.Context, missing []missingRecord) (errs []error) {
	var confirmed []ipam.Booking
	for _, m := range missing {
		if replacesRecord := m.Replaces != 0; replacesRecord {
			if err := r.confirmReplacement(ctx, m); err != nil {
				errs = append(errs, err)
				continue
			}
		}
		confirmed = append(confirmed, m.Booking)
	}
	if len(confirmed) == 0 {
		return errs
	}
	var booked []Holder
	for i, err := range r.Client.RecordInUse(ctx, confirmed) {
		booking := confirmed[i]
		switch {
		case err == nil:
			booked = append(booked, Holder{Type: booking.Type, Owner: booking.Owner, Addr: booking.Addr})
			r.Log.InfoContext(ctx, "an address in use was not recorded for its user",
				"addr", booking.Addr, "namespace", booking.Owner.Namespace, "pod", booking.Owner.Pod, "node", booking.Owner.Node)
		case errors.Is(err, ipam.ErrNoPool), errors.Is(err, ipam.ErrNotInPool): // the pool allocates nothing until its next activation
		default:
			errs = append(errs, err)
		}
	}
	r.withStateLater(ctx, func(s *State) { s.noteLateReports(booked, time.Now()) })
	return errs
}

// confirmReplacement repeats the decision of findUnrecorded with live reads, because the watches may be late. Its
// error wraps ipam.ErrAddressInUse if the record must stay.
func (r *Runner) confirmReplacement(ctx context.Context, m missingRecord) error {
	found, err := r.Client.Locate(ctx, m.Addr)
	if err != nil || len(found) == 0 {
		return err
	}
	isConfirmed := false
	err = newLiveReads(r.Live).withLookup(ctx, func(live owner.Lookup) { isConfirmed = m.mayReplace(found[0].Slot, live) })
	if err == nil && !isConfirmed {
		return fmt.Errorf("%s: %w", m.Addr, ipam.ErrAddressInUse)
	}
	return err
}

// mayReplace reports whether m may replace the record s. live has the pods and nodes.
func (m missingRecord) mayReplace(s block.Slot, live owner.Lookup) bool {
	if s.IsSticky() { // a wrong report would take the address from the next pod
		isReported := live.Owner(Holder{Type: m.Type, Owner: m.Owner, Addr: m.Addr}) == Present && live.Node(m.Owner.Node) != Silent
		if !isReported || s.Retained() {
			return isReported
		}
	}
	pod, node := live.Owner(HolderOf(m.Addr, s)), Unknown
	if s.Active.Node != "" {
		node = live.Node(s.Active.Node)
	}
	return hasEnded(node, pod) || (pod == Unreported && m.leakedFor == OwnerHasAnother)
}

// touchAffinity writes an affinity without a change, which makes the agents of its node and of the block's borrowers read their blocks.
// Only an agent knows the sandboxes, and the pods that report no address yet.
func (r *Runner) touchAffinity(ctx context.Context, k datastore.AffinityKey) error {
	e, err := r.Store.Affinities.Get(ctx, k)
	if err == nil && e.Value.State == datastore.Confirmed {
		_, err = r.Store.Affinities.Update(ctx, e)
	}
	return withoutErrors(err, datastore.ErrNotFound, datastore.ErrConflict) // the agent sees these changes too
}
