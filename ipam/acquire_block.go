// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// acquireFunc reports whether the host may have a block as it is now. If so, it returns the block with the
// host as its home. It writes nothing.
type acquireFunc func(block.Block) (next block.Block, ok bool)

// acquireBlock makes the host the home of the block cidr.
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
// seen is the block as the caller read it, or nil. acquireBlock returns errOtherHome if somebody else has
// the block, errPoolClosed if the pool has changed, and errLimitReached if the host has too many blocks. In
// these cases the host keeps neither the block nor the affinity.
func (s *search) acquireBlock(ctx context.Context, p pool.Pool, cidr netip.Prefix, seen *blockEntry, acquire acquireFunc) (blockEntry, error) {
	e, err := s.runAcquisitionSteps(ctx, p, cidr, seen, acquire)
	if err != nil && s.willContinue(ctx) {
		s.unfinished = func(ctx context.Context) error { return s.finishAcquisition(ctx, p, cidr, acquire) }
	}
	return e, err
}

// willContinue reports whether the request has timed out or was cancelled, and the agent will finish
// acquiring the block in the background (see Warm.Continue). Acquiring a block takes several calls to the
// store. If the store is slow and each request started from the beginning, all would run out of time.
func (s *search) willContinue(ctx context.Context) bool {
	return ctx.Err() != nil && s.client.continueAcquisition != nil
}

// finishAcquisition goes on acquiring the block after the request that began it has ended. It takes no
// address. It is no error if the host turns out not to get the block.
func (s *search) finishAcquisition(ctx context.Context, p pool.Pool, cidr netip.Prefix, acquire acquireFunc) error {
	leave, err := s.awaitTurn(ctx)
	if err != nil {
		return err
	}
	defer leave(nil)
	if err := s.rereadHost(ctx, useCache); err != nil {
		return err
	}
	if e, ok := s.host.block(cidr); ok && s.host.hasAcquired(e) { // a later request had the turn first
		return nil
	}
	_, err = s.runAcquisitionSteps(ctx, p, cidr, nil, acquire)
	switch {
	case err == nil, errors.Is(err, errOtherHome), errors.Is(err, errPoolClosed), errors.Is(err, errLimitReached):
		return nil
	default:
		return fmt.Errorf("claim block %s: %w", cidr, err)
	}
}

// withdrawFailed deletes the affinity of a failed acquisition, unless the agent will finish it.
func (s *search) withdrawFailed(ctx context.Context, cidr netip.Prefix) {
	if !s.willContinue(ctx) {
		s.withdrawAffinity(ctx, cidr, noBlockSeq)
	}
}

// runAcquisitionSteps does the four steps of acquireBlock, and repeats them if somebody releases the pending
// affinity before it is confirmed. It skips the writes that an earlier attempt has made.
func (s *search) runAcquisitionSteps(ctx context.Context, p pool.Pool, cidr netip.Prefix, seen *blockEntry, acquire acquireFunc) (blockEntry, error) {
	for round := range maxRounds {
		if seen != nil && seen.Value.Affinity == s.host.home {
			seen = nil // A release may have begun, so read the block again once the affinity exists.
		}
		if err := s.ensurePendingAffinity(ctx, p.Name, cidr); err != nil {
			return blockEntry{}, err
		}
		if err := s.checkBlockLimit(ctx, cidr); err != nil {
			s.withdrawFailed(ctx, cidr)
			return blockEntry{}, err
		}
		if err := s.checkPoolAllowsBlock(ctx, p, cidr); err != nil {
			if round > 0 { // an earlier round may have made the host the block's home
				s.giveUpBlock(ctx, cidr, evenIfInUse)
			}
			s.withdrawFailed(ctx, cidr)
			return blockEntry{}, err
		}
		e, err := s.createOrTakeOver(ctx, p, cidr, seen, acquire)
		switch {
		case errors.Is(err, ErrUnknownOutcome):
			return e, err // the affinity stays pending for a block that may exist
		case errors.Is(err, errOtherHome):
			s.withdrawAffinity(ctx, cidr, e.Value.Seq)
			return e, err
		case err != nil:
			s.withdrawFailed(ctx, cidr)
			return e, err
		}
		if err = s.confirmAffinity(ctx, e, p.Name); !errors.Is(err, errAffinityChanged) {
			return e, err
		}
		seen = nil // The affinity was released meanwhile, so start again and read the block.
	}
	return blockEntry{}, fmt.Errorf("its affinity keeps being released: %w", ErrContention)
}

// checkPoolAllowsBlock returns an error if p has changed in the store, or if the block cidr would overlap
// another pool or block. It is step 2 of acquireBlock.
func (a *assigner) checkPoolAllowsBlock(ctx context.Context, p pool.Pool, cidr netip.Prefix) error {
	if err := a.checkPoolUnchanged(ctx, p, cidr); err != nil {
		return err
	}
	return a.checkNoOverlap(ctx, p, cidr)
}

