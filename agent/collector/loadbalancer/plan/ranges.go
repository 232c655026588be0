// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"net/netip"
	"slices"

	"go4.org/netipx"

	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/ipam/pool"
)

// findRanges returns the ranges for Services that have this name and family, as "pool/range".
func (ps pools) findRanges(name string, f pool.Family) (found []string) {
	for _, p := range ps {
		for _, r := range p.Spec.Ranges {
			if p.Family() == f && annotation.IsServiceRangeNamed(r.Name, name) && slices.Contains(p.Spec.UsesOf(r), pool.UseLoadBalancer) {
				found = append(found, p.Name+"/"+r.Name)
			}
		}
	}
	slices.Sort(found)
	return found
}

// resolveName returns what a name in an annotation means. If no pool for Services has the name, it means all
// ranges that do, because the pools of other load balancers become ranges here. Otherwise it means itself.
func (ps pools) resolveName(name string, f pool.Family) []string {
	isThisPool := func(p pool.Pool) bool { return p.Name == name && p.Family() == f && ForServices(p) }
	if ranges := ps.findRanges(name, f); len(ranges) > 0 && !slices.ContainsFunc(ps, isThisPool) {
		return ranges
	}
	return []string{name}
}

// addRangesForServices adds the addresses that p can allocate to Services.
func addRangesForServices(to *netipx.IPSetBuilder, p pool.Pool) {
	if len(p.Spec.Ranges) == 0 {
		to.AddPrefix(p.Spec.CIDR)
	}
	for _, r := range p.Spec.Ranges {
		if !slices.Contains(p.Spec.UsesOf(r), pool.UseLoadBalancer) {
			continue
		}
		for _, interval := range r.Addresses {
			if addrs, err := interval.Parse(); err == nil { // an invalid interval has no addresses
				to.AddRange(addrs)
			}
		}
	}
}

// splitByRange returns a copy of p for each of its ranges, or p itself if it has none.
func splitByRange(p pool.Pool) (parts pools) {
	if len(p.Spec.Ranges) == 0 {
		return pools{p}
	}
	for _, r := range p.Spec.Ranges {
		part := p
		part.Spec.Ranges = []pool.AddressRange{r}
		parts = append(parts, part)
	}
	return parts
}

// describePart names a result of splitByRange. No two parts have the same text.
func describePart(p pool.Pool) string {
	if len(p.Spec.Ranges) == 0 {
		return fmt.Sprintf("IP pool %s, %s", p.Name, p.Spec.CIDR)
	}
	return fmt.Sprintf("IP pool %s, range %v", p.Name, p.Spec.Ranges[0])
}

// whyMustStay returns why the address a is not replaced although it does not satisfy w, or the zero Condition. If w
// has a name that no pool has, a may be from a pool that is missing, or from a range that was moved to another
// pool. Neither may change an address (case L5).
func (ps pools) whyMustStay(w wish, a netip.Addr) Condition {
	f := pool.FamilyOf(a)
	for _, name := range w.pools {
		switch meanings := ps.resolveName(name, f); {
		case meanings[0] != name:
			return NoPool.because("range %s is in another IP pool than %s; to move the Service, write %s in annotation %s",
				name, a, joinFirst(meanings, " or "), poolsKey[f])
		case !ps.hasName(name):
			return NoPool.because("IP pool %s does not exist; correct annotation %s if the pool was renamed, and otherwise create it", name, poolsKey[f])
		}
	}
	return Condition{}
}

// isOutsideRequestedRanges reports whether the pool of a has ranges, and a is in none that w asks for.
func (ps pools) isOutsideRequestedRanges(w wish, a netip.Addr) bool {
	around := ps.containing(a)
	if w.addr.IsValid() || len(around) == 0 {
		return false
	}
	return !slices.ContainsFunc(around, func(p pool.Pool) bool {
		r, isInRange := p.Spec.RangeOf(a)
		if !isInRange || !p.Spec.AllowsAt(a, pool.UseLoadBalancer) {
			return len(p.Spec.Ranges) == 0
		}
		isAutomatic := r.AssignmentMode == pool.Automatic
		if w.isZero() {
			return isAutomatic
		}
		return slices.ContainsFunc(w.pools, func(name string) bool {
			_, rangeName := pool.SplitReference(name)
			isPoolNamed := ps.isNameOfPoolWith(name, a)
			switch {
			case !isPoolNamed:
				return annotation.IsServiceRangeNamed(r.Name, name)
			case rangeName == "":
				return isAutomatic
			}
			return rangeName == r.Name
		})
	})
}

// noteIfOutsideRanges tells the user of m how to move it, if its address a is in no range that it asks for.
func (d *decision) noteIfOutsideRanges(m *member, a netip.Addr) {
	w := m.wishes[pool.FamilyOf(a)]
	if w.isZero() {
		w = m.owner.wishes[pool.FamilyOf(a)]
	}
	if d.pools.isOutsideRequestedRanges(w, a) {
		m.addNote("the Service keeps %s, which is outside the ranges that it asks for; to move it, name a free address of these ranges in annotation %s, or create the Service again",
			a, annotation.AddrsKey)
	}
}
