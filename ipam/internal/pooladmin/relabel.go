// SPDX-License-Identifier: Apache-2.0

package pooladmin

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/commit"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// RelabelBlocks is ipam.Client.RelabelBlocks, which has the description.
func (c Admin) RelabelBlocks(ctx context.Context, within []netip.Prefix) ([]netip.Prefix, error) {
	if len(within) == 0 {
		return nil, nil
	}
	v, err := c.Store.ReadView(ctx, datastore.Query{})
	if err != nil {
		return nil, err
	}
	isAffected := func(cidr netip.Prefix) bool { return slices.ContainsFunc(within, cidr.Overlaps) }
	if !slices.ContainsFunc(v.Pools, func(p pool.Pool) bool { return isAffected(p.Spec.CIDR) }) {
		return nil, nil
	}
	const strict = false
	held := 0
	blocks, err := records.ReadBlocksIn(ctx, c.Store, within, strict, func(e records.BlockEntry) (mislabelledBlock, bool) {
		if _, differs := correctLabels(v, e); !differs {
			return mislabelledBlock{}, false
		}
		if held++; held > MaxHeldBlocks {
			return mislabelledBlock{cidr: e.Key}, true
		}
		return mislabelledBlock{cidr: e.Key, seen: &e}, true
	})
	if err != nil {
		return nil, fmt.Errorf("list blocks: %w", err)
	}
	slices.SortFunc(blocks.Kept, func(a, b mislabelledBlock) int { return a.cidr.Compare(b.cidr) })
	var wrote []netip.Prefix
	var errs []error
	for _, b := range blocks.Kept {
		if ctx.Err() != nil {
			return wrote, errors.Join(append(errs, context.Cause(ctx))...)
		}
		done, err := c.relabelBlock(ctx, v, b.cidr, b.seen)
		if err != nil {
			errs = append(errs, fmt.Errorf("label block %s: %w", b.cidr, err))
		} else if done {
			wrote = append(wrote, b.cidr)
		}
	}
	affinities, err := datastore.ListAs(ctx, c.Store.Affinities, datastore.Query{}, func(e records.AffinityEntry) (records.AffinityEntry, bool) {
		p, ok := v.PoolOf(e.Value.Pool, e.Key.CIDR)
		return e, ok && p.Name != e.Value.Pool && isAffected(e.Key.CIDR)
	})
	if err != nil {
		return wrote, errors.Join(append(errs, fmt.Errorf("list affinities: %w", err))...)
	}
	for _, e := range affinities {
		errs = append(errs, c.relabelAffinity(ctx, v, e))
	}
	return wrote, errors.Join(errs...)
}

// MaxHeldBlocks limits the memory of RelabelBlocks. It reads each further block again before the write.
const MaxHeldBlocks = 256

// mislabelledBlock is a block whose labels were wrong when it was read.
type mislabelledBlock struct {
	cidr netip.Prefix
	seen *records.BlockEntry // nil if the block must be read again
}

// correctLabels returns the block of e with the right labels, and whether it has to be written.
func correctLabels(v *records.View, e records.BlockEntry) (next block.Block, differs bool) {
	p, ok := v.PoolOf(e.Value.Pool, e.Key)
	if !ok || e.Value.Writable() != nil {
		return e.Value, false
	}
	next = v.WithLabels(e.Value, p)
	return next, next.Pool != e.Value.Pool || next.Space != e.Value.Space
}

// relabelBlock corrects the labels of a block, and reports whether it had to write. seen may be nil.
func (c Admin) relabelBlock(ctx context.Context, v *records.View, cidr netip.Prefix, seen *records.BlockEntry) (wrote bool, err error) {
	_, err = c.Store.ChangeBlock(ctx, cidr, seen, func(e records.BlockEntry) (next block.Block, differs bool, err error) {
		next, wrote = correctLabels(v, e) // only the last attempt counts
		return next, wrote, nil
	})
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		return false, nil
	case err != nil:
		return false, err
	}
	return wrote, nil
}

// relabelAffinity gives an affinity the name of the pool that it belongs to.
func (c Admin) relabelAffinity(ctx context.Context, v *records.View, seen records.AffinityEntry) error {
	_, err := commit.CompareAndSwap(ctx, c.Store.Backoff, c.Store.Affinities, seen.Key, &seen, func(e records.AffinityEntry) (datastore.Affinity, bool, error) {
		next := e.Value
		if p, ok := v.PoolOf(next.Pool, e.Key.CIDR); ok {
			next.Pool = p.Name
		}
		return next, next != e.Value, nil
	})
	if err != nil && !errors.Is(err, datastore.ErrNotFound) {
		return fmt.Errorf("affinity of %s for block %s: %w", seen.Key.Owner, seen.Key.CIDR, err)
	}
	return nil
}
