// SPDX-License-Identifier: Apache-2.0

package home

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/commit"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// Fallback says what a home may do if it does not have a block yet.
type Fallback struct {
	// CheckNotLost, unless nil, returns why a block that is missing or has no home must not be used.
	CheckNotLost func(context.Context, netip.Prefix) error
	// MustBorrow says that the home must not acquire the block. It needs MayBorrow.
	MustBorrow bool
	// MayBorrow says that the home may use a block that it cannot acquire.
	MayBorrow bool
}

// Obtain returns the block of t, ready for the host to take a given address from it. The host acquires
// the block if it may. If not, it borrows from the block, and creates a missing one without a home.
func (h *Home) Obtain(ctx context.Context, t Target, f Fallback) (e records.BlockEntry, err error) {
	p, cidr := t.Pool, t.CIDR
	if e, ok := h.Block(cidr); ok && h.HasAcquired(e) {
		return e, nil
	}
	leave, err := h.awaitTurn(ctx, p.Family())
	if err != nil {
		return e, err
	}
	defer leave(nil)

	e, err = h.Store.Blocks.Get(ctx, cidr)
	seen := &e
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		seen = nil
		if p.Deleting {
			return e, fmt.Errorf("%w: IP pool %s is being deleted, and gets no new block", failure.ErrNoPool, p.Name)
		}
		if !p.HasBlock(cidr) {
			return e, fmt.Errorf("%w: the blockSize of IP pool %s was changed meanwhile; repeat the call", failure.ErrContention, p.Name)
		}
	case err != nil:
		return e, fmt.Errorf("read block %s: %w", cidr, err)
	case h.HasAcquired(e):
		return e, nil
	}
	if f.CheckNotLost != nil && e.Value.Affinity.IsZero() {
		if err := f.CheckNotLost(ctx, cidr); err != nil {
			return e, err
		}
	}

	refusal := h.checkMayAcquire(t, seen)
	if refusal == nil && !f.MustBorrow {
		return h.Acquire(ctx, t, seen, h.TryAcquire)
	}

	// The host may not have the block, so it has to borrow the address.
	if !f.MayBorrow {
		return e, refusal
	}
	if seen == nil {
		if e, err = h.createWithoutHome(ctx, p, cidr); err != nil {
			return e, err
		}
	}
	return e, h.CheckMayBorrow(ctx, p, e)
}

// unavailableBlockError returns why the host cannot have a block that exists.
func (h *Home) unavailableBlockError(p pool.Pool, e records.BlockEntry) error {
	if err := e.Value.CanAllocate(); err != nil {
		return err
	}
	if h.IsLimitedToSubnetIn(p) {
		return subnetError{fmt.Sprintf("another node uses the subnet %s", e.Key), p.Name}
	}
	return fmt.Errorf("%w: block %s belongs to %q (set strictAffinity to false, or use an address of a block of %s)",
		failure.ErrStrictAffinity, e.Key, e.Value.Affinity, h.Name())
}

// subnetError refuses an address outside the node's subnet. It is an ErrStrictAffinity that does not name that setting.
type subnetError struct{ cause, pool string }

func (e subnetError) Error() string { return e.For(problem.Agent) }

func (e subnetError) For(p problem.Program) string {
	return fmt.Sprintf(`%s, and IP pool %s gives each node only one (nodeSubnets); request an address of the node's subnet, which "%s show blocks" lists`, e.cause, e.pool, p)
}

func (subnetError) Unwrap() error { return failure.ErrStrictAffinity }

// checkMayAcquire returns why the host may not acquire the block of t. seen is the block, or nil if it does
// not exist.
func (h *Home) checkMayAcquire(t Target, seen *records.BlockEntry) error {
	if seen != nil {
		if _, ok := h.TryAcquire(seen.Value); !ok {
			return h.unavailableBlockError(t.Pool, *seen)
		}
	}
	if h.HasSubnetIn(t.Pool, t.CIDR) {
		return subnetError{fmt.Sprintf("node %s has another subnet than %s", h.Name(), t.CIDR), t.Pool.Name}
	}
	if !h.View.Config.AutoAllocateBlocks {
		return fmt.Errorf("%w: autoAllocateBlocks is false and node %s has no affinity for the address's block",
			failure.ErrStrictAffinity, h.Name())
	}
	if limit, used := h.BlockLimit(), h.CountBlocks(t.Counted, t.CIDR); used >= limit {
		return fmt.Errorf("%w: node %s has %d of %d blocks in the pools of the request, and the address is in another (raise maxBlocksPerHost, or set strictAffinity to false)",
			failure.ErrBlockLimit, h.Name(), used, limit)
	}
	return nil
}

// createWithoutHome creates an empty block without a home, for a host that may use an address of the block
// but may not acquire it. If the pool closes during the creation, the collector deletes the block.
func (h *Home) createWithoutHome(ctx context.Context, p pool.Pool, cidr netip.Prefix) (records.BlockEntry, error) {
	if err := h.checkPoolAllowsBlock(ctx, p, cidr); err != nil {
		return records.BlockEntry{}, err
	}
	if _, err := h.ListAllAffinities(ctx); err != nil {
		return records.BlockEntry{}, err
	}
	lastSeq := h.highestSeq(cidr)
	return commit.CreateOrUpdate(ctx, h.Store.Backoff, h.Store.Blocks, cidr, nil,
		func() (block.Block, error) {
			b, err := h.newBlock(cidr, block.Affinity{}, lastSeq)
			lastSeq = b.Seq
			return h.View.WithLabels(b, p), err
		},
		func(e records.BlockEntry) (block.Block, bool, error) {
			lastSeq = max(lastSeq, e.Value.Seq)
			return e.Value, false, nil
		})
}

// CheckMayBorrow returns ErrPoolClosed if p has changed, so that the block e may no longer belong to it. It
// reads the pool from the store, unless e has a confirmed affinity: the block's home has then made the same
// check. A virtual home's check does not count for a node, because it goes on in a pool that has lost its ranges for pods.
func (h *Home) CheckMayBorrow(ctx context.Context, p pool.Pool, e records.BlockEntry) error {
	if h.Store.HasCache {
		_, _ = h.ListAllAffinities(ctx) // without them the pool is read
	}
	isSameCheck := h.IsVirtual() || e.Value.Affinity.Type != block.VirtualAffinity
	if isSameCheck && slices.ContainsFunc(h.all, func(a records.AffinityEntry) bool { return isConfirmedFor(a, e) }) {
		return nil
	}
	return h.checkPoolUnchanged(ctx, p, e.Key)
}
