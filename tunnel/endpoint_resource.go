// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// The annotations of a TunnelEndpoint. They are not fields, so that they also work with older CRDs.
const (
	precedenceAnnotation = v1alpha1.Group + "/underlay-claim"   // see [Endpoint.Claim]
	privateAnnotation    = v1alpha1.Group + "/private-address"  // see [Endpoint.Private]
	internalAnnotation   = v1alpha1.Group + "/internal-address" // see [Endpoint.Internal]
	// FollowsPathAnnotation has the value "true", see [Underlay.FollowsPath]. An operator may add it.
	FollowsPathAnnotation = v1alpha1.Group + "/mtu-follows-path"
	// NotReadyAnnotation has the value "true", see [Endpoint.NotReady].
	NotReadyAnnotation = v1alpha1.Group + "/node-not-ready"
)

// EndpointOf parses o, which any node may have written. A field that cannot be used counts as
// absent.
func EndpointOf(o *v1alpha1.TunnelEndpoint) Endpoint {
	s := o.Spec
	e := Endpoint{
		Node: o.Name, NodeUID: s.NodeUID, Created: o.CreationTimestamp.Time,
		Underlay: PairOf(parseAddr(s.UnderlayAddress), parseAddr(s.UnderlayV6Address)),
		Addresses: [Direct]Pair{
			VXLAN:     PairOf(parseAddr(s.VXLANTunnelAddress), parseAddr(s.VXLANV6TunnelAddress)),
			IPIP:      {V4: PairOf(parseAddr(s.IPIPTunnelAddress)).V4},
			WireGuard: PairOf(parseAddr(s.WireGuardTunnelAddress), parseAddr(s.WireGuardV6TunnelAddress)),
		},
	}
	e.NotReady = o.Annotations[NotReadyAnnotation] == "true"
	e.FollowsPath = o.Annotations[FollowsPathAnnotation] == "true"
	e.Private, _ = ParsePair(o.Annotations[privateAnnotation])
	e.Internal, _ = ParsePair(o.Annotations[internalAnnotation])
	if precedence, err := strconv.ParseUint(o.Annotations[precedenceAnnotation], 10, 32); err == nil {
		e.Claim = uint32(precedence)
	}
	for _, a := range e.Underlay.All() {
		if network, err := netip.ParsePrefix(*networkField(&s, a)); err == nil && network.Contains(a) {
			e.Networks = append(e.Networks, network.Masked())
		}
	}
	e.parseTunnels(&s)
	if mode := datastore.WireGuardMode(s.WireGuard); mode.On() {
		e.WireGuard = mode
	}
	if s.MTU >= MinMTU && s.MTU <= MaxMTU {
		e.MTU = s.MTU
	}
	for _, r := range s.HostRoutes {
		seq, err := strconv.ParseUint(r.Sequence, 10, 64)
		if a := PairOf(parseAddr(r.Addr)).First(); a.IsValid() && err == nil {
			e.HostRoutes = append(e.HostRoutes, HostRoute{a, seq})
		}
	}
	for _, c := range o.Status.Conditions {
		if c.Type != v1alpha1.ConditionReady && c.Status == metav1.ConditionTrue {
			e.Problems = append(e.Problems, Problem{Reason(c.Type), c.Message})
		}
	}
	return e
}

// parseTunnels sets the tunnels, the MAC address and the public key of e from s. It leaves out a tunnel whose MAC
// address or key is unusable.
func (e *Endpoint) parseTunnels(s *v1alpha1.TunnelEndpointSpec) {
	active, standby := parseSet(s.Tunnels), parseSet(s.StandbyTunnels)
	listed := active | standby
	usable := IPIP.Types() // IPIP needs neither a MAC address nor a key
	macField, keyField := e.linkFields(s)
	if listed.Uses(VXLAN) {
		if mac, err := net.ParseMAC(*macField); err == nil && MACFrom(mac).isUnicast() {
			e.MAC = MACFrom(mac)
			usable |= VXLAN.Types()
		}
	}
	e.PublicKey = decodeKey(*keyField)
	if e.PublicKey != (PublicKey{}) {
		usable |= WireGuard.Types()
	}
	e.Active, e.Standby = active&usable, standby&usable&^active
}

