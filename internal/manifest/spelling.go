// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"unicode"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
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
	for _, o := range []any{v1alpha1.IPPool{}, v1alpha1.IPPoolSpec{}, v1alpha1.IPRange{}, v1alpha1.IPReservationSpec{}, v1alpha1.MACReservation{}, v1alpha1.IPAMConfigurationSpec{}} {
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
			errs = append(errs, fmt.Errorf("spec.reservedCIDRs[%d]: %w", i, err))
		}
		out[i] = cidrs
	}
	return out, errors.Join(errs...)
}

// cidrsOf returns the CIDRs that cover one item of a reservation, which is written like the addresses of a range.
func cidrsOf(item string) (cidrs []string, err error) {
	addrs, err := pool.Interval(toPlainSpelling(item)).Parse()
	for _, p := range addrs.Prefixes() {
		cidrs = append(cidrs, p.String())
	}
	return cidrs, err
}

// toPlainSpelling returns a CIDR, an address or a range without the spaces around it, and with a hyphen for any dash.
// Word processors replace the hyphen by other dashes.
func toPlainSpelling(text string) string {
	isDash := func(r rune) bool { return unicode.Is(unicode.Pd, r) || r == '−' }
	dash := strings.IndexFunc(text, isDash)
	if dash < 0 {
		return strings.TrimSpace(text)
	}
	return strings.TrimSpace(text[:dash]) + "-" + strings.TrimSpace(strings.TrimLeftFunc(text[dash:], isDash))
}
