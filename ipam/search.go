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

// search looks for new addresses of one family.
type search struct {
	*assigner
	want familyRequest
	sel  pool.Selection
	need int // how many addresses are still missing
	// These explain an exhausted search.
	reachedLimit int             // the limit that kept the host from acquiring a block, 0 if none
	otherBlocks  []blockEntry    // blocks of others that were looked at
	closedPools  map[string]bool // pools that were closed meanwhile, by name
	lostBlock    string          // names a block that was passed over because its records are lost

	occupied     []netip.Prefix // the blocks of other hosts' affinities; nil until they are read
	tried        []netip.Prefix // the blocks that this search has tried to acquire
	stale        bool           // something was not as the search had read it
	isRepeated   bool           // the first round is over
	justAcquired bool           // a block was acquired, and nothing was taken from it yet
}

// maxRounds bounds how often a search, or one of its steps, begins again because things changed.
const maxRounds = 4

// takeNew takes w.n new addresses of one family. It looks in the host's own blocks first. If they are full,
// it waits for its turn (see turns), and then tries new blocks and the blocks of others. If it still lacks
// addresses and anything has changed meanwhile, it starts another round.
func (a *assigner) takeNew(ctx context.Context, w familyRequest) (err error) {
	if w.n == 0 {
		return nil
	}
	s, err := a.newSearch(ctx, w)
	if err != nil {
		return err
	}
	leave, err := s.takeOwnOrAwaitTurn(ctx)
	if err != nil {
		return fmt.Errorf("assign %s: %w", w.family, err)
	}
	defer func() { leave(err) }()
	if s.need == 0 {
		return nil
	}
	stages := []func(context.Context) error{s.repairAffinities, s.takeFromOwnBlocks, s.takeFromNewBlocks, s.takeFromOtherBlocks}
	for range maxRounds {
		for _, stage := range stages {
			if err := stage(ctx); err != nil {
				return fmt.Errorf("assign %s: %w", w.family, err)
			}
			if s.need == 0 {
				return nil
			}
		}
		exhausted := s.exhaustedError() // now, because prepareNextRound resets what it reports
		again, err := s.prepareNextRound(ctx)
		if err != nil {
			return err
		}
		if !again {
			return s.takeLastResort(ctx, exhausted)
		}
	}
	return s.takeLastResort(ctx, s.exhaustedError())
}

// newSearch selects the pools for w. If the cached pools cannot serve it, they are read again from the
// store before the request fails (INV-10). So is a pool whose guard applies, because the two are read at
// different times, and the pool may have been given its ranges, or lost them, in between.
func (a *assigner) newSearch(ctx context.Context, w familyRequest) (*search, error) {
	sel, err := a.selectCompared(ctx, w)
	if err != nil {
		return nil, err
	}
	if (len(sel.Pools) == 0 && !a.view.live) || slices.ContainsFunc(sel.Pools, a.view.isClosedByGuard) {
		if err := a.refreshView(ctx); err != nil {
			return nil, err
		}
		if sel, err = a.selectCompared(ctx, w); err != nil {
			return nil, err
		}
	}
	s := &search{assigner: a, want: w, sel: sel, need: w.n, closedPools: make(map[string]bool)}
	if len(s.sel.Pools) == 0 {
		return nil, s.noPoolError()
	}
	return s, nil
}

// takeLastResort tries the blocks with an outdated label, and returns exhausted if addresses are still
// missing.
func (s *search) takeLastResort(ctx context.Context, exhausted error) error {
	if err := s.takeFromMislabelled(ctx); err != nil {
		return fmt.Errorf("assign %s: %w", s.want.family, err)
	}
	if s.need == 0 {
		return nil
	}
	return exhausted
}

