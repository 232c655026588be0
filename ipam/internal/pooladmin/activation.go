// SPDX-License-Identifier: Apache-2.0

package pooladmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"go4.org/netipx"

	"github.com/allod/allod/internal/rules/activation"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/commit"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// statusTable is the table of pools with an Update that writes the status, so that commit.CompareAndSwap can do
// that.
type statusTable struct {
	datastore.Table[string, pool.Pool]
	store func(context.Context, poolEntry) (poolEntry, error)
}

// Update implements datastore.Table.
func (t statusTable) Update(ctx context.Context, e poolEntry) (poolEntry, error) {
	return t.store(ctx, e)
}

// ReconcilePools is ipam.Client.ReconcilePools, which has the description.
func (c Admin) ReconcilePools(ctx context.Context) ([]pool.Pool, error) {
	for round := range activation.MaxRounds {
		r, err := c.readActivation(ctx)
		if err != nil {
			return nil, err
		}
		if c.Store.PoolStatus == nil {
			return r.pools(), nil
		}
		if c.releaseCutOffBlocks(ctx, r) {
			if r, err = c.readActivation(ctx); err != nil {
				return nil, err
			}
		}
		wrote, outdated, err := c.storeActivation(ctx, r)
		if err != nil {
			return r.pools(), err
		}
		if !wrote && !outdated {
			return r.pools(), nil
		}
		if !outdated {
			current, err := c.Store.Pools.List(ctx, datastore.Query{})
			if err != nil {
				return r.pools(), fmt.Errorf("list IP pools: %w", err)
			}
			isStored := r.isDecisionStored(current)
			r.entries = current
			if isStored {
				return r.pools(), nil
			}
		}
		if err := c.Store.Backoff.Pause(ctx, round); err != nil {
			return r.pools(), err
		}
	}
	return nil, fmt.Errorf("activate IP pools: they changed %d times meanwhile: %w", activation.MaxRounds, failure.ErrContention)
}

// activationState has the objects on which the decision about pools depends.
type activationState struct {
	entries []poolEntry
	ranges  []pool.Range // blocks and affinities
	// blocks has the blocks in the ranges of pools that may become active or have an edit.
	blocks     activation.Blocks
	affinities []datastore.AffinityKey
}

func (r *activationState) pools() []pool.Pool {
	out := make([]pool.Pool, len(r.entries))
	for i, e := range r.entries {
		out[i] = e.Value
	}
	return out
}

// isDecisionStored reports whether the pools in current, which were read after the writes, are the same as
// in r and have the decided statuses. Then the decision stands, and every host that acquires a block later
// respects it.
func (r *activationState) isDecisionStored(current []poolEntry) bool {
	if len(current) != len(r.entries) {
		return false
	}
	decided := r.decide()
	for i, e := range current {
		isChecking := e.Value.Edit != nil && e.Value.Edit.Reason == pool.ReasonChecking // the next round decides
		if isChecking || !isSameForActivation(e, r.entries[i]) || !e.Value.HasSameDecision(decided[i]) {
			return false
		}
	}
	return true
}

// readActivation lists pools, affinities and blocks, in this order. An unreadable object fails the list,
// because it may be the reason to refuse a pool. Of a block outside the changing pools, the CIDR and the pool are enough.
func (c Admin) readActivation(ctx context.Context) (*activationState, error) {
	r := &activationState{}
	var err error
	if r.entries, err = c.Store.Pools.List(ctx, datastore.Query{Strict: true}); err != nil {
		return nil, fmt.Errorf("list IP pools: %w", err)
	}
	restart := func() { r.affinities, r.ranges = nil, nil }
	err = datastore.Scan(ctx, c.Store.Affinities, datastore.Query{Strict: true}, restart, func(e records.AffinityEntry) {
		r.affinities = append(r.affinities, e.Key)
		r.ranges = append(r.ranges, pool.Range{Pool: e.Value.Pool, CIDR: e.Key.CIDR})
	})
	if err != nil {
		return nil, fmt.Errorf("list affinities: %w", err)
	}
	changing := slices.DeleteFunc(r.pools(), func(p pool.Pool) bool { return p.Status.Allocatable && p.Edit == nil })
	const strict = true
	blocks, err := records.ReadBlocksIn(ctx, c.Store, findRangesToRead(changing), strict, func(e records.BlockEntry) (activation.Block, bool) { return activation.Summarize(e.Value), true })
	if err != nil {
		return nil, fmt.Errorf("list blocks: %w", err)
	}
	r.ranges = append(r.ranges, blocks.All...)
	r.blocks = make(activation.Blocks, len(blocks.Kept))
	for _, use := range blocks.Kept {
		r.blocks[use.CIDR] = use
	}
	return r, nil
}

