// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// target is the pool that gets the converted addresses of an area.
type target struct {
	name   string
	area   netip.Prefix
	stored *pool.Pool // nil for a new pool
}

// MergeWithStored returns objects, in which it replaces the result of [Converter.Pools] by pools that fit the stored ones.
// Addresses in or beside a pool that an import has made become ranges of that pool, which keeps all that it has. For
// addresses in any other pool, the error has the command that adds them.
func (c *Converter) MergeWithStored(objects []v1alpha1.Object, stored []pool.Pool) ([]v1alpha1.Object, error) {
	objects = slices.DeleteFunc(slices.Clone(objects), func(o v1alpha1.Object) bool { return slices.Contains(c.made, o) })
	var targets []target
	for _, subnet := range c.findSubnets() {
		targets = c.appendTargets(targets, subnet, stored)
	}
	var errs []error
	for _, t := range targets {
		o, err := c.fillTarget(t)
		switch {
		case err != nil:
			errs = append(errs, fmt.Errorf("ippool/%s: %w", t.name, err))
		case o == nil:
		case slices.ContainsFunc(objects, func(other v1alpha1.Object) bool { return other.Ref() == o.Ref() }):
			errs = append(errs, fmt.Errorf("ippool/%s: the input has this pool, and also addresses that become ranges of it; apply the pool first, and then convert", t.name))
		default:
			objects = append(objects, o)
		}
	}
	c.warnOfFormerRanges(stored, targets)
	return objects, errors.Join(errs...)
}

// canGrow reports whether p may be widened for further addresses. The CIDR of a pool for pods is their subnet.
func canGrow(p pool.Pool) bool {
	_, forPods := migration.SplitRanges(p.Written())
	return migration.IsImported(p) && len(forPods) == 0
}

// appendTargets appends the targets for the addresses in an area. If one pool for them all would overlap another pool,
// each half of the area gets its own.
func (c *Converter) appendTargets(targets []target, area netip.Prefix, stored []pool.Pool) []target {
	ranges, _ := c.listRangesIn(area)
	if len(ranges) == 0 {
		return targets
	}
	near := slices.DeleteFunc(slices.Clone(stored), func(p pool.Pool) bool { return p.Spec.AddressSpace != "" || !p.Footprint().Overlaps(area) })
	needed := migration.Enclose(migration.AddressesOf(ranges...).Prefixes()...)
	isTarget := func(name string) bool {
		return slices.ContainsFunc(targets, func(t target) bool { return t.name == name })
	}
	for i, p := range near {
		switch {
		case migration.Enclose(p.Footprint(), needed) != p.Footprint():
		case isTarget(p.Name): // it spans several subnets
			return targets
		default:
			return append(targets, target{p.Name, p.Footprint(), &near[i]})
		}
	}

	t := target{name: migration.ConvertedPoolName(area), area: area}
	if i := slices.IndexFunc(near, canGrow); i >= 0 {
		t.name, t.stored, needed = near[i].Name, &near[i], migration.Enclose(needed, near[i].Footprint())
	} else if isTarget(t.name) || slices.ContainsFunc(stored, func(p pool.Pool) bool { return p.Name == t.name }) {
		t.name = fmt.Sprint(t.name, "-", area.Bits())
	}
	if !slices.ContainsFunc(near, func(p pool.Pool) bool { return p.Name != t.name && p.Footprint().Overlaps(needed) }) {
		return append(targets, t)
	}
	lower := netip.PrefixFrom(area.Addr(), area.Bits()+1)
	upper := netip.PrefixFrom(netipx.PrefixLastIP(area), area.Bits()+1).Masked()
	return c.appendTargets(c.appendTargets(targets, lower, stored), upper, stored)
}

// fillTarget returns the pool of t with the converted ranges. It returns nil for a pool that the operator has given them already.
func (c *Converter) fillTarget(t target) (o *v1alpha1.IPPool, err error) {
	ranges, sources := c.listRangesIn(t.area)
	switch {
	case t.stored == nil:
		o = c.makePool(t.name, t.area)
	case t.stored.Deleting:
		return nil, errors.New("it has addresses of the input, and is being deleted; wait until it is gone")
	case mayChange(*t.stored):
		if ranges, o, err = c.mergePool(*t.stored, ranges, sources); err != nil {
			return nil, err
		}
	default:
		if err := checkHasRanges(*t.stored, ranges); err != nil {
			return nil, err
		}
	}
	for i, r := range ranges {
		c.Notes = append(c.Notes, fmt.Sprintf("%s becomes the range %s/%s %v", sources[i].ref, t.name, r.Name, r.Addresses))
	}
	return o, nil
}

