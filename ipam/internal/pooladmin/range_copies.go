// SPDX-License-Identifier: Apache-2.0

package pooladmin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// deleteRangeCopies deletes the range copies that pools supersede. The caller has read pools before, so a copy that was
// written for an earlier spec is in the list.
//
// All copies are in the default address space, and only its collector sees them come. So the activation of that space also
// deletes those of the pools of other spaces.
func (c Admin) deleteRangeCopies(ctx context.Context, pools []pool.Pool) error {
	reservations := c.Store.Reservations
	if c.Store.AddressSpace() != "" {
		reservations = datastore.ReservationsIn(c.Store.Spaces.Reservations, "")
	}
	stored, err := reservations.List(ctx, datastore.Query{})
	if err != nil {
		return fmt.Errorf("list IP reservations: %w", err)
	}
	copies := slices.DeleteFunc(stored, func(e datastore.Entry[string, pool.Reservation]) bool { return !e.Value.IsRangeCopy() })
	if len(copies) > 0 && c.Store.AddressSpace() == "" && c.Store.Spaces != nil {
		all, err := c.Store.Spaces.Pools.List(ctx, datastore.Query{})
		if err != nil {
			return fmt.Errorf("list the IP pools of all address spaces: %w", err)
		}
		for _, e := range all {
			if e.Value.Spec.AddressSpace != "" {
				pools = append(pools, e.Value)
			}
		}
	}
	var errs []error
	for _, e := range copies {
		if !slices.ContainsFunc(pools, e.Value.IsSupersededBy) {
			continue
		}
		if err := reservations.Delete(ctx, e); err != nil && !errors.Is(err, datastore.ErrNotFound) {
			errs = append(errs, fmt.Errorf("delete the needless IP reservation %s: %w", e.Key, err))
		}
	}
	return errors.Join(errs...)
}

// wouldStrandRangeCopy reports whether nobody would delete a range copy of the pool seen once want is stored. Agents would
// obey it, in this pool or in the next one with its name.
func wouldStrandRangeCopy(seen, want pool.Pool) bool {
	disappears := want.Deleting && !want.Status.Finalizer
	return seen.SupersedesRangeCopy() && (disappears || !want.SupersedesRangeCopy())
}
