// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"slices"

	"github.com/allod/allod/internal/rules/kept"
)

// This file gives a sticky pod its addresses although its interface has another name now.

// chooseSpare sets a.spare to the addresses that suit the request, as far as the interface lacks its own.
func (a *assigner) chooseSpare(ctx context.Context) error {
	spare, err := a.listSpare(ctx)
	if len(spare) == 0 {
		return err
	}
	decision, err := a.chooseAmong(ctx, append(a.req.findAllocations(a.home), spare...))
	a.spare = slices.DeleteFunc(spare, func(h allocation) bool { return !decision.Keeps(h.Addr) })
	return err
}

func (a *assigner) listSpare(ctx context.Context) (spare []allocation, err error) {
	for _, h := range stickyIn(a.home.Blocks, a.req.Handle) {
		me := kept.Interface{Owner: a.req.Owner, Named: a.req.ListFixed()}
		if a.req.Sticky.ListSiblings == nil || !h.IsSticky() || me.FindTie(h.Addr, h.Active) != kept.Spare {
			continue // the siblings cost calls, and can only rule an address out
		}
		if me.Siblings, err = a.req.Sticky.ListSiblings(ctx, h.Addr); err != nil {
			return nil, err
		}
		if me.FindTie(h.Addr, h.Active) == kept.Spare {
			assignment := Assignment{Addr: h.Addr, Block: h.Block, BlockUID: h.BlockUID, Seq: h.Seq}
			spare = append(spare, allocation{Assignment: assignment, slot: h.Slot, isOwn: true, isSpare: true, isReordered: me.IsReordered(h.Active)})
		}
	}
	slices.SortFunc(spare, func(x, y allocation) int { return kept.CompareSpare(x.slot, y.slot) })
	return spare, nil
}

// maySiblingGet reports whether another interface of the pod may want a retained address that the request does not use.
func (a *assigner) maySiblingGet(ctx context.Context, h allocation) bool {
	if a.req.Sticky == nil || a.req.Sticky.ListSiblings == nil || !h.slot.Retained() || h.slot.Keeper().IsClaim() {
		return false
	}
	siblings, err := a.req.Sticky.ListSiblings(ctx, h.Addr)
	return err != nil || len(siblings) > 0
}

// listAllocations returns the addresses from which the request is served, in the order of its preference.
func (a *assigner) listAllocations() []allocation {
	return append(a.req.findAllocations(a.home), a.spare...)
}
