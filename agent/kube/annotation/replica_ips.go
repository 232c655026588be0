// SPDX-License-Identifier: Apache-2.0

package annotation

import (
	"fmt"
	"math/big"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"go4.org/netipx"

	"github.com/allod/allod/ipam/pool"
)

var dashWithBlanks = regexp.MustCompile(`[ \t]*[-–][ \t]*`)

// Ranges is Strings for a list of addresses and of ranges FIRST-LAST, in which no address occurs twice.
func Ranges(name, value string) ([]netipx.IPRange, error) {
	list, err := Strings(name, dashWithBlanks.ReplaceAllString(value, "-"))
	if err != nil {
		return nil, err
	}
	var ranges []netipx.IPRange
	for _, text := range list {
		r, err := parseRange(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		if i := slices.IndexFunc(ranges, r.Overlaps); i >= 0 {
			return nil, fmt.Errorf("%s: %s is listed twice", name, slices.MaxFunc([]netip.Addr{r.From(), ranges[i].From()}, netip.Addr.Compare))
		}
		ranges = append(ranges, r)
	}
	return ranges, nil
}

func parseRange(text string) (netipx.IPRange, error) {
	if p, err := netip.ParsePrefix(text); err == nil && p == p.Masked() && !p.IsSingleIP() {
		return netipx.IPRange{}, fmt.Errorf("%s can mean one IP or a subnet; write %s or %s", p, p.Addr(), netipx.RangeOfPrefix(p))
	}
	firstText, lastText, isRange := strings.Cut(text, "-")
	if !isRange {
		lastText = firstText
	}
	first, isFirstValid := parseAddr(firstText)
	last, isLastValid := parseAddr(lastText)
	if !isFirstValid || !isLastValid {
		return netipx.IPRange{}, fmt.Errorf("%.100q is neither an IP nor a range such as 192.0.2.11-192.0.2.13", text)
	}
	return pool.Interval(first.String() + "-" + last.String()).Parse()
}

// NthOfEachFamily returns the address number n, counted from 0, of each family that the ranges have.
func NthOfEachFamily(ranges []netipx.IPRange, n int64) (addrs []netip.Addr, _ error) {
	for _, family := range []pool.Family{pool.V4, pool.V6} {
		ofFamily := slices.DeleteFunc(slices.Clone(ranges), func(r netipx.IPRange) bool { return pool.FamilyOf(r.From()) != family })
		if len(ofFamily) == 0 {
			continue
		}
		addr, count := findNth(ofFamily, n)
		if !addr.IsValid() {
			return nil, fmt.Errorf("replica %d has no %s address, because the list ends with that of replica %d; add IPs at its end", n, family, count-1)
		}
		addrs = append(addrs, addr)
	}
	return addrs, nil
}

// findNth returns the address number n, or else the number of all addresses.
func findNth(ranges []netipx.IPRange, n int64) (_ netip.Addr, count int64) {
	for _, r := range ranges {
		first, last := new(big.Int).SetBytes(r.From().AsSlice()), new(big.Int).SetBytes(r.To().AsSlice())
		if nth := new(big.Int).Add(first, big.NewInt(n-count)); nth.Cmp(last) <= 0 {
			addr, _ := netip.AddrFromSlice(nth.FillBytes(r.From().AsSlice()))
			return addr, 0
		}
		count += last.Sub(last, first).Int64() + 1
	}
	return netip.Addr{}, count
}
