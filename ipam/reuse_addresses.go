// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/internal/take"
	"github.com/allod/allod/ipam/pool"
)

// releaseSurplus releases addresses that the request does not use, and reads the host's blocks again.
func (a *assigner) releaseSurplus(ctx context.Context, drop []Release) error {
	if len(drop) == 0 {
		return nil
	}
	if _, err := a.client.ReleaseIPs(ctx, drop); err != nil {
		return fmt.Errorf("release addresses that no longer satisfy the request: %w", err)
	}
	return a.home.Reread(ctx, records.FromStore, records.FromStore)
}

// surplus are addresses that do not satisfy the request.
type surplus struct {
	own      []Release // of the owner
	stale    []Release // of older sandboxes of its pod
	disputed []Release // the same, but the request must not get them even if no other is left
}

func (s surplus) all() []Release { return slices.Concat(s.own, s.stale, s.disputed) }

// reuseAllocations serves the request from existing addresses: it keeps those that the owner has, and takes
// over those of an earlier sandbox or pod. It returns the addresses that the request does not need or cannot
// use, or errCacheOutdated if an address has changed and the request must start again. listed is the
// result of prepareSticky.
func (a *assigner) reuseAllocations(ctx context.Context, listed []Allocation) (unused surplus, err error) {
	allocations, disputed, err := a.listUndisputed(ctx, listed)
	if err != nil {
		return unused, err
	}
	unused.disputed = disputed
	if a.decision, err = a.chooseAmong(ctx, allocations); err != nil {
		return unused, err
	}
	for _, h := range allocations {
		switch {
		case a.decision.Keeps(h.Addr):
			if err := a.reuse(ctx, h); err != nil {
				return unused, err
			}
		case !slices.Contains(a.decision.GivenUp, h.Addr):
		case a.isHeldByOtherPod(h):
			// That pod may still run, so only the collector may release the address (INV-2).
		case a.maySiblingGet(ctx, h):
			// If none takes it, the collector finds that the pod has given it up.
		case h.isOwn:
			unused.own = append(unused.own, h.asRelease())
		default:
			unused.stale = append(unused.stale, h.asRelease())
		}
	}
	return unused, a.verifyKept(ctx)
}

// listUndisputed returns the allocations that no other pod may be using, and the releases of the others.
func (a *assigner) listUndisputed(ctx context.Context, listed []Allocation) (allocations []allocation, disputed []Release, _ error) {
	for _, h := range a.listAllocations() {
		if a.hasUncheckedPod(h, listed) {
			return nil, nil, errCacheOutdated
		}
		switch isDisputed, err := a.isDisputed(ctx, h); {
		case err != nil:
			return nil, nil, err
		case !isDisputed:
			allocations = append(allocations, h)
		case a.needs(h):
			return nil, nil, fmt.Errorf("%s: %w", h.Addr, errDisputed)
		case !block.IsRebuilt(h.slot): // the agent or the collector releases a rebuilt record
			disputed = append(disputed, h.asRelease())
		}
	}
	return allocations, disputed, nil
}

// reuse makes h an address of the request.
func (a *assigner) reuse(ctx context.Context, h allocation) error {
	var hasPool bool
	if h.Pool, hasPool = a.poolOf(h); !hasPool {
		return errCacheOutdated
	}
	if h.isOwn && h.slot.Active == a.req.Owner { // it is the owner's, and no field of the record needs a change
		a.kept = append(a.kept, h.Assignment)
		return nil
	}
	switch took, err := a.takeOver(ctx, h); {
	case err != nil || took:
		return err
	case a.from == records.FromCache || a.req.isSticky():
		// The record has changed since it was read. The owner may still have the address, and must not get a
		// new one in its place.
		return errCacheOutdated
	}
	a.decision = a.decision.Without(h.Addr, a.req.Request)
	return nil
}

// verifyKept reads the blocks of kept addresses from the store, if they were only seen in the cache.
// Keeping an address needs no write, so no compare-and-swap would notice that it was released or has
// another owner.
func (a *assigner) verifyKept(ctx context.Context) error {
	if a.from == records.FromStore {
		return nil
	}
	read := map[netip.Prefix]blockEntry{}
	for _, kept := range a.kept {
		e, ok := read[kept.Block]
		if !ok {
			var err error
			if e, err = a.client.store.Blocks.Get(ctx, kept.Block); err != nil && !errors.Is(err, datastore.ErrNotFound) {
				return fmt.Errorf("read block %s: %w", kept.Block, err)
			}
			read[kept.Block] = e
		}
		s, ok := e.Value.Slot(kept.Addr)
		isUnchanged := ok && e.UID == kept.BlockUID && s.Seq == kept.Seq
		if !isUnchanged || !a.req.isSameOwner(s) {
			return errCacheOutdated
		}
	}
	return nil
}

// isReusableLive is isReusable, but reads the pools from the store before it gives up an address. A cached
// list may lack a pool that exists (INV-10).
func (a *assigner) isReusableLive(ctx context.Context, h allocation) (bool, error) {
	ok, err := a.isReusable(ctx, h)
	if err != nil || ok || a.home.View.IsLive {
		return ok, err
	}
	if err := a.home.RefreshView(ctx); err != nil {
		return false, err
	}
	return a.isReusable(ctx, h)
}

