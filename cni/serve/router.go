// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Space serves one address space.
type Space struct {
	*Service
	Client *ipam.Client // the Service's library
}

// Router connects the Services of a node's address spaces. ADD and CHECK go to the space that they name. DEL and
// GC go to each space in which the node may have addresses, because the network's space may have changed.
type Router struct {
	// Store reads the records of other nodes.
	Store *datastore.Spaces
	// ListPools lists the pools of all spaces. Each ADD calls it with MayBeStale, which must not add a call to
	// the API server.
	ListPools func(context.Context, datastore.Query) ([]datastore.Entry[string, pool.Pool], error)
	// Open returns a space; "" is the default space. It does no I/O.
	Open func(name string) Space
	// ListUsed returns the spaces in which the node may have addresses. If the request is not nil, it may leave out
	// the spaces that have nothing to release for it. With an error it returns the spaces that it knows of.
	ListUsed func(context.Context, *agentapi.DelRequest) ([]string, error)
}

// NewRouter returns the Router of a process that serves one request. open builds a space on its store.
// listWithBlocks is [datastore.Spaces.WithBlocks] for this node.
func NewRouter(store *datastore.Spaces, open func(datastore.Store) Space, listWithBlocks func(context.Context) ([]string, error)) *Router {
	pools := &sharedPools{Table: store.Pools}
	r := &Router{Store: store, ListPools: pools.listAndKeep}
	r.Open = func(name string) Space {
		tables := store.Open(name)
		tables.Pools = datastore.PoolsIn(pools, name)
		s := open(tables)
		s.AddressSpace, s.Router = name, r
		return s
	}
	r.ListUsed = func(ctx context.Context, _ *agentapi.DelRequest) ([]string, error) {
		names, err := listWithBlocks(ctx)
		return append([]string{""}, names...), err
	}
	return r
}

// sharedPools lets the library use the list of pools that the Router has just read, so that an ADD reads it once.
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

// ForEach calls do for each space in which the node may have addresses. An error does not keep the other spaces
// from being served.
func (r *Router) ForEach(ctx context.Context, do func(Space) error) error {
	return r.forEachOf(ctx, nil, do)
}

func (r *Router) forEachOf(ctx context.Context, del *agentapi.DelRequest, do func(Space) error) error {
	names, err := r.ListUsed(ctx, del)
	if err != nil {
		err = fmt.Errorf("list the address spaces of this node: %w", err)
	}
	for _, name := range names {
		errSpace := do(r.Open(name))
		if errSpace != nil && name != "" {
			errSpace = fmt.Errorf("address space %s: %w", name, errSpace)
		}
		err = errors.Join(err, errSpace)
	}
	return err
}

// SandboxHas is [ipam.Client.SandboxHas] over all spaces.
func (r *Router) SandboxHas(ctx context.Context, node, containerID, ifName string) (has bool, err error) {
	err = r.ForEach(ctx, func(s Space) (err error) {
		if !has {
			has, err = s.Client.SandboxHas(ctx, node, containerID, ifName)
		}
		return err
	})
	if has {
		return true, nil
	}
	return false, err
}

// CheckHasPool returns the error of an ADD in an address space without a pool, or nil.
func (r *Router) CheckHasPool(ctx context.Context, space string) error {
	return SpaceAccess{ListPools: r.ListPools}.CheckHasPool(ctx, space)
}

// serviceOf returns the Service of an address space.
func (s *Service) serviceOf(space string) *Service {
	if s.Router == nil || space == s.AddressSpace {
		return s
	}
	return s.Router.Open(space).Service
}

// forEachService calls do with the Service of each space in which a DEL, or with nil a GC, may release addresses.
func (s *Service) forEachService(ctx context.Context, del *agentapi.DelRequest, do func(*Service) error) error {
	if s.Router == nil {
		return do(s)
	}
	return s.Router.forEachOf(ctx, del, func(space Space) error { return do(space.Service) })
}