// findRangesToRead returns the ranges in which activation needs the contents of the blocks: where a pool may become
// active, and the pools with an edit. Of an active pool that gets wider only the new part counts.
func findRangesToRead(changing []pool.Pool) (ranges []netip.Prefix) {
	for _, p := range changing {
		written := p.Written().CIDR
		isWidened := written.Bits() < p.Spec.CIDR.Bits() && written.Overlaps(p.Spec.CIDR)
		mayBecomeActive := !p.Deleting && (!p.Spec.Disabled || !p.Status.HasActiveSpec()) // A disabled pool can succeed another.
		widened := p.Spec
		widened.CIDR, widened.Ranges = written, p.Written().Ranges
		switch {
		case isWidened && p.Status.Allocatable && !activation.IsEdit(widened, p.Written()):
			ranges = append(ranges, subtractPrefix(written, p.Spec.CIDR)...)
		case mayBecomeActive || p.Edit != nil:
			ranges = append(ranges, p.Footprint())
		}
	}
	return ranges
}

// subtractPrefix returns the parts of wide that lie outside narrow.
func subtractPrefix(wide, narrow netip.Prefix) []netip.Prefix {
	var rest netipx.IPSetBuilder
	rest.AddPrefix(wide)
	rest.RemovePrefix(narrow)
	set, _ := rest.IPSet() // an invalid CIDR adds nothing
	return set.Prefixes()
}

// decide returns the pools of r as activation wants them.
func (r *activationState) decide() []pool.Pool {
	return pool.Decide(r.pools(), activation.NewEvidence(r.ranges, r.blocks.Find))
}

// storeActivation writes each status that differs from the decision, at the revision of the pool that was
// read. It reports outdated if a pool has changed since, which makes the decision void.
//
// Two callers could each grant one of two overlapping pools. But at least one of them has seen both pools.
// Before it grants its pool, it writes the other one, changed or not, at the revision that it read. If the
// other caller's grant came first, this write fails. If that grant comes later, it finds a new revision and
// fails. That is why refusals are written first, and why a grant is skipped if the write of an overlapping
// pool has failed.
func (c Admin) storeActivation(ctx context.Context, r *activationState) (wrote, outdated bool, err error) {
	refuse, grant := r.planWrites()
	unrecorded := c.recordBeforeActivation(ctx, r, grant)
	failed := map[string]bool{}
	errCopies := c.deleteRangeCopies(ctx, r.pools())
	errs := []error{errCopies}
	for _, w := range slices.Concat(refuse, grant) {
		seen := r.entries[w.index]
		if ctx.Err() != nil {
			return wrote, false, errors.Join(append(errs, context.Cause(ctx))...)
		}
		if slices.ContainsFunc(w.after, func(name string) bool { return failed[name] }) {
			continue // errs has the reason already
		}
		if errCopies != nil && wouldStrandRangeCopy(seen.Value, w.want) {
			failed[seen.Key] = true
			continue
		}
		if err := unrecorded[seen.Key]; err != nil {
			errs = append(errs, fmt.Errorf("IP pool %s is not active until the IP addresses of running pods are recorded in it: %w", seen.Key, err))
			continue
		}
		err := c.storeStatus(ctx, seen, w.want)
		switch {
		case err == nil:
			wrote = true
		case errors.Is(err, datastore.ErrNotFound), errors.Is(err, failure.ErrStale):
			return wrote, true, errors.Join(errs...)
		default:
			failed[seen.Key] = true
			errs = append(errs, fmt.Errorf("activate IP pool %s (%s): %w", seen.Key, cmp.Or(w.want.Status.Reason, "none"), err))
		}
	}
	return wrote, false, errors.Join(errs...)
}

