// SPDX-License-Identifier: Apache-2.0

package home

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/commit"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// Target is a block that a home wants.
type Target struct {
	Pool pool.Pool
	CIDR netip.Prefix
	// Counted are the pools whose blocks count for the home's block limit. Without any there is no limit.
	Counted []pool.Pool
	// YieldsToRival says that the home gives up if its cache shows that another has begun to acquire the block first.
	YieldsToRival bool
}

// Acquire makes the host the home of the block of t.
//
// The pool, the affinity and the block are three objects, and a write changes only one of them. The danger
// is that an operator replaces the pool by one with another block size while a host creates a block of the
// old size. Two blocks would then contain the same address (INV-1). A pool is not replaced while it has an
// affinity or a block, so the host works in this order (INV-6):
//
//  1. It writes a pending affinity for the block.
//  2. It reads the pool from the store, and checks that it is unchanged. From now on the affinity keeps
//     the pool from being replaced.
//  3. It creates the block, or takes an existing one over. This write allocates nothing for the request.
//  4. It confirms the affinity, if that is still the object of step 1. If not, somebody has released it,
//     the pool may have been replaced in the gap, and the host starts again.
//
// Addresses are taken only afterwards. So a crash leaves at most a pending affinity and an unused block,
// which the host's next search or the collector deals with. For the same reason a creation whose reply was
// lost needs no fence: whenever the block appears, it is empty.
//
// seen is the block as the caller read it, or nil. Acquire returns ErrOtherHome if somebody else has
// the block, ErrPoolClosed if the pool has changed, and ErrLimitReached if the host has too many blocks. In
// these cases the host keeps neither the block nor the affinity.
func (h *Home) Acquire(ctx context.Context, t Target, seen *records.BlockEntry, acquire TakeOver) (records.BlockEntry, error) {
	e, err := h.runAcquisitionSteps(ctx, t, seen, acquire)
	if err != nil && h.willContinue(ctx) {
		h.unfinished = func(ctx context.Context) error { return h.finishAcquisition(ctx, t, acquire) }
	}
	return e, err
}

// HandOver ends the use of h. If the end of the call has cut an acquisition short, the process completes it.
func (h *Home) HandOver() {
	if h.unfinished != nil {
		h.Continue(h.unfinished)
	}
}

// willContinue reports whether the request has timed out or was cancelled, and the agent will finish
// acquiring the block in the background (see HandOver). Acquiring a block takes several calls to the
// store. If the store is slow and each request started from the beginning, all would run out of time.
func (h *Home) willContinue(ctx context.Context) bool {
	return ctx.Err() != nil && h.Continue != nil
}

// finishAcquisition goes on acquiring the block after the request that began it has ended. It takes no
// address. It is no error if the host turns out not to get the block.
func (h *Home) finishAcquisition(ctx context.Context, t Target, acquire TakeOver) error {
	leave, err := h.awaitTurn(ctx, t.Pool.Family())
	if err != nil {
		return err
	}
	defer leave(nil)
	if err := h.Reread(ctx, records.FromCache, records.FromCache); err != nil {
		return err
	}
	if e, ok := h.Block(t.CIDR); ok && h.HasAcquired(e) { // a later request had the turn first
		return nil
	}
	_, err = h.runAcquisitionSteps(ctx, t, nil, acquire)
	switch {
	case err == nil, errors.Is(err, ErrOtherHome), errors.Is(err, ErrPoolClosed), errors.Is(err, ErrLimitReached):
		return nil
	default:
		return fmt.Errorf("claim block %s: %w", t.CIDR, err)
	}
}

// withdrawFailed deletes the affinity of a failed acquisition, unless the agent will finish it.
func (h *Home) withdrawFailed(ctx context.Context, cidr netip.Prefix) {
	if !h.willContinue(ctx) {
		h.withdrawAffinity(ctx, cidr, noBlockSeq)
	}
}

// runAcquisitionSteps does the four steps of Acquire, and repeats them if somebody releases the pending
// affinity before it is confirmed. It skips the writes that an earlier attempt has made.
func (h *Home) runAcquisitionSteps(ctx context.Context, t Target, seen *records.BlockEntry, acquire TakeOver) (records.BlockEntry, error) {
	p, cidr := t.Pool, t.CIDR
	for round := range records.MaxRounds {
		if seen != nil && seen.Value.Affinity == h.Key {
			seen = nil // A release may have begun, so read the block again once the affinity exists.
		}
		if err := h.ensurePendingAffinity(ctx, p.Name, cidr); err != nil {
			return records.BlockEntry{}, err
		}
		if t.YieldsToRival && round == 0 && h.hasEarlierRival(ctx, t) {
			h.withdrawFailed(ctx, cidr)
			return records.BlockEntry{}, ErrOtherHome
		}
		if err := h.checkBlockLimit(ctx, t); err != nil {
			h.withdrawFailed(ctx, cidr)
			return records.BlockEntry{}, err
		}
		if err := h.checkPoolAllowsBlock(ctx, p, cidr); err != nil {
			if round > 0 { // an earlier round may have made the host the block's home
				h.giveUpBlock(ctx, cidr, EvenIfInUse)
			}
			h.withdrawFailed(ctx, cidr)
			return records.BlockEntry{}, err
		}
		e, err := h.createOrTakeOver(ctx, p, cidr, seen, acquire)
		switch {
		case errors.Is(err, failure.ErrUnknownOutcome):
			return e, err // the affinity stays pending for a block that may exist
		case errors.Is(err, ErrOtherHome):
			h.withdrawAffinity(ctx, cidr, e.Value.Seq)
			return e, err
		case err != nil:
			h.withdrawFailed(ctx, cidr)
			return e, err
		}
		if err = h.confirmAffinity(ctx, e, p.Name); !errors.Is(err, errAffinityChanged) {
			return e, err
		}
		seen = nil // The affinity was released meanwhile, so start again and read the block.
	}
	return records.BlockEntry{}, fmt.Errorf("its affinity keeps being released: %w", failure.ErrContention)
}

