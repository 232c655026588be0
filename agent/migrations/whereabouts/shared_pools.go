// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// A subnet can also have ranges for Services, from "apply --convert". Its pool is then shared, and must serve the
// Services throughout. So the move never disables or deletes it, but adds and removes its own ranges.

func hasServiceRanges(p pool.Pool) bool {
	forServices, _ := migration.SplitRanges(p.Written())
	return len(forServices) > 0
}

// hasPodRanges reports whether the active or the written spec of p has a range for pods.
func hasPodRanges(p pool.Pool) bool {
	_, active := migration.SplitRanges(p.Spec)
	_, written := migration.SplitRanges(p.Written())
	return len(active)+len(written) > 0
}

func (r *addrRange) isShared() bool { return r.pool != nil && hasServiceRanges(*r.pool) }

// addSharedPools gives each range without a pool the imported pool for Services in its subnet, if it can share that. A
// shared pool whose networks were deleted becomes a range.
func (w *world) addSharedPools() {
	for _, p := range w.allod.In("").Pools {
		if !hasServiceRanges(p) || !migration.IsImported(p) {
			continue
		}
		// A move adds its ranges only after it has closed whereabouts, so any earlier ones are the operator's.
		isClosed := func(ip *ipPool) bool { return ip.space == "" && ip.stage != open && ip.cidr.Overlaps(p.Spec.CIDR) }
		hasOwnRanges := hasPodRanges(p) && slices.ContainsFunc(w.ipPools, isClosed)
		// Pods get the prefix length of their pool, so one that they have not used yet must fit into their subnet.
		mayJoin := func(r *addrRange) bool {
			fits := migration.CanShare(p) && !p.Spec.Disabled && !hasPodRanges(p) && p.Footprint().Bits() >= r.cidr.Bits()
			return r.pool == nil && r.overlaps("", p.Spec.CIDR) && (fits || hasOwnRanges || r.ownName() == p.Name)
		}
		if i := slices.IndexFunc(w.ranges, mayJoin); i >= 0 {
			w.ranges[i].pool = &p
		} else if hasOwnRanges {
			w.ranges = append(w.ranges, &addrRange{cidr: p.Spec.CIDR, pool: &p})
		}
	}
}

// planSharedSpec is planSpec for a shared pool.
func (r *addrRange) planSharedSpec(spec pool.Spec) pool.Spec {
	forServices, forPods := migration.SplitRanges(spec)
	networks := filter(r.networks, func(n *network) bool { return !n.moved || len(forPods) == 0 })
	forPods = append(forPods, r.listNewRanges(spec.Ranges, networks)...)
	spec.CIDR = migration.Enclose(spec.CIDR, r.cidr)
	return migration.JoinRanges(spec, forServices, forPods).WithDefaults()
}

// listNewRanges returns the ranges that addRanges would add, with their use.
func (r *addrRange) listNewRanges(existing []pool.AddressRange, networks []*network) []pool.AddressRange {
	added := r.addRanges(existing, networks)[len(existing):]
	for i := range added {
		added[i].AllowedUses = []pool.Use{pool.UseWorkload}
	}
	return added
}

func withoutPodRanges(spec pool.Spec) pool.Spec {
	forServices, _ := migration.SplitRanges(spec)
	return migration.JoinRanges(spec, forServices, nil)
}

// reviewSharing adds the obstacles and notes for a shared pool.
func (w *world) reviewSharing(plan *migrations.Plan, r *addrRange) {
	forServices, forPods := migration.SplitRanges(r.spec)
	for _, n := range filter(r.networks, func(n *network) bool { return !n.moved }) {
		for _, other := range forServices {
			if n.spanIn(r.cidr).usable.Overlaps(migration.AddressesOf(other)) {
				plan.Refuse(n.String(), fmt.Sprintf("it hands out addresses that pool %s has for Services, in the range %v %v", r.poolName(), other, other.Addresses),
					`add them to "exclude" of the network, or take them out of that range`)
			}
		}
	}
	if r.isEnabled() {
		return
	}
	plan.Note("pool %s gets the ranges for %s, and goes on serving its Services", r.poolName(), r.cidr)
	if needed := w.countBlocksOverLimit(r, forPods, r.spec.BlockSize); needed > 0 {
		plan.Refuse("IPPool "+r.poolName()+" of Allod",
			fmt.Sprintf("its blocks are /%d, so a node could reach its limit of blocks while the network has free addresses", r.spec.BlockSize),
			fmt.Sprintf(`run "%s configure --max-blocks-per-host %d"`, w.program, needed))
	}
}

// countBlocksOverLimit returns how many blocks of the ranges a node needs for the kubelet's default limit of pods. It
// returns 0 if a node may have that many, or if a pool of the move's own would have such blocks too.
func (w *world) countBlocksOverLimit(r *addrRange, ranges []pool.AddressRange, blockSize int) int {
	pods, blocks := 110, map[netip.Prefix]bool{}
	for _, interval := range migration.AddressesOf(ranges...).Ranges() {
		for a := interval.From(); pods > 0 && interval.Contains(a); a, pods = a.Next(), pods-1 {
			blocks[netip.PrefixFrom(a, blockSize).Masked()] = true
		}
	}
	limit := cmp.Or(w.allod.Settings().MaxBlocksPerHost, datastore.DefaultMaxBlocksPerHost)
	if len(blocks) <= limit || blockSize <= (pool.Spec{CIDR: r.cidr}).WithDefaults().BlockSize {
		return 0
	}
	return len(blocks)
}

