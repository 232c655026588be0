// SPDX-License-Identifier: Apache-2.0

package pooladmin

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/commit"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// This file has the steps of ReconcilePools for pools whose CIDR or ranges change.

type reservationEntry = datastore.Entry[string, pool.Reservation]

// listPoolsOfDefaultSpace returns the pools that the guards of another address space must leave out.
func (c Admin) listPoolsOfDefaultSpace(ctx context.Context) (pools []pool.Pool, err error) {
	if c.Store.AddressSpace() == "" {
		return nil, nil
	}
	entries, err := datastore.PoolsIn(c.Store.Spaces.Pools, "").List(ctx, datastore.Query{})
	if err != nil {
		return nil, fmt.Errorf("list the IP pools of the default address space: %w", err)
	}
	for _, e := range entries {
		pools = append(pools, e.Value)
	}
	return pools, nil
}

// planGuard is [pool.PlanGuard] for the objects of r.
func (r *admissionState) planGuard(seen, want pool.Pool) (guard pool.Reservation, differs bool) {
	stored := make([]pool.Reservation, len(r.reservations))
	for i, e := range r.reservations {
		stored[i] = e.Value
	}
	return pool.PlanGuard(seen, want, stored, r.ofDefaultSpace)
}

// storeGuard writes the reservation that keeps older versions inside the ranges of a pool, before its
// status lets them use the pool. It returns ErrStale if another caller has written it since it was read.
//
// It also writes a guard that is correct already. The reservations are read before the pools, so a caller
// that has decided on an older spec then fails to write its own guard late.
func (c Admin) storeGuard(ctx context.Context, r *admissionState, seen, want pool.Pool) error {
	guard, differs := r.planGuard(seen, want)
	if r.errReservations != nil && len(guard.CIDRs) > 0 {
		return fmt.Errorf("list IP reservations: %w", r.errReservations)
	}
	i := slices.IndexFunc(r.reservations, func(e reservationEntry) bool { return e.Key == guard.Name })
	var err error
	switch {
	case len(guard.CIDRs) == 0 && !differs:
		return nil
	case len(guard.CIDRs) == 0:
		err = c.Store.Reservations.Delete(ctx, r.reservations[i])
	case i < 0:
		_, err = c.Store.Reservations.Create(ctx, guard.Name, guard)
	default:
		e := r.reservations[i]
		e.Value = guard
		_, err = c.Store.Reservations.Update(ctx, e)
	}
	switch {
	case commit.IsLostRace(err):
		return failure.ErrStale
	case err != nil:
		return fmt.Errorf("reserve the addresses outside its ranges: %w", err)
	}
	return nil
}

// releaseCutOffBlocks releases the blocks that a narrower CIDR would leave outside their pool, if none of
// them has an address in use. Nodes keep empty blocks, so the edit would otherwise wait for ever. It reports
// whether it has tried to release any. A block that stays is an obstacle, which the pool's condition names.
func (c Admin) releaseCutOffBlocks(ctx context.Context, r *admissionState) bool {
	var cutOff []netip.Prefix
	for _, p := range r.pools() {
		cutOff = append(cutOff, r.blocks.FindUnusedCutOff(p)...)
	}
	if len(cutOff) == 0 {
		return false
	}
	var keys []datastore.AffinityKey
	for _, k := range r.affinities {
		if slices.Contains(cutOff, k.CIDR) {
			keys = append(keys, k)
		}
	}
	var unused []records.BlockEntry
	for _, cidr := range cutOff {
		e, err := c.Store.Blocks.Get(ctx, cidr)
		switch {
		case err != nil: // it is gone, or the next decision finds it
		case !e.Value.Affinity.IsZero():
			keys = append(keys, datastore.AffinityKey{Owner: e.Value.Affinity, CIDR: cidr})
		case e.Value.Empty():
			unused = append(unused, e)
		}
	}
	if err := c.ReleaseAffinities(ctx, home.SortedKeys(keys), unused, home.OnlyIfEmpty); err != nil {
		c.Store.Log.InfoContext(ctx, "a block outside the new CIDR of its pool is not released yet", "err", err)
	}
	return true
}
