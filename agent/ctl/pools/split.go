// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// RehearseSplit asks the API server whether it would accept the parts and the deletion of the pool.
func (c ClusterEditor) RehearseSplit(ctx context.Context, name string, parts []pool.Pool) error {
	var errs []error
	for _, part := range parts {
		if part.UID == "" { // not created yet
			_, err := c.writeObject(ctx, c.DryRunTables(), v1alpha1.FromPool(part))
			errs = append(errs, err)
		}
	}
	uid := parts[0].Succeeds // every part has the UID of the pool that is split
	err := markCheckedPoolDeleted(ctx, c.DryRunTables(), name, uid)
	if !errors.Is(err, datastore.ErrNotFound) { // after ErrNotFound the pool is deleted already
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// checkNotSplitting returns an error if p takes part in an unfinished split: as the pool that is being split, or
// as a part of a pool that is marked as deleted already.
func checkNotSplitting(s snapshot.Snapshot, p pool.Pool) error {
	isRenamed := slices.ContainsFunc(s.Pools, func(q pool.Pool) bool { return pool.IsRename(p, q) })
	if parts := s.Successors(p); len(parts) > 0 && !isRenamed {
		return problem.Errorf(`it is being split: to complete the split, which deletes it, run "%s" again with the same flags; to cancel the split, first delete: %s`,
			problem.OwnCommand("split ippool/%s --into N", p.Name), strings.Join(parts, ", "))
	}
	for _, whole := range s.Pools {
		if pool.IsRename(whole, p) {
			return problem.Errorf(`it takes over from pool %s: complete that rename first, with "%s"`, whole.Name, problem.OwnCommand("delete ippool/%s", whole.Name))
		}
		if whole.Deleting && p.SuccessorOf(whole) {
			return fmt.Errorf("it takes over from pool %s: complete that split first, with the same command", whole.Name)
		}
	}
	return nil
}
