// SPDX-License-Identifier: Apache-2.0

package search

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// takeFromNewBlocks acquires new blocks and takes addresses from them, until the request is served, the host
// reaches its block limit, or no block is left. It first tries the blocks that the host has an affinity for
// and does not have yet; an interrupted request leaves such affinities.
func (s *search) takeFromNewBlocks(ctx context.Context) error {
	for _, affinity := range slices.Clone(s.home.Affinities) {
		_, exists := s.home.Block(affinity.Key.CIDR)
		p, isSelected := s.selectedPool(affinity.Key.CIDR)
		if s.need == 0 || exists || !isSelected || !p.AcceptsBlock(affinity.Key.CIDR) {
			continue
		}
		if err := s.acquireAndTake(ctx, home.Target{Pool: p, CIDR: affinity.Key.CIDR}, nil, s.home.TryAcquire); err != nil {
			return err
		}
	}
	for s.need > 0 && s.home.View.Config.AutoAllocateBlocks {
		if s.isAtLimit(netip.Prefix{}) {
			s.reachedLimit = s.home.BlockLimit()
			return nil
		}
		if s.occupied == nil || s.heedsRivals() {
			if err := s.listOccupied(ctx); err != nil {
				return err
			}
		}
		p, cidr, isSelected := s.nextCandidate(s.unavailableBlocks())
		if !isSelected {
			return nil
		}
		s.tried = append(s.tried, cidr)
		if err := s.acquireAndTake(ctx, home.Target{Pool: p, CIDR: cidr, YieldsToRival: s.heedsRivals()}, nil, s.home.TryAcquire); err != nil {
			return err
		}
	}
	return nil
}

// heedsRivals reports whether the search leaves a block to another host that is acquiring it. It does not in later
// rounds, because that host may be gone.
func (s *search) heedsRivals() bool { return s.home.Store.HasCache && !s.isRepeated }

// acquireAndTake acquires a block and takes from it. It is no error if the host does not get the block,
// because the caller tries the next one.
func (s *search) acquireAndTake(ctx context.Context, t home.Target, seen *records.BlockEntry, acquire home.TakeOver) error {
	p, cidr := t.Pool, t.CIDR
	t.Counted = s.sel.Pools
	if s.closedPools[p.Name] {
		return nil
	}
	if isLost, err := s.skipLostBlock(ctx, p, cidr); isLost || err != nil {
		return err
	}
	e, err := s.home.Acquire(ctx, t, seen, acquire)
	switch {
	case errors.Is(err, home.ErrPoolClosed):
		s.closedPools[p.Name] = true
		return nil
	case errors.Is(err, home.ErrLimitReached):
		s.reachedLimit, s.stale = s.home.BlockLimit(), true
		return nil
	case errors.Is(err, home.ErrOtherHome):
		s.isListed = false // an earlier list may lack the block
		return nil
	case err != nil:
		return fmt.Errorf("claim block %s: %w", cidr, err)
	}
	v := visit{pool: p, block: e, isAllowed: s.isOwnBlock}
	if s.home.Turns != nil { // the requests that wait for their turn share the first write
		v.invite = s.home.Turns.AnnounceBlock
	}
	return s.takeFromBlock(ctx, v)
}

// listOccupied sets s.occupied to the blocks for which any host has an affinity, in any state. That only
// saves attempts that would fail; the compare-and-swap on a block decides who gets it.
func (s *search) listOccupied(ctx context.Context) error {
	all, err := s.home.RefreshAllAffinities(ctx)
	if err != nil {
		return err
	}
	s.occupied = make([]netip.Prefix, 0, len(all))
	for _, e := range all {
		s.occupied = append(s.occupied, e.Key.CIDR)
	}
	return nil
}

// unavailableBlocks returns the blocks that are not worth trying to acquire.
func (s *survey) unavailableBlocks() []netip.Prefix {
	taken := slices.Concat(s.occupied, s.tried)
	for _, e := range s.home.Affinities {
		taken = append(taken, e.Key.CIDR)
	}
	for _, e := range s.home.Blocks {
		taken = append(taken, e.Key)
	}
	return taken
}

// nextCandidate returns the next block to try, in the host's own order of the pools' blocks, and skips
// those in taken.
func (s *survey) nextCandidate(taken []netip.Prefix) (pool.Pool, netip.Prefix, bool) {
	for _, p := range s.sel.InOrderOf(s.want.Pools) {
		if s.closedPools[p.Name] || s.home.HasSubnetIn(p, netip.Prefix{}) {
			continue
		}
		for cidr := range pool.Walk(p, s.home.Name(), slices.Concat(taken, p.Closing()), s.excludedIn(p)) {
			if s.hasRoomInNewBlock(p, cidr) {
				return p, cidr, true
			}
		}
	}
	return pool.Pool{}, netip.Prefix{}, false
}

// canAcquireAnother reports whether the configuration lets the host acquire one more block in the selected
// pools.
func (s *search) canAcquireAnother() bool {
	return s.home.View.Config.AutoAllocateBlocks && !s.isAtLimit(netip.Prefix{})
}

// isAtLimit reports whether the host has all the blocks that it may have in the selected pools, besides the block except.
func (s *search) isAtLimit(except netip.Prefix) bool {
	return s.home.CountBlocks(s.sel.Pools, except) >= s.home.BlockLimit()
}

// hasRoomInNewBlock reports whether the new block cidr would have an address for the request besides those
// that the host reserves for itself. pool.Select checks this for the pool as a whole, but an IPReservation
// may cover the rest of this block.
func (s *survey) hasRoomInNewBlock(p pool.Pool, cidr netip.Prefix) bool {
	reserved := s.home.ReservedOf(s.want.Family)
	if reserved.IsZero() {
		return true
	}
	b, err := block.New(cidr, s.home.Key, 0, s.home.Store.Clock.Now())
	if err != nil {
		return false
	}
	b, _ = s.home.Reserve(b)
	return s.countFree(p, b) > 0
}

const (
	fewBlocks  = 8
	maxStagger = 750 * time.Millisecond
)

// staggerFirstBlock pauses before a host acquires its first block, if only a few are left and borrowing is as good. When
// many hosts start pods at once, most of them then see that the blocks are taken, and do not race for them.
func (s *search) staggerFirstBlock(ctx context.Context) error {
	if !slices.ContainsFunc(s.sel.Pools, s.isBorrowingAsGood) || s.home.CountBlocks(s.sel.Pools, netip.Prefix{}) > 0 || !s.canAcquireAnother() {
		return nil
	}
	if err := s.listOccupied(ctx); err != nil {
		return err
	}
	if left := s.countCandidates(fewBlocks + 1); left == 0 || left > fewBlocks {
		return nil
	}
	draw := s.home.Store.Backoff.UpTo
	return s.home.Store.Backoff.Sleep(ctx, max(draw(maxStagger), draw(maxStagger))) // few hosts come early
}

// countCandidates returns the number of blocks that the host could try to acquire, up to limit.
func (s *survey) countCandidates(limit int) int {
	taken := s.unavailableBlocks()
	for n := range limit {
		_, cidr, ok := s.nextCandidate(taken)
		if !ok {
			return n
		}
		taken = append(taken, cidr)
	}
	return limit
}
