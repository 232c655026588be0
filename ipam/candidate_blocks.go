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

// takeFromNewBlocks acquires new blocks and takes addresses from them, until the request is served, the host
// reaches its block limit, or no block is left. It first tries the blocks that the host has an affinity for
// and does not have yet; an interrupted request leaves such affinities.
func (s *search) takeFromNewBlocks(ctx context.Context) error {
	for _, affinity := range slices.Clone(s.host.affinities) {
		_, exists := s.host.block(affinity.Key.CIDR)
		p, isSelected := s.selectedPool(affinity.Key.CIDR)
		if s.need == 0 || exists || !isSelected || !p.AcceptsBlock(affinity.Key.CIDR) {
			continue
		}
		if err := s.acquireAndTake(ctx, p, affinity.Key.CIDR, nil, s.tryAcquire); err != nil {
			return err
		}
	}
	for s.need > 0 && s.view.config.AutoAllocateBlocks {
		limit, used := s.blockQuota(netip.Prefix{})
		if used >= limit {
			s.reachedLimit = limit
			return nil
		}
		if s.occupied == nil {
			if err := s.listOccupied(ctx); err != nil {
				return err
			}
		}
		p, cidr, isSelected := s.nextCandidate(s.unavailableBlocks())
		if !isSelected {
			return nil
		}
		s.tried = append(s.tried, cidr)
		if err := s.acquireAndTake(ctx, p, cidr, nil, s.tryAcquire); err != nil {
			return err
		}
	}
	return nil
}

// acquireAndTake acquires a block and takes from it. It is no error if the host does not get the block,
// because the caller tries the next one.
func (s *search) acquireAndTake(ctx context.Context, p pool.Pool, cidr netip.Prefix, seen *blockEntry, acquire acquireFunc) error {
	if s.closedPools[p.Name] {
		return nil
	}
	err := s.checkBlockNotLost(ctx, cidr)
	if errors.Is(err, errBlockLost) {
		s.lostBlock = fmt.Sprintf("block %s of pool %s", cidr, p.Name)
		return nil
	}
	if err != nil {
		return err
	}
	e, err := s.acquireBlock(ctx, p, cidr, seen, acquire)
	switch {
	case errors.Is(err, errPoolClosed):
		s.closedPools[p.Name] = true
		return nil
	case errors.Is(err, errOtherHome), errors.Is(err, errLimitReached):
		return nil
	case err != nil:
		return fmt.Errorf("claim block %s: %w", cidr, err)
	}
	s.justAcquired = true
	return s.takeFromBlock(ctx, p, e, s.isOwnBlock)
}

// tryAcquire is the usual acquireFunc. The host may have a block that names it already, or that has no
// home. With strictAffinity no other node may use the block.
func (s *search) tryAcquire(b block.Block) (block.Block, bool) {
	if !b.Affinity.IsZero() {
		return b, b.Affinity == s.host.home
	}
	if s.view.config.StrictAffinity && !s.isUsedOnlyByHost(b) {
		return b, false
	}
	b = b.WithAffinity(s.host.home, s.client.clock.Now())
	return b, s.canReserve(b)
}

// isUsedOnlyByHost reports whether no other node has the affinity of b or an address in it.
func (a *assigner) isUsedOnlyByHost(b block.Block) bool {
	for _, n := range b.Nodes() {
		if n != a.host.name() {
			return false
		}
	}
	return true
}

// listAffinities reads the affinities of all hosts, once for a request.
func (a *assigner) listAffinities(ctx context.Context) error {
	if a.hasAllAffinities {
		return nil
	}
	all, err := a.client.store.Affinities.List(ctx, datastore.Query{MayBeStale: true})
	if err != nil {
		return fmt.Errorf("list affinities: %w", err)
	}
	a.allAffinities, a.hasAllAffinities = all, true
	return nil
}

// listOccupied sets s.occupied to the blocks for which any host has an affinity, in any state. That only
// saves attempts that would fail; the compare-and-swap on a block decides who gets it.
func (s *search) listOccupied(ctx context.Context) error {
	if err := s.listAffinities(ctx); err != nil {
		return err
	}
	s.occupied = make([]netip.Prefix, 0, len(s.allAffinities))
	for _, e := range s.allAffinities {
		s.occupied = append(s.occupied, e.Key.CIDR)
	}
	return nil
}

// unavailableBlocks returns the blocks that are not worth trying to acquire.
func (s *search) unavailableBlocks() []netip.Prefix {
	taken := slices.Concat(s.occupied, s.tried)
	for _, e := range s.host.affinities {
		taken = append(taken, e.Key.CIDR)
	}
	for _, e := range s.host.blocks {
		taken = append(taken, e.Key)
	}
	return taken
}

// nextCandidate returns the next block to try, in the host's own order of the pools' blocks, and skips
// those in taken.
func (s *search) nextCandidate(taken []netip.Prefix) (pool.Pool, netip.Prefix, bool) {
	for _, p := range s.sel.InOrderOf(s.want.pools) {
		if s.closedPools[p.Name] {
			continue
		}
		for cidr := range pool.Walk(p, s.host.name(), slices.Concat(taken, p.Closing()), s.excludedIn(p)) {
			if s.hasRoomInNewBlock(p, cidr) {
				return p, cidr, true
			}
		}
	}
	return pool.Pool{}, netip.Prefix{}, false
}

// blockQuota returns the host's block limit, and the number of blocks in the selected pools that it has or
// is acquiring. The block except is not counted.
func (s *search) blockQuota(except netip.Prefix) (limit, used int) {
	held := make(map[netip.Prefix]bool)
	for _, e := range s.host.blocks {
		if _, ok := s.selectedPool(e.Key); ok && e.Value.Affinity == s.host.home {
			held[e.Key] = true
		}
	}
	for _, e := range s.host.affinities {
		if _, ok := s.selectedPool(e.Key.CIDR); ok {
			held[e.Key.CIDR] = true
		}
	}
	delete(held, except)
	return s.blockLimit(), len(held)
}

// canAcquireAnother reports whether the configuration lets the host acquire one more block in the selected
// pools.
func (s *search) canAcquireAnother() bool {
	limit, used := s.blockQuota(netip.Prefix{})
	return s.view.config.AutoAllocateBlocks && used < limit
}

// checkBlockLimit returns errLimitReached if the block cidr would exceed the host's limit, because
// concurrent requests of the host have acquired other blocks. Each request calls it after writing its
// pending affinity, so of two requests at least one sees the other. It reads the store only if cidr would
// reach or exceed the limit.
func (s *search) checkBlockLimit(ctx context.Context, cidr netip.Prefix) error {
	limit, used := s.blockQuota(cidr)
	hasNoLimit := len(s.sel.Pools) == 0 // as in ClaimAffinity, which selects no pool
	if hasNoLimit || used+1 < limit {
		return nil
	}
	mine, err := s.client.store.Affinities.List(ctx, datastore.Query{Owner: s.host.home})
	if err != nil {
		return fmt.Errorf("list affinities of %s: %w", s.host, err)
	}
	otherBlocks := 0
	for _, e := range mine {
		s.host.rememberAffinity(e)
		if _, ok := s.selectedPool(e.Key.CIDR); ok && e.Key.CIDR != cidr {
			otherBlocks++
		}
	}
	if otherBlocks >= limit {
		s.reachedLimit = limit
		s.stale = true
		return errLimitReached
	}
	return nil
}
