// SPDX-License-Identifier: Apache-2.0

package choice

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam/pool"
)

// Request is what an interface, or an owner without one, asks for. The requests to the other rules are derived from it.
type Request struct {
	pool.Requester
	V4, V6 FamilyRequest
	// Fixed are the IPs that it asks for by their address. A family with such IPs has as many as its Count.
	Fixed []FixedIP
	// ForOtherInterfaces covers the IPs that other interfaces of the pod are to get: they are reserved for the MAC addresses of
	// those, or belong on their LANs.
	ForOtherInterfaces []netip.Prefix
}

// FamilyRequest is the part of a request that is about one IP family.
type FamilyRequest struct {
	Count int
	// Pools are names or CIDRs of pools, or "pool/range", best first. Without any, every Automatic pool will do.
	Pools []string
}

// FixedIP is an IP that a request asks for, because it is Named, Reserved, or in the Guest.
type FixedIP struct {
	Addr   netip.Addr
	Source Source
}

// Reservation is one IP of a MAC reservation.
type Reservation struct {
	Addr netip.Addr
	// Conflict is not nil if the IP is reserved for another MAC address too.
	Conflict error
}

// WithNamed returns r for an interface that names these IPs, by ipAddrs, replicaIPs or the ips of Multus. It gets exactly
// these, and so none of a family that it leaves out. Without any, r is unchanged.
func (r Request) WithNamed(addrs []netip.Addr) Request {
	if len(addrs) == 0 {
		return r
	}
	r.V4.Count, r.V6.Count, r.Fixed = 0, 0, nil
	for _, addr := range addrs {
		r.part(pool.FamilyOf(addr)).Count++
		r.Fixed = append(r.Fixed, FixedIP{addr, Named})
	}
	return r
}

// WithReserved returns r for an interface whose MAC address has these reservations in the network's pools. Unless it names
// its IPs, it asks for the first reserved IP of each family, in whatever range that lies. A family without a reservation stays
// automatic, as with DHCP.
//
// If that IP is reserved for two MAC addresses, the error is its Conflict. But a conflict stops no running guest, which then
// goes without the reservation.
func (r Request) WithReserved(reserved []Reservation, guestHasInterface bool) (Request, error) {
	if r.Has(Named) {
		return r, nil
	}
	for _, family := range families {
		of, count := r.part(family), 0
		ofFamily := selectFamily(reserved, family, func(e Reservation) netip.Addr { return e.Addr })
		switch {
		case len(ofFamily) == 0 || of.Count == 0:
			continue
		case ofFamily[0].Conflict != nil && guestHasInterface:
			continue
		case ofFamily[0].Conflict != nil:
			return r, ofFamily[0].Conflict
		}
		for _, e := range ofFamily {
			if count < of.Count && !r.IsFixed(e.Addr) {
				r.Fixed, count = append(slices.Clip(r.Fixed), FixedIP{e.Addr, Reserved}), count+1
			}
		}
		of.Count, of.Pools = count, pool.WithoutRanges(of.Pools)
	}
	return r, nil
}

// For returns r as a request for only these IPs of its decision.
func (r Request) For(ips []IP) Request {
	r.V4.Count, r.V6.Count = 0, 0
	r.Fixed = slices.DeleteFunc(slices.Clone(r.Fixed), func(fixed FixedIP) bool {
		return !slices.ContainsFunc(ips, func(ip IP) bool { return ip.Addr == fixed.Addr })
	})
	for _, ip := range ips {
		of := r.part(ip.Family)
		of.Count++
		if ip.Source != Guest || r.Has(Named) {
			continue
		}
		of.Pools = nil // no range limits what the guest has
		if !r.IsFixed(ip.Addr) {
			r.Fixed = append(r.Fixed, FixedIP{ip.Addr, Guest})
		}
	}
	return r
}

var families = [...]pool.Family{pool.V4, pool.V6}

// Of returns the part of r that is about a family.
func (r Request) Of(family pool.Family) FamilyRequest { return *r.part(family) }

func (r *Request) part(family pool.Family) *FamilyRequest {
	if family == pool.V4 {
		return &r.V4
	}
	return &r.V6
}

// ListPools returns the pools and ranges that r names, for both families.
func (r Request) ListPools() []string { return slices.Concat(r.V4.Pools, r.V6.Pools) }

// FindIgnoredPools returns the pools that r names for a family of which it asks for no IP.
func (r Request) FindIgnoredPools() (pool.Family, []string) {
	for _, family := range families {
		if of := r.Of(family); of.Count == 0 && len(of.Pools) > 0 {
			return family, of.Pools
		}
	}
	return 0, nil
}

// ListFixed returns the addresses of the fixed IPs.
func (r Request) ListFixed() (addrs []netip.Addr) {
	for _, fixed := range r.Fixed {
		addrs = append(addrs, fixed.Addr)
	}
	return addrs
}

// IsFixed reports whether r asks for addr.
func (r Request) IsFixed(addr netip.Addr) bool {
	return slices.ContainsFunc(r.Fixed, func(fixed FixedIP) bool { return fixed.Addr == addr })
}

// Has reports whether r has a fixed IP with this source.
func (r Request) Has(source Source) bool {
	return slices.ContainsFunc(r.Fixed, func(fixed FixedIP) bool { return fixed.Source == source })
}

// IsStatic reports whether the fixed IPs are all that r wants of a family.
func (r Request) IsStatic(family pool.Family) bool {
	return slices.ContainsFunc(r.Fixed, func(fixed FixedIP) bool { return fixed.Source == Named || pool.FamilyOf(fixed.Addr) == family })
}

// IsForOtherInterface reports whether ForOtherInterfaces covers addr.
func (r Request) IsForOtherInterface(addr netip.Addr) bool {
	return slices.ContainsFunc(r.ForOtherInterfaces, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// ToSelect returns the request for [pool.Select], which chooses the pools of a family.
func (r Request) ToSelect(family pool.Family) pool.Request {
	return pool.Request{Requester: r.Requester, Family: family, Requested: r.Of(family).Pools}
}

// ToPermit returns the request for package permit, which judges single addresses of a family.
func (r Request) ToPermit(family pool.Family) permit.Request {
	return permit.Request{Requester: r.Requester, Requested: r.Of(family).Pools}
}

// selectFamily returns the elements whose address is of a family.
func selectFamily[T any](all []T, family pool.Family, addrOf func(T) netip.Addr) (of []T) {
	for _, e := range all {
		if pool.FamilyOf(addrOf(e)) == family {
			of = append(of, e)
		}
	}
	return of
}
