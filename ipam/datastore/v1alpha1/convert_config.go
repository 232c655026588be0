// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/internal/record"
	"github.com/allod/allod/ipam/pool"
)

// FromPool returns the stored form of p, with its activation as finalizer and condition. It does
// not write Deleting: only a call of Delete marks a pool as deleted.
func FromPool(p pool.Pool) *IPPool {
	o := record.FromPool(p)
	s := o.Spec
	out := &IPPool{TypeMeta: typeMetaOf(KindPool), ObjectMeta: objectMeta(o.Meta), Spec: IPPoolSpec{
		CIDR: s.CIDR, BlockSize: s.BlockSize, Gateway: s.Gateway,
		NodeSelector: Selector(s.NodeSelector), NamespaceSelector: Selector(s.NamespaceSelector),
		AllowedUses: convertStrings[Use](s.AllowedUses), AssignmentMode: s.AssignmentMode,
		Disabled: s.Disabled, IPIPMode: s.IPIPMode, VXLANMode: s.VXLANMode, NATOutgoing: s.NATOutgoing, PodNetwork: s.PodNetwork,
		AddressSpace: s.AddressSpace, NodeSubnets: s.NodeSubnets, RangesOnly: s.RangesOnly,
	}}
	for _, r := range s.Ranges {
		out.Spec.Ranges = append(out.Spec.Ranges, IPRange{
			Name: r.Name, Addresses: convertStrings[string](r.Addresses),
			NamespaceSelector: Selector(r.NamespaceSelector), PodSelector: Selector(r.PodSelector), ServiceSelector: Selector(r.ServiceSelector),
			AllowedUses: convertStrings[Use](r.AllowedUses), AssignmentMode: r.AssignmentMode,
		})
	}
	out.Status = IPPoolStatus{
		ActiveCIDR: o.Status.ActiveCIDR, ActiveSpec: o.Status.ActiveSpec, ActiveGeneration: o.Status.ActiveGeneration,
		FormerCIDRs: o.Status.FormerCIDRs, FormerCIDRsWithoutPods: o.Status.FormerCIDRsWithoutPods,
		RequiredFeatures: convertStrings[string](o.Status.RequiredFeatures),
	}
	for _, c := range o.Status.Conditions {
		out.Status.Conditions = append(out.Status.Conditions, metav1.Condition{
			Type: c.Type, Status: metav1.ConditionStatus(c.Status), Reason: c.Reason, Message: c.Message,
			ObservedGeneration: c.ObservedGeneration,
		})
	}
	return out
}

// Pool returns the value of o with its defaults. The error names a field whose text cannot be
// parsed; [IPPool.Validate] checks the other rules.
func (o *IPPool) Pool() (pool.Pool, error) {
	s := o.Spec
	r := record.Pool{Meta: recordMeta(o.ObjectMeta), Spec: record.PoolSpec{
		CIDR: s.CIDR, BlockSize: s.BlockSize, Gateway: s.Gateway,
		NodeSelector: string(s.NodeSelector), NamespaceSelector: string(s.NamespaceSelector),
		AllowedUses: convertStrings[pool.Use](s.AllowedUses), AssignmentMode: s.AssignmentMode,
		Disabled: s.Disabled, IPIPMode: s.IPIPMode, VXLANMode: s.VXLANMode, NATOutgoing: s.NATOutgoing, PodNetwork: s.PodNetwork,
		AddressSpace: s.AddressSpace, NodeSubnets: s.NodeSubnets, RangesOnly: s.RangesOnly,
	}}
	if s.Ranges != nil {
		r.Spec.Ranges = make([]record.PoolRange, len(s.Ranges))
	}
	for i, part := range s.Ranges {
		r.Spec.Ranges[i] = record.PoolRange{
			Name: part.Name, Addresses: convertStrings[pool.Interval](part.Addresses),
			NamespaceSelector: string(part.NamespaceSelector), PodSelector: string(part.PodSelector), ServiceSelector: string(part.ServiceSelector),
			AllowedUses: convertStrings[pool.Use](part.AllowedUses), AssignmentMode: part.AssignmentMode,
		}
	}
	r.Status = record.PoolStatus{
		ObservedUID: o.Status.ObservedUID,
		ActiveCIDR:  o.Status.ActiveCIDR, ActiveSpec: o.Status.ActiveSpec, ActiveGeneration: o.Status.ActiveGeneration,
		FormerCIDRs: o.Status.FormerCIDRs, FormerCIDRsWithoutPods: o.Status.FormerCIDRsWithoutPods,
		RequiredFeatures: convertStrings[pool.Feature](o.Status.RequiredFeatures),
	}
	for _, c := range o.Status.Conditions {
		r.Status.Conditions = append(r.Status.Conditions, record.Condition{
			Type: c.Type, Status: string(c.Status), Reason: c.Reason, Message: c.Message, ObservedGeneration: c.ObservedGeneration,
		})
	}
	return r.Pool()
}

