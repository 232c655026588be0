// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"

	"go4.org/netipx"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// Addresses in the same subnet of this length are neighbours.
const subnetBits4, subnetBits6 = 24, 64

// Pools returns one IPPool for each subnet with addresses of the foreign pools. It is named after the subnet,
// and its CIDR is the smallest that contains its ranges.
func (c *Converter) Pools() ([]v1alpha1.Object, error) {
	// Services try the ranges of a pool in the order of the list.
	slices.SortFunc(c.sources, func(a, b *source) int {
		return cmp.Or(cmp.Compare(cmp.Or(a.rank, math.MaxInt), cmp.Or(b.rank, math.MaxInt)), cmp.Compare(a.rules.Name, b.rules.Name))
	})
	subnets := c.findSubnets()
	var errs []error
	for _, subnet := range subnets {
		o := c.makePool(migration.ConvertedPoolName(subnet), subnet)
		if err := o.Validate(); err != nil {
			errs = append(errs, fmt.Errorf("the addresses in %v cannot become an IPPool: %w", subnet, err))
		}
		c.made = append(c.made, o)
	}
	for _, s := range c.sources {
		c.warnOfChoice(s, subnets)
		c.Warnings = append(c.Warnings, s.warnings...)
	}
	return c.made, errors.Join(errs...)
}

// findSubnets returns sorted subnets that do not overlap, so that each interval lies in exactly one of them.
func (c *Converter) findSubnets() []netip.Prefix {
	var all []netip.Prefix
	for _, s := range c.sources {
		for _, interval := range slices.Concat(s.addresses, s.extents) {
			longest := subnetBits6
			if interval.From().Is4() {
				longest = subnetBits4
			}
			all = append(all, migration.Enclose(append(interval.Prefixes(), netip.PrefixFrom(interval.From(), longest).Masked())...))
		}
	}
	slices.SortFunc(all, netip.Prefix.Compare) // a subnet comes right before those that it contains
	var subnets []netip.Prefix
	for _, subnet := range all {
		if len(subnets) == 0 || !subnets[len(subnets)-1].Overlaps(subnet) {
			subnets = append(subnets, subnet)
		}
	}
	return subnets
}

// listRangesIn returns a range for each source with addresses in an area, and those sources.
func (c *Converter) listRangesIn(area netip.Prefix) (ranges []pool.AddressRange, sources []*source) {
	for _, s := range c.sources {
		var b netipx.IPSetBuilder
		b.AddPrefix(area)
		b.Intersect(toSet(s.addresses))
		inside, _ := b.IPSet() // both sets are valid
		r := s.rules
		r.AllowedUses = []pool.Use{pool.UseLoadBalancer}
		for _, interval := range inside.Ranges() {
			r.Addresses = append(r.Addresses, pool.IntervalOf(interval))
		}
		if len(r.Addresses) > 0 {
			ranges, sources = append(ranges, r), append(sources, s)
		}
	}
	return ranges, sources
}

// makePool returns a new IPPool for the addresses in an area, which has some.
func (c *Converter) makePool(name string, area netip.Prefix) *v1alpha1.IPPool {
	ranges, sources := c.listRangesIn(area)
	spec := migration.JoinRanges(pool.Spec{CIDR: migration.Enclose(migration.AddressesOf(ranges...).Prefixes()...)}, ranges, nil)
	return toObject(pool.Pool{Name: name, Spec: spec.WithDefaults()}, sources)
}

// toObject returns p with the labels and annotations of its sources, so that apply reports them like those of any
// other object.
func toObject(p pool.Pool, sources []*source) *v1alpha1.IPPool {
	o := v1alpha1.FromPool(p)
	for _, s := range sources {
		o.Labels, o.Annotations = labels.Merge(o.Labels, s.meta.Labels), labels.Merge(o.Annotations, s.meta.Annotations)
	}
	return o
}

// warnOfChoice warns if Allod may choose another range for a Service than MetalLB would.
func (c *Converter) warnOfChoice(s *source, subnets []netip.Prefix) {
	isAutomatic := func(s *source) bool { return len(s.addresses) > 0 && s.rules.AssignmentMode == pool.Automatic }
	hasRival := slices.ContainsFunc(c.sources, func(other *source) bool { return other != s && isAutomatic(other) })
	if !s.isMetalLB || !isAutomatic(s) || !hasRival {
		return
	}
	first, last := s.addresses[0].From(), s.addresses[len(s.addresses)-1].To()
	if first.Is4() != last.Is4() {
		s.warn("spec.addresses: Allod chooses the IP of each family by itself, but MetalLB announces a dual-stack Service only if both are in one IPAddressPool; "+
			"let such Services name %s in the annotations ipv4pools and ipv6pools", s.rules.Name)
	}
	isInOtherPool := func(subnet netip.Prefix) bool {
		isOtherThan := func(a netip.Addr) bool { return subnet.Addr().Is4() == a.Is4() && !subnet.Contains(a) }
		return isOtherThan(first) || isOtherThan(last)
	}
	if s.rank != 0 && slices.ContainsFunc(subnets, isInOtherPool) {
		s.warn("spec.serviceAllocation.priority: the preference for this pool holds only within one IPPool, because IPPools are tried by name; "+
			"let the Services that need it name %s in the annotation ipv4pools or ipv6pools", s.rules.Name)
	}
}
