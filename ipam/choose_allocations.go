// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"

	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam/pool"
)

// chooseAmong asks [choice.Decide] which of the allocations the request keeps.
func (a *assigner) chooseAmong(ctx context.Context, allocations []allocation) (choice.Decision, error) {
	facts := choice.InterfaceFacts{Num4: a.req.Num4, Num6: a.req.Num6}.WithRequest(a.req.Addrs, a.req.IsReservedForMAC)
	for _, h := range allocations {
		held := a.describe(h)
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

// describe returns the facts about h that cost no call.
func (a *assigner) describe(h allocation) choice.Held {
	_, isReservedForOther := pool.FindOtherMAC(a.home.View.Reservations, h.Addr, a.req.MAC)
	isOfContainer := h.slot.Active.ContainerID == a.req.Owner.ContainerID
	isFromEarlierSandbox := h.slot.IsSticky() && !isOfContainer
	return choice.Held{
		Addr: h.Addr, IsOfInterface: !h.isSpare || h.isReordered, IsSurelyOwn: !h.isSpare, IsReservedForOtherMAC: isReservedForOther,
		IsInSandbox:         h.isOwn && isOfContainer && a.req.Owner.ContainerID != "",
		IsForOtherInterface: isFromEarlierSandbox && choice.Covers(a.req.ForOtherInterfaces, h.Addr), IsOfClaim: h.slot.Keeper().IsClaim(),
	}
}
