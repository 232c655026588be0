// SPDX-License-Identifier: Apache-2.0

package home

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/pool"
)

// checkNoOverlap returns an error if the block cidr of p would overlap another pool or block. That can only
// happen in a pool that is not active, where a block is created to record an address in use.
func (h *Home) checkNoOverlap(ctx context.Context, p pool.Pool, cidr netip.Prefix) error {
	if h.View.HasEvenBlocks(p) {
		return nil
	}
	for _, q := range h.View.Pools {
		if q.Name != p.Name && q.Spec.CIDR.Overlaps(cidr) && !q.HasBlock(cidr) {
			return fmt.Errorf("%w: block %s of IP pool %s would overlap IP pool %s (%s); delete one of the pools",
				failure.ErrNoPool, cidr, p.Name, q.Name, q.Spec.CIDR)
		}
	}
	other, err := h.findOverlap(ctx, cidr)
	if err != nil {
		return err
	}
	if other.IsValid() {
		return fmt.Errorf("%w: block %s of IP pool %s would overlap block %s; set spec.blockSize to %d",
			failure.ErrNoPool, cidr, p.Name, other, other.Bits())
	}
	return nil
}

// findOverlap returns a block, or the CIDR of an affinity, that shares addresses with the block cidr. The
// zero Prefix means that there is none.
func (h *Home) findOverlap(ctx context.Context, cidr netip.Prefix) (netip.Prefix, error) {
	affinities, err := h.Store.Affinities.List(ctx, datastore.Query{Strict: true})
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("list affinities: %w", err)
	}
	blocks, err := h.Store.Blocks.List(ctx, datastore.Query{Strict: true})
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("list blocks: %w", err)
	}
	overlaps := func(other netip.Prefix) bool { return other != cidr && other.Overlaps(cidr) }
	for _, e := range affinities {
		if overlaps(e.Key.CIDR) {
			return e.Key.CIDR, nil
		}
	}
	for _, e := range blocks {
		if overlaps(e.Key) {
			return e.Key, nil
		}
	}
	return netip.Prefix{}, nil
}

// HasNoOverlap reports whether the block cidr, which does not have the block size of its pool, is safe to
// use: no other block can contain its addresses (INV-1). That needs a pool that hands out nothing, as read
// from the store, and no block or affinity that overlaps cidr now. A host that wants an overlapping block
// later will see this block or the closed pool.
func (h *Home) HasNoOverlap(ctx context.Context, cidr netip.Prefix) (bool, error) {
	if err := h.RefreshView(ctx); err != nil {
		return false, err
	}
	if p, ok := h.View.PoolOf("", cidr); ok && p.Status.Allocatable {
		return false, nil
	}
	other, err := h.findOverlap(ctx, cidr)
	if err != nil {
		return false, err
	}
	return !other.IsValid(), nil
}
