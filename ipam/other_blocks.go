// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// minTenure is how long a host keeps a block that it has acquired, even an empty one, before another host
// may take it over.
const minTenure = time.Minute

// takeFromOtherBlocks takes from existing blocks that are not the host's. It needs one list for each pool,
// and reads no block by itself (case E3).
func (s *search) takeFromOtherBlocks(ctx context.Context) error {
	s.otherBlocks = nil
	if err := s.listOtherBlocks(ctx, block.SpaceFree, block.SpaceCooling); err != nil {
		return err
	}
	return s.reclaimOrBorrow(ctx)
}

// takeFromMislabelled takes addresses from blocks whose label says that all free addresses are reserved,
// although some are not. A label is outdated in this way after a reservation or a gateway was deleted, until
// the block is relabelled.
func (s *search) takeFromMislabelled(ctx context.Context) error {
	if s.view.config.StrictAffinity && !s.canAcquireAnother() {
		return nil // the host may neither borrow from such a block nor acquire it
	}
	s.otherBlocks = nil
	if err := s.listOtherBlocks(ctx, block.SpaceReserved); err != nil {
		return err
	}
	s.otherBlocks = slices.DeleteFunc(s.otherBlocks, func(e blockEntry) bool {
		p, ok := s.selectedPool(e.Key)
		return !ok || !s.hasFreeAddr(p, e.Value)
	})
	return s.reclaimOrBorrow(ctx)
}

// reclaimOrBorrow takes from s.otherBlocks. The host first acquires those that it may take over. Then it
// borrows addresses from the others, unless strictAffinity forbids that.
func (s *search) reclaimOrBorrow(ctx context.Context) error {
	if err := s.reclaimUnused(ctx); err != nil {
		return err
	}
	if s.view.config.StrictAffinity || s.ensured != nil { // EnsureBlock wants a block of the host's own
		return nil
	}
	for i, e := range s.otherBlocks {
		if s.need == 0 {
			return nil
		}
		p, ok := s.selectedPool(e.Key)
		if !ok || !p.AcceptsBlock(e.Key) || !s.isInRanges(p, e.Key) {
			continue
		}
		if err := s.borrowFrom(ctx, p, e); err != nil {
			return err
		}
		if current, ok := s.host.block(e.Key); ok { // the error of an exhausted search reports what is left now
			s.otherBlocks[i] = current
		}
	}
	return nil
}

// isInRanges reports whether the block cidr has an address of the ranges that serve the request.
func (s *search) isInRanges(p pool.Pool, cidr netip.Prefix) bool {
	return len(p.Spec.Ranges) == 0 || !s.excludedIn(p).Covers(cidr)
}

// borrowFrom takes from a block that is not the host's.
func (s *search) borrowFrom(ctx context.Context, p pool.Pool, e blockEntry) error {
	switch err := s.checkMayBorrow(ctx, p, e); {
	case errors.Is(err, errPoolClosed):
		s.closedPools[p.Name] = true
		return nil
	case err != nil:
		return err
	}
	return s.takeFromBlock(ctx, p, e, allowAnyHome)
}

func allowAnyHome(block.Block) bool { return true }

// checkMayBorrow returns errPoolClosed if p has changed, so that the block e may no longer belong to it. It
// reads the pool from the store, unless e has a confirmed affinity: the block's home has then made the same
// check.
func (s *search) checkMayBorrow(ctx context.Context, p pool.Pool, e blockEntry) error {
	if slices.ContainsFunc(s.allAffinities, func(a affinityEntry) bool { return isConfirmedFor(a, e) }) {
		return nil
	}
	return s.checkPoolUnchanged(ctx, p, e.Key)
}

// listOtherBlocks adds to s.otherBlocks the blocks of the selected pools that have one of these labels.
// Each host begins at another block, so that hosts which borrow do not all write the same one.
func (s *search) listOtherBlocks(ctx context.Context, space ...block.Space) error {
	for _, p := range s.sel.Pools {
		list, err := s.client.store.Blocks.List(ctx, datastore.Query{Pool: p.Name, Space: space})
		if err != nil {
			return fmt.Errorf("list blocks of IP pool %s: %w", p.Name, err)
		}
		start := 0
		if len(list) > 0 {
			h := fnv.New32a()
			h.Write([]byte(s.host.name()))
			start = int(h.Sum32() % uint32(len(list)))
		}
		s.otherBlocks = slices.Concat(s.otherBlocks, list[start:], list[:start])
	}
	return nil
}

// reclaimUnused acquires those of s.otherBlocks that have no home (case E6) or that another host has left
// empty, and takes addresses from them. The former home's affinity is left for that host or the collector to
// delete. It no longer counts for routes, because the new affinity has a higher sequence.
func (s *search) reclaimUnused(ctx context.Context) error {
	if !s.view.config.AutoAllocateBlocks {
		return nil
	}
	for _, e := range s.otherBlocks {
		limit, used := s.blockQuota(e.Key)
		switch {
		case s.need == 0:
			return nil
		case used >= limit:
			s.reachedLimit = limit
			return nil
		}
		p, ok := s.selectedPool(e.Key)
		if !ok || s.closedPools[p.Name] || !p.AcceptsBlock(e.Key) {
			continue
		}
		b, _ := e.Value.Collect(s.client.clock.Now(), s.view.config.IPCooldown)
		if _, ok := s.tryReclaim(b); !ok {
			continue
		}
		if s.ensured == nil && !s.hasFreeAddr(p, b) { // EnsureBlock accepts a full block
			continue
		}
		if err := s.acquireAndTake(ctx, p, e.Key, &e, s.tryReclaim); err != nil {
			return err
		}
	}
	return nil
}

// tryReclaim is an acquireFunc like tryAcquire. It also takes an empty block from a node that has had it
// for minTenure. It never takes the block of a virtual home.
func (s *search) tryReclaim(b block.Block) (block.Block, bool) {
	now := s.client.clock.Now()
	collected, _ := b.Collect(now, s.view.config.IPCooldown)
	switch {
	case b.Affinity == s.host.home:
		return b, false
	case b.Affinity.IsZero():
		return s.tryAcquire(b)
	case b.Affinity.Type != block.HostAffinity, !collected.Empty(), isRecentlyAcquired(b, now):
		return b, false
	}
	b = b.WithAffinity(s.host.home, now)
	return b, s.canReserve(b)
}

// isRecentlyAcquired reports whether b got its home less than minTenure ago. A time that is more than
// minTenure in the future comes from a wrong clock, and does not protect the block (case C10).
func isRecentlyAcquired(b block.Block, now time.Time) bool {
	return b.ClaimedAt.After(now.Add(-minTenure)) && b.ClaimedAt.Before(now.Add(minTenure))
}
