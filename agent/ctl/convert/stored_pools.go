// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"go4.org/netipx"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// MergeWithStored changes the objects that [Converter.Pools] has returned, so that they take nothing from the stored
// pools with their names. Such a pool keeps its other fields, and the ranges that the input does not name. Its CIDR
// only grows. It refuses an object that overlaps a stored pool with another name, and so could never be active.
func (c *Converter) MergeWithStored(stored []pool.Pool) error {
	var errs []error
	for _, o := range c.made {
		i := slices.IndexFunc(stored, func(p pool.Pool) bool { return p.Name == o.Name })
		var err error
		if i >= 0 {
			err = c.mergePool(o, stored[i].Written())
		}
		if err == nil {
			err = checkOverlapsNoOther(o, stored)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("ippool/%s: %w", o.Name, err))
		}
	}
	c.warnOfFormerRanges(stored)
	return errors.Join(errs...)
}

// warnOfFormerRanges warns of the stored ranges that have the name of a source, in pools that the input does not change.
func (c *Converter) warnOfFormerRanges(stored []pool.Pool) {
	for _, p := range stored {
		if slices.ContainsFunc(c.made, func(o *v1alpha1.IPPool) bool { return o.Name == p.Name }) {
			continue
		}
		for _, r := range p.Spec.Ranges {
			isNamesake := slices.ContainsFunc(c.sources, func(s *source) bool { return s.rules.Name == r.Name })
			if isNamesake && slices.Contains(p.Spec.UsesOf(r), pool.UseLoadBalancer) {
				c.Warnings = append(c.Warnings, fmt.Sprintf("ippool/%s: its range %s %v is no longer in the input, and still serves; remove it from the pool",
					p.Name, r.Name, r.Addresses))
			}
		}
	}
}

func checkOverlapsNoOther(o *v1alpha1.IPPool, stored []pool.Pool) error {
	converted, err := o.Pool()
	if err != nil {
		return err
	}
	for _, p := range stored {
		if p.Name != o.Name && p.Spec.AddressSpace == "" && p.Spec.CIDR.Overlaps(converted.Spec.CIDR) {
			return fmt.Errorf("%v would overlap pool %s (%v); add the addresses to spec.ranges of that pool yourself, split at the edges of its CIDR",
				converted.Spec.CIDR, p.Name, p.Spec.CIDR)
		}
	}
	return nil
}

// mergePool gives o the stored spec, with the addresses and ranges of both.
func (c *Converter) mergePool(o *v1alpha1.IPPool, spec pool.Spec) error {
	converted, err := o.Pool()
	if err != nil {
		return err
	}
	isConvertible := len(spec.Ranges) > 0 && spec.Allows(pool.UseLoadBalancer) && spec.CIDR.Addr().Is4() == converted.Spec.CIDR.Addr().Is4()
	if !isConvertible {
		return errors.New("a pool with this name exists, and has no ranges for Services; delete it, or add the ranges to its manifest yourself")
	}

	// The converted ranges fill the places of the stored ones that the input names, so that the same input
	// changes nothing.
	remaining := converted.Spec.Ranges
	var ranges []pool.AddressRange
	var kept []string
	for _, r := range spec.Ranges {
		isInInput := slices.ContainsFunc(c.sources, func(s *source) bool { return s.rules.Name == r.Name })
		switch {
		case !isInInput:
			ranges, kept = append(ranges, r), append(kept, fmt.Sprintf("%s %v", r.Name, r.Addresses))
		case len(remaining) > 0:
			ranges, remaining = append(ranges, remaining[0]), remaining[1:]
		}
	}
	spec.Ranges = append(ranges, remaining...)
	both := toSet([]netipx.IPRange{netipx.RangeOfPrefix(spec.CIDR), netipx.RangeOfPrefix(converted.Spec.CIDR)}).Ranges()
	spec.CIDR = enclose(netipx.IPRangeFrom(both[0].From(), both[len(both)-1].To()), spec.CIDR.Bits())

	o.Spec = v1alpha1.FromPool(converted.WithSpec(spec)).Spec
	if err := o.Validate(); err != nil {
		return fmt.Errorf("the converted ranges do not fit the stored pool; change or remove its ranges first, or correct the input: %w", err)
	}
	if len(kept) > 0 {
		c.Notes = append(c.Notes, fmt.Sprintf("ippool/%s keeps the ranges that the input does not name: %s. "+
			"Priorities order only the ranges of one input", o.Name, strings.Join(kept, ", ")))
	}
	return nil
}
