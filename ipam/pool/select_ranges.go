// SPDX-License-Identifier: Apache-2.0

package pool

import (
	"fmt"
	"slices"
	"strings"
)

// selectRanges returns the ranges of p that serve r, or else the reason why none does. names has the
// requested ranges, in which "" stands for a request for the pool as such.
func (s *Selection) selectRanges(p Pool, names []string, r Request) (ranges []AddressRange, reason string) {
	var reasons []string
	for _, name := range names {
		exists := slices.ContainsFunc(p.Spec.Ranges, func(have AddressRange) bool { return have.Name == name })
		if name != "" && !exists {
			reasons = append(reasons, explainMissingRange(p, name))
		}
	}
	if r.Addr.IsValid() || len(p.Spec.Ranges) == 0 {
		if len(reasons) == len(names) {
			return nil, strings.Join(reasons, "; ")
		}
		return p.Spec.Ranges, s.checkGivenAddr(p, names, r)
	}

	var unasked []string
	for _, candidate := range p.Spec.Ranges {
		if !slices.ContainsFunc(names, candidate.isMeantBy) {
			unasked = append(unasked, candidate.Name)
			continue
		}
		if why := s.checkRange(p, candidate, r); why != "" {
			reasons = append(reasons, why)
			continue
		}
		ranges = append(ranges, candidate)
	}
	if len(ranges) > 0 {
		return ranges, ""
	}
	const mostReasons = 3
	if len(reasons) > mostReasons {
		reasons = append(reasons[:mostReasons], fmt.Sprintf("%d more ranges do not fit", len(reasons)-mostReasons))
	}
	if len(unasked) > 0 && slices.Contains(names, "") {
		reasons = append(reasons, fmt.Sprintf("these ranges serve only static IPs and requests for %s/RANGE: %s", p.Name, listNames(unasked)))
	}
	return nil, strings.Join(reasons, "; ")
}

// checkGivenAddr returns why r may not have the address that it names, or "". Package permit judges an address
// outside the ranges, because that depends on the MAC reservations and on who has the address.
// A request that names only ranges may not have an address of another range.
func (s *Selection) checkGivenAddr(p Pool, names []string, r Request) string {
	if inRange, ok := p.Spec.RangeOf(r.Addr); ok {
		if !slices.Contains(names, "") && !slices.Contains(names, inRange.Name) {
			return fmt.Sprintf("%v is in its range %v, and the request names only %s", r.Addr, inRange, listNames(slices.Clone(names)))
		}
		return s.checkRange(p, inRange, r)
	}
	if !slices.Contains(p.Spec.AllowedUses, r.Use) {
		return fmt.Sprintf("%v is in none of its ranges for the use %s", r.Addr, r.Use)
	}
	return ""
}

// checkRange returns why a range of p does not serve r, or "". It notes in s if the labels of the namespace
// are missing.
func (s *Selection) checkRange(p Pool, candidate AddressRange, r Request) string {
	prefix := fmt.Sprintf("range %v", candidate)
	if uses := p.Spec.UsesOf(candidate); !slices.Contains(uses, r.Use) {
		return fmt.Sprintf("%s does not allow the use %s (allowedUses %v)", prefix, r.Use, uses)
	}
	reason, _ := checkSelector("podSelector", candidate.PodSelector, "pod", r.OwnerName, r.OwnerLabels)
	if r.Use == UseLoadBalancer {
		reason, _ = checkSelector("serviceSelector", candidate.ServiceSelector, "Service", r.OwnerName, r.OwnerLabels)
	}
	if reason == "" {
		var unknown bool
		reason, unknown = checkSelector("namespaceSelector", candidate.NamespaceSelector, "namespace", r.Namespace.Name, r.Namespace.Labels)
		s.NeedNamespace = s.NeedNamespace || unknown
	}
	if reason == "" {
		return ""
	}
	return prefix + ": " + reason
}

// explainMissingRange says that p has no range with this name, and which ranges it has.
func explainMissingRange(p Pool, name string) string {
	if p.Edit != nil && slices.ContainsFunc(p.Edit.Spec.Ranges, func(r AddressRange) bool { return r.Name == name }) {
		return fmt.Sprintf("its range %s is not active yet: %s", name, p.Edit.Explain())
	}
	var names []string
	for _, r := range p.Spec.Ranges {
		if r.Name != "" {
			names = append(names, r.Name)
		}
	}
	if len(names) == 0 {
		return fmt.Sprintf("it has no range %q; add it to spec.ranges", name)
	}
	return fmt.Sprintf("it has no range %q; add it to spec.ranges, or use one of: %s", name, listNames(names))
}

// InOrderOf returns the selected pools in the order of the request that they were selected for. If it names several
// ranges of a pool, the pool comes once for each name, with only the ranges that this name means.
func (s Selection) InOrderOf(requested []string) []Pool {
	hasSeveralRanges := func(p Pool) bool { return len(p.Spec.Ranges) > 1 }
	if len(requested) < 2 || !slices.ContainsFunc(s.Pools, hasSeveralRanges) {
		return s.Pools
	}
	var parts []Pool
	for _, want := range requested {
		_, name := SplitReference(want)
		isOther := func(r AddressRange) bool { return !r.isMeantBy(name) }
		for _, p := range s.Pools {
			part := p
			part.Spec.Ranges = slices.DeleteFunc(slices.Clone(p.Spec.Ranges), isOther)
			if p.Named([]string{want}) && (len(part.Spec.Ranges) > 0 || len(p.Spec.Ranges) == 0) {
				parts = append(parts, part)
			}
		}
	}
	return parts
}

// isMeantBy reports whether a request for the range with this name means r. The name "" asks for the pool as such.
func (r AddressRange) isMeantBy(name string) bool {
	if name == "" {
		return r.AssignmentMode == Automatic
	}
	return r.Name == name
}
