// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// MaxSingleReads is the largest number of blocks that ReadBlocksIn reads one by one. More would be slower than
// a list, under the client's rate limit.
const MaxSingleReads = 32

// BlocksInRanges is the result of ReadBlocksIn.
type BlocksInRanges[R any] struct {
	All  []pool.Range // of all blocks, also outside the ranges
	Kept []R
}

// ReadBlocksIn reads the blocks that overlap one of the CIDRs consistently, and keeps the results of convert for
// which convert reports true. It never holds all blocks in memory. With strict an unreadable block is an error,
// unless its CIDR is known to lie elsewhere.
//
// A label cannot select these blocks, because it may name a deleted pool.
func ReadBlocksIn[R any](
	ctx context.Context, c *Store, within []netip.Prefix, strict bool, convert func(BlockEntry) (R, bool),
) (BlocksInRanges[R], error) {
	var out BlocksInRanges[R]
	isWanted := func(cidr netip.Prefix) bool { return slices.ContainsFunc(within, cidr.Overlaps) }
	keep := func(e BlockEntry) {
		if r, isKept := convert(e); isKept {
			out.Kept = append(out.Kept, r)
		}
	}
	if lister, ok := c.Blocks.(datastore.RangeLister); ok {
		all, err := lister.ListRanges(ctx)
		if err != nil && !isUnreadable(err) {
			return out, err
		}
		wanted := slices.DeleteFunc(slices.Clone(all), func(r pool.Range) bool { return !isWanted(r.CIDR) })
		if err == nil && len(wanted) <= MaxSingleReads {
			out.All = all
			for _, r := range wanted {
				e, err := c.Blocks.Get(ctx, r.CIDR)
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
	restart := func() { out = BlocksInRanges[R]{} }
	err := datastore.Scan(ctx, c.Blocks, datastore.Query{Strict: strict}, restart, func(e BlockEntry) {
		out.All = append(out.All, pool.Range{Pool: e.Value.Pool, CIDR: e.Key})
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
