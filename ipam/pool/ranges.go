// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"cmp"
	"math/big"
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"
)

// AddressRange is a part of a pool with its own rules for who gets its addresses. If a pool has ranges,
// it hands out no address outside them, except those of MAC reservations. Mask, gateway and blocks are the pool's, and the
// pool's selectors apply in addition to those of the range.
type AddressRange struct {
	Name      string // requests ask for the range as "pool/name"; may be empty
	Addresses []Interval
	// The selectors use the Kubernetes syntax; "" selects all. PodSelector applies to requests for
	// [UseWorkload], and ServiceSelector to those for [UseLoadBalancer].
	NamespaceSelector, PodSelector, ServiceSelector string
	// AllowedUses replaces the pool's list, unless it is empty.
	AllowedUses []Use
	// AssignmentMode says whether the range serves requests that do not name it. The default is Manual for
	// a range with a name, and Automatic for one without.
	AssignmentMode AssignmentMode
}

// withDefaults returns a copy of r with its default mode and canonical addresses.
func (r AddressRange) withDefaults() AddressRange {
	r.Addresses = slices.Clone(r.Addresses)
	for i, interval := range r.Addresses {
		r.Addresses[i] = interval.canonical()
	}
	if len(r.AllowedUses) == 0 {
		r.AllowedUses = nil
	}
	if r.Name != "" {
		r.AssignmentMode = cmp.Or(r.AssignmentMode, Manual)
	}
	r.AssignmentMode = cmp.Or(r.AssignmentMode, Automatic)
	return r
}

// String returns the name of r, or its first interval if it has no name.
func (r AddressRange) String() string {
	if r.Name != "" || len(r.Addresses) == 0 {
		return r.Name
	}
	return string(r.Addresses[0])
}

// Intervals returns the addresses of r, without malformed intervals.
func (r AddressRange) Intervals() []netipx.IPRange {
	var out []netipx.IPRange
	for _, interval := range r.Addresses {
		if parsed, err := interval.Parse(); err == nil {
			out = append(out, parsed)
		}
	}
	return out
}

// Contains reports whether a is an address of r.
func (r AddressRange) Contains(a netip.Addr) bool {
	return slices.ContainsFunc(r.Intervals(), func(i netipx.IPRange) bool { return i.Contains(a) })
}

// UsesOf returns the uses that the range r of this pool allows.
func (s Spec) UsesOf(r AddressRange) []Use {
	if len(r.AllowedUses) > 0 {
		return r.AllowedUses
	}
	return s.AllowedUses
}

// Allows reports whether the pool, or one of its ranges, allows the use.
func (s Spec) Allows(use Use) bool {
	return slices.Contains(s.AllowedUses, use) ||
		slices.ContainsFunc(s.Ranges, func(r AddressRange) bool { return slices.Contains(r.AllowedUses, use) })
}

// AllowsAt reports whether the address a of the pool is meant for the use: by its range, or by the pool if
// it is in no range.
func (s Spec) AllowsAt(a netip.Addr, use Use) bool {
	r, _ := s.RangeOf(a)
	return slices.Contains(s.UsesOf(r), use)
}

// RangeOf returns the range that contains a.
func (s Spec) RangeOf(a netip.Addr) (r AddressRange, ok bool) {
	for _, r := range s.Ranges {
		if r.Contains(a) {
			return r, true
		}
	}
	return AddressRange{}, false
}

// IsOutsideRanges reports whether the pool has ranges, and a is in none of them.
func (s Spec) IsOutsideRanges(a netip.Addr) bool {
	_, isInRange := s.RangeOf(a)
	return len(s.Ranges) > 0 && !isInRange
}

// CountOutsideRanges counts the addresses for which [Spec.IsOutsideRanges] holds.
func (s Spec) CountOutsideRanges() *big.Int {
	return Unassignable{pool: s.CIDR}.Within(s.Ranges).Count(s.CIDR)
}

// WithoutOwnerSelectors returns s without the selectors that depend on the pod or Service that asks.
func (s Spec) WithoutOwnerSelectors() Spec {
	s.NamespaceSelector = ""
	s.Ranges = slices.Clone(s.Ranges)
	for i := range s.Ranges {
		r := &s.Ranges[i]
		r.NamespaceSelector, r.PodSelector, r.ServiceSelector = "", "", ""
	}
	return s
}

// SplitReference splits a request for "pool/range" into its two names. For the name or the CIDR of a pool
// it returns want and "".
func SplitReference(want string) (poolName, rangeName string) {
	poolName, rangeName, hasSlash := strings.Cut(want, "/")
	if !hasSlash || poolName == "" || rangeName == "" {
		return want, ""
	}
	if _, err := netip.ParseAddr(poolName); err == nil { // a CIDR
		return want, ""
	}
	return poolName, rangeName
}

// WithoutRanges returns the pools that the references name.
func WithoutRanges(references []string) (pools []string) {
	for _, reference := range references {
		if name, _ := SplitReference(reference); !slices.Contains(pools, name) {
			pools = append(pools, name)
		}
	}
	return pools
}

// spansOutside returns the addresses of cidr that are in none of the ranges, as merged spans.
func spansOutside(cidr netip.Prefix, ranges []AddressRange) []span {
	var inside []span
	for _, r := range ranges {
		for _, i := range r.Intervals() {
			if i.From().BitLen() == cidr.Addr().BitLen() {
				inside = append(inside, span{numberOf(i.From()), numberOf(i.To())})
			}
		}
	}
	all := spanOf(cidr)
	var outside []span
	for _, gap := range gapsBetween(mergeSpans(inside), all.hi) {
		if part, ok := gap.intersect(all); ok {
			outside = append(outside, part)
		}
	}
	return outside
}

// Within returns a copy of u in which all addresses outside the ranges are unassignable too. Without ranges
// it returns u.
func (u Unassignable) Within(ranges []AddressRange) Unassignable {
	if len(ranges) > 0 && u.pool.IsValid() {
		u.spans = mergeSpans(slices.Concat(u.spans, spansOutside(u.pool, ranges)))
	}
	return u
}
