// SPDX-License-Identifier: Apache-2.0

package storecache

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// A list by label makes the API server look at every block of the cluster. If all nodes did that at intervals,
// its work would grow with the square of their number. So a check without a cause reads the node's blocks by name.
//
// That shows every loss, because a lost allocation is in a block that the cache knows. It cannot show a block
// that the cache does not know. Whatever can give the node such a block invalidates the cache, which then lists:
// a write of direct mode, a creation of unknown outcome, an interrupted watch, and a change of one of the node's
// affinities by the collector or a migration. Two further lists catch the rest; see checkSchedule.

// listEvery is the longest time for which checks go without a list. That list finds a record which another writer
// has put into an unknown block without touching an affinity of the node.
const listEvery = 6 * time.Hour

// checkSchedule decides which of the periodic checks is a list.
type checkSchedule struct {
	listedAt      time.Time // of the last check that was a list; zero before the first
	invalidations uint64    // blocks.invalidations after that check had invalidated the cache
}

// isListDue reports whether the next check must be a list. That includes the first check after the start and
// after each invalidation: a write of a process that has ended may have been applied after the list of that time.
func (c checkSchedule) isListDue(invalidations uint64) bool {
	return invalidations != c.invalidations || time.Since(c.listedAt) >= listEvery
}

// checkBlocks is the periodic check. It reads the node's blocks by name. If a list is due, or that fails, it
// invalidates the cache instead, so that the caller's next list asks the store.
func (s *Store) checkBlocks(ctx context.Context, schedule *checkSchedule) {
	_, invalidations := s.blocks.readCounters()
	if !schedule.isListDue(invalidations) && s.joinAndReread(ctx) == nil {
		return
	}
	s.blocks.invalidate()
	*schedule = checkSchedule{listedAt: time.Now(), invalidations: invalidations + 1}
}

func (s *Store) joinAndReread(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, relistTimeout)
	defer cancel()
	leave, err := s.join(ctx)
	if err != nil {
		return err
	}
	defer leave()
	return s.Reread(ctx)
}

// Reread compares the cache with the store, without a list: it reads each block that the cache has for the node,
// or for which the node has a confirmed affinity. It lists the blocks if the cache is invalid, or if a
// read fails, because a list leaves out an unreadable block (case D15). The caller must keep other processes of
// the node from writing; see Options.Join.
func (s *Store) Reread(ctx context.Context) error {
	if cidrs, complete := s.blocks.listKnown(); complete && s.readByName(ctx, cidrs) == nil {
		return nil
	}
	_, err := s.blocks.listAll(ctx)
	return err
}

// readByName reads these blocks, and those of the node's confirmed affinities.
func (s *Store) readByName(ctx context.Context, cidrs map[netip.Prefix]bool) error {
	startedAt := time.Now()
	affinities, err := s.affinities.List(ctx, datastore.Query{Owner: block.Host(s.blocks.node), MayBeStale: true})
	if err != nil {
		return fmt.Errorf("list the affinities of node %s: %w", s.blocks.node, err)
	}
	for _, e := range affinities {
		if e.Value.State == datastore.Confirmed {
			cidrs[e.Key.CIDR] = true
		}
	}
	for cidr := range cidrs {
		if _, err := s.blocks.Get(ctx, cidr); err != nil && !errors.Is(err, datastore.ErrNotFound) {
			return fmt.Errorf("read block %s: %w", cidr, err)
		}
	}
	s.blocks.noteCompared(startedAt)
	return nil
}

// listKnown returns the blocks that the cache has for the node, and whether these are all.
func (t *blocks) listKnown() (cidrs map[netip.Prefix]bool, complete bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	cidrs = make(map[netip.Prefix]bool)
	for cidr, known := range t.cached {
		if !known.unused {
			cidrs[cidr] = true
		}
	}
	return cidrs, t.complete
}

// noteCompared records that all blocks of the node were read, beginning at startedAt.
func (t *blocks) noteCompared(startedAt time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if startedAt.After(t.comparedAt) {
		t.comparedAt = startedAt
	}
}
