// SPDX-License-Identifier: Apache-2.0

package search

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// Guard has those fields of ipam.Guard that keep new addresses out of ranges with lost records.
type Guard struct {
	IsCompared    func(pool.Pool) bool
	AwaitCompared func(context.Context, []pool.Pool) error
	WasUsed       func(netip.Prefix) bool
	Withheld      func(ctx context.Context, cidr netip.Prefix, uid string) ([]netip.Addr, error)
}

// The refusals of a Guard.
var (
	ErrBlockLost   = errors.New("its records were lost, and running pods may have its addresses; the agent of the block's node restores them")
	ErrWithheld    = errors.New(`a running pod uses it, although it is not recorded; "kubectl allod who-has" names the pod`)
	ErrNotCompared = errors.New("the store has lost addresses of this node: the agent compares them first")
)

// needsComparison reports whether the request may only use pools for which the agent has checked that the
// store records the addresses of all running pods of the host; see Guard.IsCompared.
func (s *Searcher) needsComparison() bool {
	return s.guard != nil && s.guard.IsCompared != nil
}

// refreshWithheld asks the Guard for the addresses of the block e that are in use although the store may
// have them as free, and excludes them from the request.
func (s *Searcher) refreshWithheld(ctx context.Context, e records.BlockEntry) error {
	if s.guard == nil || s.guard.Withheld == nil {
		return nil
	}
	withheld, err := s.guard.Withheld(ctx, e.Key, e.UID)
	if err != nil {
		return err
	}
	if !slices.Equal(withheld, s.withheld) {
		s.withheld = withheld
		s.excluded = nil // it contains the old list
	}
	return nil
}

// selectCompared is SelectPools for new addresses. It leaves out each pool for which the agent has not yet
// checked that the store records the addresses of the host's running pods (Guard.IsCompared). It waits for
// that check only if no pool has passed it.
func (s *Searcher) selectCompared(ctx context.Context, w Want) (pool.Selection, error) {
	sel, err := s.SelectPools(ctx, w)
	sel = s.limitToBridgeSubnet(sel, w)
	if err != nil || len(sel.Pools) == 0 || !s.needsComparison() {
		return sel, err
	}
	if err := s.guard.AwaitCompared(ctx, sel.Pools); err != nil {
		return sel, err
	}
	var compared []pool.Pool
	for _, p := range sel.Pools {
		if s.guard.IsCompared(p) {
			compared = append(compared, p)
		} else {
			sel.Skipped = append(sel.Skipped, pool.Skipped{Pool: p.Name, Reason: "the node agent is comparing it with the running pods"})
		}
	}
	if len(compared) == 0 {
		return sel, ErrNotCompared
	}
	sel.Pools = compared
	return sel, nil
}

// takeFunc is take.Write.Take.
type takeFunc = func(block.Block) (block.Block, []block.Allocation, error)

// guardTake wraps take so that each attempt fails with ErrNotCompared unless Guard.IsCompared still holds
// for p. That can change between attempts, because the loss of records often shows only when a block is read
// again after a failed compare-and-swap.
func (s *Searcher) guardTake(p pool.Pool, take takeFunc) takeFunc {
	if !s.needsComparison() {
		return take
	}
	return func(b block.Block) (block.Block, []block.Allocation, error) {
		if !s.guard.IsCompared(p) {
			return b, nil, ErrNotCompared
		}
		return take(b)
	}
}

// checkBlockNotLost returns ErrBlockLost if the block cidr is missing although a host has used it. Whoever created it
// again would find all its addresses free. The same holds if a borrower has created it again, without a home.
func (s *Searcher) checkBlockNotLost(ctx context.Context, cidr netip.Prefix) error {
	if s.guard == nil {
		return nil
	}
	hadHome, err := s.HasLostHome(ctx, cidr)
	if err != nil {
		return err
	}
	wasUsed := s.guard.WasUsed != nil && s.guard.WasUsed(cidr)
	if !wasUsed && !hadHome {
		return nil
	}
	e, err := s.home.Store.Blocks.Get(ctx, cidr)
	switch {
	case errors.Is(err, datastore.ErrNotFound), err == nil && hadHome && e.Value.Affinity.IsZero():
		return fmt.Errorf("block %s is closed: %w", cidr, ErrBlockLost)
	case err != nil:
		return fmt.Errorf("read block %s: %w", cidr, err)
	}
	return nil
}

// HasLostHome is for a block that is missing or has no home. It reports whether a confirmed affinity proves that the
// block has had a home, which has yet to write it again. The host's own affinity is ignored if the host checks the store
// against its running pods. Without a Guard the answer is false.
func (s *Searcher) HasLostHome(ctx context.Context, cidr netip.Prefix) (bool, error) {
	if s.guard == nil {
		return false, nil
	}
	all, err := s.home.ListAllAffinities(ctx)
	return slices.ContainsFunc(all, func(e records.AffinityEntry) bool {
		isIgnored := e.Key.Owner == s.home.Key && s.needsComparison()
		return e.Key.CIDR == cidr && e.Value.State == datastore.Confirmed && !isIgnored
	}), err
}

// skipLostBlock reports whether the search must pass over a block, and notes that for its error.
func (s *search) skipLostBlock(ctx context.Context, p pool.Pool, cidr netip.Prefix) (bool, error) {
	err := s.checkBlockNotLost(ctx, cidr)
	if !errors.Is(err, ErrBlockLost) {
		return false, err
	}
	s.lostBlock = fmt.Sprintf("block %s of pool %s", cidr, p.Name)
	return true, nil
}