// prepareNextRound reads the affinities again after a round that found too few addresses, and resets the
// state of the search. It reports whether another round can find more: a block or a pool has changed since
// the search read it, the host has a new affinity, or a block is left to acquire.
func (s *search) prepareNextRound(ctx context.Context) (bool, error) {
	again := len(s.closedPools) > 0 || s.stale
	s.stale = false
	if len(s.closedPools) > 0 {
		if err := s.selectPoolsAgain(ctx); err != nil {
			return false, err
		}
	}

	// The cache is only milliseconds old. It is good enough as long as it was right about every block.
	trustsCache := s.client.hasCache() && !again
	all, err := s.client.store.Affinities.List(ctx, datastore.Query{MayBeStale: trustsCache})
	if err != nil {
		return false, fmt.Errorf("list affinities: %w", err)
	}
	s.allAffinities, s.hasAllAffinities = all, true
	before := s.host.affinities
	s.host.affinities = nil
	s.occupied = []netip.Prefix{}
	for _, e := range all {
		switch {
		case e.Key.Owner == s.host.home:
			s.host.affinities = append(s.host.affinities, e)
			isNew := !slices.ContainsFunc(before, func(old affinityEntry) bool { return old.Key == e.Key })
			again = again || isNew
		case e.Value.State == datastore.Confirmed:
			// A pending affinity no longer keeps the search away, because its host may be gone.
			s.occupied = append(s.occupied, e.Key.CIDR)
		}
	}

	if !s.isRepeated { // Only the second round tries again the blocks that the search did not get.
		s.isRepeated = true
		s.tried = nil
	}
	s.reachedLimit = 0
	s.otherBlocks = nil
	_, _, hasCandidate := s.nextCandidate(s.unavailableBlocks())
	return again || (hasCandidate && s.canAcquireAnother()), nil
}

// selectPoolsAgain starts from a consistent list of the pools, after one has changed during the search.
func (s *search) selectPoolsAgain(ctx context.Context) error {
	if err := s.refreshView(ctx); err != nil {
		return err
	}
	sel, err := s.selectCompared(ctx, s.want)
	if err != nil {
		return err
	}
	s.sel = sel
	s.tried = nil
	s.closedPools = make(map[string]bool)
	if len(sel.Pools) == 0 {
		return s.noPoolError()
	}
	return nil
}

// selectedPool returns the selected pool of which cidr is a block. A block of another size than its pool's
// has no selected pool and gives no address, because other blocks may overlap it (INV-1).
func (s *search) selectedPool(cidr netip.Prefix) (pool.Pool, bool) {
	for _, p := range s.sel.Pools {
		if p.HasBlock(cidr) {
			return p, true
		}
	}
	return pool.Pool{}, false
}

// takeFromBlock takes addresses from a block that exists. allowed is asked before each attempt whether the
// host may still take from the block; it must be pure. It is no error if the block is gone, was replaced,
// or has no address for the request.
func (s *search) takeFromBlock(ctx context.Context, p pool.Pool, e blockEntry, allowed func(block.Block) bool) error {
	if s.ensured != nil {
		return s.ensureHostReserved(ctx, p, e)
	}
	if err := s.refreshWithheld(ctx, e); err != nil {
		return err
	}
	w := s.newWrite(p, e, s.guardTake(p, s.allocatorFor(p)))
	w.allowed = allowed
	written, err := s.changeBlock(ctx, &e, w.apply)
	if err != nil {
		err = fmt.Errorf("block %s: %w", e.Key, err)
	} else if written.UID != e.UID || written.Value.Affinity != e.Value.Affinity {
		s.stale = true
	}
	return s.recordTaken(ctx, w, written, err)
}

// changeBlock is [Client.changeBlock]. If the block was just acquired, it wakes the requests that wait for
// their turn, so that they share its first write.
func (s *search) changeBlock(ctx context.Context, e *blockEntry, fn blockChange) (blockEntry, error) {
	if !s.justAcquired || s.client.turns == nil {
		return s.client.changeBlock(ctx, e.Key, e, fn)
	}
	s.justAcquired = false
	return s.client.commits.submit(ctx, e.Key, e, fn, s.client.turns.announceBlock)
}

// recordTaken is recordWrite for a search: it also counts the addresses, and a missing block is no error.
func (s *search) recordTaken(ctx context.Context, w *blockWrite, e blockEntry, err error) error {
	err = s.recordWrite(ctx, w, e, err)
	if errors.Is(err, datastore.ErrNotFound) {
		s.stale = true
		return nil
	}
	s.need -= len(w.planned)
	return err
}

// allocatorFor returns the takeFunc that takes the missing addresses from a block of p.
func (s *search) allocatorFor(p pool.Pool) takeFunc {
	excluded := s.excludedIn(p)
	return func(b block.Block) (block.Block, []block.Allocation, error) {
		next, got := b.Allocate(s.req.blockRequest(s.need, s.client, func(addr netip.Addr) bool { return !excluded.Contains(addr) }))
		return next, got, nil
	}
}

// blockRequest returns the request to a block for n of the addresses that usable accepts.
func (r AutoAssignRequest) blockRequest(n int, c *Client, usable func(netip.Addr) bool) block.Request {
	return block.Request{
		N: n, Handle: r.Handle, Type: r.Type, Owner: r.Owner, Now: c.clock.Now(), Usable: usable,
	}
}
