// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"

	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// chooseAmong asks [choice.Decide] which of the allocations the request keeps.
func (a *assigner) chooseAmong(ctx context.Context, allocations []allocation) (choice.Decision, error) {
	facts := choice.InterfaceFacts{Request: a.req.Request}
	for _, h := range allocations {
		held := a.req.describe(h, a.home.View.Reservations)
		// isReusableLive can acquire a block or fail the request. So it is asked only about an address that can be chosen.
		if facts.CouldKeep(held) {
			isReusable, err := a.isReusableLive(ctx, h)
			if err != nil {
				return choice.Decision{}, err
			}
			if !isReusable {
				held.Verdict.Outcome = permit.Another
			}
		}
		facts.Held = append(facts.Held, held)
	}
	return choice.Decide(facts)
}

// DescribeNextStart returns what the ADD of a sticky owner's next pod will know, if that asks for r, and comes to a node where
// the addresses work. kept are the sticky addresses of the interface.
func (r Request) DescribeNextStart(kept []Located, pools []pool.Pool, reservations []pool.Reservation) choice.InterfaceFacts {
	facts, view := choice.InterfaceFacts{Request: r.Request}, &records.View{Pools: pools, Reservations: reservations}
	for _, l := range kept {
		h := allocation{Assignment: l.Assignment(), slot: l.Slot, isOwn: true}
		held := r.describe(h, reservations)
		held.Verdict = judgeAllocation(r.Request, l.Pool, h, permit.Kept, view)
		facts.Held = append(facts.Held, held)
	}
	return facts
}

// describe returns the facts about h, except for its verdict, which can cost calls.
func (r Request) describe(h allocation, reservations []pool.Reservation) choice.Held {
	_, isReservedForOther := pool.FindOtherMAC(reservations, h.Addr, r.MAC)
	isOfContainer := h.slot.Active.ContainerID == r.Owner.ContainerID
	isFromEarlierSandbox := h.slot.IsSticky() && !isOfContainer
	return choice.Held{
		Addr: h.Addr, IsOfInterface: !h.isSpare || h.isReordered, IsSurelyOwn: !h.isSpare, IsReservedForOtherMAC: isReservedForOther,
		IsInSandbox:         h.isOwn && isOfContainer && r.Owner.ContainerID != "",
		IsForOtherInterface: isFromEarlierSandbox && r.IsForOtherInterface(h.Addr), IsOfClaim: h.slot.Keeper().IsClaim(),
	}
}
