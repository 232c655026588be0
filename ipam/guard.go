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

// Guard keeps new addresses out of ranges in which the store may have lost records. It does not
// apply to addresses that are in use already.
//
// With any Guard, also the zero one, a missing block is not created while a confirmed affinity
// shows that it has existed. A host with IsCompared may create its own blocks again.
type Guard struct {
	// IsCompared, unless nil, reports whether the store records all addresses of a pool that are
	// in use on the host. It must not block.
	IsCompared func(pool.Pool) bool
	// AwaitCompared is required with IsCompared. It waits until one of the pools is compared, and
	// returns the reason if that takes too long.
	AwaitCompared func(context.Context, []pool.Pool) error
	// WasUsed, unless nil, reports whether there is another sign that some other host uses a block.
	// Then the block is not created either.
	WasUsed func(netip.Prefix) bool
	// Withheld, unless nil, returns addresses that are in use although the store may have them as
	// free. It is asked before each attempt to take from a block, and gets that block's CIDR and UID.
	Withheld func(ctx context.Context, cidr netip.Prefix, uid string) ([]netip.Addr, error)
	// IsDisputed, unless nil, reports whether another pod may have an address that a new sandbox is about to take over
	// from an earlier one. isNeeded says that the request cannot do with another address.
	IsDisputed func(ctx context.Context, h Holding, isNeeded bool) (bool, error)
}

var (
	errBlockLost   = errors.New("the block's records were lost, and running pods may have its addresses; the collector restores them")
	errWithheld    = errors.New("a running pod uses it, although it is not recorded")
	errDisputed    = errors.New("another pod reports it too, and its record was rebuilt or restored: run kubectl allod check")
	errNotCompared = errors.New("the store has lost addresses of this node: the agent compares them first")
)

// needsComparison reports whether the request may only use pools for which the agent has checked that the
// store records the addresses of all running pods of the host; see Guard.IsCompared.
func (a *assigner) needsComparison() bool {
	return a.client.guard != nil && a.client.guard.IsCompared != nil && !a.req.inUse
}

// refreshWithheld asks the Guard for the addresses of the block e that are in use although the store may
// have them as free, and excludes them from the request.
func (a *assigner) refreshWithheld(ctx context.Context, e blockEntry) error {
	if a.client.guard == nil || a.client.guard.Withheld == nil || a.req.inUse {
		return nil
	}
	withheld, err := a.client.guard.Withheld(ctx, e.Key, e.UID)
	if err != nil {
		return err
	}
	if !slices.Equal(withheld, a.withheld) {
		a.withheld = withheld
		a.excluded = nil // it contains the old list
	}
	return nil
}

// selectCompared is selectPools for new addresses. It leaves out each pool for which the agent has not yet
// checked that the store records the addresses of the host's running pods (Guard.IsCompared). It waits for
// that check only if no pool has passed it.
func (a *assigner) selectCompared(ctx context.Context, w familyRequest) (pool.Selection, error) {
	sel, err := a.selectPools(ctx, w)
	if err != nil || len(sel.Pools) == 0 || !a.needsComparison() {
		return sel, err
	}
	if err := a.client.guard.AwaitCompared(ctx, sel.Pools); err != nil {
		return sel, err
	}
	var compared []pool.Pool
	for _, p := range sel.Pools {
		if a.client.guard.IsCompared(p) {
			compared = append(compared, p)
		} else {
			sel.Skipped = append(sel.Skipped, pool.Skipped{Pool: p.Name, Reason: "the node agent is comparing it with the running pods"})
		}
	}
	if len(compared) == 0 {
		return sel, errNotCompared
	}
	sel.Pools = compared
	return sel, nil
}

// guardTake wraps take so that each attempt fails with errNotCompared unless Guard.IsCompared still holds
// for p. That can change between attempts, because the loss of records often shows only when a block is read
// again after a failed compare-and-swap.
func (a *assigner) guardTake(p pool.Pool, take takeFunc) takeFunc {
	if !a.needsComparison() {
		return take
	}
	return func(b block.Block) (block.Block, []block.Allocation, error) {
		if !a.client.guard.IsCompared(p) {
			return b, nil, errNotCompared
		}
		return take(b)
	}
}

// checkBlockNotLost returns errBlockLost if the block cidr is missing although a host has used it.
// Whoever created it again would find all its addresses free.
func (a *assigner) checkBlockNotLost(ctx context.Context, cidr netip.Prefix) error {
	guard := a.client.guard
	if guard == nil || a.req.inUse {
		return nil
	}
	if err := a.listAffinities(ctx); err != nil {
		return err
	}
	// A confirmed affinity proves that the block has existed. The host's own affinity is ignored if the host
	// checks the store against its running pods, because then it may create its own blocks again.
	provesUse := func(e affinityEntry) bool {
		if e.Key.CIDR != cidr || e.Value.State != datastore.Confirmed {
			return false
		}
		return e.Key.Owner != a.host.home || guard.IsCompared == nil
	}
	wasUsed := guard.WasUsed != nil && guard.WasUsed(cidr)
	if !wasUsed && !slices.ContainsFunc(a.allAffinities, provesUse) {
		return nil
	}
	_, err := a.client.store.Blocks.Get(ctx, cidr)
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		return errBlockLost
	case err != nil:
		return fmt.Errorf("read block %s: %w", cidr, err)
	}
	return nil
}
