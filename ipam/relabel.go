// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// RelabelBlocks recomputes the labels of the blocks that overlap one of the CIDRs, and returns the blocks
// that it wrote. Call it after a change of a reservation, a gateway or a pool, which changes the assignable
// addresses of the blocks (INV-13). Embedded stores do that themselves. Blocks and affinities also get the
// name of the pool that they belong to ([pool.OfBlock]).
//
// Only changed labels are written. A block of a newer format is left to the version that wrote it. All
// blocks are tried; the error joins the failures (case R14).
func (c *Client) RelabelBlocks(ctx context.Context, within []netip.Prefix) ([]netip.Prefix, error) {
	if len(within) == 0 {
		return nil, nil
	}
	v, err := c.readView(ctx, datastore.Query{})
	if err != nil {
		return nil, err
	}
	isAffected := func(cidr netip.Prefix) bool { return slices.ContainsFunc(within, cidr.Overlaps) }
	if !slices.ContainsFunc(v.pools, func(p pool.Pool) bool { return isAffected(p.Spec.CIDR) }) {
		return nil, nil
	}
	blocks, err := c.store.Blocks.List(ctx, datastore.Query{}) // all blocks, because a label may name a deleted pool
	if err != nil {
		return nil, fmt.Errorf("list blocks: %w", err)
	}
	var wrote []netip.Prefix
	var errs []error
	for _, e := range blocks {
		if !isAffected(e.Key) {
			continue
		}
		if ctx.Err() != nil {
			return wrote, errors.Join(append(errs, context.Cause(ctx))...)
		}
		done, err := c.relabelBlock(ctx, v, e)
		if err != nil {
			errs = append(errs, fmt.Errorf("label block %s: %w", e.Key, err))
		} else if done {
			wrote = append(wrote, e.Key)
		}
	}
	affinities, err := c.store.Affinities.List(ctx, datastore.Query{})
	if err != nil {
		return wrote, errors.Join(append(errs, fmt.Errorf("list affinities: %w", err))...)
	}
	for _, e := range affinities {
		if isAffected(e.Key.CIDR) {
			errs = append(errs, c.relabelAffinity(ctx, v, e))
		}
	}
	return wrote, errors.Join(errs...)
}

// relabelBlock corrects the labels of a block, and reports whether it had to write.
func (c *Client) relabelBlock(ctx context.Context, v *view, seen blockEntry) (wrote bool, err error) {
	_, err = c.changeBlock(ctx, seen.Key, &seen, func(e blockEntry) (block.Block, bool, error) {
		wrote = false // only the last attempt counts
		p, ok := v.poolOf(e.Value.Pool, e.Key)
		if !ok || e.Value.Writable() != nil {
			return e.Value, false, nil
		}
		next := v.withLabels(e.Value, p)
		wrote = next.Pool != e.Value.Pool || next.Space != e.Value.Space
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
func (c *Client) relabelAffinity(ctx context.Context, v *view, seen affinityEntry) error {
	_, err := compareAndSwap(ctx, c.backoff, c.store.Affinities, seen.Key, &seen, func(e affinityEntry) (datastore.Affinity, bool, error) {
		next := e.Value
		if p, ok := v.poolOf(next.Pool, e.Key.CIDR); ok {
			next.Pool = p.Name
		}
		return next, next != e.Value, nil
	})
	if err != nil && !errors.Is(err, datastore.ErrNotFound) {
		return fmt.Errorf("affinity of %s for block %s: %w", seen.Key.Owner, seen.Key.CIDR, err)
	}
	return nil
}
