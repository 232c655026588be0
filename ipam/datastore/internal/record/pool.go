// SPDX-License-Identifier: Apache-2.0

package record

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam/pool"
)

// Pool is an IPPool.
type Pool struct {
	Type
	Meta   `json:"metadata"`
	Spec   PoolSpec   `json:"spec"`
	Status PoolStatus `json:"status,omitzero"`
}

// PoolSpec is described at v1alpha1.IPPoolSpec.
type PoolSpec struct {
	CIDR              string              `json:"cidr"`
	BlockSize         int                 `json:"blockSize,omitempty"`
	Gateway           string              `json:"gateway,omitempty"`
	NodeSelector      string              `json:"nodeSelector,omitempty"`
	NamespaceSelector string              `json:"namespaceSelector,omitempty"`
	AllowedUses       []pool.Use          `json:"allowedUses,omitempty"`
	AssignmentMode    pool.AssignmentMode `json:"assignmentMode,omitempty"`
	Disabled          bool                `json:"disabled,omitempty"`
	IPIPMode          pool.TunnelMode     `json:"ipipMode,omitempty"`
	VXLANMode         pool.TunnelMode     `json:"vxlanMode,omitempty"`
	NATOutgoing       bool                `json:"natOutgoing,omitempty"`
	PodNetwork        bool                `json:"podNetwork,omitempty"`
	Ranges            []PoolRange         `json:"ranges,omitempty"`
	AddressSpace      string              `json:"addressSpace,omitempty"`
	NodeSubnets       bool                `json:"nodeSubnets,omitempty"`
	RangesOnly        bool                `json:"rangesOnly,omitempty"`
}

// PoolRange is described at v1alpha1.IPRange.
type PoolRange struct {
	Name              string              `json:"name,omitempty"`
	Addresses         []pool.Interval     `json:"addresses"`
	NamespaceSelector string              `json:"namespaceSelector,omitempty"`
	PodSelector       string              `json:"podSelector,omitempty"`
	ServiceSelector   string              `json:"serviceSelector,omitempty"`
	AllowedUses       []pool.Use          `json:"allowedUses,omitempty"`
	AssignmentMode    pool.AssignmentMode `json:"assignmentMode,omitempty"`
}

// PoolStatus is described at v1alpha1.IPPoolStatus.
type PoolStatus struct {
	Capacity   string      `json:"capacity,omitempty"`
	Allocated  string      `json:"allocated,omitempty"`
	Cooling    string      `json:"cooling,omitempty"`
	Reserved   string      `json:"reserved,omitempty"`
	Available  string      `json:"available,omitempty"`
	State      string      `json:"state,omitempty"`
	Used       string      `json:"used,omitempty"`
	Tunnel     string      `json:"tunnel,omitempty"`
	NAT        string      `json:"nat,omitempty"`
	Conditions []Condition `json:"conditions,omitempty"`

	ObservedUID string `json:"observedUID,omitempty"`

	ActiveCIDR             string         `json:"activeCIDR,omitempty"`
	ActiveSpec             string         `json:"activeSpec,omitempty"`
	ActiveGeneration       int64          `json:"activeGeneration,omitempty"`
	FormerCIDRs            []string       `json:"formerCIDRs,omitempty"`
	FormerCIDRsWithoutPods []string       `json:"formerCIDRsWithoutPods,omitempty"`
	RequiredFeatures       []pool.Feature `json:"requiredFeatures,omitempty"`
}

// ConditionAllocatable is the condition for the result of activation.
const ConditionAllocatable = "Allocatable"

// The values of a condition's status that this version writes.
const (
	ConditionTrue  = "True"
	ConditionFalse = "False"
)

// Condition is one fact about a pool.
type Condition struct {
	Type               string `json:"type"`
	Status             string `json:"status"`
	ObservedGeneration int64  `json:"observedGeneration,omitempty"`
	LastTransitionTime Moment `json:"lastTransitionTime"`
	Reason             string `json:"reason"`
	Message            string `json:"message"`
}

