// SPDX-License-Identifier: Apache-2.0

package home

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// BlockLimit returns the greatest number of blocks that the host may have. If both the configuration and the
// caller set a limit, the lower one counts. The default applies only if neither sets one.
func (h *Home) BlockLimit() int {
	configured, requested := h.View.Config.MaxBlocksPerHost, h.terms.MaxBlocks
	switch {
	case h.IsVirtual():
		return math.MaxInt
	case requested <= 0:
		return cmp.Or(configured, datastore.DefaultMaxBlocksPerHost)
	case configured == 0:
		return requested
	}
	return min(configured, requested)
}

// CountBlocks returns the number of blocks in the pools that the home has or is acquiring, without the block except.
func (h *Home) CountBlocks(pools []pool.Pool, except netip.Prefix) int {
	held := make(map[netip.Prefix]bool)
	for _, e := range h.Blocks {
		if e.Value.Affinity == h.Key && isBlockOfAny(pools, e.Key) {
			held[e.Key] = true
		}
	}
	for _, e := range h.Affinities {
		if isBlockOfAny(pools, e.Key.CIDR) {
			held[e.Key.CIDR] = true
		}
	}
	delete(held, except)
	return len(held)
}

func isBlockOfAny(pools []pool.Pool, cidr netip.Prefix) bool {
	return slices.ContainsFunc(pools, func(p pool.Pool) bool { return p.HasBlock(cidr) })
}

// MayBorrowIn reports whether the home may have addresses of p that lie in the blocks of others.
func (h *Home) MayBorrowIn(p pool.Pool) bool {
	return h.IsVirtual() || pool.Placement{StrictAffinity: h.View.Config.StrictAffinity}.TieToBlockIn(p) == ""
}

// IsLimitedToSubnetIn reports whether the home may have only one block of p.
func (h *Home) IsLimitedToSubnetIn(p pool.Pool) bool { return p.Spec.NodeSubnets && !h.IsVirtual() }

// HasSubnetIn reports whether the home has, or is acquiring, its one block of p, and that is not the block except.
func (h *Home) HasSubnetIn(p pool.Pool, except netip.Prefix) bool {
	return h.IsLimitedToSubnetIn(p) && h.CountBlocks([]pool.Pool{p}, except) > 0
}

// checkBlockLimit returns ErrLimitReached if the block of t would exceed the home's limit, or be its second subnet,
// because concurrent requests of the home have acquired other blocks. Each request calls it after writing its
// pending affinity, so of two requests at least one sees the other. It reads the store only if the block would
// reach or exceed a limit.
func (h *Home) checkBlockLimit(ctx context.Context, t Target) error {
	isSubnet := h.IsLimitedToSubnetIn(t.Pool)
	if len(t.Counted) == 0 || (!isSubnet && h.CountBlocks(t.Counted, t.CIDR)+1 < h.BlockLimit()) {
		return nil
	}
	mine, err := h.Store.Affinities.List(ctx, datastore.Query{Owner: h.Key})
	if err != nil {
		return fmt.Errorf("list affinities of %s: %w", h, err)
	}
	otherBlocks, hasOtherSubnet := 0, false
	for _, e := range mine {
		h.rememberAffinity(e)
		if e.Key.CIDR != t.CIDR && isBlockOfAny(t.Counted, e.Key.CIDR) {
			otherBlocks++
			hasOtherSubnet = hasOtherSubnet || (isSubnet && t.Pool.HasBlock(e.Key.CIDR))
		}
	}
	if otherBlocks >= h.BlockLimit() || hasOtherSubnet {
		return ErrLimitReached
	}
	return nil
}