// WriteTo makes o the stored form of e. The labels and annotations of other writers stay. The Node owns
// the object, so Kubernetes deletes both together.
func (e Endpoint) WriteTo(o *v1alpha1.TunnelEndpoint, now time.Time) {
	o.Name = e.Node
	o.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: e.Node, UID: types.UID(e.NodeUID)}}
	delete(o.Annotations, precedenceAnnotation)
	if e.Claim != 0 {
		metav1.SetMetaDataAnnotation(&o.ObjectMeta, precedenceAnnotation, strconv.FormatUint(uint64(e.Claim), 10))
	}
	for key, addrs := range map[string]Pair{privateAnnotation: e.Private, internalAnnotation: e.Internal} {
		delete(o.Annotations, key)
		if addrs != (Pair{}) {
			metav1.SetMetaDataAnnotation(&o.ObjectMeta, key, addrs.format())
		}
	}
	if e.FollowsPath {
		metav1.SetMetaDataAnnotation(&o.ObjectMeta, FollowsPathAnnotation, "true")
	}
	o.Spec = v1alpha1.TunnelEndpointSpec{
		NodeUID: e.NodeUID, MTU: e.MTU, Tunnels: e.Active.Names(), StandbyTunnels: e.Standby.Names(), WireGuard: string(e.WireGuard),
		UnderlayAddress: formatAddr(e.Underlay.V4), UnderlayV6Address: formatAddr(e.Underlay.V6),
		VXLANTunnelAddress: formatAddr(e.Addresses[VXLAN].V4), VXLANV6TunnelAddress: formatAddr(e.Addresses[VXLAN].V6),
		IPIPTunnelAddress:      formatAddr(e.Addresses[IPIP].V4),
		WireGuardTunnelAddress: formatAddr(e.Addresses[WireGuard].V4), WireGuardV6TunnelAddress: formatAddr(e.Addresses[WireGuard].V6),
	}
	for _, network := range e.Networks {
		*networkField(&o.Spec, network.Addr()) = network.String()
	}
	macField, keyField := e.linkFields(&o.Spec)
	*keyField = e.PublicKey.String()
	if e.MAC != (MAC{}) {
		*macField = e.MAC.String()
	}
	for _, r := range e.HostRoutes {
		o.Spec.HostRoutes = append(o.Spec.HostRoutes, v1alpha1.HostRoute{Addr: r.Addr.String(), Sequence: strconv.FormatUint(r.Seq, 10)})
	}
	o.Status.Conditions = e.buildConditions(o.Status.Conditions, now)
}

// linkFields returns the fields of s that describe e's links. The family of the underlay selects them.
func (e Endpoint) linkFields(s *v1alpha1.TunnelEndpointSpec) (mac, key *string) {
	if e.Underlay.First().Is6() {
		return &s.VTEPV6MAC, &s.WireGuardV6PublicKey
	}
	return &s.VTEPMAC, &s.WireGuardPublicKey
}

// networkField returns the field of s for the underlay network in the family of like.
func networkField(s *v1alpha1.TunnelEndpointSpec, like netip.Addr) *string {
	if like.Is6() {
		return &s.UnderlayV6Network
	}
	return &s.UnderlayNetwork
}

// buildConditions returns the Ready condition, and one condition for each problem. A condition that has the same
// status in before keeps its transition time.
func (e Endpoint) buildConditions(before []metav1.Condition, now time.Time) []metav1.Condition {
	ready := metav1.Condition{Type: v1alpha1.ConditionReady, Status: metav1.ConditionTrue, Reason: "OK"}
	if i := slices.IndexFunc(e.Problems, Problem.IsFault); i >= 0 {
		ready.Status, ready.Reason = metav1.ConditionFalse, string(e.Problems[i].Reason)
		ready.Message = "see the other conditions"
	}
	all := []metav1.Condition{ready}
	for _, p := range e.Problems {
		all = append(all, metav1.Condition{Type: string(p.Reason), Status: metav1.ConditionTrue, Reason: string(p.Reason), Message: p.Message})
	}
	for i, c := range all {
		all[i].LastTransitionTime = metav1.NewTime(now)
		if old := meta.FindStatusCondition(before, c.Type); old != nil && old.Status == c.Status {
			all[i].LastTransitionTime = old.LastTransitionTime
		}
	}
	return all
}

func parseAddr(text string) netip.Addr {
	a, _ := netip.ParseAddr(text) // the zero Addr stands for the error
	return a
}

func formatAddr(a netip.Addr) string {
	if !a.IsValid() {
		return ""
	}
	return a.String()
}
