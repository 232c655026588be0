// SPDX-License-Identifier: Apache-2.0

package search

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"

	"github.com/allod/allod/internal/rules/fullness"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// survey is what has been found out about the blocks that could serve a Want. It explains an exhausted search.
type survey struct {
	*Searcher
	want Want
	sel  pool.Selection
	need int // how much of want is still missing

	reachedLimit int                  // the limit that kept the host from acquiring a block, 0 if none
	otherBlocks  []records.BlockEntry // blocks of others that were looked at
	closedPools  map[string]bool      // pools that were closed meanwhile, by name
	lostBlock    string               // names a block that was passed over because its records are lost
	occupied     []netip.Prefix       // the blocks of other hosts' affinities; nil until they are read
	tried        []netip.Prefix       // the blocks that the search has tried to acquire
}

// newSurvey returns a survey of the selected pools that has seen no block yet.
func (s *Searcher) newSurvey(w Want, sel pool.Selection) survey {
	return survey{Searcher: s, want: w, sel: sel, need: w.N, closedPools: make(map[string]bool)}
}

// search visits blocks of one family until it has reached its goal.
type search struct {
	survey
	goal        goal
	stale       bool                    // something was not as the search had read it
	isRepeated  bool                    // the first round is over
	isListed    bool                    // this round has listed otherBlocks
	listedAfter []records.AffinityEntry // those of all homes before that list; nil if they were not read
}

// runSearch serves w for the goal g. It looks in the host's own blocks first. If they are full,
// it waits for its turn (see home.Turns), and then tries new blocks and the blocks of others. If it has still
// not reached its goal and anything has changed meanwhile, it starts another round.
func (s *Searcher) runSearch(ctx context.Context, w Want, g goal) error {
	if w.N == 0 {
		return nil
	}
	sel, err := s.selectForSearch(ctx, w)
	if err != nil {
		return err
	}
	return (&search{survey: s.newSurvey(w, sel), goal: g}).run(ctx)
}

func (s *search) run(ctx context.Context) (err error) {
	leave, err := s.takeOwnOrAwaitTurn(ctx)
	if err != nil {
		return fmt.Errorf("assign %s: %w", s.want.Family, err)
	}
	defer func() { leave(err) }()
	if s.need > 0 && s.home.Turns != nil {
		if err := s.beginTurn(ctx); err != nil {
			return fmt.Errorf("assign %s: %w", s.want.Family, err)
		}
	}
	if s.need == 0 {
		return nil
	}
	stages := []func(context.Context) error{s.home.RepairAffinities, s.takeFromOwnBlocks, s.takeFromNewBlocks, s.takeFromOtherBlocks}
	for range records.MaxRounds {
		for _, stage := range stages {
			if err := stage(ctx); err != nil {
				return fmt.Errorf("assign %s: %w", s.want.Family, err)
			}
			if s.need == 0 {
				return nil
			}
		}
		exhausted := s.explainExhaustion() // now, because prepareNextRound resets what it reports
		again, err := s.prepareNextRound(ctx)
		if err == nil && !again {
			again, err = s.haveReservationsChanged(ctx, exhausted)
		}
		if err != nil {
			return err
		}
		if !again {
			return s.takeLastResort(ctx, exhausted)
		}
	}
	return s.takeLastResort(ctx, s.explainExhaustion())
}

// haveReservationsChanged reads the reservations from the store, if cached ones are to blame for exhausted.
func (s *search) haveReservationsChanged(ctx context.Context, exhausted error) (bool, error) {
	cached, isReserved := errors.AsType[*fullness.ReservedError](exhausted)
	if !isReserved || s.home.View.IsLive {
		return false, nil
	}
	if err := s.home.RefreshView(ctx); err != nil {
		return false, err
	}
	return !reflect.DeepEqual(cached, fullness.FindReserved(s.sel.Pools, s.home.View.Reservations)), nil
}

// beginTurn tries the short way of lenders.go. If that is not enough, it reads the host's blocks from the store, because
// the cache may have missed that one was released or has room (INV-14).
func (s *search) beginTurn(ctx context.Context) error {
	if err := s.home.Reread(ctx, records.FromCache, records.FromCache); err != nil {
		return err
	}
	if err := s.staggerFirstBlock(ctx); err != nil {
		return err
	}
	if err := s.borrowFromNewLenders(ctx); err != nil || s.need == 0 {
		return err
	}
	return s.home.Reread(ctx, records.FromStore, records.FromCache)
}

// selectForSearch selects the pools for w. If the cached pools cannot serve it, they are read again from the
// store before the request fails (INV-10). So is a pool whose guard applies, because the two are read at
// different times, and the pool may have been given its ranges, or lost them, in between.
func (s *Searcher) selectForSearch(ctx context.Context, w Want) (pool.Selection, error) {
	sel, err := s.selectCompared(ctx, w)
	if err != nil {
		return sel, err
	}
	if (len(sel.Pools) == 0 && !s.home.View.IsLive) || slices.ContainsFunc(sel.Pools, s.home.View.IsClosedByRangeCopy) {
		if err := s.home.RefreshView(ctx); err != nil {
			return sel, err
		}
		if sel, err = s.selectCompared(ctx, w); err != nil {
			return sel, err
		}
	}
	if len(sel.Pools) == 0 {
		return sel, s.noPoolError(w, sel)
	}
	return sel, nil
}

