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
		if len(pool.ListEntriesOfAddr(a.Reservations, at.Addr)) > 0 {
			continue // an administrator has listed it
		}
		where := "no range of pool " + p.Name
		if r, isInRange := p.Spec.RangeOf(at.Addr); isInRange {
			where = fmt.Sprintf("range %v of pool %s, which allows only %v", r, p.Name, p.Spec.UsesOf(r))
		}
		found := a.add(OutsideRanges, problem.AboutAddress(at.Addr), "it is in %s, and is allocated to %s", where, at.Slot.DescribeOwner())
		found.Addr, found.Allocation = at.Addr, &at
		if at.Slot.Active.HasPod() && !at.Slot.Outlives() {
			found.Action = "if the pod asks for this IP, add it to a range for pods, or the pod cannot start again. Otherwise nothing; or, " + adviseOnLeaving(at)
			continue
		}
		found.Action += ". Otherwise add the IP to a range for its owner; or, " + adviseOnLeaving(at)
	}
}

// adviseOnLeaving says how the owner of an address outside the ranges gets another one.
func adviseOnLeaving(at snapshot.Place) string {
	if ipam.RulesOf(at.Slot.Type).Owner == ipam.OwnerNode {
		// A node keeps its tunnel IP for as long as the pool allows tunnel IPs, whatever the ranges are.
		return "to give all nodes new tunnel IPs, add another pool that has a tunnel, and remove Tunnel from allowedUses of pool " +
			at.Pool.Name + " and of its ranges"
	}
	if _, newAddress := AdviceFor(at.Slot); newAddress != "" {
		return strings.ReplaceAll(newAddress, "ADDRESS", at.Addr.String())
	}
	return "to give the pod a new address, remove its request for a static IP if it has one, and delete the pod"
}
