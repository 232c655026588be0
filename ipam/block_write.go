// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// takeFunc takes addresses from a block value; it is pure.
type takeFunc func(block.Block) (block.Block, []block.Allocation, error)

// blockWrite is one write that takes addresses from one block object, together with what is needed to undo
// it.
//
// A write whose reply is lost may have been applied, or may still be on its way (INV-7). So blockWrite
// remembers what each attempt planned. If the next attempt finds such a plan in the block, it adopts it and
// takes no second address. A plan matches by address, sequence, handle and owner. The owner is compared
// because all pods of a sticky address have one handle, and two writers can plan the same sequence. If the
// request fails with the outcome still unknown, [blockWrite.fence] makes sure that no plan is left or can
// still arrive.
type blockWrite struct {
	client *Client
	view   *view
	host   *hostView
	pool   pool.Pool
	cidr   netip.Prefix
	// uid identifies the block object. Nothing is taken from a block that has replaced it, because that may
	// belong to another pool.
	uid          string
	handle       block.HandleID
	owner        block.Owner
	hostReserved block.HostReserved     // reserved first, if the block is the host's
	allowed      func(block.Block) bool // whether the host may take from the block as it is now
	take         takeFunc
	planned      []block.Allocation // the plan of the latest attempt
	// tried are the plans of all attempts. Any of them may be stored: a lost request can still succeed
	// while a later one is on its way.
	tried [][]block.Allocation
	// restore, unless nil, undoes one allocation of a write that took the address from another sandbox.
	// By default the address is released.
	restore func(b block.Block, a block.Allocation, now time.Time) (next block.Block, changed bool)
}

// newWrite prepares a write that calls take on the block e for the request's owner. By default it takes from
// the block whichever host is its home; set allowed to restrict that.
func (a *assigner) newWrite(p pool.Pool, e blockEntry, take takeFunc) *blockWrite {
	return &blockWrite{
		client: a.client, view: a.view, host: a.host, pool: p, cidr: e.Key, uid: e.UID, handle: a.req.Handle, owner: a.req.Owner,
		hostReserved: a.req.hostReservedOf(p.Family()), allowed: allowAnyHome, take: take,
	}
}

// apply is one attempt of the write: it returns the block e with the addresses taken, and sets w.planned to
// them. If e already holds the addresses of an earlier attempt whose reply was lost, it adopts those and
// writes nothing. w.planned stays empty if the block cannot serve the request.
func (w *blockWrite) apply(e blockEntry) (block.Block, bool, error) {
	w.planned = nil
	if e.UID != w.uid {
		return e.Value, false, nil
	}
	if plan, ok := w.findStoredPlan(e.Value); ok {
		w.planned = plan
		return e.Value, false, nil
	}
	if e.Value.CanAllocate() != nil || !w.allowed(e.Value) {
		return e.Value, false, nil // the caller finds out why nothing was planned
	}
	b, _ := e.Value.Collect(w.client.clock.Now(), w.view.config.IPCooldown)
	if b.Affinity == w.host.home {
		b, _ = w.client.reserveHostOrdinals(b, w.hostReserved, w.host.name())
	}
	next, got, err := w.take(b)
	if err != nil || len(got) == 0 {
		return e.Value, false, err
	}
	w.planned = got
	w.tried = append(w.tried, got)
	return w.view.withLabels(next, w.pool), true, nil
}

// findStoredPlan looks in b for the allocations that an earlier attempt tried to write. It returns those of
// the first attempt that b holds completely.
func (w *blockWrite) findStoredPlan(b block.Block) (plan []block.Allocation, ok bool) {
	isMissing := func(planned block.Allocation) bool {
		s, ok := b.Slot(planned.Addr)
		if !ok || s.State != block.Allocated {
			return true
		}
		return s.Seq != planned.Seq || s.Handle != w.handle || s.Active != w.owner
	}
	for _, plan := range w.tried {
		if !slices.ContainsFunc(plan, isMissing) {
			return plan, true
		}
	}
	return nil, false
}

func (w *blockWrite) assignments() []Assignment {
	out := make([]Assignment, 0, len(w.planned))
	for _, p := range w.planned {
		out = append(out, Assignment{Addr: p.Addr, Block: w.cidr, BlockUID: w.uid, Seq: p.Seq, Pool: w.pool})
	}
	return out
}