// Moment is a time in whole seconds. API servers accept forms of a time that Go does not:
// "2026-12-01t10:00:00z". Any text that Go cannot parse reads as no time, because one bad time
// must not make a pool unreadable.
type Moment struct{ time.Time }

// MarshalJSON writes null for no time.
func (m Moment) MarshalJSON() ([]byte, error) {
	if m.IsZero() {
		return []byte("null"), nil
	}
	return json.Marshal(m.UTC().Format(time.RFC3339))
}

// UnmarshalJSON never fails.
func (m *Moment) UnmarshalJSON(data []byte) error {
	if m.Time.UnmarshalJSON(bytes.ToUpper(data)) != nil {
		m.Time = time.Time{}
	}
	return nil
}

// FromPool returns the stored form of p, with its activation as finalizer and condition. It does
// not write Deleting: only a call of Delete marks a pool as deleted.
func FromPool(p pool.Pool) *Pool {
	o := &Pool{
		Type: typeOf(KindPool),
		Meta: Meta{
			Name: p.Name, Generation: p.Generation, CreationTimestamp: p.Created,
		},
		Spec: formatSpec(p.Written()),
	}
	if p.Edit != nil {
		o.Generation = p.Edit.Generation
	}
	o.UID = p.UID
	o.Annotations = formatPoolAnnotations(p)
	if p.Status.Finalizer {
		o.Finalizers = []string{FinalizerOf(p.Spec.AddressSpace)}
	}
	s := p.Status
	isDecided := s.Allocatable || s.Reason != "" || s.Message != "" || s.ObservedGeneration != 0
	if isDecided {
		status := ConditionFalse
		if s.Allocatable {
			status = ConditionTrue
		}
		o.Status.Conditions = []Condition{{
			Type: ConditionAllocatable, Status: status, Reason: s.Reason, Message: s.Message,
			ObservedGeneration: s.ObservedGeneration,
		}}
	}
	formatEdits(&o.Status, p)
	return o
}

func formatSpec(s pool.Spec) PoolSpec {
	out := PoolSpec{
		CIDR: s.CIDR.String(), BlockSize: s.BlockSize, Gateway: formatGateway(s.Gateway),
		NodeSelector: s.NodeSelector, NamespaceSelector: s.NamespaceSelector,
		AllowedUses: slices.Clone(s.AllowedUses), AssignmentMode: s.AssignmentMode,
		Disabled: s.Disabled, IPIPMode: s.IPIPMode, VXLANMode: s.VXLANMode,
		NATOutgoing: s.NATOutgoing, PodNetwork: s.PodNetwork,
		AddressSpace: s.AddressSpace, NodeSubnets: s.NodeSubnets, RangesOnly: s.RangesOnly,
	}
	for _, r := range s.Ranges {
		r.Addresses, r.AllowedUses = slices.Clone(r.Addresses), slices.Clone(r.AllowedUses)
		out.Ranges = append(out.Ranges, PoolRange(r))
	}
	return out
}

// parse returns the value of s with its defaults.
func (s PoolSpec) parse() (pool.Spec, error) {
	out := pool.Spec{
		BlockSize: s.BlockSize, NodeSelector: s.NodeSelector, NamespaceSelector: s.NamespaceSelector,
		AllowedUses: slices.Clone(s.AllowedUses), AssignmentMode: s.AssignmentMode, Disabled: s.Disabled,
		IPIPMode: s.IPIPMode, VXLANMode: s.VXLANMode, NATOutgoing: s.NATOutgoing, PodNetwork: s.PodNetwork,
		AddressSpace: s.AddressSpace, NodeSubnets: s.NodeSubnets, RangesOnly: s.RangesOnly,
	}
	if s.Ranges != nil { // an empty list is invalid, and must not read as "the whole CIDR"
		out.Ranges = make([]pool.AddressRange, len(s.Ranges))
	}
	for i, r := range s.Ranges {
		r.AllowedUses = slices.Clone(r.AllowedUses)
		out.Ranges[i] = pool.AddressRange(r)
	}
	var errs []error
	var err error
	if out.CIDR, err = parseCIDR(s.CIDR); err != nil {
		errs = append(errs, fmt.Errorf("spec.cidr: %w", err))
	}
	if out.Gateway, err = parseGateway(s.Gateway); err != nil {
		errs = append(errs, fmt.Errorf("spec.gateway: %w", err))
	}
	return out.WithDefaults(), errors.Join(errs...)
}

