// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"

	"go4.org/netipx"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/pool"
)

// metalLBSpec is the spec of an IPAddressPool.
type metalLBSpec struct {
	Addresses         []string `json:"addresses"`
	AutoAssign        *bool    `json:"autoAssign"`
	AvoidBuggyIPs     bool     `json:"avoidBuggyIPs"`
	ServiceAllocation *struct {
		Priority           int                    `json:"priority"`
		Namespaces         []string               `json:"namespaces"`
		NamespaceSelectors []metav1.LabelSelector `json:"namespaceSelectors"`
		ServiceSelectors   []metav1.LabelSelector `json:"serviceSelectors"`
	} `json:"serviceAllocation"`
}

func (s *source) readMetalLB(object []byte) error {
	o, err := decodeObject[metalLBSpec](s, object)
	if err != nil {
		return err
	}
	s.isMetalLB = true
	for i, text := range o.Spec.Addresses {
		interval, err := parseInterval(text)
		if err != nil {
			return fmt.Errorf("spec.addresses[%d]: %w", i, err)
		}
		usable := []netipx.IPRange{interval}
		if o.Spec.AvoidBuggyIPs && interval.From().Is4() {
			usable = toSet(s.withoutBuggyIPs(interval)).Ranges()
		}
		if len(usable) > 1 {
			s.extents = append(s.extents, netipx.IPRangeFrom(usable[0].From(), usable[len(usable)-1].To()))
		}
		s.addresses = append(s.addresses, usable...)
	}
	if o.Spec.AutoAssign != nil && !*o.Spec.AutoAssign {
		s.rules.AssignmentMode = pool.Manual
	}

	allocation := o.Spec.ServiceAllocation
	if allocation == nil {
		return nil
	}
	// MetalLB tries the pools with a priority, then the other pools with serviceAllocation, and then the rest.
	s.rank = cmp.Or(max(allocation.Priority, 0), math.MaxInt32)
	var byName []metav1.LabelSelector
	if len(allocation.Namespaces) > 0 {
		requirement := selectNamespaces(metav1.LabelSelectorOpIn, allocation.Namespaces)
		byName = append(byName, metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{requirement}})
	}
	s.rules.NamespaceSelector, err = s.chooseSelector("spec.serviceAllocation.namespaceSelectors", append(byName, allocation.NamespaceSelectors...))
	if err != nil {
		return err
	}
	s.rules.ServiceSelector, err = s.chooseSelector("spec.serviceAllocation.serviceSelectors", allocation.ServiceSelectors)
	return err
}

// chooseSelector returns one selector for a list of alternatives. It keeps only the first, because a range
// that serves too few is noticed, and one that serves too many is not.
func (s *source) chooseSelector(field string, alternatives []metav1.LabelSelector) (string, error) {
	var texts []string
	for _, selector := range alternatives {
		text, err := formatSelector(field, selector)
		if err != nil || text == "" { // an empty selector selects all, whatever the others say
			return "", err
		}
		texts = append(texts, text)
	}
	if len(texts) == 0 {
		return "", nil
	}
	if len(texts) > 1 {
		s.warn("%s: %q is not carried over, because a range has one selector; it selects only %q, so give the others a label in common and change the selector",
			field, texts[1:], texts[0])
	}
	return texts[0], nil
}

// withoutBuggyIPs returns the addresses of an IPv4 interval that end neither in .0 nor in .255. That takes
// one interval for each /24, so it returns a very large interval as it is.
func (s *source) withoutBuggyIPs(interval netipx.IPRange) (usable []netipx.IPRange) {
	for next := interval.From(); interval.Contains(next); {
		if len(usable) == pool.MaxIntervals {
			s.warn("spec.avoidBuggyIPs: is not carried over for %s, which is too large; list its addresses that end in .0 and .255 in an IPReservation", pool.IntervalOf(interval))
			return []netipx.IPRange{interval}
		}
		subnet := netipx.RangeOfPrefix(netip.PrefixFrom(next, 24).Masked())
		first, last := subnet.From().Next(), subnet.To().Prev()
		if first.Less(next) {
			first = next
		}
		if interval.To().Less(last) {
			last = interval.To()
		}
		usable = append(usable, netipx.IPRangeFrom(first, last))
		next = subnet.To().Next()
	}
	return usable
}
