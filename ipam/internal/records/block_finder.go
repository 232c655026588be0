// SPDX-License-Identifier: Apache-2.0

package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/pool"
)

// BlockFinder finds the blocks of given addresses. It lists the blocks at most once.
type BlockFinder struct {
	store  *Store
	View   *View
	blocks []BlockEntry
	listed bool
}

// NewBlockFinder returns a BlockFinder that goes by the pools of v.
func (c *Store) NewBlockFinder(v *View) *BlockFinder { return &BlockFinder{store: c, View: v} }

// BlockOf returns the block of addr, and its pool. In an active pool the block follows from blockSize. A
// pool that is not active can have blocks from before a change of its blockSize. There an existing block
// goes first, so that no address is in two blocks (INV-1).
func (f *BlockFinder) BlockOf(ctx context.Context, addr netip.Addr) (pool.Pool, netip.Prefix, error) {
	if err := ValidateAddr(addr); err != nil {
		return pool.Pool{}, netip.Prefix{}, err
	}
	p, cidr, err := f.View.BlockOf(addr)
	if err != nil || f.View.HasEvenBlocks(p) {
		return p, cidr, err
	}
	e, err := f.findInList(ctx, addr)
	return p, cmp.Or(e.Key, cidr), err
}

// findInList looks for the block of addr among all blocks. It returns the zero entry if there is none.
func (f *BlockFinder) findInList(ctx context.Context, addr netip.Addr) (_ BlockEntry, err error) {
	if !f.listed {
		if f.blocks, err = f.store.Blocks.List(ctx, datastore.Query{Strict: true}); err != nil {
			return BlockEntry{}, fmt.Errorf("list blocks: %w", err)
		}
		f.listed = true
	}
	for _, e := range f.blocks {
		if e.Key.Contains(addr) {
			return e, nil
		}
	}
	return BlockEntry{}, nil
}

// IsActive reports whether activation has accepted the present spec of p. Then all blocks in its range
// have its blockSize.
func IsActive(p pool.Pool) bool {
	return p.Status.Allocatable && p.Status.ObservedGeneration == p.Generation
}

// ReadBlock returns the block that contains addr, or the zero entry if none exists.
func (f *BlockFinder) ReadBlock(ctx context.Context, addr netip.Addr) (BlockEntry, error) {
	_, cidr, err := f.BlockOf(ctx, addr)
	if errors.Is(err, failure.ErrNotInPool) { // the cache may lack the pool, or the pool was removed by force
		if f.View, err = f.store.ReadView(ctx, datastore.Query{}); err != nil {
			return BlockEntry{}, err
		}
		return f.findInList(ctx, addr)
	}
	if err != nil {
		return BlockEntry{}, err
	}
	e, err := f.store.Blocks.Get(ctx, cidr)
	if errors.Is(err, datastore.ErrNotFound) {
		return BlockEntry{}, nil
	}
	return e, err
}

// FindBlock returns the block of addr, its pool, and the configuration that was read for that. If a cached
// list has no pool for addr, the pools are read again (INV-10).
func (c *Store) FindBlock(ctx context.Context, addr netip.Addr) (v *View, p pool.Pool, cidr netip.Prefix, err error) {
	for _, mayBeStale := range []bool{true, false} {
		if v, err = c.ReadView(ctx, datastore.Query{MayBeStale: mayBeStale}); err != nil {
			return nil, pool.Pool{}, netip.Prefix{}, err
		}
		if p, cidr, err = c.NewBlockFinder(v).BlockOf(ctx, addr); err == nil {
			break
		}
	}
	return v, p, cidr, err
}
