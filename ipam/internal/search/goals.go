// SPDX-License-Identifier: Apache-2.0

package search

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/internal/take"
	"github.com/allod/allod/ipam/pool"
)

// goal is what a search wants from the blocks that it visits: newAddresses, or an ownBlock of the host.
type goal interface {
	// visit tries to serve from one block what is missing. It returns the block as it is afterwards, or the zero entry
	// if the block is gone.
	visit(ctx context.Context, v visit, missing int) (after records.BlockEntry, served int, err error)
	// countRoom returns how much a block of p could serve, or unknownRoom.
	countRoom(p pool.Pool, b block.Block) int
	// needsOwnBlock reports whether borrowing is of no use.
	needsOwnBlock() bool
}

// visit is a block that a search has come to.
type visit struct {
	pool  pool.Pool
	block records.BlockEntry
	// These are those of take.Write, and may be zero.
	isOutdated bool
	isAllowed  func(block.Block) bool
	invite     func() bool
}

// TakeNew takes w.N new addresses with the record r.
// For each block, newAddresses.visit calls take.Taker.Do, which writes through package commit.
func (s *Searcher) TakeNew(ctx context.Context, t *take.Taker, r take.Record, w Want) error {
	return s.runSearch(ctx, w, newAddresses{s, t, r})
}

// newAddresses is the goal of TakeNew.
type newAddresses struct {
	*Searcher
	taker  *take.Taker
	record take.Record
}

func (g newAddresses) visit(ctx context.Context, v visit, missing int) (after records.BlockEntry, served int, err error) {
	if err := g.refreshWithheld(ctx, v.block); err != nil {
		return after, 0, err
	}
	excluded := g.excludedIn(v.pool)
	allocate := func(b block.Block) (block.Block, []block.Allocation, error) {
		r := g.record.Request(g.home.Store.Clock.Now())
		r.N, r.Usable = missing, func(addr netip.Addr) bool { return !excluded.Contains(addr) }
		next, got := b.Allocate(r)
		return next, got, nil
	}
	after, served, err = g.taker.Do(ctx, take.Write{
		Record: g.record, Pool: v.pool, Block: v.block, Take: g.guardTake(v.pool, allocate), IsAllowed: v.isAllowed, Invite: v.invite,
		IsOutdated: v.isOutdated,
	})
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		return records.BlockEntry{}, 0, nil
	case err != nil:
		return after, 0, fmt.Errorf("block %s: %w", v.block.Key, err)
	}
	return after, served, nil
}

func (g newAddresses) countRoom(p pool.Pool, b block.Block) int { return g.countFree(p, b) }

func (newAddresses) needsOwnBlock() bool { return false }

// EnsureBlock returns a block of the family that is the host's, and in which it has the ordinals that it reserves.
func (s *Searcher) EnsureBlock(ctx context.Context, family pool.Family) (netip.Prefix, error) {
	g := &ownBlock{home: s.home}
	err := s.runSearch(ctx, s.Want(family, 1), g)
	return g.found, err
}

// ownBlock is the goal of EnsureBlock. A full block will do.
type ownBlock struct {
	home  *home.Home
	found netip.Prefix
}

// visit allocates the ordinals that the host reserves for itself. The block serves if none of them has another
// owner. A lost reply needs no cleanup, because the next attempt would write the same.
func (g *ownBlock) visit(ctx context.Context, v visit, _ int) (after records.BlockEntry, served int, err error) {
	h, isSuitable := g.home, false
	after, err = h.Store.ChangeBlock(ctx, v.block.Key, &v.block, func(e records.BlockEntry) (block.Block, bool, error) {
		isSuitable = false
		if e.Value.Affinity != h.Key || e.Value.CanAllocate() != nil {
			return e.Value, false, nil
		}
		b := h.Collect(e.Value)
		next, missing := h.Reserve(b)
		isSuitable = missing == 0
		wasAlreadyReserved := next.Seq == b.Seq
		if !isSuitable || wasAlreadyReserved {
			return e.Value, false, nil
		}
		return h.View.WithLabels(next, v.pool), true, nil
	})
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		h.ForgetBlock(v.block.Key)
		return records.BlockEntry{}, 0, nil
	case err != nil:
		return after, 0, fmt.Errorf("block %s: %w", v.block.Key, err)
	}
	h.ObserveBlock(ctx, after)
	if !isSuitable {
		return after, 0, nil
	}
	g.found = v.block.Key
	return after, 1, nil
}

func (*ownBlock) countRoom(pool.Pool, block.Block) int { return unknownRoom }

func (*ownBlock) needsOwnBlock() bool { return true }
