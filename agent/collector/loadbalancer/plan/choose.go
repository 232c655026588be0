// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"fmt"
	"math/big"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// assignAddresses chooses an address of each needed family of m for its owner. If one family fails, it sets
// m.problem and assigns no new address at all (INV-11).
func (d *decision) assignAddresses(m *member) {
	m.problem = cmp.Or(m.problem, d.waitForRestore(m))
	if m.problem.Waits() {
		return
	}
	var addrs []netip.Addr
	needed := d.listNeededFamilies(m)
	for _, f := range needed {
		a, problem := d.chooseAddress(m, f)
		if a.IsValid() && !d.pools.satisfies(m.wishes[f], a) {
			problem = groupMismatchCondition(m.wishes[f], a)
		}
		if problem.Reason == NoPool && f != needed[0] && !m.PrefersBoth && m.wishes[f].isZero() {
			problem.Message += fmt.Sprintf("; with spec.ipFamilyPolicy PreferDualStack the Service needs no %s address", f)
		}
		m.problem = problem
		if problem.Waits() {
			return
		}
		addrs = append(addrs, a)
	}
	m.given = needed
	for _, a := range addrs {
		m.owner.chosen[pool.FamilyOf(a)] = a
		d.assignedTo[a] = m.owner
		d.noteIfOutsideRanges(m, a)
	}
}

// listNeededFamilies returns the families without which m gets no address. A Service that only prefers both does without
// a family that no pool serves, unless its owner has or asks for an address of that family.
func (d *decision) listNeededFamilies(m *member) []pool.Family {
	if !m.PrefersBoth {
		return m.Families
	}
	needed := slices.DeleteFunc(slices.Clone(m.Families), func(f pool.Family) bool {
		isOfFamily := func(a netip.Addr) bool { return a.IsValid() && pool.FamilyOf(a) == f }
		has := slices.Concat(m.Shown, d.byHandle[m.owner.handle], []netip.Addr{m.owner.chosen[f], m.owner.current[f]})
		eligible, _ := d.eligiblePools(m, f)
		return len(eligible) == 0 && m.owner.wishes[f].isZero() && !slices.ContainsFunc(has, isOfFamily)
	})
	if len(needed) == 0 {
		return m.Families
	}
	return needed
}

// chooseAddress returns the address of one family for the owner of m, or why there is none. It prefers an address
// that the owner has already and that satisfies its wish (cases L4, L7). Otherwise it takes the requested address
// or, without a request, a former address of the owner or the next unused one.
func (d *decision) chooseAddress(m *member, f pool.Family) (netip.Addr, Condition) {
	o := m.owner
	w := o.wishes[f]
	for _, a := range append([]netip.Addr{o.chosen[f], o.current[f]}, d.byHandle[o.handle]...) {
		if !d.pools.satisfies(w, a) || pool.FamilyOf(a) != f {
			continue
		}
		isShownOnlyByOthers := d.shownBy[a] != nil && !o.isShowing(a)
		if d.belongsTo(o, a) && !isShownOnlyByOthers {
			return a, Condition{}
		}
	}
	if current := o.current[f]; current.IsValid() {
		if why := d.pools.whyMustStay(w, current); why.Waits() {
			return netip.Addr{}, why
		}
	}
	eligible, skipped := d.eligiblePools(m, f)
	switch {
	case len(eligible) == 0:
		return netip.Addr{}, d.explainNoPool(m, f, skipped)
	case w.addr.IsValid():
		if why := d.whyUnavailable(m, eligible[0], w.addr); why.Waits() {
			return netip.Addr{}, why
		}
		return w.addr, Condition{}
	}
	if a := cmp.Or(d.formerAddress(m, eligible), d.chooseUnused(m, eligible)); a.IsValid() {
		return a, Condition{}
	}
	return netip.Addr{}, d.exhaustedCondition(m, f, eligible, skipped)
}

// formerAddress returns an available address that the intent of m's owner lists, or that was last recorded under its
// name. So a Service gets the same address after a crash or a restore (cases L6, L12).
func (d *decision) formerAddress(m *member, from pools) netip.Addr {
	o := m.owner
	for _, a := range slices.Concat(d.intents[o.handle].Value.Addrs, d.recordedFor(o)) {
		isOwnExternalIP := slices.ContainsFunc(o.members, func(other *member) bool { return slices.Contains(other.ExternalIPs, a) })
		if d.isExternalIP[a] && !isOwnExternalIP { // it is an external IP of another Service
			continue
		}
		for _, p := range from.containing(a) {
			isAvailable := !d.queueOf(p, d.requestOf(m)).unassignable.Contains(a) && !d.whyUnavailable(m, p, a).Waits()
			if isAvailable {
				return a
			}
		}
	}
	return netip.Addr{}
}

// chooseUnused returns the next free address of the pools, or the zero Addr. Within a pool, recently released
// addresses come last, because their Services may come back. An address that a Service asks for is used only
// when all pools have no other.
func (d *decision) chooseUnused(m *member, from pools) netip.Addr {
	isTaken := func(a netip.Addr) bool {
		return d.assignedTo[a] != nil || d.shownBy[a] != nil || d.intendedFor[a] != "" || d.isExternalIP[a] || d.isTakenElsewhere(a)
	}
	var firstReleased, firstRequested netip.Addr
	for _, p := range from {
		for a := range d.queueOf(p, d.requestOf(m)).freeAddresses(isTaken) {
			switch {
			case d.isRequested[a], d.isRequestedElsewhere(a):
				firstRequested = cmp.Or(firstRequested, a)
			case d.released[a].State == block.Cooling:
				firstReleased = cmp.Or(firstReleased, a)
			default:
				return a
			}
		}
		if firstReleased.IsValid() { // it is still better than an address of the next pool
			return firstReleased
		}
	}
	return firstRequested
}