// refuseRangesOfOthers adds an obstacle to a rollback for each range for pods that no network uses. The operator may have
// added it, and the rollback would remove it. A pool without networks and Services is all the move's.
func (r *addrRange) refuseRangesOfOthers(plan *migrations.Plan) {
	_, forPods := migration.SplitRanges(r.pool.Written())
	for _, a := range forPods {
		isUsed := func(n *network) bool { return n.spanIn(r.cidr).usable.Overlaps(migration.AddressesOf(a)) }
		if (len(r.networks) > 0 || r.isShared()) && !slices.ContainsFunc(r.networks, isUsed) {
			plan.Refuse("IPPool "+r.poolName()+" of Allod", fmt.Sprintf("no network of whereabouts uses its range %v %v, and a rollback removes all ranges for pods", a, a.Addresses),
				"stop the pods of that range, and remove it from the pool")
		}
	}
}

// adviseOnForeignPool says what to do about a pool that overlaps r, and that the move may not change.
func (w *world) adviseOnForeignPool(r *addrRange, p pool.Pool) string {
	advice := "the migration changes only the pools that an import has made. "
	if migration.IsImported(p) && hasServiceRanges(p) {
		advice = fmt.Sprintf("the migration can share one enabled pool without selectors that lies inside %s, and has no range for pods yet. ", r.cidr)
	} else if !migrations.IsInUse(w.allod, p) {
		advice += "No address of this one is in use, so you can delete it; if an earlier run has made it, use --rollback. "
	}
	added := r.listNewRanges(nil, r.networks)
	if why := w.explainUnfit(r, p); why != "" {
		return advice + why + ", so adding a range would not help; change the pool, or leave the network with whereabouts"
	}
	edited := migration.AddRanges(p, pool.Spec{CIDR: r.cidr, Gateway: r.spec.Gateway, Ranges: added})
	isOfOthers := func(a pool.AddressRange) bool {
		return !migration.HasRangeNamed(added, a.Name) || slices.Contains(p.Written().UsesOf(a), pool.UseLoadBalancer)
	}
	if migration.AddressesOf(filter(migration.ListRanges(p.Written()), isOfOthers)...).Overlaps(migration.AddressesOf(added...)) {
		advice += `The command below takes addresses from the pool's other users; to prevent that, first add them to "exclude" of the network. `
	}
	if needed := w.countBlocksOverLimit(r, added, edited.BlockSize); needed > 0 {
		advice += fmt.Sprintf(`Its blocks are small, so run "%s configure --max-blocks-per-host %d". `, w.program, needed)
	}
	advice += "To use this pool without a migration, stop the pods of the network, and run: " + migration.FormatEdit(p, edited)
	for _, n := range r.networks {
		ipam, _ := json.Marshal(n.makeIPAM(n.space, func(s span) []string { // it was decoded from JSON
			if !s.cidr.Overlaps(r.cidr) {
				return []string{"NAME-OF-A-POOL-FOR-" + s.cidr.String()}
			}
			return migrations.ListReferences(p.WithSpec(edited), s.usable)
		}))
		advice += fmt.Sprintf(` ; then give %s the "ipam" %s`, n, ipam)
	}
	return advice
}

// explainUnfit says why ranges in p would not serve the networks of r as whereabouts does, or returns "".
func (w *world) explainUnfit(r *addrRange, p pool.Pool) string {
	switch s := p.Written(); {
	case len(w.foreignPools(r)) > 1 || r.pool != nil:
		return "The network's subnet has several pools"
	case s.CIDR.Bits() < r.cidr.Bits():
		return "The pool is wider than the network's subnet"
	case migration.IsRestricted(s) || s.Disabled:
		return "The pool would restrict the network"
	}
	return ""
}

// sharedPoolsToNarrow returns the shared pools that a rollback leaves wider than their Services need, narrowed.
func (w *world) sharedPoolsToNarrow() (objects []v1alpha1.Object) {
	for _, r := range filter(w.rangesToReturn(), (*addrRange).isShared) {
		spec := r.pool.Written()
		forServices, _ := migration.SplitRanges(spec)
		needed := migration.AddressesOf(forServices...).Prefixes()
		needed = append(needed, netip.PrefixFrom(needed[0].Addr(), spec.BlockSize).Masked())
		for at := range allocationsIn(w.allod.In("").Blocks, spec.CIDR) {
			needed = append(needed, at.Block.CIDR)
		}
		if narrow := migration.Enclose(needed...); narrow != spec.CIDR && !r.isEnabled() {
			spec.CIDR = narrow
			objects = append(objects, v1alpha1.FromPool(pool.Pool{Name: r.poolName(), Spec: spec}))
		}
	}
	return objects
}

// isLeftToServices reports whether a rollback keeps the block cidr of r, because no pod has an address of it, or can be
// about to get one.
func (w *world) isLeftToServices(r *addrRange, cidr netip.Prefix) bool {
	if !r.isShared() {
		return false
	}
	for at := range allocationsIn(w.allod.In("").Blocks, cidr) {
		if at.Slot.Type != block.LoadBalancer {
			return false
		}
	}
	forServices, _ := migration.SplitRanges(r.spec)
	return !r.mayHaveServed() || migration.AddressesOf(forServices...).ContainsPrefix(cidr)
}
