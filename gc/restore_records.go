// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"time"

	"go4.org/netipx"

	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

const opRestore = "record the addresses of running pods"

// restoreRecords compares the store with the addresses in use after each sign of a loss, until ctx ends. It does not
// wait for a pass, because another node can acquire a lost block at any moment.
func (r *Runner) restoreRecords(ctx context.Context) error {
	pauses := loop.Backoff{First: 200 * time.Millisecond, Max: minPassInterval}
	again := time.NewTicker(calmInterval)
	defer again.Stop()
	for {
		select {
		case <-r.lost:
		case <-again.C:
			r.withState(ctx, (*State).noteWaiting)
			continue
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		var due losses
		var pools []pool.Pool
		r.withState(ctx, func(s *State) { due, pools = s.takeLosses() })
		r.reportsDue.Notify()
		err := r.compareLosses(ctx, due, pools)
		if err == nil {
			pauses.Reset()
			continue
		}
		r.reportFailure(ctx, opRestore, withoutErrors(err, ipam.ErrAddressInUse)) // the next comparison sees that owner
		if err := loop.Sleep(ctx, pauses.Next()); err != nil {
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

// noteWaiting notes the waiting addresses for another comparison. It forgets those whose pool is deleted, because no
// comparison would end their wait.
func (s *State) noteWaiting() {
	if s.Synced() != nil {
		return
	}
	pools := slices.Collect(maps.Values(s.pools.Items))
	s.losses.waiting = slices.DeleteFunc(s.losses.waiting, func(addr netip.Addr) bool {
		return !slices.ContainsFunc(pools, func(p pool.Pool) bool { return !p.Deleting && p.Spec.CIDR.Contains(addr) })
	})
	for _, addr := range s.losses.waiting {
		s.losses.addRange(netip.PrefixFrom(addr, addr.BitLen()))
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

// takeLosses removes the noted ranges and nodes from the State and returns them, with the pools that overlap the
// ranges. It leaves out a pool that is being deleted, and one without a status, whose activation will record its
// addresses. While a watch is starting it takes nothing: when that watch is in sync, all ranges are noted anyway.
func (s *State) takeLosses() (due losses, pools []pool.Pool) {
	if s.Synced() != nil {
		return due, nil
	}
	due.ranges, due.nodes = s.losses.ranges, s.losses.nodes
	s.losses.ranges, s.losses.nodes = nil, map[string]netip.Addr{}
	for _, p := range s.pools.Items {
		if !p.Deleting && p.Status.ObservedGeneration != 0 && slices.ContainsFunc(due.ranges, p.Spec.CIDR.Overlaps) {
			pools = append(pools, p)
		}
	}
	s.losses.wasCompared = s.losses.wasCompared || (len(due.ranges) > 0 && len(pools) == 0) // nothing can wait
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
	var missing []ipam.Booking
	var unrouted []string
	var toTouch []datastore.AffinityKey
	r.withState(ctx, func(s *State) {
		waited := slices.Clone(s.losses.waiting)
		missing = s.findUnrecorded(reported, ranges.Contains, pools, r.Owners)
		if slices.ContainsFunc(s.losses.waiting, func(addr netip.Addr) bool { return !slices.Contains(waited, addr) }) {
			r.reportsDue.Notify() // Only the reservation protects a waiting address.
		}
		unrouted = s.findUnroutedNodes(ranges.OverlapsPrefix, r.Owners)
		for _, k := range missing {
			due.nodes[k.Owner.Node] = k.Addr
		}
		toTouch = s.findAffinities(due.nodes)
	})
	errs := r.recordMissing(ctx, missing)
	for _, node := range unrouted {
		errs = append(errs, r.Client.RepairHostAffinities(ctx, node))
	}
	for _, k := range toTouch {
		errs = append(errs, r.touchAffinity(ctx, k))
	}
	return errors.Join(errs...)
}

// recordMissing records the bookings, and returns the errors after which another attempt can succeed.
func (r *Runner) recordMissing(ctx context.Context, missing []ipam.Booking) (errs []error) {
	if len(missing) == 0 {
		return nil
	}
	for i, err := range r.Client.RecordInUse(ctx, missing) {
		booking := missing[i]
		switch {
		case err == nil:
			r.Log.InfoContext(ctx, "an address in use was not recorded for its user",
				"addr", booking.Addr, "namespace", booking.Owner.Namespace, "pod", booking.Owner.Pod, "node", booking.Owner.Node)
		case errors.Is(err, ipam.ErrNoPool), errors.Is(err, ipam.ErrNotInPool): // the pool allocates nothing until its next activation
		default:
			errs = append(errs, err)
		}
	}
	return errs
}

// touchAffinity writes an affinity without a change, which makes the agents of its node and of the block's borrowers read their blocks.
// Only an agent can record the addresses of its pods.
func (r *Runner) touchAffinity(ctx context.Context, k datastore.AffinityKey) error {
	e, err := r.Store.Affinities.Get(ctx, k)
	if err == nil && e.Value.State == datastore.Confirmed {
		_, err = r.Store.Affinities.Update(ctx, e)
	}
	return withoutErrors(err, datastore.ErrNotFound, datastore.ErrConflict) // the agent sees these changes too
}