// whyUnavailable returns why the owner of m cannot get the address a of p, or the zero Condition.
func (d *decision) whyUnavailable(m *member, p pool.Pool, a netip.Addr) Condition {
	o := m.owner
	inUse := func(by string) Condition {
		return AddressInUse.because("%s is in use by %s; %s", a, by, d.adviseOnUsedAddress(o, a))
	}
	verdict := d.requestOf(m).Judge(d.pools.withAllRanges(p), a, permit.Static)
	predecessor := d.predecessorAt(o, a)
	isUnsetOrOwn := func(h block.HandleID) bool { return h == "" || h == o.handle || h == predecessor }
	slot := d.slots[a]
	user := d.describeUser(a)
	// A restored Service takes over the address of the deleted Service that had its name.
	canTakeOver := predecessor != "" && d.assignedTo[a] == nil
	switch {
	case user != "" && !canTakeOver:
		return inUse(user)
	case d.shownBy[a] != nil && !o.isShowing(a):
		return inUse("Service " + d.shownBy[a][0].String())
	case slot.State == block.Cooling && slot.LastHandle != o.handle && predecessor == "":
		return AddressCooling.because("%s was released, and cools down for %.0f s after its release (see kubectl allod who-has %s); wait, or ask for another address",
			a, slot.FreeAt(d.Cooldown).Sub(slot.Released).Seconds(), a)
	case !isUnsetOrOwn(d.intendedFor[a]):
		return inUse("the owner of IPAMHandle " + string(d.intendedFor[a]))
	case verdict.Cause == permit.OfNode:
		return AddressInUse.because("%s cannot be assigned: %s", a, verdict.Reason)
	case verdict.Cause == permit.OutsideRanges:
		return NoPool.because("%s cannot be assigned: %s", a, verdict.Reason)
	case verdict.Outcome != permit.Granted:
		return InvalidRequest.because("%s cannot be assigned: %s", a, verdict.Reason)
	case d.checkBlockOpen(a) != nil:
		return NoPool.because("%s cannot be assigned: %v", a, d.checkBlockOpen(a))
	}
	return Condition{}
}

// findUser returns the owner of a: the one that this decision has chosen, or else the recorded one.
func (d *decision) findUser(a netip.Addr) (_ block.Owner, exists bool) {
	switch slot := d.slots[a]; {
	case d.assignedTo[a] != nil:
		return d.assignedTo[a].Owner, true
	case slot.State == block.Allocated:
		return slot.Active, true
	}
	return block.Owner{}, false
}

// describeUser names the owner of a for a message. It returns "" if a has no owner.
func (d *decision) describeUser(a netip.Addr) string {
	user, exists := d.findUser(a)
	if !exists {
		return ""
	}
	return cmp.Or(user.ServiceName(), fmt.Sprintf("another owner (see kubectl allod who-has %s)", a))
}

// exhaustedCondition explains that the eligible pools and ranges are full (case L17).
func (d *decision) exhaustedCondition(m *member, f pool.Family, full pools, skipped []string) Condition {
	var tried []string
	growth := "add an IPPool with allowedUses [LoadBalancer]"
	for _, p := range full {
		unassignable := d.queueOf(p, d.requestOf(m)).unassignable
		tally := pool.NewTally(p.Spec.CIDR, unassignable)
		u := tally.Usage()
		if len(p.Spec.Ranges) > 0 {
			u, growth = tally.UsageIn(p.Spec.Ranges[0]), "add addresses to spec.ranges"
		}
		tried = append(tried, fmt.Sprintf("%s: %v excluded, the other %v in use or cooling down",
			describePart(p), u.Reserved, new(big.Int).Sub(u.Capacity, u.Reserved)))
		for i := range d.blocks {
			b := &d.blocks[i].Value
			if err := b.CanAllocate(); err != nil && p.HasBlock(b.CIDR) && !unassignable.Covers(b.CIDR) {
				tried = append(tried, fmt.Sprintf("block %s counts as full: %v (see kubectl allod check)", b.CIDR, err))
			}
		}
	}
	var rivals []string
	for _, s := range d.listOutsiders() {
		isInTheWay := func(a netip.Addr) bool {
			return slices.ContainsFunc(full.containing(a), func(p pool.Pool) bool { return !p.Spec.IsOutsideRanges(a) })
		}
		if slices.ContainsFunc(d.listUnassigned(s), isInTheWay) {
			rivals = append(rivals, s.String())
		}
	}
	if slices.Sort(rivals); len(rivals) > 0 {
		tried = slices.Insert(tried, 0, "some are external IPs of Service "+joinFirst(rivals, ", "))
	}
	return PoolExhausted.because("no %s address is free (%s); %s; the oldest waiting Service gets an address %.0f s after its release",
		f, joinFirst(append(tried, skipped...), "; "), growth, max(d.Cooldown, block.ServiceCooldown).Seconds())
}
