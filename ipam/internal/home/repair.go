// SPDX-License-Identifier: Apache-2.0

package home

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// RepairAffinities makes the host's affinities agree with the blocks that the request has read. A block
// that names the host gets a confirmed affinity, and the affinity for any other block is deleted. It writes
// nothing if nothing is wrong.
func (h *Home) RepairAffinities(ctx context.Context) error {
	for _, e := range slices.Clone(h.Blocks) {
		switch {
		case e.Value.Affinity != h.Key:
			h.withdrawAffinity(ctx, e.Key, e.Value.Seq)
		case !h.HasAcquired(e):
			if err := h.completeAcquisition(ctx, e); err != nil {
				return err
			}
		}
	}
	return nil
}

// completeAcquisition gives the host a confirmed affinity for a block that has the host as its home, after a
// request was cut short. It reads the block again, and deletes the affinity if the block is gone or has
// another home.
//
// The creation of a block can succeed after its request has ended. So an empty block is released instead if
// it no longer has the size of its pool, or if it has no affinity and would exceed the host's block limit, or be
// its second subnet.
func (h *Home) completeAcquisition(ctx context.Context, e records.BlockEntry) error {
	_, hasAffinity := h.affinity(e.Key)
	isLateCreation := !hasAffinity && e.Value.Empty()
	of, _ := h.View.PoolOf("", e.Key)
	if isLateCreation && (h.countConfirmedBlocks(pool.FamilyOf(e.Key.Addr())) >= h.BlockLimit() || h.hasConfirmedSubnetIn(of)) {
		h.giveUpBlock(ctx, e.Key, OnlyIfEmpty)
		return nil
	}
	for range records.MaxRounds {
		if err := h.ensurePendingAffinity(ctx, e.Value.Pool, e.Key); err != nil {
			return err
		}
		current, err := h.Store.Blocks.Get(ctx, e.Key) // after the affinity was written, as in Acquire
		switch {
		case errors.Is(err, datastore.ErrNotFound):
			h.ForgetBlock(e.Key)
			h.withdrawAffinity(ctx, e.Key, noBlockSeq)
			return nil
		case err != nil:
			return fmt.Errorf("read block %s: %w", e.Key, err)
		}
		h.ObserveBlock(ctx, current)
		if current.Value.Affinity != h.Key {
			return nil
		}
		p, hasPool, err := h.livePoolOf(ctx, current)
		if err != nil {
			return err
		}
		if hasPool && !p.HasBlock(e.Key) {
			h.giveUpBlock(ctx, e.Key, OnlyIfEmpty)
			return nil
		}
		if err := h.confirmAffinity(ctx, current, current.Value.Pool); !errors.Is(err, errAffinityChanged) {
			return err
		}
	}
	return fmt.Errorf("affinity of %s keeps being released: %w", e.Key, failure.ErrContention)
}

// livePoolOf returns the pool of a block as the store has it now. It reads the one pool that the request
// knows for the block, and all pools only if that one has changed or is unknown.
func (h *Home) livePoolOf(ctx context.Context, e records.BlockEntry) (p pool.Pool, ok bool, err error) {
	if p, ok = h.View.PoolOf("", e.Key); ok {
		if err := h.checkPoolUnchanged(ctx, p, e.Key); !errors.Is(err, ErrPoolClosed) {
			return p, true, err
		}
	}
	if err := h.RefreshView(ctx); err != nil {
		return pool.Pool{}, false, err
	}
	p, ok = h.View.PoolOf("", e.Key)
	return p, ok, nil
}

// countConfirmedBlocks returns how many blocks of a family the host has.
func (h *Home) countConfirmedBlocks(f pool.Family) int {
	n := 0
	for _, e := range h.OwnBlocks(f) {
		if h.HasAcquired(e) {
			n++
		}
	}
	return n
}

// hasConfirmedSubnetIn reports whether the host has acquired its one block of p.
func (h *Home) hasConfirmedSubnetIn(p pool.Pool) bool {
	return h.IsLimitedToSubnetIn(p) && slices.ContainsFunc(h.Blocks, func(e records.BlockEntry) bool { return p.HasBlock(e.Key) && h.HasAcquired(e) })
}