// recordWrite notes the result of w in the request: the block e that came back, and the addresses that w
// took. If the outcome of w is unknown, rollBack will fence it. recordWrite returns err.
func (a *assigner) recordWrite(ctx context.Context, w *blockWrite, e blockEntry, err error) error {
	if errors.Is(err, datastore.ErrNotFound) {
		a.host.forgetBlock(w.cidr)
	}
	if errors.Is(err, ErrUnknownOutcome) {
		a.unknownWrites = append(a.unknownWrites, w)
	}
	if err != nil {
		return err
	}
	if e.UID != w.uid {
		a.host.forgetAffinity(e.Key) // it was for the object that is gone
	}
	a.observeBlock(ctx, e)
	if len(w.planned) > 0 {
		a.writes = append(a.writes, w)
		a.taken = append(a.taken, w.assignments()...)
	}
	return nil
}

// observeBlock remembers a block that was just read or written. If the block does not name the host, it was
// released or another host has acquired it, and the host's affinity for it is deleted.
func (a *assigner) observeBlock(ctx context.Context, e blockEntry) {
	a.host.rememberBlock(e)
	if e.Value.Affinity != a.host.home {
		a.withdrawAffinity(ctx, e.Key, e.Value.Seq)
	}
}

// revertIn returns b without the allocations of any attempt of w: each is released, or given back to its
// former owner by w.restore. An allocation that somebody has changed since stays.
func (w *blockWrite) revertIn(b block.Block) (next block.Block, changed bool) {
	now := w.client.clock.Now()
	for _, planned := range slices.Concat(w.tried...) {
		reverted := false
		if w.restore != nil {
			b, reverted = w.restore(b, planned, now)
		} else {
			var got []block.Outcome
			b, got = b.Release([]block.Release{{Addr: planned.Addr, Seq: planned.Seq, Handle: w.handle, Owner: &w.owner}}, now)
			reverted = got[0] == block.Released
		}
		changed = changed || reverted
	}
	return b, changed
}

// undo reverts a write that is known to have succeeded. An allocation that somebody has changed since
// stays (INV-8).
func (w *blockWrite) undo(ctx context.Context) error {
	return w.rewriteBlock(ctx, "undo in", w.revertIn)
}

// fence settles a write of unknown outcome (INV-7). If the write was applied, its addresses are released.
// In any case the block is written once more. That changes the block's revision, so the lost write fails if
// it arrives later.
func (w *blockWrite) fence(ctx context.Context) error {
	return w.rewriteBlock(ctx, "fence", func(b block.Block) (block.Block, bool) {
		next, changed := w.revertIn(b)
		if b.Deleting {
			// The deletion mark has changed the revision, so the lost write misses anyway. A write that raises the
			// sequence would be refused.
			return next, changed
		}
		return next.Fence(w.client.clock.Now()), true
	})
}

// rewriteBlock applies fn to the block of w and stores the result. It does nothing if the block was deleted
// or replaced. An error message begins with what.
func (w *blockWrite) rewriteBlock(ctx context.Context, what string, fn func(block.Block) (next block.Block, changed bool)) error {
	_, err := w.client.changeBlock(ctx, w.cidr, nil, func(e blockEntry) (block.Block, bool, error) {
		next, changed := fn(e.Value)
		if !changed || e.UID != w.uid {
			return e.Value, false, nil
		}
		return w.view.withLabels(next, w.pool), true, e.Value.Writable()
	})
	if err != nil && !errors.Is(err, datastore.ErrNotFound) {
		return fmt.Errorf("%s block %s: %w", what, w.cidr, err)
	}
	return nil
}

// rollBack undoes a request that has failed with err, and returns err joined with its own failures. It
// releases the addresses that the request took or may have taken, and hands a half-acquired block to the
// agent to finish. It has a deadline of its own, because the request may have run out of time (case R8).
func (a *assigner) rollBack(ctx context.Context, err error) error {
	ctx, cancel := a.client.cleanupContext(ctx)
	defer cancel()
	errs := []error{err}
	for _, w := range a.unknownWrites {
		errs = append(errs, w.fence(ctx))
	}
	for _, w := range a.writes {
		errs = append(errs, w.undo(ctx))
	}
	a.writes, a.unknownWrites = nil, nil
	if errors.Is(err, ErrExhausted) || errors.Is(err, ErrAddressCooling) {
		errs = append(errs, a.correctReleaseTimes(ctx))
	}
	if a.unfinished != nil { // last, because from now on another goroutine uses the assigner
		a.client.continueAcquisition(a.unfinished)
	}
	return errors.Join(errs...)
}
