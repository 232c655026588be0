// SPDX-License-Identifier: Apache-2.0

package whereabouts

import (
	"fmt"
	"net/netip"
	"slices"

	"go4.org/netipx"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/migrations"
	"github.com/allod/allod/ipam/pool"
)

// The values for the parameter disabled of wantedPool.
const (
	asDisabled = true
	asEnabled  = false
)

// wantedPool returns the pool for r. A shared pool is closed to pods by the lack of their ranges.
func (r *addrRange) wantedPool(disabled bool) pool.Pool {
	p := pool.Pool{Name: r.poolName(), Spec: r.spec}
	switch {
	case !r.isShared():
		p.Spec.Disabled = disabled
	case disabled:
		p.Spec = withoutPodRanges(r.spec)
	}
	return p
}

// planSpec returns the spec of the pool for r. A pool that has served keeps its spec, because the operator may have
// changed it. Once whereabouts is being closed, a pool also keeps its ranges, because rewritten networks name them.
// It then only gets further ranges for new networks. If it has no ranges, it gets none.
func (r *addrRange) planSpec() pool.Spec {
	spec := pool.Spec{CIDR: r.cidr, AddressSpace: r.space, AssignmentMode: pool.Manual, AllowedUses: []pool.Use{pool.UseWorkload}}
	if r.pool != nil {
		spec = r.pool.Written()
	}
	if !r.mayHaveServed() && len(r.networks) > 0 {
		spec.Gateway = pool.Gateway{Addr: r.networks[0].gatewayIn(r.cidr)}
	}
	if r.isShared() {
		return r.planSharedSpec(spec)
	}
	isClosing := r.pool != nil && r.hasIPPoolAt(closed)
	isLimited := func(n *network) bool { return !n.spanIn(r.cidr).covers(r.cidr, spec.Gateway.Addr) }
	switch {
	case r.mayHaveServed() || isClosing:
		if len(spec.Ranges) > 0 {
			spec.Ranges = r.addRanges(spec.Ranges, filter(r.networks, func(n *network) bool { return !n.moved }))
		}
	case slices.ContainsFunc(r.networks, isLimited):
		spec.Ranges = r.addRanges(nil, r.networks)
		if countIntervals(spec.Ranges) > pool.MaxIntervals {
			spec.Ranges = nil // wantedReservation holds back what no network hands out
		}
	default:
		spec.Ranges = nil
	}
	return spec.WithDefaults()
}

// covers reports whether s has all addresses of a subnet that whereabouts and Allod can both hand out.
func (s span) covers(cidr netip.Prefix, gateway netip.Addr) bool {
	whole, err := parseSpan(rangeJSON{Range: cidr.String()})
	return err == nil && !slices.ContainsFunc(migrations.FindSurplus(cidr, gateway, s.usable), whole.usable.OverlapsPrefix)
}

func countIntervals(ranges []pool.AddressRange) (n int) {
	for _, r := range ranges {
		n += len(r.Addresses)
	}
	return n
}

// addRanges returns the existing ranges, and new ones for the other addresses of the networks. The ranges of a pool
// must not overlap, so addresses are in one range only if exactly the same networks hand them out. Each network then
// has a set of whole ranges. A range is named after its networks if they have one name, and otherwise "shared".
func (r *addrRange) addRanges(existing []pool.AddressRange, networks []*network) []pool.AddressRange {
	type piece struct {
		name  string
		addrs *netipx.IPSet
	}
	var pieces []piece
	taken := migration.AddressesOf(existing...)
	for _, n := range networks {
		name, rest := migrations.ShortName(n.ref.name), subtract(n.spanIn(r.cidr).usable, taken)
		var split []piece
		for _, p := range pieces {
			without := piece{p.name, subtract(p.addrs, rest)}
			common := piece{p.name, subtract(p.addrs, without.addrs)}
			if p.name != name {
				common.name = "shared"
			}
			split = append(split, without, common)
			rest = subtract(rest, p.addrs)
		}
		pieces = filter(append(split, piece{name, rest}), func(p piece) bool { return len(p.addrs.Ranges()) > 0 })
	}
	ranges := slices.Clone(existing)
	for _, p := range pieces {
		name := p.name
		for i := 2; migration.HasRangeNamed(ranges, name); i++ {
			name = fmt.Sprintf("%s-%d", p.name, i)
		}
		ranges = append(ranges, migrations.NewRange(name, p.addrs))
	}
	return ranges
}

func subtract(from, removed *netipx.IPSet) *netipx.IPSet {
	var b netipx.IPSetBuilder
	b.AddSet(from)
	b.RemoveSet(removed)
	return setOf(&b)
}

func setOf(b *netipx.IPSetBuilder) *netipx.IPSet {
	set, _ := b.IPSet() // only invalid prefixes cause errors
	return set
}

// isWiderFor reports whether the pool for r would give n addresses that its configuration leaves to other networks.
func (r *addrRange) isWiderFor(n *network) bool {
	usable := n.spanIn(r.cidr).usable
	offered := r.usableAddrs(afterFinish)
	if len(r.spec.Ranges) > 0 {
		offered = migration.AddressesOf(filter(r.spec.Ranges, func(a pool.AddressRange) bool { return slices.ContainsFunc(a.Intervals(), usable.OverlapsRange) })...)
	}
	return slices.ContainsFunc(migrations.FindSurplus(r.cidr, r.spec.Gateway.Addr, usable), offered.OverlapsPrefix)
}

// The values for the parameter wayBack of wantedReservation. A rollback is possible only before --finish.
const (
	beforeFinish = true
	afterFinish  = false
)

// usableAddrs returns the addresses of r that some network hands out. With wayBack it leaves out the node slices
// that no node has yet.
func (r *addrRange) usableAddrs(wayBack bool) *netipx.IPSet {
	var all netipx.IPSetBuilder
	for _, n := range r.networks {
		var usable, sliced netipx.IPSetBuilder
		usable.AddSet(n.spanIn(r.cidr).usable)
		if n.sliced && wayBack {
			for _, cidr := range n.slices {
				sliced.AddPrefix(cidr)
			}
			usable.Intersect(setOf(&sliced))
		}
		all.AddSet(setOf(&usable))
	}
	return setOf(&all)
}

// wantedReservation returns the reservation for r, which has no CIDRs if none is needed.
//
// While a rollback is possible (wayBack), it has the node slices that no node has yet. After a rollback a joining node
// would get such a slice with an empty IPPool, so Allod must not have assigned its addresses. For a pool without
// ranges it also has the addresses that no network hands out, such as those whose offset whereabouts cannot read.
func (r *addrRange) wantedReservation(wayBack bool) pool.Reservation {
	reservation := pool.Reservation{Name: r.ownName(), AddressSpace: r.space}
	if len(r.spec.Ranges) > 0 {
		reservation.CIDRs = subtract(r.usableAddrs(afterFinish), r.usableAddrs(wayBack)).Prefixes()
	} else {
		reservation.CIDRs = migrations.FindSurplus(r.cidr, r.spec.Gateway.Addr, r.usableAddrs(wayBack))
	}
	return reservation
}

// reservedCIDRs returns the CIDRs of the stored reservation with this name.
func (w *world) reservedCIDRs(name string) []netip.Prefix {
	all := w.allod.AllReservations()
	if i := slices.IndexFunc(all, func(v pool.Reservation) bool { return v.Name == name }); i >= 0 {
		return all[i].CIDRs
	}
	return nil
}
