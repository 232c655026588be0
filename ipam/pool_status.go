// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

type poolEntry = datastore.Entry[string, pool.Pool]

// maxAdmissionRounds limits how often ReconcilePools starts again because pools have changed.
const maxAdmissionRounds = 16

// statusTable is the table of pools with an Update that writes the status, so that compareAndSwap can do
// that.
type statusTable struct {
	datastore.Table[string, pool.Pool]
	store func(context.Context, poolEntry) (poolEntry, error)
}

// Update implements datastore.Table.
func (t statusTable) Update(ctx context.Context, e poolEntry) (poolEntry, error) {
	return t.store(ctx, e)
}

// ReconcilePools decides the admission of every pool ([pool.Reconcile]) and stores each changed status. It
// is for stores that do not decide admission with each write. A pool being deleted loses its finalizer, and
// disappears, when it has no block and no affinity left, not even a pending one. With [Options].InUse a
// pool becomes active only after the addresses in use are recorded in it.
//
// Everything is read consistently, pools first. A host writes its affinity before it reads the pool from
// the store. So if these lists miss an affinity, its host finds the pool deleted or not admitted, and gives
// up. A pool's status is only written at the revision that was read. After the writes the pools are read
// again, because new ones may exist.
//
// All pools are tried; the error joins the failures (case R14). ReconcilePools returns the pools as it has
// left them. Several callers may run it at the same time.
func (c *Client) ReconcilePools(ctx context.Context) ([]pool.Pool, error) {
	for round := range maxAdmissionRounds {
		r, err := c.readAdmission(ctx)
		if err != nil {
			return nil, err
		}
		if c.store.PoolStatus == nil {
			return r.pools(), nil
		}
		wrote, outdated, err := c.storeAdmission(ctx, r)
		if err != nil {
			return r.pools(), err
		}
		if !wrote && !outdated {
			return r.pools(), nil
		}
		if !outdated {
			current, err := c.store.Pools.List(ctx, datastore.Query{})
			if err != nil {
				return r.pools(), fmt.Errorf("list IP pools: %w", err)
			}
			isStored := r.isDecisionStored(current)
			r.entries = current
			if isStored {
				return r.pools(), nil
			}
		}
		if err := c.backoff.pause(ctx, round); err != nil {
			return r.pools(), err
		}
	}
	return nil, fmt.Errorf("activate IP pools: they changed %d times meanwhile: %w", maxAdmissionRounds, ErrContention)
}

// admission has the objects on which the decision about pools depends.
type admission struct {
	entries []poolEntry
	ranges  []pool.Range // blocks and affinities
	// blocks has the blocks in the ranges of pools that are not active.
	blocks map[netip.Prefix]block.Block
}

func (r *admission) pools() []pool.Pool {
	out := make([]pool.Pool, len(r.entries))
	for i, e := range r.entries {
		out[i] = e.Value
	}
	return out
}

// isDecisionStored reports whether the pools in current, which were read after the writes, are the same as
// in r and have the decided statuses. Then the decision stands, and every host that acquires a block later
// respects it.
func (r *admission) isDecisionStored(current []poolEntry) bool {
	if len(current) != len(r.entries) {
		return false
	}
	decided := r.decideStatuses()
	for i, e := range current {
		if e.Key != r.entries[i].Key || !isSameForAdmission(e, r.entries[i]) || e.Value.Status != decided[i] {
			return false
		}
	}
	return true
}

// readAdmission lists pools, affinities and blocks, in this order. An unreadable object fails the list,
// because it may be the reason to refuse a pool.
func (c *Client) readAdmission(ctx context.Context) (*admission, error) {
	r := &admission{}
	var err error
	if r.entries, err = c.store.Pools.List(ctx, datastore.Query{Strict: true}); err != nil {
		return nil, fmt.Errorf("list IP pools: %w", err)
	}
	affinities, err := c.store.Affinities.List(ctx, datastore.Query{Strict: true})
	if err != nil {
		return nil, fmt.Errorf("list affinities: %w", err)
	}
	for _, e := range affinities {
		r.ranges = append(r.ranges, pool.Range{Pool: e.Value.Pool, CIDR: e.Key.CIDR})
	}
	blocks, err := c.store.Blocks.List(ctx, datastore.Query{Strict: true})
	if err != nil {
		return nil, fmt.Errorf("list blocks: %w", err)
	}
	inactive := slices.DeleteFunc(r.pools(), func(p pool.Pool) bool { return p.Status.Allocatable })
	r.blocks = map[netip.Prefix]block.Block{}
	for _, e := range blocks {
		r.ranges = append(r.ranges, pool.Range{Pool: e.Value.Pool, CIDR: e.Key})
		if pool.OfBlock(inactive, e.Value.Pool, e.Key) >= 0 {
			r.blocks[e.Key] = e.Value
		}
	}
	return r, nil
}