// ensurePendingAffinity makes sure that the host has an affinity for the block cidr (step 1 of
// acquireBlock). It writes a pending one if the affinity is missing, being deleted or abandoned. An affinity
// that the request has read already is not read again, because confirmAffinity notices if it is gone.
func (a *assigner) ensurePendingAffinity(ctx context.Context, poolName string, cidr netip.Prefix) error {
	if e, ok := a.host.affinity(cidr); ok && e.Value.State != datastore.PendingDeletion && !a.client.isAbandoned(e.Value) {
		return nil
	}
	pending := datastore.Affinity{State: datastore.Pending, Pool: poolName, PendingSince: a.client.clock.Now().UTC().Round(0)}
	e, err := createOrUpdate(ctx, a.client.backoff, a.client.store.Affinities, a.host.affinityKey(cidr), nil, constantValue(pending),
		func(e affinityEntry) (datastore.Affinity, bool, error) {
			next := pending
			next.BlockSeq = e.Value.BlockSeq
			mustRenew := e.Value.State == datastore.PendingDeletion || a.client.isAbandoned(e.Value)
			return next, mustRenew, nil
		})
	if err != nil {
		return fmt.Errorf("affinity of %s: %w", cidr, err)
	}
	a.host.rememberAffinity(e)
	return nil
}

// createOrTakeOver is step 3 of acquireBlock. It creates the block cidr, empty and with the host as its
// home. If the block exists, the host takes it over if acquire allows that. If not, createOrTakeOver
// returns the block as it is, and errOtherHome.
func (s *search) createOrTakeOver(ctx context.Context, p pool.Pool, cidr netip.Prefix, seen *blockEntry, acquire acquireFunc) (blockEntry, error) {
	// An affinity with a higher sequence than the block counts as that of a later block, so the block must
	// reach affinitySeq. A new block also starts above every block that an earlier attempt saw or planned.
	affinitySeq, err := s.readHighestSeq(ctx, p, cidr)
	if err != nil {
		return blockEntry{}, err
	}
	lastSeq := affinitySeq
	e, err := createOrUpdate(ctx, s.client.backoff, s.client.store.Blocks, cidr, seen,
		func() (block.Block, error) {
			b, err := s.client.newBlock(cidr, s.host.home, lastSeq)
			lastSeq = b.Seq
			return s.prepareForWrite(b, p), err
		},
		func(e blockEntry) (block.Block, bool, error) {
			lastSeq = max(lastSeq, e.Value.Seq)
			b, _ := e.Value.Collect(s.client.clock.Now(), s.view.config.IPCooldown)
			b.Seq = max(b.Seq, affinitySeq)
			namesHost := b.Affinity == s.host.home
			switch {
			case namesHost && e.Value.Seq >= affinitySeq:
				return e.Value, false, nil
			case b.CanAllocate() != nil:
				return e.Value, false, errOtherHome
			case namesHost: // only the sequence has to rise
				return s.prepareForWrite(b.Fence(s.client.clock.Now()), p), true, nil
			}
			b, ok := acquire(b)
			if !ok {
				return e.Value, false, errOtherHome
			}
			return s.prepareForWrite(b, p), true, nil
		})
	if err == nil {
		s.host.rememberBlock(e)
	}
	return e, err
}

// newBlock returns an empty block whose sequence is above seq (INV-15).
func (c *Client) newBlock(cidr netip.Prefix, home block.Affinity, seq uint64) (block.Block, error) {
	b, err := block.New(cidr, home, seq, c.clock.Now())
	if err != nil {
		return b, err
	}
	return b.Fence(c.clock.Now()), nil
}

// prepareForWrite returns b with its labels updated. If b is the host's block, it first allocates the
// addresses that the host reserves for itself in each block (Windows).
func (s *search) prepareForWrite(b block.Block, p pool.Pool) block.Block {
	if b.Affinity == s.host.home {
		b, _ = s.client.reserveHostOrdinals(b, s.req.hostReservedOf(s.want.family), s.host.name())
	}
	return s.view.withLabels(b, p)
}

// readHighestSeq returns the highest block sequence among the affinities for the block cidr of p. A virtual
// home that only records given addresses reads just the affinities of p, because those of the pods' pools
// are far more numerous. The part of a split pool is an exception: its affinities may still name the whole.
func (a *assigner) readHighestSeq(ctx context.Context, p pool.Pool, cidr netip.Prefix) (uint64, error) {
	needsOnlyPool := a.isVirtual() && a.req.inUse && isAdmitted(p) && p.Succeeds == ""
	if !needsOnlyPool {
		err := a.listAffinities(ctx)
		return a.highestSeq(cidr), err
	}
	ofPool, err := a.client.store.Affinities.List(ctx, datastore.Query{Pool: p.Name, MayBeStale: true})
	if err != nil {
		return 0, fmt.Errorf("list affinities of IP pool %s: %w", p.Name, err)
	}
	seq := a.highestSeq(cidr)
	for _, e := range ofPool {
		if e.Key.CIDR == cidr {
			seq = max(seq, e.Value.BlockSeq)
		}
	}
	return seq, nil
}