// takeLastResort tries the blocks with an outdated label, and returns exhausted if addresses are still
// missing.
func (s *search) takeLastResort(ctx context.Context, exhausted error) error {
	if err := s.takeFromMislabelled(ctx); err != nil {
		return fmt.Errorf("assign %s: %w", s.want.Family, err)
	}
	if s.need == 0 {
		return nil
	}
	return exhausted
}

// prepareNextRound reads the affinities again after a round that found too few addresses, and resets the
// state of the search. It reports whether another round can find more: a block or a pool has changed since
// the search read it, a host has a new affinity, or a block is left to acquire.
func (s *search) prepareNextRound(ctx context.Context) (bool, error) {
	again := len(s.closedPools) > 0 || s.stale
	s.stale = false
	if len(s.closedPools) > 0 {
		if err := s.selectPoolsAgain(ctx); err != nil {
			return false, err
		}
	}

	// The cache is only milliseconds old. It is good enough as long as it was right about every block.
	trustsCache := s.home.Store.HasCache && !again
	before := s.home.Affinities
	all, err := s.home.ReadAllAffinities(ctx, records.Source(trustsCache))
	if err != nil {
		return false, err
	}
	s.occupied = []netip.Prefix{}
	wasConfirmed := home.CollectConfirmed(s.listedAfter)
	for _, e := range all {
		switch {
		case e.Key.Owner == s.home.Key:
			isNew := !slices.ContainsFunc(before, func(old records.AffinityEntry) bool { return old.Key == e.Key })
			again = again || isNew
		case e.Value.State == datastore.Confirmed:
			// A pending affinity no longer keeps the search away, because its host may be gone.
			s.occupied = append(s.occupied, e.Key.CIDR)
			_, isSelected := s.selectedPool(e.Key.CIDR)
			again = again || (isSelected && s.listedAfter != nil && !wasConfirmed[e.Key.CIDR]) // the list may lack this block
		}
	}

	if !s.isRepeated { // Only the second round tries again the blocks that the search did not get.
		s.isRepeated = true
		s.tried = nil
	}
	s.reachedLimit = 0
	s.otherBlocks, s.isListed = nil, false
	return again || (s.countCandidates(1) > 0 && s.canAcquireAnother()), nil
}

// selectPoolsAgain starts from a consistent list of the pools, after one has changed during the search.
func (s *search) selectPoolsAgain(ctx context.Context) error {
	if err := s.home.RefreshView(ctx); err != nil {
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
		return s.noPoolError(s.want, sel)
	}
	return nil
}

// selectedPool returns the selected pool of which cidr is a block. A block of another size than its pool's
// has no selected pool and gives no address, because other blocks may overlap it (INV-1).
func (s *survey) selectedPool(cidr netip.Prefix) (pool.Pool, bool) {
	for _, p := range s.sel.Pools {
		if p.HasBlock(cidr) {
			return p, true
		}
	}
	return pool.Pool{}, false
}

// takeOwnOrAwaitTurn takes from the host's blocks and from its lenders. If that is not enough, it waits for the turn to look
// further. The caller must call leave with the result of its search.
//
// A client without a cache has no turns. In direct mode the host's lock does their job.
func (s *search) takeOwnOrAwaitTurn(ctx context.Context) (leave func(error), err error) {
	nothing := func(error) {}
	t := s.home.Turns
	if t == nil {
		return nothing, s.takeFromOwnBlocks(ctx)
	}
	_, begun := t.Observe()
	wanted := ""
	for {
		grown, _ := t.Observe()
		if err := s.takeFromOwnBlocks(ctx); err != nil || s.need == 0 {
			return nothing, err
		}
		if wanted == "" { // a visit to a lender would change it
			wanted = s.equivalenceKey()
		}
		if err := s.borrowFromLenders(ctx); err != nil || s.need == 0 {
			return nothing, err
		}
		key := fmt.Sprint(s.need, wanted)
		hasTurn, err := t.Enter(ctx, key, grown, begun)
		if err != nil {
			return nothing, err
		}
		if !hasTurn { // another request has found lenders, or has acquired a block that the cache now has
			if err := s.home.Reread(ctx, records.FromCache, records.FromCache); err != nil {
				return nothing, err
			}
			continue
		}
		return s.home.TurnEnder(key, s.want.Family), nil
	}
}

// equivalenceKey describes what s looks for. Two searches on one host with the same key find the same. The key has
// the addresses that the rules of package permit exclude, so a new rule needs no change here.
func (s *search) equivalenceKey() string {
	var pools []string
	for _, p := range s.sel.Pools {
		pools = append(pools, fmt.Sprint(p.Name, p.Generation, p.Spec.Ranges, s.excludedIn(p)))
	}
	return fmt.Sprint(s.want.Family, s.need, pools, s.sel.Skipped, s.home.BlockLimit(), s.home.ReservedOf(s.want.Family), s.goal.needsOwnBlock(), s.home.View.Config,
		s.Segment, s.SpareFirst, s.SpareLast, s.BlockMask, s.HostAddrs, s.Routers)
}

// takeFromBlock visits a block that exists. It is no error if the block is gone, was replaced, or cannot serve.
func (s *search) takeFromBlock(ctx context.Context, v visit) error {
	after, served, err := s.goal.visit(ctx, v, s.need)
	if err != nil {
		return err
	}
	s.need -= served
	s.stale = s.stale || after.Key != v.block.Key || after.UID != v.block.UID || after.Value.Affinity != v.block.Value.Affinity
	return nil
}

func (s *search) explainExhaustion() error {
	e := s.exhaustedError()
	e.wantsBlock = s.goal.needsOwnBlock()
	return e
}