// statusWrite is the status to store for one pool.
type statusWrite struct {
	index int // into activationState.entries
	want  pool.Pool
	after []string // the write is skipped if that of one of these pools has failed
}

// planWrites returns the status writes that activation needs. grant has the allocatable pools that need a
// write, and the pools that get a wider CIDR. refuse has the other pools that need one, and also each refused
// pool or edit that overlaps one in grant; storeActivation explains why. An edited pool goes first in its
// list, because a narrower CIDR may make room for another pool.
func (r *activationState) planWrites() (refuse, grant []statusWrite) {
	decided := r.decide()
	overlapsGrant, isGranted := map[int]bool{}, map[int]bool{}
	for i, want := range decided {
		seen := r.entries[i].Value
		isWidened := want.Spec.CIDR.Bits() < seen.Spec.CIDR.Bits()
		if (!want.Status.Allocatable && !isWidened) || !needsWrite(seen, want) {
			continue
		}
		w := statusWrite{index: i, want: want}
		for j, other := range r.entries {
			if i != j && want.Spec.CIDR.Overlaps(other.Value.Footprint()) {
				w.after = append(w.after, other.Key)
				overlapsGrant[j] = true
			}
		}
		isGranted[i] = true
		if seen.Edit != nil {
			grant = slices.Insert(grant, 0, w)
		} else {
			grant = append(grant, w)
		}
	}
	for i, want := range decided {
		isRival := overlapsGrant[i] && (!want.Status.Allocatable || want.Edit != nil)
		if !isGranted[i] && want.CheckFeatures() == nil && (isRival || needsWrite(r.entries[i].Value, want)) {
			refuse = append(refuse, statusWrite{index: i, want: want})
		}
	}
	return refuse, grant
}

// needsWrite reports whether the store lacks a part of the decision about a pool.
func needsWrite(seen, want pool.Pool) bool {
	isUnrecorded := want.IsSpecRecorded && !seen.IsSpecRecorded
	return !seen.HasSameDecision(want) || isUnrecorded
}

// storeStatus stores the status of a pool that is still at the revision that was judged. It also succeeds
// if the pool has got this status meanwhile. After any other change it returns ErrStale.
func (c Admin) storeStatus(ctx context.Context, seen poolEntry, want pool.Pool) error {
	table := statusTable{c.Store.Pools, c.Store.PoolStatus}
	_, err := commit.CompareAndSwap(ctx, c.Store.Backoff, table, seen.Key, &seen, func(e poolEntry) (pool.Pool, bool, error) {
		gotWantedStatus := e.Value.HasSameDecision(want) && !seen.Value.HasSameDecision(want)
		switch {
		case e.UID == seen.UID && e.Rev == seen.Rev:
			return want, true, nil
		case isSameForActivation(e, seen) && gotWantedStatus:
			return e.Value, false, nil // a reply was lost, or somebody else decided the same
		}
		return e.Value, false, failure.ErrStale
	})
	return err
}

// isSameForActivation reports whether two versions of a pool are the same for activation, apart from the
// status.
func isSameForActivation(a, b poolEntry) bool {
	return a.UID == b.UID && writtenGeneration(a.Value) == writtenGeneration(b.Value) && a.Value.Deleting == b.Value.Deleting
}

// writtenGeneration returns the generation of [pool.Pool.Written].
func writtenGeneration(p pool.Pool) int64 {
	if p.Edit != nil {
		return p.Edit.Generation
	}
	return p.Generation
}
