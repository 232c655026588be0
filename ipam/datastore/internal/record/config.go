// SPDX-License-Identifier: Apache-2.0

package record

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/ipam/datastore"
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
}

// ConditionAllocatable is the condition for the result of admission.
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

// FromPool returns the stored form of p, with its admission as finalizer and condition. It does
// not write Deleting: only a call of Delete marks a pool as deleted.
func FromPool(p pool.Pool) *Pool {
	o := &Pool{
		Type: typeOf(KindPool),
		Meta: Meta{
			Name: p.Name, Generation: p.Generation, CreationTimestamp: p.Created,
		},
		Spec: PoolSpec{
			CIDR: p.Spec.CIDR.String(), BlockSize: p.Spec.BlockSize, Gateway: formatGateway(p.Spec.Gateway),
			NodeSelector: p.Spec.NodeSelector, NamespaceSelector: p.Spec.NamespaceSelector,
			AllowedUses: slices.Clone(p.Spec.AllowedUses), AssignmentMode: p.Spec.AssignmentMode,
			Disabled: p.Spec.Disabled, IPIPMode: p.Spec.IPIPMode, VXLANMode: p.Spec.VXLANMode,
			NATOutgoing: p.Spec.NATOutgoing,
		},
	}
	o.UID = p.UID
	o.Annotations = formatPoolAnnotations(p)
	if p.Status.Finalizer {
		o.Finalizers = []string{PoolFinalizer}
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
	return o
}

// formatPoolAnnotations returns the annotations of a pool, nil for none.
func formatPoolAnnotations(p pool.Pool) map[string]string {
	var m map[string]string
	if p.Succeeds != "" {
		m = map[string]string{AnnotationSucceeds: p.Succeeds}
	}
	if names, err := json.Marshal(p.NamedBy); err == nil && len(p.NamedBy) > 0 {
		if m == nil {
			m = map[string]string{}
		}
		m[annotationNamedBy] = string(names)
	}
	return m
}

// parseNamedBy returns the sorted names of the networks that name a pool. An annotation that cannot be
// read counts as empty, because the networks write their names again.
func parseNamedBy(annotations map[string]string) []string {
	list, ok := annotations[annotationNamedBy]
	if !ok {
		return nil
	}
	var names []string
	if json.Unmarshal([]byte(list), &names) != nil || len(names) == 0 {
		return nil
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Pool returns the value of o with its defaults. The error names a field whose text cannot be
// parsed; Validate of the value checks the other rules.
func (o *Pool) Pool() (pool.Pool, error) {
	var errs []error
	s := o.Spec
	p := pool.Pool{
		Name: o.Name, UID: o.UID, Generation: o.Generation, Deleting: o.DeletionTimestamp != nil,
		Succeeds: o.Annotations[AnnotationSucceeds], NamedBy: parseNamedBy(o.Annotations),
		Spec: pool.Spec{
			BlockSize: s.BlockSize, NodeSelector: s.NodeSelector, NamespaceSelector: s.NamespaceSelector,
			AllowedUses: slices.Clone(s.AllowedUses), AssignmentMode: s.AssignmentMode, Disabled: s.Disabled,
			IPIPMode: s.IPIPMode, VXLANMode: s.VXLANMode, NATOutgoing: s.NATOutgoing,
		},
		Status: pool.Status{Finalizer: slices.Contains(o.Finalizers, PoolFinalizer)},
	}
	if !o.CreationTimestamp.IsZero() {
		p.Created = o.CreationTimestamp.UTC()
	}
	var err error
	if p.Spec.CIDR, err = parseCIDR(s.CIDR); err != nil {
		errs = append(errs, fmt.Errorf("spec.cidr: %w", err))
	}
	if p.Spec.Gateway, err = parseGateway(s.Gateway); err != nil {
		errs = append(errs, fmt.Errorf("spec.gateway: %w", err))
	}
	// A backup tool can give a new object the status of an older one.
	isCopied := o.Status.ObservedUID != "" && o.Status.ObservedUID != o.UID
	for _, c := range o.Status.Conditions {
		if c.Type == ConditionAllocatable && !isCopied {
			p.Status.Allocatable = c.Status == ConditionTrue
			p.Status.Reason, p.Status.Message, p.Status.ObservedGeneration = c.Reason, c.Message, c.ObservedGeneration
		}
	}
	if errs != nil {
		return pool.Pool{}, errors.Join(errs...)
	}
	p.Spec = p.Spec.WithDefaults()
	return p, nil
}

// Reservation is an IPReservation.
type Reservation struct {
	Type
	Meta `json:"metadata"`
	Spec ReservationSpec `json:"spec"`
}

// ReservationSpec is described at v1alpha1.IPReservationSpec.
type ReservationSpec struct {
	ReservedCIDRs []string `json:"reservedCIDRs,omitempty"`
}

// FromReservation returns the stored form of r.
func FromReservation(r pool.Reservation) *Reservation {
	o := &Reservation{Type: typeOf(KindReservation), Meta: Meta{Name: r.Name}}
	for _, c := range r.CIDRs {
		o.Spec.ReservedCIDRs = append(o.Spec.ReservedCIDRs, c.String())
	}
	return o
}

// Reservation returns the value of o.
func (o *Reservation) Reservation() (pool.Reservation, error) {
	var errs []error
	r := pool.Reservation{Name: o.Name}
	for i, s := range o.Spec.ReservedCIDRs {
		c, err := parseCIDR(s)
		if err != nil {
			errs = append(errs, fmt.Errorf("spec.reservedCIDRs[%d]: %w", i, err))
			continue
		}
		r.CIDRs = append(r.CIDRs, c)
	}
	if errs != nil {
		return pool.Reservation{}, errors.Join(errs...)
	}
	return r, nil
}

// Config is an IPAMConfiguration.
type Config struct {
	Type
	Meta `json:"metadata"`
	Spec ConfigSpec `json:"spec"`
}

// ConfigSpec is described at v1alpha1.IPAMConfigurationSpec.
type ConfigSpec struct {
	StrictAffinity               bool     `json:"strictAffinity,omitempty"`
	AutoAllocateBlocks           *bool    `json:"autoAllocateBlocks,omitempty"`
	MaxBlocksPerHost             int      `json:"maxBlocksPerHost,omitempty"`
	KubeVirtVMAddressPersistence string   `json:"kubeVirtVMAddressPersistence,omitempty"`
	IPCooldownSeconds            int      `json:"ipCooldownSeconds,omitempty"`
	LeakGracePeriod              string   `json:"leakGracePeriod,omitempty"`
	NodeNetwork                  string   `json:"nodeNetwork,omitempty"`
	VXLANVNI                     int      `json:"vxlanVNI,omitempty"`
	VXLANPort                    int      `json:"vxlanPort,omitempty"`
	WireGuard                    string   `json:"wireguard,omitempty"`
	WireGuardPort                int      `json:"wireguardPort,omitempty"`
	NATExcept                    []string `json:"natExcept,omitempty"`
}

// The values of KubeVirtVMAddressPersistence. Enabled is the default.
const (
	Enabled  = "Enabled"
	Disabled = "Disabled"
)

// FromConfig returns the stored form of c with every field written out.
func FromConfig(c datastore.Config) *Config {
	auto := c.AutoAllocateBlocks
	persistence := Enabled
	if !c.KubeVirtVMAddressPersistence {
		persistence = Disabled
	}
	return &Config{
		Type: typeOf(KindConfiguration),
		Meta: Meta{Name: datastore.DefaultConfig},
		Spec: ConfigSpec{
			StrictAffinity: c.StrictAffinity, AutoAllocateBlocks: &auto, MaxBlocksPerHost: c.MaxBlocksPerHost,
			KubeVirtVMAddressPersistence: persistence,
			IPCooldownSeconds:            int(c.IPCooldown / time.Second),
			LeakGracePeriod:              c.LeakGracePeriod.String(),
			NodeNetwork:                  string(c.NodeNetwork), VXLANVNI: c.VXLANVNI, VXLANPort: c.VXLANPort,
			WireGuard: string(c.WireGuard), WireGuardPort: c.WireGuardPort, NATExcept: c.NATExcept.Items(),
		},
	}
}

// Config returns the value of o. An absent field has its default (case R15). The error names fields
// whose text cannot be parsed; the value's Faults name them, too.
func (o *Config) Config() (datastore.Config, error) {
	c := o.toValue(datastore.ConfigFaults{})
	// Only parse errors are reported here, so they are validated in a configuration that breaks no other rule.
	onlyParseFaults := datastore.Config{AutoAllocateBlocks: true, Faults: c.Faults}
	return c, onlyParseFaults.Validate()
}

// toValue converts o. It adds a fault for each field whose text cannot be parsed to f, the faults that
// the caller has found already.
func (o *Config) toValue(f datastore.ConfigFaults) datastore.Config {
	c := datastore.ConfigDefaults()
	c.Faults = f
	s := o.Spec
	c.StrictAffinity = s.StrictAffinity
	c.MaxBlocksPerHost = s.MaxBlocksPerHost
	c.NodeNetwork = datastore.NodeNetwork(s.NodeNetwork)
	c.VXLANVNI = s.VXLANVNI
	c.VXLANPort = s.VXLANPort
	c.WireGuard = datastore.WireGuardMode(s.WireGuard)
	c.WireGuardPort = s.WireGuardPort
	c.NATExcept = datastore.CIDRList(strings.Join(s.NATExcept, ","))
	for _, item := range s.NATExcept { // the joined text hides an item that is empty or has a comma
		if _, err := parseCIDR(item); err != nil {
			c.Faults.NATExcept = cmp.Or(c.Faults.NATExcept, err.Error())
		}
	}
	if s.AutoAllocateBlocks != nil {
		c.AutoAllocateBlocks = *s.AutoAllocateBlocks
	}
	switch s.KubeVirtVMAddressPersistence {
	case "":
	case Enabled, Disabled:
		c.KubeVirtVMAddressPersistence = s.KubeVirtVMAddressPersistence == Enabled
	default:
		c.Faults.KubeVirtVMAddressPersistence = fmt.Sprintf("%q is neither %s nor %s", s.KubeVirtVMAddressPersistence, Enabled, Disabled)
	}
	if s.IPCooldownSeconds > math.MaxInt32 || s.IPCooldownSeconds < math.MinInt32 {
		c.Faults.IPCooldown = fmt.Sprintf("%d is outside 0 to %d", s.IPCooldownSeconds, int(datastore.MaxIPCooldown.Seconds()))
	} else {
		c.IPCooldown = time.Duration(s.IPCooldownSeconds) * time.Second
	}
	if s.LeakGracePeriod != "" {
		d, err := time.ParseDuration(s.LeakGracePeriod)
		if err != nil {
			c.Faults.LeakGracePeriod = fmt.Sprintf("%q is no duration such as 15m", s.LeakGracePeriod)
		}
		c.LeakGracePeriod = d
	}
	return c
}

// decodeConfig reads a stored configuration field by field. An unreadable field becomes a fault
// of the value, and the other fields can still be used.
func decodeConfig(raw []byte) (string, datastore.Config, Object, error) {
	var stored struct {
		Type
		Meta `json:"metadata"`
		Spec json.RawMessage `json:"spec"`
	}
	if err := json.Unmarshal(raw, &stored); err != nil {
		return "", datastore.Config{}, nil, err
	}
	var fields map[string]json.RawMessage
	isSpecUnreadable := len(stored.Spec) > 0 && json.Unmarshal(stored.Spec, &fields) != nil
	o := Config{Type: stored.Type, Meta: stored.Meta}
	var f datastore.ConfigFaults
	for _, field := range []struct {
		name, complaint string
		value           any
		fault           *string
	}{
		{"strictAffinity", "neither true nor false", &o.Spec.StrictAffinity, &f.StrictAffinity},
		{"autoAllocateBlocks", "neither true nor false", &o.Spec.AutoAllocateBlocks, &f.AutoAllocateBlocks},
		{"maxBlocksPerHost", "not a number of blocks", &o.Spec.MaxBlocksPerHost, &f.MaxBlocksPerHost},
		{"kubeVirtVMAddressPersistence", "not a string", &o.Spec.KubeVirtVMAddressPersistence, &f.KubeVirtVMAddressPersistence},
		{"ipCooldownSeconds", "not a number of seconds", &o.Spec.IPCooldownSeconds, &f.IPCooldown},
		{"leakGracePeriod", "not a string", &o.Spec.LeakGracePeriod, &f.LeakGracePeriod},
		{"nodeNetwork", "not a string", &o.Spec.NodeNetwork, &f.NodeNetwork},
		{"vxlanVNI", "not a number", &o.Spec.VXLANVNI, &f.VXLANVNI},
		{"vxlanPort", "not a number", &o.Spec.VXLANPort, &f.VXLANPort},
		{"wireguard", "not a string", &o.Spec.WireGuard, &f.WireGuard},
		{"wireguardPort", "not a number", &o.Spec.WireGuardPort, &f.WireGuardPort},
		{"natExcept", "not a list of CIDRs", &o.Spec.NATExcept, &f.NATExcept},
	} {
		if text, ok := fields[field.name]; ok && json.Unmarshal(text, field.value) != nil {
			*field.fault = fmt.Sprintf("%s is %s", text, field.complaint)
		} else if isSpecUnreadable {
			*field.fault = "not known, because spec has no fields"
		}
	}
	return o.Name, o.toValue(f).Safe(), &o, nil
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

func parseCIDR(s string) (netip.Prefix, error) {
	c, err := netip.ParsePrefix(s)
	if err != nil {
		return netip.Prefix{}, fmt.Errorf("%q is no CIDR such as 10.0.0.0/16", s)
	}
	return c, nil
}
