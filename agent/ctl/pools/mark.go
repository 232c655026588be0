// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"context"
	"errors"
	"fmt"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/pool"
)

type poolEntry = datastore.Entry[string, pool.Pool]

// markDeleted asks the API server to delete the pool in e, which may be unreadable. A pool without Allod's
// finalizer gets it first, because it would otherwise vanish before its blocks. So the pool stays, marked as
// deleted, and allocates nothing any more. markDeleted returns datastore.ErrConflict if e is outdated.
func markDeleted(ctx context.Context, s datastore.Store, e poolEntry) error {
	if e.Value.Deleting {
		return nil
	}
	if !e.Value.Status.Finalizer {
		var err error
		if e, err = setFinalizer(ctx, s, e, true); err != nil {
			return err
		}
	}
	err := s.Pools.Delete(ctx, e)
	if _, isHeld := errors.AsType[*kubestore.HeldError](err); isHeld {
		return nil // it is marked, and disappears when other programs have removed their finalizers
	}
	return err
}

// markCheckedPoolDeleted marks the pool that the command has checked as deleted. uid is the UID of that pool, or
// "" if the command found none. A pool of the same name with another UID stays.
func markCheckedPoolDeleted(ctx context.Context, s datastore.Store, name, uid string) error {
	return retryOnConflict(func() error {
		e, err := s.Pools.Get(ctx, name)
		if err != nil {
			return err
		}
		if e.UID != uid {
			return errors.New("another pool with this name was created meanwhile, and was not deleted; to delete it too, run the command again")
		}
		return markDeleted(ctx, s, e)
	})
}

// MarkPoolDeleted marks a pool as deleted, whether or not it is in use, and leaves its blocks alone. A missing
// pool is no error.
func (c ClusterEditor) MarkPoolDeleted(ctx context.Context, name string) error {
	s := c.Records.Store()
	err := retryOnConflict(func() error {
		e, err := s.Pools.Get(ctx, name)
		if err != nil && !isUnreadableEntry(e, err) {
			return err
		}
		return markDeleted(ctx, s, e)
	})
	if err != nil && !errors.Is(err, datastore.ErrNotFound) {
		return fmt.Errorf("mark ippool/%s as deleted: %w", name, err)
	}
	return nil
}

// setFinalizer adds or removes Allod's finalizer.
func setFinalizer(ctx context.Context, s datastore.Store, e poolEntry, want bool) (poolEntry, error) {
	e.Value.Status.Finalizer = want
	next, err := s.PoolStatus(ctx, e)
	if isUnreadableEntry(next, err) {
		return next, nil // the write succeeded, and the pool is still unreadable
	}
	return next, err
}