// checkPoolAllowsBlock returns an error if p has changed in the store, or if the block cidr would overlap
// another pool or block. It is step 2 of Acquire.
func (h *Home) checkPoolAllowsBlock(ctx context.Context, p pool.Pool, cidr netip.Prefix) error {
	if err := h.checkPoolUnchanged(ctx, p, cidr); err != nil {
		return err
	}
	return h.checkNoOverlap(ctx, p, cidr)
}

// createOrTakeOver is step 3 of Acquire. It creates the block cidr, empty and with the host as its
// home. If the block exists, the host takes it over if acquire allows that. If not, createOrTakeOver
// returns the block as it is, and ErrOtherHome.
func (h *Home) createOrTakeOver(ctx context.Context, p pool.Pool, cidr netip.Prefix, seen *records.BlockEntry, acquire TakeOver) (records.BlockEntry, error) {
	// An affinity with a higher sequence than the block counts as that of a later block, so the block must
	// reach affinitySeq. A new block also starts above every block that an earlier attempt saw or planned.
	affinitySeq, err := h.readHighestSeq(ctx, p, cidr)
	if err != nil {
		return records.BlockEntry{}, err
	}
	lastSeq := affinitySeq
	e, err := commit.CreateOrUpdate(ctx, h.Store.Backoff, h.Store.Blocks, cidr, seen,
		func() (block.Block, error) {
			b, err := h.newBlock(cidr, h.Key, lastSeq)
			lastSeq = b.Seq
			return h.prepareForWrite(b, p), err
		},
		func(e records.BlockEntry) (block.Block, bool, error) {
			lastSeq = max(lastSeq, e.Value.Seq)
			b := h.Collect(e.Value)
			b.Seq = max(b.Seq, affinitySeq)
			namesHost := b.Affinity == h.Key
			switch {
			case namesHost && e.Value.Seq >= affinitySeq:
				return e.Value, false, nil
			case b.CanAllocate() != nil:
				return e.Value, false, ErrOtherHome
			case namesHost: // only the sequence has to rise
				return h.prepareForWrite(b.Fence(h.Store.Clock.Now()), p), true, nil
			}
			b, ok := acquire(b)
			if !ok {
				return e.Value, false, ErrOtherHome
			}
			return h.prepareForWrite(b, p), true, nil
		})
	if err == nil {
		h.RememberBlock(e)
	}
	return e, err
}

// newBlock returns an empty block whose sequence is above seq (INV-15).
func (c Homes) newBlock(cidr netip.Prefix, home block.Affinity, seq uint64) (block.Block, error) {
	b, err := block.New(cidr, home, seq, c.Store.Clock.Now())
	if err != nil {
		return b, err
	}
	return b.Fence(c.Store.Clock.Now()), nil
}

// prepareForWrite returns b with its labels updated. If b is the host's block, it first allocates the
// addresses that the host reserves for itself in each block (Windows).
func (h *Home) prepareForWrite(b block.Block, p pool.Pool) block.Block {
	b, _ = h.Reserve(b)
	return h.View.WithLabels(b, p)
}

// readHighestSeq returns the highest block sequence among the affinities for the block cidr of p. A virtual
// home that has not searched for a block reads just the affinities of p, because those of the pods' pools
// are far more numerous. The part of a split pool is an exception: its affinities may still name the whole.
func (h *Home) readHighestSeq(ctx context.Context, p pool.Pool, cidr netip.Prefix) (uint64, error) {
	needsOnlyPool := h.IsVirtual() && h.all == nil && records.IsActive(p) && p.Succeeds == ""
	if !needsOnlyPool {
		_, err := h.ListAllAffinities(ctx)
		return h.highestSeq(cidr), err
	}
	ofPool, err := h.Store.Affinities.List(ctx, datastore.Query{Pool: p.Name, MayBeStale: true})
	if err != nil {
		return 0, fmt.Errorf("list affinities of IP pool %s: %w", p.Name, err)
	}
	seq := h.highestSeq(cidr)
	for _, e := range ofPool {
		if e.Key.CIDR == cidr {
			seq = max(seq, e.Value.BlockSeq)
		}
	}
	return seq, nil
}

// highestSeq returns the highest block sequence among the affinities for cidr that the request has read.
func (h *Home) highestSeq(cidr netip.Prefix) uint64 {
	var seq uint64
	for _, list := range [][]records.AffinityEntry{h.all, h.Affinities} {
		for _, e := range list {
			if e.Key.CIDR == cidr {
				seq = max(seq, e.Value.BlockSeq)
			}
		}
	}
	return seq
}

// checkPoolUnchanged reads the pool from the store, and returns ErrPoolClosed if it has changed since the
// request read it, is being deleted, or is about to be narrowed so that it loses the block cidr.
func (h *Home) checkPoolUnchanged(ctx context.Context, p pool.Pool, cidr netip.Prefix) error {
	e, err := h.Store.Pools.Get(ctx, p.Name)
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		return ErrPoolClosed
	case err != nil:
		return fmt.Errorf("read IP pool %s: %w", p.Name, err)
	case e.Value.UID != p.UID || e.Value.Generation != p.Generation || e.Value.Deleting || e.Value.Status != p.Status:
		return ErrPoolClosed
	case !e.Value.AcceptsBlock(cidr):
		return ErrPoolClosed
	}
	return nil
}
