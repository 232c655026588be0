// SPDX-License-Identifier: Apache-2.0

package search

import (
	"context"
	"net/netip"
	"slices"
	"sync"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// takeFromOwnBlocks takes from the blocks that this host has, in the order of the pools and ranges.
func (s *search) takeFromOwnBlocks(ctx context.Context) error {
	for _, p := range s.sel.InOrderOf(s.want.Pools) {
		if err := s.takeFromOwnBlocksIn(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// takeFromOwnBlocksIn takes from the host's blocks in one pool.
//
// An attempt on a block waits for the block's present write, even if it then finds no address. On a busy node
// these waits would add up. So a request skips full blocks, and leaves until last those whose room other requests
// are about to use up. That only chooses the order: the compare-and-swap decides who gets an address.
func (s *search) takeFromOwnBlocksIn(ctx context.Context, p pool.Pool) error {
	var crowded []records.BlockEntry
	for _, e := range slices.Clone(s.home.Blocks) {
		if s.need == 0 {
			return nil
		}
		if !p.HasBlock(e.Key) {
			continue
		}
		room := s.estimateRoom(p, e)
		if room == 0 || !s.home.HasAcquired(e) {
			continue
		}
		leave, ok := s.shared.demand.join(e.Key, s.need, room)
		if !ok {
			crowded = append(crowded, e)
			continue
		}
		err := s.takeFromOwnBlock(ctx, p, e)
		leave()
		if err != nil {
			return err
		}
	}
	for _, e := range crowded {
		if s.need == 0 {
			return nil
		}
		if err := s.takeFromOwnBlock(ctx, p, e); err != nil {
			return err
		}
	}
	return nil
}

func (s *search) takeFromOwnBlock(ctx context.Context, p pool.Pool, e records.BlockEntry) error {
	return s.takeFromBlock(ctx, visit{pool: p, block: e, isAllowed: s.isOwnBlock, isOutdated: s.home.Store.Commits.IsShared(e.Key)})
}

// unknownRoom is the result of estimateRoom for a block that must be tried, however many requests wait for it.
const unknownRoom = -1

// estimateRoom returns the number of addresses that the request could take from the cache's latest copy of e. An
// attempt would start from the same copy, so with 0 it would find nothing and make no call.
func (s *search) estimateRoom(p pool.Pool, e records.BlockEntry) int {
	latest, ok := s.home.Store.Commits.Known(e.Key)
	if !ok {
		return unknownRoom
	}
	if latest.UID != e.UID || latest.Value.Affinity != e.Value.Affinity {
		return unknownRoom // the attempt tells the search that the block has changed hands
	}
	return s.goal.countRoom(p, s.home.Collect(latest.Value))
}

// isOwnBlock reports whether b names the host.
func (s *search) isOwnBlock(b block.Block) bool { return b.Affinity == s.home.Key }

// demand counts the addresses that requests are about to take from each block. The zero value is ready.
type demand struct {
	mu      sync.Mutex
	byBlock map[netip.Prefix]int
}

// join counts n more addresses for a block, until leave is called. It returns false, and counts nothing, if the
// earlier requests will use up the block's room.
func (d *demand) join(cidr netip.Prefix, n, room int) (leave func(), ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if room != unknownRoom && d.byBlock[cidr] >= room {
		return nil, false
	}
	if d.byBlock == nil {
		d.byBlock = make(map[netip.Prefix]int)
	}
	d.byBlock[cidr] += n
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		d.byBlock[cidr] -= n
		if d.byBlock[cidr] == 0 {
			delete(d.byBlock, cidr)
		}
	}, true
}
