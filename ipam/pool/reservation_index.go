// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"cmp"
	"net/netip"
	"slices"
)

// ReservationIndex finds what reservations have at an address or in a CIDR. The rules search all the reservations that they are
// given, so whoever asks them about each pool or address gives them the result of [ReservationIndex.Narrow].
type ReservationIndex struct {
	all       []Reservation
	parts     []reservedPart // by prefix
	hasLength [129]bool      // of the CIDRs
}

// reservedPart is a CIDR of a reservation, or an address of one of its hosts.
type reservedPart struct {
	prefix      netip.Prefix
	reservation int
	item        int // counts the CIDRs first, and then the hosts
}

func (p reservedPart) compare(prefix netip.Prefix) int {
	return cmp.Or(p.prefix.Addr().Compare(prefix.Addr()), p.prefix.Bits()-prefix.Bits())
}

// IndexReservations returns the index of reservations, which may be of several address spaces.
func IndexReservations(reservations []Reservation) *ReservationIndex {
	x := &ReservationIndex{all: reservations}
	for i, r := range reservations {
		for j, cidr := range r.CIDRs {
			x.parts = append(x.parts, reservedPart{cidr.Masked(), i, j})
			x.hasLength[max(cidr.Bits(), 0)] = true
		}
		for j, host := range r.Hosts {
			for _, addr := range host.Addrs {
				x.parts = append(x.parts, reservedPart{netip.PrefixFrom(addr, addr.BitLen()), i, len(r.CIDRs) + j})
			}
		}
	}
	slices.SortFunc(x.parts, func(a, b reservedPart) int { return a.compare(b.prefix) })
	return x
}

// Narrow returns the reservations with only those CIDRs and hosts that overlap one of the cidrs. All keep their order, and a
// reservation with nothing left is left out.
func (x *ReservationIndex) Narrow(cidrs ...netip.Prefix) (narrowed []Reservation) {
	var found []reservedPart
	collect := func(from netip.Prefix, matches func(netip.Prefix) bool) {
		i, _ := slices.BinarySearchFunc(x.parts, from, reservedPart.compare)
		for ; i < len(x.parts) && matches(x.parts[i].prefix); i++ {
			found = append(found, reservedPart{reservation: x.parts[i].reservation, item: x.parts[i].item})
		}
	}
	for _, cidr := range cidrs {
		collect(cidr.Masked(), cidr.Overlaps)
		for bits := range cidr.Bits() {
			if x.hasLength[bits] {
				wider := netip.PrefixFrom(cidr.Addr(), bits).Masked()
				collect(wider, func(p netip.Prefix) bool { return p == wider })
			}
		}
	}
	slices.SortFunc(found, func(a, b reservedPart) int { return cmp.Or(a.reservation-b.reservation, a.item-b.item) })
	found = slices.Compact(found)
	for i, part := range found {
		whole := x.all[part.reservation]
		if i == 0 || found[i-1].reservation != part.reservation {
			empty := whole
			empty.CIDRs, empty.Hosts = nil, nil
			narrowed = append(narrowed, empty)
		}
		if r := &narrowed[len(narrowed)-1]; part.item < len(whole.CIDRs) {
			r.CIDRs = append(r.CIDRs, whole.CIDRs[part.item])
		} else {
			r.Hosts = append(r.Hosts, whole.Hosts[part.item-len(whole.CIDRs)])
		}
	}
	return narrowed
}

// At is [ReservationIndex.Narrow] for one address.
func (x *ReservationIndex) At(addr netip.Addr) []Reservation {
	return x.Narrow(netip.PrefixFrom(addr, addr.BitLen()))
}

// ListUnassignable returns [NewUnassignable] of each pool.
func (x *ReservationIndex) ListUnassignable(pools []Pool) []Unassignable {
	all := make([]Unassignable, len(pools))
	for i, p := range pools {
		all[i] = NewUnassignable(p, x.Narrow(p.Spec.CIDR))
	}
	return all
}
