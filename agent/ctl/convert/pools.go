// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// Addresses in the same subnet of this length are neighbours.
const subnetBits4, subnetBits6 = 24, 64

// Pools returns one IPPool for each subnet with addresses of the foreign pools. It is named after the subnet,
// and its CIDR is the smallest that contains its ranges.
func (c *Converter) Pools() (objects []v1alpha1.Object, err error) {
	// Services try the ranges of a pool in the order of the list.
	slices.SortFunc(c.sources, func(a, b *source) int {
		return cmp.Or(cmp.Compare(cmp.Or(a.rank, math.MaxInt), cmp.Or(b.rank, math.MaxInt)), cmp.Compare(a.rules.Name, b.rules.Name))
	})
	subnets := c.findSubnets()
	var errs []error
	for _, subnet := range subnets {
		o := c.makePool(subnet)
		if err := o.Validate(); err != nil {
			errs = append(errs, fmt.Errorf("the addresses in %v cannot become an IPPool: %w", subnet, err))
		}
		objects, c.made = append(objects, o), append(c.made, o)
	}
	for _, s := range c.sources {
		c.warnOfChoice(s, subnets)
		c.Warnings = append(c.Warnings, s.warnings...)
	}
	return objects, errors.Join(errs...)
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
			all = append(all, enclose(interval, longest))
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

// enclose returns the smallest CIDR that contains the interval and has at most the given length.
func enclose(interval netipx.IPRange, longest int) netip.Prefix {
	for bits := longest; ; bits-- {
		if cidr := netip.PrefixFrom(interval.From(), bits).Masked(); cidr.Contains(interval.To()) {
			return cidr
		}
	}
}

// makePool returns the IPPool for the addresses in a subnet. It has the labels and annotations of its sources,
// so that apply reports them like those of any other object.
func (c *Converter) makePool(subnet netip.Prefix) *v1alpha1.IPPool {
	words := strings.FieldsFunc(subnet.Addr().String(), func(r rune) bool { return r == '.' || r == ':' })
	p := pool.Pool{Name: "lb-" + strings.Join(words, "-"), Spec: pool.Spec{AllowedUses: []pool.Use{pool.UseLoadBalancer}}}
	var all []netipx.IPRange
	var sourceLabels, sourceAnnotations labels.Set
	for _, s := range c.sources {
		r := s.rules
		for _, interval := range s.addresses {
			if subnet.Contains(interval.From()) {
				r.Addresses = append(r.Addresses, pool.IntervalOf(interval))
				all = append(all, interval)
			}
		}
		if len(r.Addresses) == 0 {
			continue
		}
		p.Spec.Ranges = append(p.Spec.Ranges, r)
		sourceLabels, sourceAnnotations = labels.Merge(sourceLabels, s.meta.Labels), labels.Merge(sourceAnnotations, s.meta.Annotations)
		c.Notes = append(c.Notes, fmt.Sprintf("%s becomes the range %s/%s %v", s.ref, p.Name, r.Name, r.Addresses))
	}
	all = toSet(all).Ranges()
	p.Spec.CIDR = enclose(netipx.IPRangeFrom(all[0].From(), all[len(all)-1].To()), subnet.Addr().BitLen())
	p.Spec = p.Spec.WithDefaults()
	o := v1alpha1.FromPool(p)
	o.Labels, o.Annotations = sourceLabels, sourceAnnotations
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
