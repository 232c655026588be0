// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"context"
	"errors"
	"fmt"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// getUnreadablePool returns the entry of a pool, and whether the pool exists but cannot be read. Such a pool
// must be deletable, because no pool can be activated while it exists.
func getUnreadablePool(ctx context.Context, s datastore.Store, name string) (poolEntry, bool) {
	e, err := s.Pools.Get(ctx, name)
	return e, isUnreadableEntry(e, err)
}

// deleteUnreadablePool deletes an unreadable pool in the same steps as a readable one. First it marks the pool
// as deleted, which the versions that can read the pool see. Then it removes Allod's finalizer, unless an
// affinity or a block names the pool. It cannot find blocks that lie in the pool's CIDR without naming it.
func (c ClusterEditor) deleteUnreadablePool(ctx context.Context, e poolEntry) error {
	s, name := c.Records.Store(), e.Key
	if err := markDeleted(ctx, s, e); err != nil {
		return err
	}
	spaces, err := s.Spaces.WithBlocks(ctx, "") // The address space of the pool cannot be read either.
	if err != nil {
		return err
	}
	for _, space := range append(spaces, "") {
		affinities, err := s.Spaces.Open(space).Affinities.List(ctx, datastore.Query{Pool: name, Strict: true})
		if err != nil {
			return err
		}
		blocks, err := s.Spaces.Open(space).Blocks.List(ctx, datastore.Query{Pool: name, Strict: true})
		if err != nil {
			return err
		}
		if len(affinities)+len(blocks) > 0 {
			return fmt.Errorf("it cannot be read, is marked as deleted, and %s and %s name it: correct it with kubectl edit ippools.%s %s, then delete it again",
				output.Count(len(blocks), "block"), output.Count(len(affinities), "claim"), v1alpha1.Group, name)
		}
	}
	marked, err := s.Pools.Get(ctx, name)
	switch {
	case errors.Is(err, datastore.ErrNotFound), marked.UID != "" && marked.UID != e.UID:
		return nil // it is gone, and another pool may have its name
	case !isUnreadableEntry(marked, err):
		return errors.Join(errors.New("it has been changed meanwhile; delete it again"), err)
	}
	if _, err = setFinalizer(ctx, s, marked, false); err != nil && !errors.Is(err, datastore.ErrNotFound) {
		return err
	}
	finalizers, err := c.foreignFinalizers(ctx, name)
	if err != nil || len(finalizers) == 0 {
		return err
	}
	return fmt.Errorf("it is marked as deleted and stays until its finalizers are removed: %v", finalizers)
}
