// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"go4.org/netipx"
)

// Interval is a run of consecutive addresses, written as a CIDR, as one address, or as "first-last". Both
// ends are included. It stays text, so that a malformed interval makes its own pool invalid, and does not
// make the list of all pools unreadable.
type Interval string

// IntervalOf returns the shortest form of r.
func IntervalOf(r netipx.IPRange) Interval {
	if r.From() == r.To() {
		return Interval(r.From().String())
	}
	if cidr, ok := r.Prefix(); ok {
		return Interval(cidr.String())
	}
	return Interval(r.String())
}

var errNoInterval = errors.New("is no CIDR, address or range; write it like 192.0.2.0/28, 192.0.2.7 or 192.0.2.21-192.0.2.139")

// Parse returns the addresses of i. The error begins with the text of i.
func (i Interval) Parse() (netipx.IPRange, error) {
	text := strings.TrimSpace(string(i))
	if strings.Contains(text, "/") {
		cidr, err := netip.ParsePrefix(text)
		if err != nil {
			return netipx.IPRange{}, fmt.Errorf("%q %w", string(i), errNoInterval)
		}
		if err := validateCanonical(cidr); err != nil {
			return netipx.IPRange{}, err
		}
		return netipx.RangeOfPrefix(cidr), nil
	}
	firstText, lastText, hasDash := strings.Cut(text, "-")
	if !hasDash {
		lastText = firstText
	}
	first, isFirstValid := parsePlainAddr(firstText)
	last, isLastValid := parsePlainAddr(lastText)
	switch {
	case first.Is4In6() || last.Is4In6():
		return netipx.IPRange{}, fmt.Errorf("%s has an IPv4-mapped IPv6 address; write it as IPv4", text)
	case !isFirstValid || !isLastValid:
		return netipx.IPRange{}, fmt.Errorf("%q %w", string(i), errNoInterval)
	case first.BitLen() != last.BitLen():
		return netipx.IPRange{}, fmt.Errorf("%s mixes IPv4 and IPv6; write both addresses in one family", text)
	case last.Less(first):
		return netipx.IPRange{}, fmt.Errorf("%s runs backwards; write the lower address first", text)
	}
	return netipx.IPRangeFrom(first, last), nil
}

// parsePlainAddr parses an address that has no zone and is not IPv4-mapped.
func parsePlainAddr(text string) (netip.Addr, bool) {
	a, err := netip.ParseAddr(strings.TrimSpace(text))
	return a, err == nil && a.Zone() == "" && !a.Is4In6()
}

// canonical returns i with its addresses in their one spelling. A range stays a range even if it equals a
// CIDR, because the operator should recognise it. A malformed interval stays as it is.
func (i Interval) canonical() Interval {
	r, err := i.Parse()
	switch {
	case err != nil:
		return i
	case strings.Contains(string(i), "-"):
		return Interval(r.String())
	case strings.Contains(string(i), "/"):
		cidr, _ := r.Prefix()
		return Interval(cidr.String())
	}
	return Interval(r.From().String())
}