// formatPoolAnnotations returns the annotations of a pool, nil for none.
func formatPoolAnnotations(p pool.Pool) map[string]string {
	m := map[string]string{}
	if p.Succeeds != "" {
		m[AnnotationSucceeds] = p.Succeeds
	}
	for key, names := range map[string][]string{annotationFormerNames: p.FormerNames, annotationNamedBy: p.NamedBy} {
		if list, err := json.Marshal(names); err == nil && len(names) > 0 {
			m[key] = string(list)
		}
	}
	if len(m) == 0 {
		return nil
	}
	return m
}

// parseNames returns the names in an annotation. One that cannot be read counts as empty, so that the pool still serves.
func parseNames(list string) []string {
	var names []string
	if list == "" || json.Unmarshal([]byte(list), &names) != nil || len(names) == 0 {
		return nil
	}
	return names
}

// parseNamedBy returns the sorted names of the networks that name a pool.
func parseNamedBy(annotations map[string]string) []string {
	names := parseNames(annotations[annotationNamedBy])
	slices.Sort(names)
	return slices.Compact(names)
}

// Pool returns the value of o with its defaults. The error names a field whose text cannot be
// parsed; Validate of the value checks the other rules.
func (o *Pool) Pool() (pool.Pool, error) {
	spec, err := o.Spec.parse()
	if err != nil {
		return pool.Pool{}, err
	}
	p := pool.Pool{
		Name: o.Name, UID: o.UID, Generation: o.Generation, Deleting: o.DeletionTimestamp != nil,
		Succeeds: o.Annotations[AnnotationSucceeds], FormerNames: parseNames(o.Annotations[annotationFormerNames]),
		NamedBy: parseNamedBy(o.Annotations), Spec: spec,
		Status: pool.Status{Finalizer: slices.Contains(o.Finalizers, FinalizerOf(spec.AddressSpace))},
	}
	if !o.CreationTimestamp.IsZero() {
		p.Created = o.CreationTimestamp.UTC()
	}
	// A backup tool can give a new object the status of an older one.
	if isCopied := o.Status.ObservedUID != "" && o.Status.ObservedUID != o.UID; isCopied {
		return p, nil
	}
	for _, c := range o.Status.Conditions {
		if c.Type == ConditionAllocatable {
			p.Status.Allocatable = c.Status == ConditionTrue
			p.Status.Reason, p.Status.Message, p.Status.ObservedGeneration = c.Reason, c.Message, c.ObservedGeneration
		}
	}
	parseEdits(&p, o.Status)
	return p, nil
}

const (
	gatewayFirst  = "first"
	gatewaySecond = "second"
)

func formatGateway(g pool.Gateway) string {
	switch {
	case g.First:
		return gatewayFirst
	case g.Second:
		return gatewaySecond
	case g.Addr.IsValid():
		return g.Addr.String()
	}
	return ""
}

func parseGateway(s string) (pool.Gateway, error) {
	switch s {
	case "":
		return pool.Gateway{}, nil
	case gatewayFirst:
		return pool.Gateway{First: true}, nil
	case gatewaySecond:
		return pool.Gateway{Second: true}, nil
	}
	a, err := netip.ParseAddr(s)
	if err != nil || a.Zone() != "" {
		return pool.Gateway{}, fmt.Errorf("%q is neither an address nor %q nor %q", s, gatewayFirst, gatewaySecond)
	}
	return pool.Gateway{Addr: a}, nil
}