// highestSeq returns the highest block sequence among the affinities for cidr that the request has read.
func (a *assigner) highestSeq(cidr netip.Prefix) uint64 {
	var seq uint64
	for _, list := range [][]affinityEntry{a.allAffinities, a.host.affinities} {
		for _, e := range list {
			if e.Key.CIDR == cidr {
				seq = max(seq, e.Value.BlockSeq)
			}
		}
	}
	return seq
}

// checkPoolUnchanged reads the pool from the store, and returns errPoolClosed if it has changed since the
// request read it, is being deleted, or is about to be narrowed so that it loses the block cidr.
func (a *assigner) checkPoolUnchanged(ctx context.Context, p pool.Pool, cidr netip.Prefix) error {
	e, err := a.client.store.Pools.Get(ctx, p.Name)
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		return errPoolClosed
	case err != nil:
		return fmt.Errorf("read IP pool %s: %w", p.Name, err)
	case e.Value.UID != p.UID || e.Value.Generation != p.Generation || e.Value.Deleting || e.Value.Status != p.Status:
		return errPoolClosed
	case !e.Value.AcceptsBlock(cidr):
		return errPoolClosed
	}
	return nil
}

// confirmAffinity changes the host's affinity for the block b from pending to confirmed (step 4 of
// acquireBlock). Only a confirmed affinity counts for routes and for taking addresses (INV-6). It returns
// errAffinityChanged if the pending affinity was released or replaced meanwhile.
func (a *assigner) confirmAffinity(ctx context.Context, b blockEntry, poolName string) error {
	pending, ok := a.host.affinity(b.Key)
	if !ok {
		return errAffinityChanged
	}
	e, err := compareAndSwap(ctx, a.client.backoff, a.client.store.Affinities, pending.Key, &pending,
		func(e affinityEntry) (datastore.Affinity, bool, error) {
			switch {
			case e.UID != pending.UID, e.Value.State == datastore.PendingDeletion:
				return e.Value, false, errAffinityChanged
			case e.Value.State == datastore.Confirmed && e.Value.BlockSeq >= b.Value.Seq:
				return e.Value, false, nil
			}
			return datastore.Affinity{State: datastore.Confirmed, Pool: poolName, BlockSeq: b.Value.Seq}, true, nil
		})
	switch {
	case errors.Is(err, errAffinityChanged), errors.Is(err, datastore.ErrNotFound):
		a.host.forgetAffinity(b.Key)
		return errAffinityChanged
	case err != nil:
		return fmt.Errorf("confirm affinity of %s: %w", b.Key, err)
	}
	a.host.rememberAffinity(e)
	return nil
}

// noBlockSeq is the seq for withdrawAffinity if the block was not seen.
const noBlockSeq = 0

// withdrawAffinity deletes the host's affinity for a block that the host does not have. seq is the sequence
// at which the block was seen. A confirmed affinity with a higher sequence stays, because another request
// of the host has acquired the block since.
func (a *assigner) withdrawAffinity(ctx context.Context, cidr netip.Prefix, seq uint64) {
	e, ok := a.host.affinity(cidr)
	isAcquiredSince := e.Value.State == datastore.Confirmed && e.Value.BlockSeq > seq
	if !ok || isAcquiredSince {
		return
	}
	a.host.forgetAffinity(cidr)
	ctx, cancel := a.client.cleanupContext(ctx)
	defer cancel()
	if err := a.client.store.Affinities.Delete(ctx, e); err != nil && !isLostRace(err) {
		a.client.log.WarnContext(ctx, "an unused block affinity could not be deleted; the collector will delete it", "block", cidr, "node", a.host.name(), "err", err)
	}
}

// giveUpBlock releases the host's affinity for a block that it has acquired and cannot use. A failure is
// only logged. A node may not delete blocks, so an empty one is left to the collector.
func (a *assigner) giveUpBlock(ctx context.Context, cidr netip.Prefix, mustBeEmpty bool) {
	a.host.forgetBlock(cidr)
	ctx, cancel := a.client.cleanupContext(ctx)
	defer cancel()
	if _, err := a.client.releaseOneAffinity(ctx, a.view, a.host.affinityKey(cidr), mustBeEmpty); err != nil && !errors.Is(err, ErrBlockNotEmpty) {
		a.client.log.WarnContext(ctx, "an unusable block could not be released; the collector will release it", "block", cidr, "node", a.host.name(), "err", err)
	}
}

// cleanupContext returns a context for cleaning up after a request. It has a deadline of its own, because
// the request's context may have ended (case R8).
func (c *Client) cleanupContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), c.cleanupTimeout)
}

// pendingLifetime is the age at which a pending affinity counts as abandoned. It is longer than an ADD,
// which has 90 s and another 10 s to clean up.
const pendingLifetime = 2 * time.Minute

// isAbandoned reports whether the affinity has been pending for so long that the request which wrote it must
// have ended. If that request does still run, it will find its affinity changed and start again.
func (c *Client) isAbandoned(affinity datastore.Affinity) bool {
	now := c.clock.Now()
	isTooOld := affinity.PendingSince.Before(now.Add(-pendingLifetime))
	isFromWrongClock := affinity.PendingSince.After(now.Add(pendingLifetime))
	return affinity.State == datastore.Pending && (isTooOld || isFromWrongClock)
}
