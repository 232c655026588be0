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

// checkBlockLimit returns ErrLimitReached if the block of t would exceed the home's limit, because
// concurrent requests of the home have acquired other blocks. Each request calls it after writing its
// pending affinity, so of two requests at least one sees the other. It reads the store only if the block would
// reach or exceed the limit.
func (h *Home) checkBlockLimit(ctx context.Context, t Target) error {
	if len(t.Counted) == 0 || h.CountBlocks(t.Counted, t.CIDR)+1 < h.BlockLimit() {
		return nil
	}
	mine, err := h.Store.Affinities.List(ctx, datastore.Query{Owner: h.Key})
	if err != nil {
		return fmt.Errorf("list affinities of %s: %w", h, err)
	}
	otherBlocks := 0
	for _, e := range mine {
		h.rememberAffinity(e)
		if e.Key.CIDR != t.CIDR && isBlockOfAny(t.Counted, e.Key.CIDR) {
			otherBlocks++
		}
	}
	if otherBlocks >= h.BlockLimit() {
		return ErrLimitReached
	}
	return nil
}