// decideStatuses returns the status that each pool of r should have.
func (r *admission) decideStatuses() []pool.Status {
	out := make([]pool.Status, len(r.entries))
	for i, p := range pool.Reconcile(r.pools(), r.ranges) {
		out[i] = p.Status
	}
	return out
}

// storeAdmission writes each status that differs from the decision, at the revision of the pool that was
// read. It reports outdated if a pool has changed since, which makes the decision void.
//
// Two callers could each grant one of two overlapping pools. But at least one of them has seen both pools.
// Before it grants its pool, it writes the other one, changed or not, at the revision that it read. If the
// other caller's grant came first, this write fails. If that grant comes later, it finds a new revision and
// fails. That is why refusals are written first, and why a grant is skipped if the write of an overlapping
// pool has failed.
func (c *Client) storeAdmission(ctx context.Context, r *admission) (wrote, outdated bool, err error) {
	refuse, grant := r.planWrites()
	unrecorded := c.recordBeforeActivation(ctx, r, grant)
	failed := map[string]bool{}
	var errs []error
	for _, w := range slices.Concat(refuse, grant) {
		seen := r.entries[w.index]
		if ctx.Err() != nil {
			return wrote, false, errors.Join(append(errs, context.Cause(ctx))...)
		}
		if slices.ContainsFunc(w.after, func(name string) bool { return failed[name] }) {
			continue // errs has the reason already
		}
		if err := unrecorded[seen.Key]; err != nil {
			errs = append(errs, fmt.Errorf("IP pool %s is not active until the IP addresses of running pods are recorded in it: %w", seen.Key, err))
			continue
		}
		err := c.storeStatus(ctx, seen, w.want)
		switch {
		case err == nil:
			wrote = true
		case errors.Is(err, datastore.ErrNotFound), errors.Is(err, ErrStale):
			return wrote, true, errors.Join(errs...)
		default:
			failed[seen.Key] = true
			errs = append(errs, fmt.Errorf("activate IP pool %s (%s): %w", seen.Key, cmp.Or(w.want.Reason, "none"), err))
		}
	}
	return wrote, false, errors.Join(errs...)
}

// statusWrite is the status to store for one pool.
type statusWrite struct {
	index int // into admission.entries
	want  pool.Status
	after []string // the write is skipped if that of one of these pools has failed
}

// planWrites returns the status writes that admission needs. grant has the allocatable pools whose status
// changes. refuse has the other pools whose status changes, and also each refused pool that overlaps one in
// grant; storeAdmission explains why.
func (r *admission) planWrites() (refuse, grant []statusWrite) {
	decided := r.decideStatuses()
	overlapsGrant := map[int]bool{}
	for i, want := range decided {
		seen := r.entries[i].Value
		if !want.Allocatable || want == seen.Status {
			continue
		}
		w := statusWrite{index: i, want: want}
		for j, other := range r.entries {
			if i != j && seen.Spec.CIDR.Overlaps(other.Value.Spec.CIDR) {
				w.after = append(w.after, other.Key)
				overlapsGrant[j] = true
			}
		}
		grant = append(grant, w)
	}
	for i, want := range decided {
		if !want.Allocatable && (want != r.entries[i].Value.Status || overlapsGrant[i]) {
			refuse = append(refuse, statusWrite{index: i, want: want})
		}
	}
	return refuse, grant
}

// storeStatus stores the status of a pool that is still at the revision that was judged. It also succeeds
// if the pool has got this status meanwhile. After any other change it returns ErrStale.
func (c *Client) storeStatus(ctx context.Context, seen poolEntry, want pool.Status) error {
	table := statusTable{c.store.Pools, c.store.PoolStatus}
	_, err := compareAndSwap(ctx, c.backoff, table, seen.Key, &seen, func(e poolEntry) (pool.Pool, bool, error) {
		gotWantedStatus := e.Value.Status == want && want != seen.Value.Status
		switch {
		case e.UID == seen.UID && e.Rev == seen.Rev:
			next := e.Value
			next.Status = want
			return next, true, nil
		case isSameForAdmission(e, seen) && gotWantedStatus:
			return e.Value, false, nil // a reply was lost, or somebody else decided the same
		}
		return e.Value, false, ErrStale
	})
	return err
}

