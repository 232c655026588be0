// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
)

// judgeExpiring decides on an allocation whose kind has a lifetime. Its age is the longer of two times. The
// recorded time survives a restart of the collector. The time since the first pass that saw it holds if the
// recorded one lies in the future. A release that comes too early only costs another probe.
func (p *pass) judgeExpiring(h slotInBlock, holder *owner.Holder) {
	s := h.other
	p.useOf(h.pool, NoNode).InUse++
	if s.IsForeign() {
		allocation := ipam.Allocation{Addr: holder.Addr, Attributes: ipam.Attributes{Slot: *s, Block: h.in.cidr, BlockUID: h.in.uid}}
		p.otherMachines[h.pool] = append(p.otherMachines[h.pool], allocation)
	}
	seen := p.trackAbsence(h.identity(), owner.Unknown, owner.Absent)
	seen.awaitsRead = false // no object could contradict the age
	p.gone[h.identity()] = seen
	age := max(p.now.Sub(seen.since), p.storeNow.Sub(s.Since))
	if verdict, reason := Classify(s.Type, owner.Unknown, owner.Unknown, p.policy, age); verdict == Leaked {
		p.addSuspect(h, Leak{Addr: holder.Addr, Verdict: verdict, Reason: reason}, seen)
	}
}
