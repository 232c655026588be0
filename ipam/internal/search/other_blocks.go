// SPDX-License-Identifier: Apache-2.0

package search

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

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
	if !slices.ContainsFunc(s.sel.Pools, s.home.MayBorrowIn) && !s.canAcquireAnother() {
		return nil // the host may neither borrow from such a block nor acquire it
	}
	s.otherBlocks = nil
	if err := s.listOtherBlocks(ctx, block.SpaceReserved); err != nil {
		return err
	}
	s.otherBlocks = slices.DeleteFunc(s.otherBlocks, func(e records.BlockEntry) bool {
		p, ok := s.selectedPool(e.Key)
		return !ok || s.countFree(p, e.Value) == 0
	})
	return s.reclaimOrBorrow(ctx)
}

// reclaimOrBorrow takes from s.otherBlocks. The host first acquires those that it may take over. Then it
// borrows addresses from the others, unless strictAffinity or nodeSubnets forbids that.
func (s *search) reclaimOrBorrow(ctx context.Context) error {
	if err := s.reclaimUnused(ctx); err != nil {
		return err
	}
	if s.goal.needsOwnBlock() {
		return nil
	}
	for i, e := range s.otherBlocks {
		if s.need == 0 {
			return nil
		}
		p, ok := s.selectedPool(e.Key)
		if !ok || !s.home.MayBorrowIn(p) || !p.AcceptsBlock(e.Key) || !s.isInRanges(p, e.Key) {
			continue
		}
		if err := s.borrowFrom(ctx, p, e); err != nil {
			return err
		}
		if current, ok := s.home.Block(e.Key); ok { // the error of an exhausted search reports what is left now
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
func (s *search) borrowFrom(ctx context.Context, p pool.Pool, e records.BlockEntry) error {
	if e.Value.Affinity.IsZero() {
		if isLost, err := s.skipLostBlock(ctx, p, e.Key); isLost || err != nil {
			return err
		}
	}
	switch err := s.home.CheckMayBorrow(ctx, p, e); {
	case errors.Is(err, home.ErrPoolClosed):
		s.closedPools[p.Name] = true
		return nil
	case err != nil:
		return err
	}
	return s.takeFromBlock(ctx, visit{pool: p, block: e})
}

// listOtherBlocks adds to s.otherBlocks the blocks of the selected pools that have one of these labels.
// Each host begins at another block, so that hosts which borrow do not all write the same one.
func (s *search) listOtherBlocks(ctx context.Context, space ...block.Space) error {
	for _, p := range s.sel.Pools {
		list, err := s.home.Store.Blocks.List(ctx, datastore.Query{Pool: p.Name, Space: space})
		if err != nil {
			return fmt.Errorf("list blocks of IP pool %s: %w", p.Name, err)
		}
		start := 0
		if len(list) > 0 {
			h := fnv.New32a()
			h.Write([]byte(s.home.Name()))
			start = int(h.Sum32() % uint32(len(list)))
		}
		s.otherBlocks = slices.Concat(s.otherBlocks, list[start:], list[:start])
	}
	return nil
}

// reclaimUnused acquires those of s.otherBlocks that have no home (case E6) or that another host has left
// empty and does not keep as its subnet, and takes addresses from them. The former home's affinity is left for that host or the collector to
// delete. It no longer counts for routes, because the new affinity has a higher sequence.
func (s *search) reclaimUnused(ctx context.Context) error {
	if !s.home.View.Config.AutoAllocateBlocks {
		return nil
	}
	for _, e := range s.otherBlocks {
		switch {
		case s.need == 0:
			return nil
		case s.isAtLimit(e.Key):
			s.reachedLimit = s.home.BlockLimit()
			return nil
		}
		p, ok := s.selectedPool(e.Key)
		if !ok || s.closedPools[p.Name] || !p.AcceptsBlock(e.Key) || s.home.HasSubnetIn(p, e.Key) {
			continue
		}
		b := s.home.Collect(e.Value)
		if _, ok := s.home.TryReclaim(b); !ok || s.goal.countRoom(p, b) == 0 {
			continue
		}
		isKept, err := s.home.IsKeptSubnet(ctx, p, b)
		if err != nil {
			return err
		}
		if isKept {
			continue
		}
		if err := s.acquireAndTake(ctx, p, e.Key, &e, s.home.TryReclaim); err != nil {
			return err
		}
	}
	return nil
}
