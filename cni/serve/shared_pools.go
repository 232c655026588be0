// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"sync/atomic"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// NewSpaceAccess returns the SpaceAccess of a process that has no cache. If the library uses its Store, an ADD lists the pools once.
func NewSpaceAccess(store *datastore.Spaces) *SpaceAccess {
	pools := &sharedPools{Table: store.Pools}
	shared := *store
	shared.Open = func(name string) datastore.Store {
		tables := store.Open(name)
		tables.Pools = datastore.PoolsIn(pools, name)
		return tables
	}
	return &SpaceAccess{Store: &shared, ListPools: pools.listAndKeep}
}

// sharedPools lets the library use the list of pools that has just been read.
type sharedPools struct {
	datastore.Table[string, pool.Pool]
	kept atomic.Pointer[[]datastore.Entry[string, pool.Pool]]
}

func (t *sharedPools) listAndKeep(ctx context.Context, q datastore.Query) ([]datastore.Entry[string, pool.Pool], error) {
	if kept := t.kept.Load(); kept != nil && q.MayBeStale {
		return *kept, nil
	}
	entries, err := t.Table.List(ctx, q)
	if err == nil {
		t.kept.Store(&entries)
	}
	return entries, err
}

// List implements datastore.Table. A kept list answers one query.
func (t *sharedPools) List(ctx context.Context, q datastore.Query) ([]datastore.Entry[string, pool.Pool], error) {
	if kept := t.kept.Swap(nil); kept != nil && q.MayBeStale {
		return *kept, nil
	}
	return t.Table.List(ctx, q)
}
