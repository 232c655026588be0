// SPDX-License-Identifier: Apache-2.0

// Package take writes addresses into a block for one request, and takes them out again if the request fails.
package take

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// Record is what is stored with an address.
type Record struct {
	Handle block.HandleID
	Type   block.Type
	Owner  block.Owner
}

// Request returns the request to a block for an address with this record.
func (r Record) Request(now time.Time) block.Request {
	return block.Request{N: 1, Handle: r.Handle, Type: r.Type, Owner: r.Owner, Now: now}
}

// Write describes one write that takes addresses from one block.
type Write struct {
	Record
	Pool pool.Pool
	// Block is the block as the caller has seen it. Nothing is taken from an object that has replaced it, because that
	// may belong to another pool.
	Block records.BlockEntry
	// IsOutdated says that others have probably written the block since, so that it is read first.
	IsOutdated bool
	// Take takes the addresses from the block. It must be pure.
	Take func(block.Block) (block.Block, []block.Allocation, error)
	// IsAllowed, unless nil, is asked before each attempt whether the home may take from the block as it is now.
	IsAllowed func(block.Block) bool
	// Restore, unless nil, undoes one allocation of a write that takes the address from another sandbox.
	// By default the address is released.
	Restore func(b block.Block, a block.Allocation, now time.Time) (next block.Block, changed bool)
	// Invite, unless nil, invites other requests to share the write; see [commit.Group.Submit].
	Invite func() bool
}

// Taker makes the writes of one request, and can undo them.
type Taker struct {
	home    *home.Home
	made    []*Made // the writes that took addresses
	unknown []*Made // the writes of unknown outcome
}

// New returns a Taker that takes addresses on behalf of h.
func New(h *home.Home) *Taker { return &Taker{home: h} }

// Do makes the write w. It returns the block as it is afterwards, and the number of addresses that it has taken. That is
// 0 if the block was replaced, is not allowed or cannot allocate.
func (t *Taker) Do(ctx context.Context, w Write) (after records.BlockEntry, taken int, err error) {
	made := &Made{Write: w, home: t.home, view: t.home.View}
	hint := &w.Block
	if w.IsOutdated {
		hint = nil
	}
	after, err = t.home.Store.Commits.Submit(ctx, w.Block.Key, hint, made.apply, w.Invite)
	if errors.Is(err, datastore.ErrNotFound) {
		t.home.ForgetBlock(w.Block.Key)
	}
	if errors.Is(err, failure.ErrUnknownOutcome) {
		t.unknown = append(t.unknown, made)
	}
	if err != nil {
		return after, 0, err
	}
	if after.UID != w.Block.UID {
		t.home.ForgetAffinity(after.Key) // it was for the object that is gone
	}
	t.home.ObserveBlock(ctx, after)
	if len(made.Got) > 0 {
		t.made = append(t.made, made)
	}
	return after, len(made.Got), nil
}

// ListMade returns the writes that have taken addresses, in their order.
func (t *Taker) ListMade() []*Made { return t.made }

// Count returns the number of addresses that the writes have taken.
func (t *Taker) Count() (n int) {
	for _, w := range t.made {
		n += len(w.Got)
	}
	return n
}

// RollBack releases the addresses that the writes took or may have taken.
func (t *Taker) RollBack(ctx context.Context) error {
	var errs []error
	for _, w := range t.unknown {
		errs = append(errs, w.fence(ctx))
	}
	for _, w := range t.made {
		errs = append(errs, w.undo(ctx))
	}
	t.made, t.unknown = nil, nil
	return errors.Join(errs...)
}

// Made is a Write that has been tried, together with what is needed to undo it.
//
// A write whose reply is lost may have been applied, or may still be on its way (INV-7). So Made
// remembers what each attempt planned. If the next attempt finds such a plan in the block, it adopts it and
// takes no second address. A plan matches by address, sequence, handle and owner. The owner is compared
// because all pods of a sticky address have one handle, and two writers can plan the same sequence. If the
// request fails with the outcome still unknown, fence makes sure that no plan is left or can still arrive.
type Made struct {
	Write
	Got []block.Allocation // the plan of the latest attempt

	home *home.Home
	view *records.View
	// tried are the plans of all attempts. Any of them may be stored: a lost request can still succeed
	// while a later one is on its way.
	tried [][]block.Allocation
}

