// SPDX-License-Identifier: Apache-2.0

package search

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/internal/take"
	"github.com/allod/allod/ipam/pool"
)

// Given is an address that a request names.
type Given struct {
	take.Record
	Addr netip.Addr
	// WillProbe says that the caller probes the address before anybody uses it, so it may be another machine's.
	WillProbe bool
}

// TakeGiven takes one given address. It begins again if a compare-and-swap or a live read shows that the
// block or the pool has changed since it was read. A refusal never rests on cached pools or reservations.
func (s *Searcher) TakeGiven(ctx context.Context, t *take.Taker, g Given) error {
	for range records.MaxRounds {
		err := s.tryGiven(ctx, t, g)
		isRefusedByView := errors.Is(err, failure.ErrNotInPool) || errors.Is(err, failure.ErrNoPool) || errors.Is(err, failure.ErrReserved)
		switch {
		case home.IsBlockChanged(err):
			continue
		case errors.Is(err, home.ErrPoolClosed), isRefusedByView && !s.home.View.IsLive:
			if err := s.home.RefreshView(ctx); err != nil {
				return err
			}
		case err != nil:
			return failure.AboutAddress(g.Addr, err)
		default:
			return nil
		}
	}
	return fmt.Errorf("assign %s: %w: its block or pool keeps changing", g.Addr, failure.ErrContention)
}

// tryGiven is one attempt of TakeGiven. It finds the pool and the block of the address, checks that the request may
// have the address, obtains the block, and allocates the address in it.
func (s *Searcher) tryGiven(ctx context.Context, t *take.Taker, g Given) error {
	target, err := s.selectTarget(ctx, g.Addr)
	if err != nil {
		return err
	}
	if verdict := s.Judge(target.Pool, g.Addr, permit.Static); verdict.Outcome != permit.Granted {
		return problem.Errorf("%w: %s", failure.ErrReserved, verdict.Reason)
	}
	e, err := s.obtain(ctx, target)
	if err != nil {
		return err
	}
	if err := s.refreshWithheld(ctx, e); err != nil {
		return err
	}
	assign := func(b block.Block) (block.Block, []block.Allocation, error) {
		r := g.Request(s.home.Store.Clock.Now())
		slot, _ := b.Slot(g.Addr)
		r.InUse = g.WillProbe && slot.Type == block.Foreign // the other machine is asked again
		next, got, err := b.Assign(g.Addr, r)
		if err != nil {
			return b, nil, g.ExplainRefusal(s.home, b, g.Addr, err)
		}
		if slices.Contains(s.withheld, g.Addr) {
			return b, nil, ErrWithheld
		}
		return next, []block.Allocation{got}, nil
	}
	write := take.Write{
		Record: g.Record, Pool: target.Pool, Block: e, Take: s.guardTake(target.Pool, assign),
		IsAllowed: func(b block.Block) bool { return b.Affinity == e.Value.Affinity },
	}
	after, taken, err := t.Do(ctx, write)
	if isCached := s.home.Store.HasCache && s.home.HasAcquired(e); isCached && isRefusedByRecord(err) {
		write.IsOutdated = true // A refusal writes nothing, so no compare-and-swap has checked the cached block.
		after, taken, err = t.Do(ctx, write)
	}
	if err != nil || taken > 0 {
		return err
	}
	if err := after.Value.CanAllocate(); err != nil {
		return err
	}
	return home.ErrOtherHome // the block has got another home, or was replaced, since it was read
}

// isRefusedByRecord reports whether a write has failed on the record of its address, and has certainly changed nothing.
func isRefusedByRecord(err error) bool {
	return (errors.Is(err, failure.ErrAddressInUse) || errors.Is(err, failure.ErrAddressCooling)) && !errors.Is(err, failure.ErrUnknownOutcome)
}

// selectTarget returns the block of addr, if its pool may serve the request.
func (s *Searcher) selectTarget(ctx context.Context, addr netip.Addr) (home.Target, error) {
	w, err := s.WantAddr(addr)
	if err != nil {
		return home.Target{}, err
	}
	sel, err := s.selectCompared(ctx, w)
	if err != nil {
		return home.Target{}, err
	}
	if len(sel.Pools) == 0 {
		return home.Target{}, s.noPoolError(w, sel)
	}
	cidr, _ := sel.Pools[0].BlockOf(addr)
	return home.Target{Pool: sel.Pools[0], CIDR: cidr, Counted: sel.Pools}, nil
}

func (s *Searcher) obtain(ctx context.Context, t home.Target) (records.BlockEntry, error) {
	return s.home.Obtain(ctx, t, home.Fallback{CheckNotLost: s.checkBlockNotLost, MayBorrow: s.home.MayBorrowIn(t.Pool)})
}

// ObtainBlockOf is [home.Home.Obtain] for the block cidr, which has the allocated address addr. It takes no address.
func (s *Searcher) ObtainBlockOf(ctx context.Context, addr netip.Addr, cidr netip.Prefix) (records.BlockEntry, error) {
	target, err := s.selectTarget(ctx, addr)
	if err != nil {
		return records.BlockEntry{}, err
	}
	target.CIDR = cidr // the block may be older than the pool's blockSize
	return s.obtain(ctx, target)
}

// WantAddr returns the wish for one address from the pools that contain addr. It names these
// pools, so that a pool with assignmentMode Manual serves it too. It returns ErrNotInPool if no pool
// contains addr, or none of the pools that the original request names.
func (s *Searcher) WantAddr(addr netip.Addr) (Want, error) {
	if err := records.ValidateAddr(addr); err != nil {
		return Want{}, err
	}
	asked := s.Of(pool.FamilyOf(addr)).Pools
	w := Want{Family: pool.FamilyOf(addr), N: 1, addr: addr}
	for _, p := range s.home.View.Pools {
		if p.Spec.CIDR.Contains(addr) && p.Named(asked) {
			for _, rangeName := range p.RequestedRanges(asked) { // so that a misspelt range is refused
				w.Pools = append(w.Pools, strings.TrimSuffix(p.Name+"/"+rangeName, "/"))
			}
		}
	}
	switch {
	case len(w.Pools) > 0:
		return w, nil
	case len(asked) == 0:
		return w, fmt.Errorf("%w: correct it, or create an IPPool for its subnet", failure.ErrNotInPool)
	}
	var where []string
	for _, p := range s.home.View.Pools {
		if p.Named(asked) {
			where = append(where, fmt.Sprintf("%s (%s)", p.Name, p.Spec.CIDR))
		}
	}
	if len(where) == 0 {
		where = asked // none of them exists
	}
	return w, fmt.Errorf("%w: the request names the pools %s: request an address in one of them", failure.ErrNotInPool, strings.Join(where, ", "))
}
