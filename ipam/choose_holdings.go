// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"

	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/rules/permit"
)

// chooseAmong asks [choice.Decide] which of the holdings the request keeps.
func (a *assigner) chooseAmong(ctx context.Context, holdings []holding) (choice.Decision, error) {
	facts := choice.Facts{Num4: a.req.Num4, Num6: a.req.Num6}.WithRequest(a.req.Addrs, a.req.AddrsOfHost)
	for _, h := range holdings {
		held := choice.Held{Addr: h.Addr, IsOfInterface: !h.isSpare, IsExact: !h.isSpare}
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
