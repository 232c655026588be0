// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"fmt"
	"strings"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
)

// reportOutsideRanges reports the owners whose address is in none of the ranges that its pool has for them.
func (a *audit) reportOutsideRanges(b snapshot.Block, p pool.Pool) {
	for _, at := range b.OutsideRanges(p) {
		if len(pool.ListEntriesOfAddr(a.reserved.At(at.Addr), at.Addr)) > 0 {
			continue // an administrator has listed it
		}
		where := "no range of pool " + p.Name
		if r, isInRange := p.Spec.RangeOf(at.Addr); isInRange {
			where = fmt.Sprintf("range %v of pool %s, which allows only %v", r, p.Name, p.Spec.UsesOf(r))
		}
		found := a.add(OutsideRanges, problem.AboutAddress(at.Addr), "it is in %s, and is allocated to %s", where, at.Slot.DescribeOwner())
		found.Addr, found.Allocation = at.Addr, &at
		if at.Slot.Active.HasPod() && !at.Slot.Outlives() {
			found.Action = problem.Textf("if the pod asks for this IP, add it to a range for pods, or the pod cannot start again. Otherwise nothing; or, %s", adviseOnLeaving(at))
			continue
		}
		found.Action = problem.Textf("%s. Otherwise add the IP to a range for its owner; or, %s", found.Action, adviseOnLeaving(at))
	}
}

// adviseOnLeaving says how the owner of an address outside the ranges gets another one.
func adviseOnLeaving(at snapshot.Place) problem.Text {
	if ipam.RulesOf(at.Slot.Type).Owner == ipam.OwnerNode {
		// A node keeps its tunnel IP for as long as the pool allows tunnel IPs, whatever the ranges are.
		return problem.Textf("to give all nodes new tunnel IPs, add another pool that has a tunnel, and remove Tunnel from allowedUses of pool %s and of its ranges", at.Pool.Name)
	}
	if _, newAddress := AdviceFor(at.Slot); !newAddress.IsZero() {
		return newAddress.Map(strings.NewReplacer("ADDRESS", at.Addr.String()).Replace)
	}
	return problem.Plain("to give the pod a new address, remove its request for a static IP if it has one, and delete the pod")
}