// apply is one attempt of the write: it returns the block e with the addresses taken, and sets w.Got to
// them. If e already holds the addresses of an earlier attempt whose reply was lost, it adopts those and
// writes nothing. w.Got stays empty if the block cannot serve the request.
func (w *Made) apply(e records.BlockEntry) (block.Block, bool, error) {
	w.Got = nil
	if e.UID != w.Block.UID {
		return e.Value, false, nil
	}
	if plan, ok := w.findStoredPlan(e.Value); ok {
		w.Got = plan
		return e.Value, false, nil
	}
	if e.Value.CanAllocate() != nil || (w.IsAllowed != nil && !w.IsAllowed(e.Value)) {
		return e.Value, false, nil // the caller finds out why nothing was planned
	}
	b, _ := e.Value.Collect(w.home.Store.Clock.Now(), w.view.Config.IPCooldown)
	b, _ = w.home.Reserve(b)
	next, got, err := w.Take(b)
	if err != nil || len(got) == 0 {
		return e.Value, false, err
	}
	w.Got = got
	w.tried = append(w.tried, got)
	return w.view.WithLabels(next, w.Pool), true, nil
}

// findStoredPlan looks in b for the allocations that an earlier attempt tried to write. It returns those of
// the first attempt that b holds completely.
func (w *Made) findStoredPlan(b block.Block) (plan []block.Allocation, ok bool) {
	isMissing := func(planned block.Allocation) bool {
		s, ok := b.Slot(planned.Addr)
		if !ok || s.State != block.Allocated {
			return true
		}
		return s.Seq != planned.Seq || s.Handle != w.Handle || s.Active != w.Owner
	}
	for _, plan := range w.tried {
		if !slices.ContainsFunc(plan, isMissing) {
			return plan, true
		}
	}
	return nil, false
}

// revertIn returns b without the allocations of any attempt of w: each is released, or given back to its
// former owner by w.Restore. An allocation that somebody has changed since stays.
func (w *Made) revertIn(b block.Block) (next block.Block, changed bool) {
	now := w.home.Store.Clock.Now()
	for _, planned := range slices.Concat(w.tried...) {
		reverted := false
		if w.Restore != nil {
			b, reverted = w.Restore(b, planned, now)
		} else {
			var got []block.Outcome
			b, got = b.Release([]block.Release{{Addr: planned.Addr, Seq: planned.Seq, Handle: w.Handle, Owner: &w.Owner}}, now)
			reverted = got[0] == block.Released
		}
		changed = changed || reverted
	}
	return b, changed
}

// undo reverts a write that is known to have succeeded. An allocation that somebody has changed since
// stays (INV-8).
func (w *Made) undo(ctx context.Context) error {
	return w.rewriteBlock(ctx, "undo in", w.revertIn)
}

// fence settles a write of unknown outcome (INV-7). If the write was applied, its addresses are released.
// In any case the block is written once more. That changes the block's revision, so the lost write fails if
// it arrives later.
func (w *Made) fence(ctx context.Context) error {
	return w.rewriteBlock(ctx, "fence", func(b block.Block) (block.Block, bool) {
		next, changed := w.revertIn(b)
		if b.Deleting {
			// The deletion mark has changed the revision, so the lost write misses anyway. A write that raises the
			// sequence would be refused.
			return next, changed
		}
		return next.Fence(w.home.Store.Clock.Now()), true
	})
}

// rewriteBlock applies fn to the block of w and stores the result. It does nothing if the block was deleted
// or replaced. An error message begins with what.
func (w *Made) rewriteBlock(ctx context.Context, what string, fn func(block.Block) (next block.Block, changed bool)) error {
	_, err := w.home.Store.ChangeBlock(ctx, w.Block.Key, nil, func(e records.BlockEntry) (block.Block, bool, error) {
		next, changed := fn(e.Value)
		if !changed || e.UID != w.Block.UID {
			return e.Value, false, nil
		}
		return w.view.WithLabels(next, w.Pool), true, e.Value.Writable()
	})
	if err != nil && !errors.Is(err, datastore.ErrNotFound) {
		return fmt.Errorf("%s block %s: %w", what, w.Block.Key, err)
	}
	return nil
}
