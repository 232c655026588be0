// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"fmt"

	"go4.org/netipx"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/pool"
)

const (
	ciliumKind         = "CiliumLoadBalancerIPPool"
	ciliumAlphaVersion = "cilium.io/v2alpha1"

	// In a serviceSelector, these keys stand for the namespace and the name of a Service.
	ciliumNamespaceKey = "io.kubernetes.service.namespace"
	ciliumNameKey      = "io.kubernetes.service.name"
)

// ciliumSpec is the spec of a CiliumLoadBalancerIPPool.
type ciliumSpec struct {
	Blocks            []ciliumBlock        `json:"blocks"`
	CIDRs             []ciliumBlock        `json:"cidrs"` // the former name of blocks
	AllowFirstLastIPs string               `json:"allowFirstLastIPs"`
	ServiceSelector   metav1.LabelSelector `json:"serviceSelector"`
	Disabled          bool                 `json:"disabled"`
}

type ciliumBlock struct {
	CIDR  string `json:"cidr"`
	Start string `json:"start"`
	Stop  string `json:"stop"`
}

func (s *source) readCilium(object []byte) error {
	o, err := decodeObject[ciliumSpec](s, object)
	if err != nil {
		return err
	}
	allowsEnds := o.Spec.AllowFirstLastIPs
	switch allowsEnds {
	case "Yes", "No":
	case "":
		if o.APIVersion == ciliumAlphaVersion {
			s.warn(`spec.allowFirstLastIPs: is not set, so the first and last IP of each CIDR will be assigned; set "No" if your version of Cilium reserves them`)
		}
	default:
		return fmt.Errorf(`spec.allowFirstLastIPs: unknown value %q; use "Yes" or "No"`, allowsEnds)
	}
	if err := s.addBlocks("spec.blocks", o.Spec.Blocks, allowsEnds != "No"); err != nil {
		return err
	}
	if err := s.addBlocks("spec.cidrs", o.Spec.CIDRs, allowsEnds != "No"); err != nil {
		return err
	}
	if o.Spec.Disabled {
		s.rules.AssignmentMode = pool.Manual
		s.warn("spec.disabled: a range cannot be disabled; it gets assignmentMode Manual, so it serves only Services that ask for it or for one of its IPs")
	}
	return s.readCiliumSelector(o.Spec.ServiceSelector)
}

// addBlocks adds the addresses of the blocks. Without allowsEnds it leaves out the first and the last address
// of each CIDR that has more than two.
func (s *source) addBlocks(field string, blocks []ciliumBlock, allowsEnds bool) error {
	for i, b := range blocks {
		text := b.CIDR
		switch {
		case text == "":
			text = b.Start + "-" + cmp.Or(b.Stop, b.Start)
		case b.Start != "" || b.Stop != "":
			s.warn("%s[%d]: start and stop are not carried over, because the block has a cidr", field, i)
		}
		interval, err := parseInterval(text)
		if err != nil {
			return fmt.Errorf("%s[%d]: %w", field, i, err)
		}
		inner := netipx.IPRangeFrom(interval.From().Next(), interval.To().Prev())
		if b.CIDR != "" && !allowsEnds && inner.IsValid() {
			interval = inner
		}
		s.addresses = append(s.addresses, interval)
	}
	return nil
}

// readCiliumSelector splits a serviceSelector into the requirements for the namespace and for the Service.
func (s *source) readCiliumSelector(selector metav1.LabelSelector) (err error) {
	const field = "spec.serviceSelector"
	requirements := selector.MatchExpressions
	for key, value := range selector.MatchLabels {
		requirements = append(requirements, metav1.LabelSelectorRequirement{Key: key, Operator: metav1.LabelSelectorOpIn, Values: []string{value}})
	}
	var namespace, service metav1.LabelSelector
	for _, r := range requirements {
		if r.Key == ciliumNamespaceKey {
			namespace.MatchExpressions = append(namespace.MatchExpressions, selectNamespaces(r.Operator, r.Values))
			continue
		}
		if r.Key == ciliumNameKey {
			s.warn("%s: Allod selects Services by their labels only; give each of %q the label %s with its name as the value", field, r.Values, r.Key)
		}
		service.MatchExpressions = append(service.MatchExpressions, r)
	}
	if s.rules.NamespaceSelector, err = formatSelector(field, namespace); err != nil {
		return err
	}
	s.rules.ServiceSelector, err = formatSelector(field, service)
	return err
}
