// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// ForServices reports whether p is a pool for Services.
func ForServices(p pool.Pool) bool { return slices.Contains(p.Spec.AllowedUses, pool.UseLoadBalancer) }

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

// canAdopt reports whether a Service may keep the address a, which is in its status but not allocated in any
// block. The address must lie in a pool for Services, and not also in an active pool that is for other uses.
func (ps pools) canAdopt(a netip.Addr) bool {
	around := ps.containing(a)
	isActiveForOtherUse := func(p pool.Pool) bool { return !ForServices(p) && p.Status.Finalizer }
	return slices.ContainsFunc(around, ForServices) && !slices.ContainsFunc(around, isActiveForOtherUse)
}

// hasName reports whether a pool has this name or CIDR, or was split off the pool that had it.
func (ps pools) hasName(name string) bool {
	return slices.ContainsFunc(ps, func(p pool.Pool) bool { return p.Named([]string{name}) || p.PartOf(name) })
}

// satisfies reports whether a satisfies w. The state of a pool does not count: no change of a pool takes an
// address away (case L5).
func (ps pools) satisfies(w wish, a netip.Addr) bool {
	switch {
	case w.addr.IsValid():
		return a == w.addr
	case !a.IsValid():
		return false
	case len(w.pools) == 0:
		return true
	}
	return slices.ContainsFunc(w.pools, ps.containing(a).hasName)
}

// eligiblePools returns the pools from which o may get a new address (INV-13), and for a message the reasons
// why other pools were skipped. If o asks for a specific address, only the pools that contain it count.
func (d *decision) eligiblePools(o *owner, f pool.Family) (eligible pools, skipped []string) {
	w := o.wishes[f]
	r := pool.Request{
		Family: f, Requested: w.pools, Use: pool.UseLoadBalancer,
		Namespace: pool.Namespace{Name: o.Namespace, Labels: d.Namespaces[o.Namespace]},
	}
	for _, p := range d.pools.containing(w.addr) {
		r.Requested = append(r.Requested, p.Name)
	}
	if w.addr.IsValid() && r.Requested == nil {
		return nil, nil
	}
	selection := pool.Select(d.pools, r)
	for _, s := range selection.Skipped {
		isThisServicePool := func(p pool.Pool) bool { return p.Name == s.Pool && ForServices(p) }
		if !w.isZero() || slices.ContainsFunc(d.pools, isThisServicePool) {
			skipped = append(skipped, fmt.Sprintf("IP pool %s: %s", s.Pool, s.Reason))
		}
	}
	if selection.NeedNamespace { // the namespace's labels are not known yet, and may select another pool (INV-14)
		return nil, skipped
	}
	return selection.Pools, skipped
}

// noPoolCondition explains that no pool is eligible.
func noPoolCondition(f pool.Family, w wish, skipped []string) Condition {
	what := fmt.Sprintf("an %s address", f)
	if w.addr.IsValid() {
		what = w.addr.String()
	}
	return NoPool.because("no IP pool can allocate %s (%s); create or correct an IPPool with allowedUses [LoadBalancer], or change the request",
		what, cmp.Or(joinFirst(skipped, "; "), "no pool for Services has such an address"))
}
