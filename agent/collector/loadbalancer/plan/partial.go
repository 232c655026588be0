// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam/block"
)

// Decide is [Decide] for the records that are connected to a change or to a step of the last Plan, and for the
// waiting Services if an address may have become available. The counts of the Plan are those of all Services.
func (x *Index) Decide(now time.Time) Plan {
	s := x.base
	s.Now = now
	x.touchWaiting(now)
	var addrs []netip.Addr
	for _, r := range x.takeTouched() {
		addrs = append(addrs, r.addrs...)
		if r.service != nil {
			s.Services = append(s.Services, r.service)
		}
		if r.intent != nil {
			s.Intents = append(s.Intents, *r.intent)
		}
	}
	d := newDecision(s, x.inventoryOf(s, sortedUnion(addrs)))
	d.whole = x
	p, outcomes := d.decide()
	x.nextChange = chooseEarlier(x.nextChange, p.NextChange)
	x.noteResult(p, outcomes, now)
	p.Services, p.Waiting, p.NextChange = maps.Clone(x.counts), len(x.waiting) > 0, x.nextChange
	return p
}

// touchWaiting touches the waiting Services for which something outside their links may have changed. All of them
// are decided together, so that the oldest gets a freed address (case L16).
func (x *Index) touchWaiting(now time.Time) {
	if !x.nextChange.IsZero() && !now.Before(x.nextChange) {
		x.nextChange, x.mayBeFreed = time.Time{}, true
		for _, e := range x.base.Blocks {
			b, _ := e.Value.Collect(now, x.base.Cooldown)
			if at, ok := b.NextFree(x.base.Cooldown); ok {
				x.nextChange = chooseEarlier(x.nextChange, at)
			}
		}
	}
	woken := x.restoring
	if x.mayBeFreed {
		woken, x.mayBeFreed = x.waiting, false
	}
	for r := range woken {
		x.touched[r.links[0]] = true
	}
}

// takeTouched returns the records that are connected to a touched link. Those that are connected to an awaited
// Service stay touched instead.
func (x *Index) takeTouched() (records []*record) {
	touched, seen := x.touched, map[link]bool{}
	x.touched = map[link]bool{}
	isAwaited := func(r *record) bool { return !x.awaited[r].IsZero() }
	for l := range touched {
		if connected := x.connectedTo(l, seen); slices.ContainsFunc(connected, isAwaited) {
			for _, r := range connected { // each by itself, because the links between them may be removed
				x.touched[r.links[0]] = true
			}
		} else {
			records = append(records, connected...)
		}
	}
	return records
}

// inventoryOf returns an inventory that has the slots of only these addresses, which must be in order.
func (x *Index) inventoryOf(s State, addrs []netip.Addr) *inventory {
	k := newEmptyInventory(s, s.Released)
	var b block.Block // of the last address
	for _, a := range addrs {
		if !b.Contains(a) {
			b, _ = x.BlockOf(a).Value.Collect(s.Now, s.Cooldown)
		}
		if slot, isRemembered := k.released[a]; isRemembered {
			k.addName(a, slot)
		}
		if slot, ok := b.Slot(a); ok {
			k.addSlot(a, slot)
		}
	}
	return k
}

// noteResult updates the counts and the waiting Services after a decision, and touches what the next one has to
// look at again.
func (x *Index) noteResult(p Plan, outcomes []outcome, now time.Time) {
	for _, o := range outcomes {
		r := x.services[o.service.UID]
		x.forgetOutcome(r)
		r.reason = o.reason
		x.counts[o.reason]++
		if !o.waits {
			continue
		}
		x.waiting[r] = true
		if o.service.Restored && o.service.isNew(now) {
			x.restoring[r] = true
		}
		if len(p.Steps) > 0 { // it may wait for an address that a step was to take, and the step may be dropped
			x.touched[r.links[0]] = true
		}
	}
	for _, step := range p.Steps {
		x.touched[linkOf(step.Handle)] = true
	}
}

// forgetOutcome takes the Service of r out of the counts and out of the waiting Services.
func (x *Index) forgetOutcome(r *record) {
	if r.reason != "" {
		x.counts[r.reason]--
	}
	if x.counts[r.reason] == 0 {
		delete(x.counts, r.reason)
	}
	r.reason = ""
	delete(x.waiting, r)
	delete(x.restoring, r)
}

// isTakenElsewhere reports whether a record outside the decision keeps it from choosing the free address a.
func (d *decision) isTakenElsewhere(a netip.Addr) bool {
	return d.whole != nil && slices.ContainsFunc(d.whole.linked[linkOf(a)], func(r *record) bool { return r.isTaking(a) })
}

// isRequestedElsewhere reports whether a Service outside the decision asks for a.
func (d *decision) isRequestedElsewhere(a netip.Addr) bool {
	isRequesting := func(r *record) bool {
		return slices.Contains(r.requested, a) && d.canAssignTo(r.service) && !r.service.Deleting
	}
	return d.whole != nil && slices.ContainsFunc(d.whole.linked[linkOf(a)], isRequesting)
}

// hasService reports whether any Service matches, also one outside the decision.
func (d *decision) hasService(matches func(*Service) bool) bool {
	if d.whole == nil {
		return slices.ContainsFunc(d.Services, matches)
	}
	for _, r := range d.whole.services {
		if matches(r.service) {
			return true
		}
	}
	return false
}
