// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam/pool"
)

// ForServices reports whether p, or one of its ranges, is for Services.
func ForServices(p pool.Pool) bool { return p.Spec.Allows(pool.UseLoadBalancer) }

// pools are all pools of the cluster.
type pools []pool.Pool

// containing returns the pools that contain a. During a split there are two.
func (ps pools) containing(a netip.Addr) (out pools) {
	for _, p := range ps {
		if p.Spec.CIDR.Contains(a) {
			out = append(out, p)
		}
	}
	return out
}

// withAllRanges returns the pool of which eligiblePools has returned a part.
func (ps pools) withAllRanges(part pool.Pool) pool.Pool {
	return ps[slices.IndexFunc(ps, func(p pool.Pool) bool { return p.Name == part.Name })]
}

// canAdopt reports whether a Service may keep the address a, which is in its status but not allocated in any
// block. The address must lie in a pool or range for Services, and not also in an active pool that is for other uses.
func (ps pools) canAdopt(a netip.Addr) bool {
	around := ps.containing(a)
	isForServices := func(p pool.Pool) bool { return p.Spec.AllowsAt(a, pool.UseLoadBalancer) }
	isActiveForOtherUse := func(p pool.Pool) bool { return !isForServices(p) && p.Status.Finalizer }
	return slices.ContainsFunc(around, isForServices) && !slices.ContainsFunc(around, isActiveForOtherUse)
}

// hasName reports whether a pool has this name or CIDR, or has taken over from the pool that had it. Of
// "pool/range" only the pool counts.
func (ps pools) hasName(name string) bool { return len(pool.FindMeant(ps, name)) > 0 }

// isNameOfPoolWith is hasName for a pool that contains a.
func (ps pools) isNameOfPoolWith(name string, a netip.Addr) bool {
	return len(pools(pool.FindMeant(ps, name)).containing(a)) > 0
}

// satisfies reports whether a satisfies w. Neither the state of a pool nor the addresses of its ranges count:
// no change of a pool takes an address away (case L5).
func (ps pools) satisfies(w wish, a netip.Addr) bool {
	switch {
	case w.addr.IsValid():
		return a == w.addr
	case !a.IsValid():
		return false
	case len(w.pools) == 0:
		return true
	}
	around := ps.containing(a)
	return slices.ContainsFunc(w.pools, func(name string) bool {
		return ps.isNameOfPoolWith(name, a) || len(around.findRanges(name, pool.FamilyOf(a))) > 0
	})
}

// requestOf returns m as the rules of package permit see it.
func (d *decision) requestOf(m *member) permit.Request {
	r := permit.Request{
		Requester:    pool.Requester{Use: pool.UseLoadBalancer, Namespace: pool.Namespace{Name: m.Namespace}, OwnerName: m.Name, OwnerLabels: m.Labels},
		Reservations: d.Reservations,
	}
	if d.NamespaceLabels != nil {
		r.Namespace.Labels = d.NamespaceLabels(m.Namespace)
	}
	if r.OwnerLabels == nil { // nil stands for unknown labels
		r.OwnerLabels = map[string]string{}
	}
	return r
}

// eligiblePools returns the pools from which the owner of m may get a new address (INV-13), and for a message the
// reasons why other pools were skipped. A pool with ranges is returned once for each eligible range, and has only
// that range. If the owner asks for a specific address, only the pools that contain it count.
func (d *decision) eligiblePools(m *member, f pool.Family) (eligible pools, skipped []string) {
	w := m.owner.wishes[f]
	var requests [][]string // one for each name, so that two ranges of a pool keep the requested order
	if w.isZero() {
		requests = append(requests, nil)
	}
	for _, p := range d.pools.containing(w.addr) {
		requests = append(requests, []string{p.Name})
	}
	for _, name := range w.pools {
		requests = append(requests, d.pools.resolveName(name, f))
	}

	r := pool.Request{Requester: d.requestOf(m).Requester, Family: f, Addr: w.addr}
	needsNamespace := false
	for _, r.Requested = range requests {
		selection := pool.Select(d.pools, r)
		for _, s := range selection.Skipped {
			isThisServicePool := func(p pool.Pool) bool { return p.Name == s.Pool && ForServices(p) }
			if !w.isZero() || slices.ContainsFunc(d.pools, isThisServicePool) {
				skipped = append(skipped, fmt.Sprintf("IP pool %s: %s", s.Pool, s.Reason))
			}
		}
		needsNamespace = needsNamespace || selection.NeedNamespace
		for _, p := range selection.Pools {
			eligible = append(eligible, splitByRange(p)...)
		}
	}
	if needsNamespace { // the namespace's labels are not known yet, and may select another pool (INV-14)
		return nil, skipped
	}
	return eligible, skipped
}

// listNamable returns the pools and ranges from which m could get an address, if it named them.
func (d *decision) listNamable(m *member, f pool.Family) (names []string) {
	requester := d.requestOf(m).Requester
	for _, p := range d.pools {
		if p.Family() != f || !ForServices(p) {
			continue
		}
		candidates := []string{p.Name}
		for _, r := range p.Spec.Ranges {
			if r.Name != "" {
				candidates = append(candidates, p.Name+"/"+r.Name)
			}
		}
		for _, name := range candidates {
			r := pool.Request{Requester: requester, Family: f, Requested: []string{name}}
			if len(pool.Select(d.pools, r).Pools) > 0 {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return names
}

// explainNoPool explains that no pool is eligible. It advises another request if one would work, and never a change of
// a pool's uses, which could stop the pods of that pool.
func (d *decision) explainNoPool(m *member, f pool.Family, skipped []string) Condition {
	w, namable := m.owner.wishes[f], d.listNamable(m, f)
	what := fmt.Sprintf("an %s address", f)
	if w.addr.IsValid() {
		what = w.addr.String()
	}
	var forServices []string
	for _, p := range d.pools {
		if p.Family() == f && ForServices(p) {
			forServices = append(forServices, p.Name)
		}
	}
	const add = "a new range or a new pool with allowedUses [LoadBalancer] (docs/load-balancer.md)"
	var remedy string
	switch {
	case len(forServices) == 0:
		remedy = "Give Services " + add
	case len(namable) == 0:
		remedy = fmt.Sprintf("Remove what keeps the Service from pool %s, or add %s", joinFirst(forServices, " or "), add)
	case w.addr.IsValid():
		remedy = "Ask for an IP of " + joinFirst(namable, " or ")
	default:
		remedy = fmt.Sprintf("Annotate the Service with %s: %s", poolsKey[f], joinFirst(namable, " or "))
	}
	return NoPool.because("no IP pool can allocate %s (%s). %s", what, cmp.Or(joinFirst(skipped, "; "), "no pool for Services has such an address"), remedy)
}
