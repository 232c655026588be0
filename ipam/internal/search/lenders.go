// SPDX-License-Identifier: Apache-2.0

package search

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// This file is the short way of an agent that has no block left to acquire, which is usual in a small range. One request
// lists the blocks with room, and the others write to the same ones without a turn. Whoever finds nothing here makes the
// whole search.

const (
	// maxLenders limits the reads of a request whose lenders have all filled up.
	maxLenders = 4
	// lendersFor limits how long a host overlooks a block that it could take over.
	lendersFor = home.MinTenure
	// fewLendersFor applies instead if there are fewer than maxLenders. The range is then small or filling up, and a new
	// list costs less than the reads of full blocks. So only requests that come together share them.
	fewLendersFor = 2 * time.Second
)

// lenders has the blocks that had room in the last list, for each selection of pools. The zero value is ready.
type lenders struct {
	mu          sync.Mutex
	bySelection map[string]listedLenders
}

type listedLenders struct {
	blocks []records.BlockEntry // never changed
	at     time.Time
}

func (l listedLenders) hasExpired(now time.Time) bool {
	age := now.Sub(l.at).Abs()
	return age >= lendersFor || (len(l.blocks) < maxLenders && age >= fewLendersFor)
}

func (l *lenders) set(selection string, blocks []records.BlockEntry, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.bySelection == nil {
		l.bySelection = map[string]listedLenders{}
	}
	l.bySelection[selection] = listedLenders{blocks, now}
}

func (l *lenders) list(selection string, now time.Time) []records.BlockEntry {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.bySelection, func(_ string, old listedLenders) bool { return old.hasExpired(now) })
	return l.bySelection[selection].blocks
}

func (l *lenders) remove(selection string, e records.BlockEntry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if listed, ok := l.bySelection[selection]; ok {
		listed.blocks = slices.DeleteFunc(slices.Clone(listed.blocks), func(b records.BlockEntry) bool { return b.Key == e.Key && b.Rev == e.Rev })
		l.bySelection[selection] = listed
	}
}

// describeSelection returns the key of the request's lenders.
func (s *search) describeSelection() (key string) {
	for _, p := range s.sel.Pools {
		key += fmt.Sprint(p.UID, p.Name, p.Generation, p.Spec.Ranges)
	}
	return key
}

// mustBorrow reports whether the cache shows that the host has no block to acquire, and none to repair.
func (s *search) mustBorrow(ctx context.Context) bool {
	if s.goal.needsOwnBlock() || !slices.ContainsFunc(s.sel.Pools, s.home.MayBorrowIn) || !s.home.HasAcquiredAllIn(s.sel.Pools) || s.listOccupied(ctx) != nil {
		return false
	}
	return s.countCandidates(1) == 0 || !s.canAcquireAnother()
}

// borrowFromLenders takes from the blocks that an earlier request has listed.
func (s *search) borrowFromLenders(ctx context.Context) error {
	blocks := s.shared.lenders.list(s.describeSelection(), s.home.Store.Clock.Now())
	if len(blocks) == 0 || !s.mustBorrow(ctx) {
		return nil
	}
	for _, e := range blocks {
		p, ok := s.findLendingPool(e.Key)
		if !ok || s.need == 0 {
			continue
		}
		if err := s.borrowFrom(ctx, visit{pool: p, block: e, isOutdated: true}); err != nil {
			return err
		}
	}
	return nil
}

// dropSpentLender forgets the block e, from which the request has just tried to borrow, unless it can serve the next one.
func (s *search) dropSpentLender(p pool.Pool, e records.BlockEntry) {
	if after, _ := s.home.Block(e.Key); s.need > 0 || s.countFree(p, after.Value) == 0 {
		s.shared.lenders.remove(s.describeSelection(), e)
	}
}

// borrowFromNewLenders lists the blocks with room and borrows from them, unless the host could take one of them over.
func (s *search) borrowFromNewLenders(ctx context.Context) error {
	if !s.mustBorrow(ctx) {
		return nil
	}
	if err := s.listBlocksWithRoom(ctx); err != nil {
		return err
	}
	for _, e := range s.otherBlocks {
		if _, ok := s.findReclaimable(e); (ok && s.canAcquireAnother()) || (s.isOwnBlock(e.Value) && !s.home.HasAcquired(e)) {
			return nil
		}
	}
	return s.borrowFromListed(ctx)
}

// shareLenders remembers the first of s.otherBlocks that have room. It returns the function that wakes the requests
// which wait for their turn, or nil if they would find nothing.
func (s *search) shareLenders() (invite func() bool) {
	if s.home.Turns == nil || s.need == 0 {
		return nil
	}
	var blocks []records.BlockEntry
	for _, e := range s.otherBlocks {
		if len(blocks) == maxLenders {
			break
		}
		if p, ok := s.findLendingPool(e.Key); ok && e.Value.CanAllocate() == nil && s.countFree(p, s.home.Collect(e.Value)) > 0 {
			blocks = append(blocks, e)
		}
	}
	s.shared.lenders.set(s.describeSelection(), blocks, s.home.Store.Clock.Now())
	if len(blocks) == 0 {
		return nil
	}
	return s.home.Turns.AnnounceBlock
}
