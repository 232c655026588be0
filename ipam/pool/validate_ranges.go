// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"go4.org/netipx"

	"github.com/allod/allod/internal/labels"
)

// MaxIntervals limits the intervals in all ranges of a pool together, because the API server compares each
// of them with each other one.
const MaxIntervals = 128

// validateRanges returns everything that is wrong with the ranges of s, whose CIDR is valid.
func (s Spec) validateRanges() []error {
	if s.Ranges != nil && len(s.Ranges) == 0 {
		return []error{errors.New("spec.ranges: empty; name at least one range, or leave the field out to use all of spec.cidr")}
	}
	if s.RangesOnly && len(s.Ranges) == 0 { // Such a pool would stop serving after a rollback.
		return []error{errors.New("spec.rangesOnly: the pool has no ranges; list them in spec.ranges, or remove rangesOnly")}
	}
	total := 0
	for _, r := range s.Ranges {
		total += max(len(r.Addresses), 1)
	}
	if total > MaxIntervals {
		return []error{fmt.Errorf("spec.ranges: has %d entries of addresses; at most %d are allowed", total, MaxIntervals)}
	}

	var errs []error
	var earlier []netipx.IPRange
	for i, r := range s.Ranges {
		field := fmt.Sprintf("spec.ranges[%d]", i)
		hasSameName := func(other AddressRange) bool { return other.Name == r.Name }
		if r.Name != "" && slices.ContainsFunc(s.Ranges[:i], hasSameName) {
			errs = append(errs, fmt.Errorf("%s.name: %s is used twice; list all its addresses in one range", field, r.Name))
		}
		errs = append(errs, s.validateRangeRules(field, r)...)
		for j, interval := range r.Addresses {
			parsed, err := s.parseInside(interval)
			if k := slices.IndexFunc(earlier, parsed.Overlaps); err == nil && k >= 0 {
				err = fmt.Errorf("%s overlaps %s; an address can be in one range only", interval, IntervalOf(earlier[k]))
			}
			if err != nil {
				errs = append(errs, fmt.Errorf("%s.addresses[%d]: %w", field, j, err))
				continue
			}
			earlier = append(earlier, parsed)
		}
	}
	return errs
}

// parseInside returns the addresses of an interval that lies in the pool.
func (s Spec) parseInside(interval Interval) (netipx.IPRange, error) {
	parsed, err := interval.Parse()
	if err != nil {
		return parsed, err
	}
	if !s.CIDR.Contains(parsed.From()) || !s.CIDR.Contains(parsed.To()) {
		return parsed, fmt.Errorf("%s is not in spec.cidr %v; choose addresses of the pool, or widen spec.cidr", interval, s.CIDR)
	}
	return parsed, nil
}

// validateRangeRules checks all of r but its addresses. field is the path of r.
func (s Spec) validateRangeRules(field string, r AddressRange) []error {
	errs := []error{
		validateShortName(field+".name", r.Name),
		validateSelector(field+".namespaceSelector", r.NamespaceSelector),
		validateSelector(field+".podSelector", r.PodSelector),
		validateSelector(field+".serviceSelector", r.ServiceSelector),
	}
	add := func(format string, args ...any) { errs = append(errs, fmt.Errorf(field+format, args...)) }
	if len(r.Addresses) == 0 {
		add(".addresses: empty; list CIDRs, addresses or ranges such as 192.0.2.21-192.0.2.139")
	}
	switch {
	case r.AssignmentMode != Automatic && r.AssignmentMode != Manual:
		add(".assignmentMode: unknown mode %q; use Automatic or Manual", string(r.AssignmentMode))
	case r.AssignmentMode == Manual && r.Name == "":
		add(".assignmentMode: no request can name a range without a name; give it one")
	}
	if len(r.AllowedUses) > 0 {
		errs = append(errs, s.validateUses(field+".allowedUses", r.AllowedUses)...)
	}
	uses := s.UsesOf(r)
	if r.PodSelector != "" && !slices.Contains(uses, UseWorkload) {
		add(".podSelector: the range is not for pods; remove the selector, or set the range's allowedUses to Workload")
	}
	if r.ServiceSelector != "" && !slices.Contains(uses, UseLoadBalancer) {
		add(".serviceSelector: the range is not for Services; remove the selector, or set the range's allowedUses to LoadBalancer")
	}
	return errs
}

// validateShortName accepts "" and DNS labels.
func validateShortName(field, name string) error {
	const longest = 63
	if name == "" || (labels.CheckName(name) == nil && len(name) <= longest && !strings.Contains(name, ".")) {
		return nil
	}
	return fmt.Errorf("%s: %q is no name; use at most %d lower-case letters, digits and inner hyphens", field, name, longest)
}

// ValidateAddressSpace returns an error if name cannot be the name of an address space. "" is the default
// space. The error begins with field.
func ValidateAddressSpace(field, name string) error {
	if name == "default" {
		return fmt.Errorf(`%s: the default address space has no name; leave the field out, or choose another name than "default"`, field)
	}
	return validateShortName(field, name)
}

// validateAddressSpace checks the rules for a pool in an address space. Its addresses exist several times,
// so nodes can neither route them nor give them to pods that did not ask for the space. The mode has no
// default, so that the stored spec always says Manual.
func (s Spec) validateAddressSpace() []error {
	if s.AddressSpace == "" {
		return nil
	}
	errs := []error{ValidateAddressSpace("spec.addressSpace", s.AddressSpace)}
	if s.AssignmentMode != Manual {
		errs = append(errs, errors.New("spec.assignmentMode: a pool in an address space serves only the networks of that space; set Manual"))
	}
	if s.Allows(UseTunnel) || s.Allows(UseLoadBalancer) {
		errs = append(errs, errors.New("spec.allowedUses: a pool in an address space is for pods only; set Workload"))
	}
	if s.HasTunnel() || s.NATOutgoing {
		errs = append(errs, errors.New("spec.addressSpace: nodes do not route an address space; remove spec.vxlanMode, spec.ipipMode and spec.natOutgoing"))
	}
	return errs
}