// mayChange reports whether ranges for Services can be added to p without changing what its pods get. They need an
// Automatic pool, whose Automatic ranges would also serve the pods that name no pool.
func mayChange(p pool.Pool) bool {
	spec := p.Written()
	forServices, forPods := migration.SplitRanges(spec)
	if len(forServices) > 0 {
		return migration.IsImported(p)
	}
	isAutomatic := func(r pool.AddressRange) bool { return r.AssignmentMode == pool.Automatic }
	return migration.CanShare(p) && (spec.AssignmentMode == pool.Automatic || !slices.ContainsFunc(forPods, isAutomatic))
}

// checkHasRanges returns an error with the command that gives p the converted ranges, unless it has them.
func checkHasRanges(p pool.Pool, converted []pool.AddressRange) error {
	forServices, _ := migration.SplitRanges(p.Written())
	missing := slices.DeleteFunc(slices.Clone(converted), func(want pool.AddressRange) bool {
		return slices.ContainsFunc(forServices, func(r pool.AddressRange) bool {
			return annotation.IsServiceRangeNamed(r.Name, want.Name) && migration.AddressesOf(r).Equal(migration.AddressesOf(want))
		})
	})
	if len(missing) == 0 {
		return nil
	}
	caveat := ""
	if p.Written().AssignmentMode == pool.Manual {
		caveat = " The pool is Manual, so only Services that name it or the range get these IPs."
	}
	if migration.AddressesOf(migration.ListRanges(p.Written())...).Overlaps(migration.AddressesOf(missing...)) {
		caveat += " The command below takes addresses from the pool's other users."
	}
	return fmt.Errorf("it has addresses of the input, and --convert changes only the pools that an import has made.%s "+
		"To add them, run this command, and then convert again: %s", caveat, migration.FormatEdit(p, migration.AddRanges(p, pool.Spec{CIDR: p.Written().CIDR, Ranges: missing})))
}

// mergePool returns p with the converted ranges, and those ranges with the names that they have there.
func (c *Converter) mergePool(p pool.Pool, converted []pool.AddressRange, sources []*source) ([]pool.AddressRange, *v1alpha1.IPPool, error) {
	spec := p.Written()
	stored, forPods := migration.SplitRanges(spec)
	if len(stored) == 0 {
		if spec.Disabled {
			return nil, nil, problem.Errorf(`it has addresses of the input, and is disabled; complete "%s" or roll it back, or enable the pool`, problem.OwnCommand("migrate whereabouts"))
		}
		spec.AssignmentMode = pool.Automatic
	}
	for i, r := range converted {
		if renamed := annotation.ServiceRangeName(r.Name); migration.HasRangeNamed(forPods, r.Name) || migration.HasRangeNamed(stored, renamed) {
			converted[i].Name = renamed
		}
	}
	// The converted ranges fill the places of the stored ones that the input names, so that the same input
	// changes nothing.
	remaining := converted
	var ranges []pool.AddressRange
	var kept []string
	for _, r := range stored {
		switch {
		case !c.hasSourceOf(r):
			ranges, kept = append(ranges, r), append(kept, fmt.Sprintf("%s %v", r.Name, r.Addresses))
		case len(remaining) > 0:
			ranges, remaining = append(ranges, remaining[0]), remaining[1:]
		}
	}
	spec = migration.JoinRanges(spec, append(ranges, remaining...), forPods)
	spec.CIDR = migration.Enclose(append(migration.AddressesOf(converted...).Prefixes(), spec.CIDR)...)
	o := toObject(pool.Pool{Name: p.Name, Spec: spec}, sources)
	if err := o.Validate(); err != nil {
		return nil, nil, fmt.Errorf("the converted ranges do not fit the stored pool; change or remove its ranges first, or correct the input: %w", err)
	}
	if len(kept) > 0 {
		c.Notes = append(c.Notes, fmt.Sprintf("ippool/%s keeps the ranges that the input does not name: %s. "+
			"Priorities order only the ranges of one input", p.Name, strings.Join(kept, ", ")))
	}
	return converted, o, nil
}

// hasSourceOf reports whether the input has the foreign pool that r, a range for Services, was made of.
func (c *Converter) hasSourceOf(r pool.AddressRange) bool {
	return slices.ContainsFunc(c.sources, func(s *source) bool { return annotation.IsServiceRangeNamed(r.Name, s.rules.Name) })
}

// warnOfFormerRanges warns of the stored ranges that have the name of a source, in pools that the input does not change.
func (c *Converter) warnOfFormerRanges(stored []pool.Pool, targets []target) {
	for _, p := range stored {
		if slices.ContainsFunc(targets, func(t target) bool { return t.name == p.Name }) {
			continue
		}
		forServices, _ := migration.SplitRanges(p.Spec)
		for _, r := range forServices {
			if c.hasSourceOf(r) {
				c.Warnings = append(c.Warnings, fmt.Sprintf("ippool/%s: its range %s %v is no longer in the input, and still serves; remove it from the pool",
					p.Name, r.Name, r.Addresses))
			}
		}
	}
}