// isReusable reports whether the pools of the request and the node allow h.
func (a *assigner) isReusable(ctx context.Context, h allocation) (bool, error) {
	switch p, hasPool := a.poolOf(h); {
	case !hasPool:
		return false, nil
	case h.isOwn:
		return a.canKeep(ctx, h, p)
	default:
		return a.canTakeOver(ctx, h, p)
	}
}

// poolOf finds the pool by the block's range, because the name in a cached block may be another pool's by now.
func (a *assigner) poolOf(h allocation) (pool.Pool, bool) { return a.home.View.PoolOf("", h.Block) }

// judgeAllocation decides whether r may have the address h of p again, in the way Kept or Repeated.
func judgeAllocation(r choice.Request, p pool.Pool, h allocation, way permit.Way, v *records.View) permit.Verdict {
	if way == permit.Kept && r.IsStatic(p.Family()) {
		way = permit.KeptStatic
	}
	request := r.ToPermit(p.Family())
	request.HadRequested, request.Pools, request.Reservations = strings.Contains(h.slot.Active.Named, p.Family().String()), v.Pools, v.Reservations
	return request.Judge(p, h.Addr, way)
}

// canKeep reports whether the owner may keep its address h of the pool p. It may unless the request asks for
// other pools, or the block of h has another size than p's blocks and may overlap one. Disabling a pool
// takes no address away.
func (a *assigner) canKeep(ctx context.Context, h allocation, p pool.Pool) (bool, error) {
	if a.req.isSticky() && h.slot.Active != a.req.Owner {
		if ok, err := a.canKeepSticky(ctx, h, p); err != nil || !ok {
			return false, err
		}
	} else if !a.req.IsStatic(p.Family()) && judgeAllocation(a.search.Request, p, h, permit.Repeated, a.home.View).Outcome != permit.Granted {
		return false, nil
	}
	if p.HasBlock(h.Block) {
		return true, nil
	}
	return a.home.HasNoOverlap(ctx, h.Block)
}

// canTakeOver reports whether the request may take over the address h of an older sandbox. It may only if
// a new request could get this address.
func (a *assigner) canTakeOver(ctx context.Context, h allocation, p pool.Pool) (bool, error) {
	if !p.HasBlock(h.Block) {
		return false, nil
	}
	w, way := a.search.Want(p.Family(), 1), permit.Automatic
	if a.req.IsStatic(p.Family()) {
		var err error
		if w, err = a.search.WantAddr(h.Addr); err != nil {
			return false, nil // TakeGiven reports that no pool of the request has the address
		}
		way = permit.Static
	}
	sel, err := a.search.SelectPools(ctx, w)
	isSelected := slices.ContainsFunc(sel.Pools, func(q pool.Pool) bool { return q.Name == p.Name })
	return isSelected && a.search.Judge(p, h.Addr, way).Outcome == permit.Granted, err
}

// isDisputed reports whether another pod may use the address of an earlier sandbox or pod.
func (a *assigner) isDisputed(ctx context.Context, h allocation) (bool, error) {
	guard, sandbox := cmp.Or(a.req.Guard, a.client.guard), h.slot.Active.ContainerID
	if guard == nil || guard.IsDisputed == nil || h.slot.OfVM() || sandbox == a.req.Owner.ContainerID {
		return false, nil
	}
	return guard.IsDisputed(ctx, h.asAllocation(), a.needs(h) || a.req.isSticky())
}

// needs reports whether the request must not get another address instead of h.
func (a *assigner) needs(h allocation) bool {
	return h.slot.IsSticky() || a.req.IsFixed(h.Addr)
}

// takeOver records the request's owner as the owner of h, so that a late DEL of the previous sandbox
// releases nothing (case S1). If the request fails later, the previous owner gets h back. takeOver returns
// false if the allocation has changed since it was read.
func (a *assigner) takeOver(ctx context.Context, h allocation) (bool, error) {
	e, exists := a.home.Block(h.Block)
	if !exists {
		return false, nil
	}
	r := a.req.record()
	setOwner := func(b block.Block) (block.Block, []block.Allocation, error) {
		next, got, err := b.SetOwner(h.Addr,
			block.OwnerUpdate{Type: &r.Type, Handle: &r.Handle, Active: &r.Owner},
			block.OwnerPrecondition{Seq: h.slot.Seq, Handle: h.slot.Handle}, a.home.Store.Clock.Now())
		if errors.Is(err, block.ErrStale) {
			return b, nil, nil
		}
		return next, []block.Allocation{got}, err
	}
	restore := func(b block.Block, taken block.Allocation, now time.Time) (block.Block, bool) {
		if b.Deleting {
			return b, false // such a block refuses a change of owner, so the new sandbox keeps the address
		}
		next, _, err := b.SetOwner(h.Addr,
			block.OwnerUpdate{Type: &h.slot.Type, Handle: &h.slot.Handle, Active: &h.slot.Active},
			block.OwnerPrecondition{Seq: taken.Seq, Handle: r.Handle, Active: &r.Owner}, now)
		return next, err == nil
	}
	_, taken, err := a.taker.Do(ctx, take.Write{Record: r, Pool: h.Pool, Block: e, Take: setOwner, Restore: restore})
	if err != nil && !errors.Is(err, datastore.ErrNotFound) {
		return false, fmt.Errorf("take over %s: %w", h.Addr, err)
	}
	return taken > 0, nil
}
