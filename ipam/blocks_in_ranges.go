// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// maxSingleReads is the largest number of blocks that readBlocksIn reads one by one. More would be slower than
// a list, under the client's rate limit.
const maxSingleReads = 32

// blocksInRanges is the result of readBlocksIn.
type blocksInRanges[R any] struct {
	all  []pool.Range // of all blocks, also outside the ranges
	kept []R
}

// readBlocksIn reads the blocks that overlap one of the CIDRs consistently, and keeps the results of convert for
// which convert reports true. It never holds all blocks in memory. With strict an unreadable block is an error,
// unless its CIDR is known to lie elsewhere.
//
// A label cannot select these blocks, because it may name a deleted pool.
func readBlocksIn[R any](
	ctx context.Context, c *Client, within []netip.Prefix, strict bool, convert func(blockEntry) (R, bool),
) (blocksInRanges[R], error) {
	var out blocksInRanges[R]
	isWanted := func(cidr netip.Prefix) bool { return slices.ContainsFunc(within, cidr.Overlaps) }
	keep := func(e blockEntry) {
		if r, isKept := convert(e); isKept {
			out.kept = append(out.kept, r)
		}
	}
	if lister, ok := c.store.Blocks.(datastore.RangeLister); ok {
		all, err := lister.ListRanges(ctx)
		if err != nil && !isUnreadable(err) {
			return out, err
		}
		wanted := slices.DeleteFunc(slices.Clone(all), func(r pool.Range) bool { return !isWanted(r.CIDR) })
		if err == nil && len(wanted) <= maxSingleReads {
			out.all = all
			for _, r := range wanted {
				e, err := c.store.Blocks.Get(ctx, r.CIDR)
				switch {
				case err == nil:
					keep(e)
				case errors.Is(err, datastore.ErrNotFound), isUnreadable(err) && !strict:
				default:
					return out, err
				}
			}
			return out, nil
		}
	}
	restart := func() { out = blocksInRanges[R]{} }
	err := datastore.Scan(ctx, c.store.Blocks, datastore.Query{Strict: strict}, restart, func(e blockEntry) {
		out.all = append(out.all, pool.Range{Pool: e.Value.Pool, CIDR: e.Key})
		if isWanted(e.Key) {
			keep(e)
		}
	})
	return out, err
}

func isUnreadable(err error) bool {
	_, is := errors.AsType[*datastore.UnreadableError](err)
	return is
}
