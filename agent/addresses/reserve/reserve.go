// SPDX-License-Identifier: Apache-2.0

// Package reserve maintains IPReservations for the addresses of nodes and Services that lie in pools. These are
// ordinary reservations, so direct mode obeys them, and no node has to watch all Nodes.
// The package never changes a reservation with another name.
package reserve

import (
	"net/netip"
	"slices"
	"strconv"

	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// The names of the reservations. One that is full continues in NAME-2, NAME-3 and so on.
const (
	// clusterName has all addresses of nodes and Services that lie in pools.
	clusterName = pool.ClusterReservation
	// underlayName repeats those addresses of machines that the routes of the tunnel must leave out. It lacks
	// the secondary addresses of nodes, because some clouds report every address of a host, the tunnel's too.
	underlayName = "allod-underlay-addresses"
	// ServicesName has the external IPs and load balancer addresses that lie in pools for pods. Whoever may
	// create a Service can choose such an address, so a pod that asks for it still gets it.
	ServicesName = "allod-service-addresses"
)

// maxCIDRs is the limit of the CRD.
const maxCIDRs = 4096

// OfServices returns the addresses that are reserved for single Services.
func OfServices(stored []pool.Reservation) []netip.Addr { return listAddrs(ServicesName, stored) }

// Underlays returns the addresses for [tunnel.ClusterFacts.Underlays].
func Underlays(stored []pool.Reservation) []netip.Addr { return listAddrs(underlayName, stored) }

func listAddrs(name string, stored []pool.Reservation) (addrs []netip.Addr) {
	for _, r := range partsOf(name, stored) {
		for _, cidr := range r.CIDRs {
			addrs = append(addrs, cidr.Addr())
		}
	}
	return addrs
}

// ServiceRanges returns the reserved ranges of Services.
func ServiceRanges(stored []pool.Reservation) (ranges []pool.Occupied) {
	for _, r := range partsOf(clusterName, stored) {
		for _, cidr := range r.CIDRs {
			if !cidr.IsSingleIP() {
				ranges = append(ranges, pool.Occupied{CIDR: cidr, By: "the Services"})
			}
		}
	}
	return ranges
}

// Changes returns the reservations that must be written so that they list exactly the occupied addresses in
// the pools. A reservation without CIDRs must be deleted.
func Changes(stored []pool.Reservation, pools []pool.Pool, occupied []pool.Occupied) []pool.Reservation {
	return wantedIn(pools, occupied).findChanges(stored)
}

// ServiceChanges is Changes for the addresses of single Services. It leaves out the pools and ranges for Services,
// whose controller avoids these addresses itself.
func ServiceChanges(stored []pool.Reservation, pools []pool.Pool, addrs []netip.Addr) []pool.Reservation {
	pools = withEdits(pools)
	var cidrs []netip.Prefix
	for _, a := range addrs {
		isForPods := func(p pool.Pool) bool {
			return p.Spec.CIDR.Contains(a) && !p.Spec.AllowsAt(a, pool.UseLoadBalancer)
		}
		if slices.ContainsFunc(pools, isForPods) {
			cidrs = append(cidrs, netip.PrefixFrom(a, a.BitLen()))
		}
	}
	return fillParts(ServicesName, cidrs, partsOf(ServicesName, stored))
}

// withEdits returns the pools that share their addresses with nodes and Services, which are those of the default
// address space. A pool with an edit is returned with both specs, because the addresses in a wider CIDR must be
// reserved before it takes effect.
func withEdits(pools []pool.Pool) (out []pool.Pool) {
	for _, p := range pools {
		if p.Spec.AddressSpace != "" {
			continue
		}
		out = append(out, p)
		if p.Edit != nil {
			out = append(out, p.WithSpec(p.Written()))
		}
	}
	return out
}

// wantedCIDRs has the CIDRs for clusterName and underlayName.
type wantedCIDRs map[string][]netip.Prefix

// wantedIn returns the occupied CIDRs that overlap a pool, under clusterName. A single address that conflicts with
// the pool's tunnel is also listed under underlayName.
func wantedIn(pools []pool.Pool, occupied []pool.Occupied) wantedCIDRs {
	pools = withEdits(pools)
	w := wantedCIDRs{}
	for _, o := range occupied {
		for _, p := range pools {
			if !p.Spec.CIDR.Overlaps(o.CIDR) {
				continue
			}
			w[clusterName] = append(w[clusterName], o.CIDR.Masked())
			if o.CIDR.IsSingleIP() && tunnel.Refusal(p, []pool.Occupied{o}) != "" {
				w[underlayName] = append(w[underlayName], o.CIDR)
			}
		}
	}
	return w
}

// addStored adds the stored CIDRs to w.
func (w wantedCIDRs) addStored(stored []pool.Reservation) {
	for _, name := range []string{clusterName, underlayName} {
		for _, r := range partsOf(name, stored) {
			w[name] = append(w[name], r.CIDRs...)
		}
	}
}

func (w wantedCIDRs) findChanges(stored []pool.Reservation) (changed []pool.Reservation) {
	for _, name := range []string{clusterName, underlayName} {
		changed = append(changed, fillParts(name, w[name], partsOf(name, stored))...)
	}
	return changed
}

// fillParts spreads cidrs over the reservations NAME, NAME-2 and so on, whose stored versions are in parts. It
// returns the parts that must change. A CIDR never moves to another part, because it would be unreserved between
// the two writes.
func fillParts(name string, cidrs []netip.Prefix, parts map[string]pool.Reservation) (changed []pool.Reservation) {
	isWanted := make(map[netip.Prefix]bool, len(cidrs))
	for _, cidr := range cidrs {
		isWanted[cidr] = true
	}
	isStored := map[netip.Prefix]bool{}
	for _, part := range parts {
		for _, cidr := range part.CIDRs {
			isStored[cidr] = true
		}
	}
	missing := slices.DeleteFunc(slices.Clone(cidrs), func(cidr netip.Prefix) bool { return isStored[cidr] })
	slices.SortFunc(missing, tunnel.ComparePrefixes)
	missing = slices.Compact(missing)

	for number := 1; number <= maxParts; number++ {
		old := parts[partName(name, number)]
		next := slices.DeleteFunc(slices.Clone(old.CIDRs), func(cidr netip.Prefix) bool { return !isWanted[cidr] })
		room := min(max(maxCIDRs-len(next), 0), len(missing))
		next = append(next, missing[:room]...)
		missing = missing[room:]
		if !slices.Equal(next, old.CIDRs) {
			slices.SortFunc(next, tunnel.ComparePrefixes)
			changed = append(changed, pool.Reservation{Name: partName(name, number), CIDRs: next})
		}
	}
	return changed
}

// maxParts leaves room for 400,000 addresses, far more than the nodes of a cluster have.
const maxParts = 100

func partName(name string, number int) string {
	if number == 1 {
		return name
	}
	return name + "-" + strconv.Itoa(number)
}

// partsOf returns the stored parts of a reservation, by their names.
func partsOf(name string, stored []pool.Reservation) map[string]pool.Reservation {
	parts := map[string]pool.Reservation{}
	for _, r := range stored {
		if r.IsPartOf(name) {
			parts[r.Name] = r
		}
	}
	return parts
}
