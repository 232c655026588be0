// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
)

const (
	// defaultCollectLimit is the number of blocks that one CollectBlocks writes by default.
	defaultCollectLimit = 100
	// maxClockSkew is the tolerated difference between the clocks of two hosts.
	maxClockSkew = 10 * time.Second
)

// Collected is the result of a CollectBlocks.
type Collected struct {
	Freed   int            // addresses whose cooldown had passed
	Blocks  []netip.Prefix // blocks with such addresses that were written
	Deleted []netip.Prefix // empty blocks without a home
	Left    int            // blocks that were due and beyond the limit
}

// CollectBlocks frees addresses whose cooldown has passed, and deletes empty blocks without a home.
//
// A released address is not free at once, because routes, connections and policies may still refer to its
// last owner. It cools down for ipCooldownSeconds, and its record keeps the time of the release. No timer
// ends the cooldown: each write that takes from a block first frees the addresses whose time has passed.
// CollectBlocks does that for blocks from which nobody takes. The time of a release comes from the
// releasing host's clock. If it lies in the future it is lowered to now, so that a wrong clock cannot hold
// an address for long (case C10).
//
// blocks names the blocks to look at, with one read for each; nil means all, with one list. Only blocks
// with work to do are written, and at most limit of them, or 100 if limit is 0. The others are counted in
// Left, for the next call. Each block succeeds or fails by itself (case R14); the error joins the failures.
func (c *Client) CollectBlocks(ctx context.Context, blocks []netip.Prefix, limit int) (Collected, error) {
	v, err := c.store.ReadCachedView(ctx)
	if err != nil {
		return Collected{}, err
	}
	seen, err := c.listExistingBlocks(ctx, blocks)
	errs := []error{err}
	if limit <= 0 {
		limit = defaultCollectLimit
	}
	var out Collected
	var unused []blockEntry
	for _, e := range seen {
		_, _, due := c.freeCooled(v, e.Value)
		isDeletable := c.homes.IsUnused(v, e.Value) && e.Value.Writable() == nil
		switch {
		case !due && !isDeletable:
			continue
		case limit == 0:
			out.Left++
		case ctx.Err() != nil:
			return out, errors.Join(append(errs, context.Cause(ctx))...)
		case isDeletable:
			limit--
			unused = append(unused, e)
		default:
			limit--
			errs = append(errs, c.collectBlock(ctx, v, e, &out))
		}
	}
	out.Deleted, err = c.homes.DeleteUnusedBlocks(ctx, unused)
	errs = append(errs, err)
	for _, e := range unused { // a block stays if somebody has an affinity for it
		if _, _, due := c.freeCooled(v, e.Value); due && !slices.Contains(out.Deleted, e.Key) {
			errs = append(errs, c.collectBlock(ctx, v, e, &out))
		}
	}
	return out, errors.Join(errs...)
}

// listExistingBlocks reads the given blocks, or all blocks for nil. Missing blocks are left out.
func (c *Client) listExistingBlocks(ctx context.Context, blocks []netip.Prefix) ([]blockEntry, error) {
	if blocks == nil {
		// Every write is a compare-and-swap, so a lagging answer does no harm.
		seen, err := c.store.Blocks.List(ctx, datastore.Query{MayBeStale: true})
		if err != nil {
			return nil, fmt.Errorf("collect: list blocks: %w", err)
		}
		return seen, nil
	}
	var seen []blockEntry
	var errs []error
	for _, cidr := range blocks {
		e, err := c.store.Blocks.Get(ctx, cidr)
		switch {
		case err == nil:
			seen = append(seen, e)
		case !errors.Is(err, datastore.ErrNotFound):
			errs = append(errs, fmt.Errorf("collect: read block %s: %w", cidr, err))
		}
	}
	return seen, errors.Join(errs...)
}

// freeCooled frees the addresses of b whose cooldown has passed. It returns the new block, their number,
// and whether the block is worth a write.
func (c *Client) freeCooled(v *records.View, b block.Block) (next block.Block, freed int, due bool) {
	now := c.store.Clock.Now()
	next, freed = b.Collect(now, v.Config.IPCooldown)
	return next, freed, freed > 0 || c.hasFutureRelease(b, now)
}

// hasFutureRelease reports whether b has a release time that a wrong clock wrote. Such a time is further in
// the future than the clocks of hosts may differ.
func (c *Client) hasFutureRelease(b block.Block, now time.Time) bool {
	if !c.store.IsSoleHost { // a sole host has one clock
		now = now.Add(maxClockSkew)
	}
	for _, s := range b.All() {
		if s.State == block.Cooling && s.Released.After(now) {
			return true
		}
	}
	return false
}

// correctReleaseTimes rewrites those of the host's blocks in which a wrong clock has put a release time in
// the future, and lowers that time to now. Every request lowers it in memory, but a request that finds no
// address stores nothing. Without this write the cooldown would start again with each such request. failed is
// the error of the request.
func (c *Client) correctReleaseTimes(ctx context.Context, h *home.Home, failed error) error {
	if !errors.Is(failed, ErrExhausted) && !errors.Is(failed, ErrAddressCooling) {
		return nil
	}
	var errs []error
	for _, e := range h.Blocks {
		if c.hasFutureRelease(e.Value, c.store.Clock.Now()) && e.Value.CanAllocate() == nil {
			errs = append(errs, c.collectBlock(ctx, h.View, e, new(Collected)))
		}
	}
	return errors.Join(errs...)
}

// collectBlock frees the addresses of one block whose cooldown has passed, stores the block, and counts the
// result in out. A block that is gone is no error.
func (c *Client) collectBlock(ctx context.Context, v *records.View, seen blockEntry, out *Collected) error {
	freed := 0
	_, err := c.store.ChangeBlock(ctx, seen.Key, &seen, func(e blockEntry) (block.Block, bool, error) {
		next, n, due := c.freeCooled(v, e.Value)
		if !due {
			return e.Value, false, nil
		}
		freed = n
		if p, ok := v.PoolOf(next.Pool, next.CIDR); ok {
			next = v.WithLabels(next, p)
		}
		return next, true, e.Value.Writable()
	})
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		return nil
	case err != nil:
		return fmt.Errorf("collect block %s: %w", seen.Key, err)
	}
	out.Freed += freed
	out.Blocks = append(out.Blocks, seen.Key)
	return nil
}