// Validate returns an error for every rule that o breaks, joined. Each error names its field.
func (o *IPPool) Validate() error {
	p, err := o.Pool()
	if err != nil {
		err = errors.Join(ValidateName(o.Name), err) // Without a value, Validate cannot check the name.
	} else {
		err = p.WithSpec(p.Written()).Validate()
	}
	return errors.Join(err, checkRangeLimits(o.Spec.Ranges),
		checkSelectorLimits("nodeSelector", o.Spec.NodeSelector, maxSelector),
		checkSelectorLimits("namespaceSelector", o.Spec.NamespaceSelector, maxSelector))
}

// FromReservation returns the stored form of r.
func FromReservation(r pool.Reservation) *IPReservation {
	o := record.FromReservation(r)
	spec := IPReservationSpec{ReservedCIDRs: o.Spec.ReservedCIDRs, AddressSpace: o.Spec.AddressSpace, NamespaceSelector: Selector(o.Spec.NamespaceSelector)}
	for _, h := range o.Spec.Hosts {
		spec.Hosts = append(spec.Hosts, MACReservation(h))
	}
	return &IPReservation{TypeMeta: typeMetaOf(KindReservation), ObjectMeta: objectMeta(o.Meta), Spec: spec}
}

// Reservation returns the value of o.
func (o *IPReservation) Reservation() (pool.Reservation, error) {
	spec := record.ReservationSpec{ReservedCIDRs: o.Spec.ReservedCIDRs, AddressSpace: o.Spec.AddressSpace, NamespaceSelector: string(o.Spec.NamespaceSelector)}
	for _, h := range o.Spec.Hosts {
		spec.Hosts = append(spec.Hosts, record.MACReservation(h))
	}
	return (&record.Reservation{Meta: recordMeta(o.ObjectMeta), Spec: spec}).Reservation()
}

// Validate returns an error for every rule that o breaks, joined. Each error names its field.
func (o *IPReservation) Validate() error {
	r, err := o.Reservation()
	if err != nil {
		err = errors.Join(ValidateName(o.Name), err) // Without a value, Validate cannot check the name.
	} else {
		err = r.Validate()
	}
	return errors.Join(err, checkCount("reservedCIDRs", len(o.Spec.ReservedCIDRs), maxReserved), checkMACReservationLimits(o.Spec.Hosts),
		checkSelectorLimits("namespaceSelector", o.Spec.NamespaceSelector, maxSelector))
}

// FromConfig returns the stored form of c with every field written out.
func FromConfig(c datastore.Config) *IPAMConfiguration {
	o := record.FromConfig(c)
	s := o.Spec
	return &IPAMConfiguration{TypeMeta: typeMetaOf(KindConfiguration), ObjectMeta: objectMeta(o.Meta), Spec: IPAMConfigurationSpec{
		StrictAffinity: s.StrictAffinity, AutoAllocateBlocks: s.AutoAllocateBlocks, MaxBlocksPerHost: s.MaxBlocksPerHost,
		KubeVirtVMAddressPersistence: Persistence(s.KubeVirtVMAddressPersistence),
		IPCooldownSeconds:            s.IPCooldownSeconds, LeakGracePeriod: s.LeakGracePeriod,
		NodeNetwork: s.NodeNetwork, VXLANVNI: s.VXLANVNI, VXLANPort: s.VXLANPort,
		WireGuard: s.WireGuard, WireGuardPort: s.WireGuardPort, NATExcept: s.NATExcept,
		NetworkPolicyEnforcer: s.NetworkPolicyEnforcer,
	}}
}

// Config returns the value of o. An absent field has its default (case R15). The error names fields
// whose text cannot be parsed; the value's Faults name them, too.
func (o *IPAMConfiguration) Config() (datastore.Config, error) {
	s := o.Spec
	return (&record.Config{Meta: recordMeta(o.ObjectMeta), Spec: record.ConfigSpec{
		StrictAffinity: s.StrictAffinity, AutoAllocateBlocks: s.AutoAllocateBlocks, MaxBlocksPerHost: s.MaxBlocksPerHost,
		KubeVirtVMAddressPersistence: string(s.KubeVirtVMAddressPersistence),
		IPCooldownSeconds:            s.IPCooldownSeconds, LeakGracePeriod: s.LeakGracePeriod,
		NodeNetwork: s.NodeNetwork, VXLANVNI: s.VXLANVNI, VXLANPort: s.VXLANPort,
		WireGuard: s.WireGuard, WireGuardPort: s.WireGuardPort, NATExcept: s.NATExcept,
		NetworkPolicyEnforcer: s.NetworkPolicyEnforcer,
	}}).Config()
}

// Validate returns an error for every rule that o breaks, joined. Each error names its field.
func (o *IPAMConfiguration) Validate() error {
	c, _ := o.Config() // the Faults of c have the same error
	err := errors.Join(c.Validate(), checkLength("leakGracePeriod", o.Spec.LeakGracePeriod, maxDuration))
	if o.Name != datastore.DefaultConfig {
		err = errors.Join(fmt.Errorf("metadata.name: %q; the one %s is named %q",
			o.Name, KindConfiguration, datastore.DefaultConfig), err)
	}
	return err
}

// convertStrings returns the same list of names with another type.
func convertStrings[To, From ~string](from []From) []To {
	var to []To
	for _, f := range from {
		to = append(to, To(f))
	}
	return to
}