// isSameForAdmission reports whether two versions of a pool are the same for admission, apart from the
// status.
func isSameForAdmission(a, b poolEntry) bool {
	return a.UID == b.UID && a.Value.Generation == b.Value.Generation && a.Value.Deleting == b.Value.Deleting
}

// RelabelBlocks recomputes the labels of the blocks that overlap one of the CIDRs, and returns the blocks
// that it wrote. Call it after a change of a reservation, a gateway or a pool, which changes the assignable
// addresses of the blocks (INV-13). Embedded stores do that themselves. Blocks and affinities also get the
// name of the pool that they belong to ([pool.OfBlock]).
//
// Only changed labels are written. A block of a newer format is left to the version that wrote it. All
// blocks are tried; the error joins the failures (case R14).
func (c *Client) RelabelBlocks(ctx context.Context, within []netip.Prefix) ([]netip.Prefix, error) {
	if len(within) == 0 {
		return nil, nil
	}
	v, err := c.readView(ctx, datastore.Query{})
	if err != nil {
		return nil, err
	}
	isAffected := func(cidr netip.Prefix) bool { return slices.ContainsFunc(within, cidr.Overlaps) }
	if !slices.ContainsFunc(v.pools, func(p pool.Pool) bool { return isAffected(p.Spec.CIDR) }) {
		return nil, nil
	}
	blocks, err := c.store.Blocks.List(ctx, datastore.Query{}) // all blocks, because a label may name a deleted pool
	if err != nil {
		return nil, fmt.Errorf("list blocks: %w", err)
	}
	var wrote []netip.Prefix
	var errs []error
	for _, e := range blocks {
		if !isAffected(e.Key) {
			continue
		}
		if ctx.Err() != nil {
			return wrote, errors.Join(append(errs, context.Cause(ctx))...)
		}
		done, err := c.relabelBlock(ctx, v, e)
		if err != nil {
			errs = append(errs, fmt.Errorf("label block %s: %w", e.Key, err))
		} else if done {
			wrote = append(wrote, e.Key)
		}
	}
	affinities, err := c.store.Affinities.List(ctx, datastore.Query{})
	if err != nil {
		return wrote, errors.Join(append(errs, fmt.Errorf("list affinities: %w", err))...)
	}
	for _, e := range affinities {
		if isAffected(e.Key.CIDR) {
			errs = append(errs, c.relabelAffinity(ctx, v, e))
		}
	}
	return wrote, errors.Join(errs...)
}

// relabelBlock corrects the labels of a block, and reports whether it had to write.
func (c *Client) relabelBlock(ctx context.Context, v *view, seen blockEntry) (wrote bool, err error) {
	_, err = c.changeBlock(ctx, seen.Key, &seen, func(e blockEntry) (block.Block, bool, error) {
		wrote = false // only the last attempt counts
		p, ok := v.poolOf(e.Value.Pool, e.Key)
		if !ok || e.Value.Writable() != nil {
			return e.Value, false, nil
		}
		next := v.withLabels(e.Value, p)
		wrote = next.Pool != e.Value.Pool || next.Space != e.Value.Space
		return next, wrote, nil
	})
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		return false, nil
	case err != nil:
		return false, err
	}
	return wrote, nil
}

// relabelAffinity gives an affinity the name of the pool that it belongs to.
func (c *Client) relabelAffinity(ctx context.Context, v *view, seen affinityEntry) error {
	_, err := compareAndSwap(ctx, c.backoff, c.store.Affinities, seen.Key, &seen, func(e affinityEntry) (datastore.Affinity, bool, error) {
		next := e.Value
		if p, ok := v.poolOf(next.Pool, e.Key.CIDR); ok {
			next.Pool = p.Name
		}
		return next, next != e.Value, nil
	})
	if err != nil && !errors.Is(err, datastore.ErrNotFound) {
		return fmt.Errorf("affinity of %s for block %s: %w", seen.Key.Owner, seen.Key.CIDR, err)
	}
	return nil
}
