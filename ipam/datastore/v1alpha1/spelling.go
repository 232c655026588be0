// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"unicode"

	"go4.org/netipx"
)

// addSpellingHints adds the right spelling to each error about an unknown field, if a known field
// differs only in letter case, hyphens or invisible characters. An API server does not accept
// the wrong spelling either.
func addSpellingHints(errs []error) []error {
	out := make([]error, len(errs))
	for i, err := range errs {
		out[i] = err
		path := fieldOf(err)
		name := path[strings.LastIndex(path, ".")+1:]
		switch known := correctSpelling(name); {
		case known == "":
		case strings.ContainsFunc(name, func(r rune) bool { return unicode.Is(unicode.Cf, r) }):
			out[i] = fmt.Errorf("%w: write %s, without the invisible character", err, known)
		case strings.ContainsFunc(name, func(r rune) bool { return r > unicode.MaxASCII }):
			out[i] = fmt.Errorf("%w: write %s, with plain spaces before it", err, known)
		default:
			out[i] = fmt.Errorf("%w: write %s; letter case counts, as for kubectl", err, known)
		}
	}
	return out
}

// correctSpelling returns the known field for a wrong spelling, "" if there is none.
func correctSpelling(name string) string {
	known := fieldNames()[foldFieldName(name)]
	if known == name {
		return ""
	}
	return known
}

// foldFieldName returns a form that is equal for all spellings of a field.
func foldFieldName(name string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}, name)
}

// fieldNames are the fields that an operator may write, by their folded names.
var fieldNames = sync.OnceValue(func() map[string]string {
	names := map[string]string{"items": "items", "name": "name", "labels": "labels", "annotations": "annotations"}
	for _, o := range []any{IPPool{}, IPPoolSpec{}, IPRange{}, IPReservationSpec{}, IPAMConfigurationSpec{}} {
		for _, f := range reflect.VisibleFields(reflect.TypeOf(o)) {
			if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && len(f.Index) <= 2 {
				names[foldFieldName(name)] = name
			}
		}
	}
	return names
})

// reservedCIDRs returns the CIDRs that cover each item of a reservation exactly. An item is a
// CIDR, an address, or a range of two addresses. A CIDR stays as it is, and
// [IPReservation.Validate] checks it.
func reservedCIDRs(items []string) ([][]string, error) {
	out := make([][]string, len(items))
	var errs []error
	for i, item := range items {
		cidrs, err := cidrsOf(item)
		if err != nil {
			errs = append(errs, fmt.Errorf("spec.reservedCIDRs[%d]: %q %w", i, item, err))
		}
		out[i] = cidrs
	}
	return out, errors.Join(errs...)
}

// cidrsOf returns the CIDRs that cover one item of a reservation. Its error continues a sentence that
// begins with the item.
func cidrsOf(item string) ([]string, error) {
	if a, err := netip.ParseAddr(item); err == nil && a.Zone() == "" {
		return []string{netip.PrefixFrom(a, a.BitLen()).String()}, nil
	}
	isDash := func(r rune) bool { return unicode.Is(unicode.Pd, r) } // Word processors replace the hyphen by other dashes.
	dash := strings.IndexFunc(item, isDash)
	if dash < 0 {
		if _, err := netip.ParsePrefix(item); err != nil {
			return nil, errors.New("is no CIDR, address or range: write it like 192.0.2.0/28, 192.0.2.7 or 192.0.2.21-192.0.2.139")
		}
		return []string{item}, nil
	}
	first, firstErr := netip.ParseAddr(strings.TrimSpace(item[:dash]))
	last, lastErr := netip.ParseAddr(strings.TrimSpace(strings.TrimLeftFunc(item[dash:], isDash)))
	switch {
	case firstErr != nil, lastErr != nil, first.Zone() != "", last.Zone() != "":
		return nil, errors.New("is no range: write both addresses in full, as in 192.0.2.21-192.0.2.139")
	case first.BitLen() != last.BitLen():
		return nil, errors.New("is no range: one address is IPv4, the other IPv6")
	case last.Less(first):
		return nil, errors.New("is no range: the first address is behind the last")
	}
	var cidrs []string
	for _, p := range netipx.IPRangeFrom(first, last).Prefixes() {
		cidrs = append(cidrs, p.String())
	}
	return cidrs, nil
}
