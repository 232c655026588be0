// SPDX-License-Identifier: Apache-2.0

package search

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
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
	if err := s.listBlocksWithRoom(ctx); err != nil {
		return err
	}
	return s.reclaimOrBorrow(ctx)
}

// listBlocksWithRoom sets s.otherBlocks, once in a round.
func (s *search) listBlocksWithRoom(ctx context.Context) error {
	if s.isListed {
		return nil
	}
	if s.heedsRivals() {
		if err := s.home.AwaitRivals(ctx, s.sel.Pools); err != nil {
			return err
		}
	}
	s.isListed, s.listedAfter, s.otherBlocks = true, s.home.SeenAffinities(), nil
	return s.listOtherBlocks(ctx, block.SpaceFree, block.SpaceCooling)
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
	return s.borrowFromListed(ctx)
}

// borrowFromListed borrows from s.otherBlocks.
func (s *search) borrowFromListed(ctx context.Context) error {
	invite := s.shareLenders()
	for i, e := range s.otherBlocks {
		if s.need == 0 {
			return nil
		}
		p, ok := s.findLendingPool(e.Key)
		if !ok {
			continue
		}
		if err := s.borrowFrom(ctx, visit{pool: p, block: e, invite: invite}); err != nil {
			return err
		}
		invite = nil
		if current, ok := s.home.Block(e.Key); ok { // the error of an exhausted search reports what is left now
			s.otherBlocks[i] = current
			s.stale = s.stale || current.Rev != e.Rev // other blocks may have got room meanwhile
		}
	}
	return nil
}

// findLendingPool returns the pool of the block cidr, if the request may borrow from that block.
func (s *search) findLendingPool(cidr netip.Prefix) (pool.Pool, bool) {
	p, ok := s.selectedPool(cidr)
	return p, ok && s.home.MayBorrowIn(p) && p.AcceptsBlock(cidr) && s.isInRanges(p, cidr)
}

// isInRanges reports whether the block cidr has an address of the ranges that serve the request.
func (s *search) isInRanges(p pool.Pool, cidr netip.Prefix) bool {
	return len(p.Spec.Ranges) == 0 || !s.excludedIn(p).Covers(cidr)
}

// attemptsPerLender limits the first round's attempts on one block. A slow host can lose every race for a busy block,
// while the next one is idle.
const attemptsPerLender = 8

// borrowFrom takes from a block that is not the host's.
func (s *search) borrowFrom(ctx context.Context, v visit) error {
	p, e := v.pool, v.block
	defer s.dropSpentLender(p, e)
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
	attempts := 0
	v.isAllowed = func(b block.Block) bool {
		attempts++
		hasLeftItsHome := v.isOutdated && b.Affinity != e.Value.Affinity // the checks above were for that home
		return !hasLeftItsHome && (s.isRepeated || attempts <= attemptsPerLender)
	}
	err := s.takeFromBlock(ctx, v)
	s.stale = s.stale || attempts > attemptsPerLender
	return err
}

// listOtherBlocks adds to s.otherBlocks the blocks of the selected pools that have one of these labels.
func (s *search) listOtherBlocks(ctx context.Context, space ...block.Space) error {
	for _, p := range s.sel.Pools {
		list, err := s.home.Store.Blocks.List(ctx, datastore.Query{Pool: p.Name, Space: space})
		if err != nil {
			return fmt.Errorf("list blocks of IP pool %s: %w", p.Name, err)
		}
		rank := make(map[netip.Prefix]float64, len(list))
		for _, e := range list {
			rank[e.Key] = s.rankBlock(p, e)
		}
		slices.SortStableFunc(list, func(x, y records.BlockEntry) int { return cmp.Compare(rank[x.Key], rank[y.Key]) })
		s.otherBlocks = append(s.otherBlocks, list...)
	}
	return nil
}

// rankBlock orders the blocks for one host, lowest first. The share of the hosts that begin at a block is its share of
// the free addresses (weighted rendezvous hashing). So they neither all write one block, nor queue for one that is soon full.
func (s *search) rankBlock(p pool.Pool, e records.BlockEntry) float64 {
	if s.isOwnBlock(e.Value) {
		return 0
	}
	sum := sha256.Sum256([]byte(s.home.Name() + " " + e.Key.String()))
	lot := (float64(binary.BigEndian.Uint32(sum[:])) + 0.5) / (1 << 32)
	return -math.Log(lot) / float64(s.countFree(p, s.home.Collect(e.Value)))
}

// isBorrowingAsGood reports whether all nodes share one subnet, so that no route depends on the home of a block of p.
func (s *search) isBorrowingAsGood(p pool.Pool) bool {
	return s.Segment && !s.BlockMask && s.home.MayBorrowIn(p) && !s.goal.needsOwnBlock()
}

// findReclaimable returns the pool of the block e, if the host may take the block over and would gain by it.
func (s *search) findReclaimable(e records.BlockEntry) (pool.Pool, bool) {
	p, ok := s.selectedPool(e.Key)
	if !ok || s.closedPools[p.Name] || !p.AcceptsBlock(e.Key) || s.home.HasSubnetIn(p, e.Key) {
		return p, false
	}
	if s.isBorrowingAsGood(p) && !e.Value.Affinity.IsZero() {
		return p, false // the nodes would only pass the block around
	}
	b := s.home.Collect(e.Value)
	_, ok = s.home.TryReclaim(b)
	return p, ok && s.goal.countRoom(p, b) != 0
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
		p, ok := s.findReclaimable(e)
		if !ok {
			continue
		}
		isKept, err := s.home.IsKeptSubnet(ctx, p, s.home.Collect(e.Value))
		if err != nil {
			return err
		}
		if isKept {
			continue
		}
		if err := s.acquireAndTake(ctx, home.Target{Pool: p, CIDR: e.Key}, &e, s.home.TryReclaim); err != nil {
			return err
		}
	}
	return nil
}
