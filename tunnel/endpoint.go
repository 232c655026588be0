// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// Endpoint is the value of a TunnelEndpoint: it tells other nodes how to reach one node.
type Endpoint struct {
	Node, NodeUID string
	Created       time.Time // given by the API server
	Underlay      Pair      // the node's own addresses
	Tunnel        Pair      // the addresses on its link
	MAC           MAC       // of its link; zero: the node has no tunnel
	MTU           int       // of its link; 0: unknown
	HostRoutes    []HostRoute
	Problems      []Problem // at most one for each reason, see [Endpoint.Report]
}

// HostRoute asks for the packets to one address. Of two nodes that ask, the higher Seq wins (case
// T26).
type HostRoute struct {
	Addr netip.Addr
	Seq  uint64 // of the allocation
}

// Pair has at most one address of each family.
type Pair struct{ V4, V6 netip.Addr }

// PairOf returns the first address of each family that other machines can reach.
func PairOf(addrs ...netip.Addr) (p Pair) {
	for _, a := range slices.Backward(addrs) {
		switch {
		case !a.IsGlobalUnicast() || a.Is4In6() || a.Zone() != "":
		case a.Is4():
			p.V4 = a
		default:
			p.V6 = a
		}
	}
	return p
}

// Of returns the address of a family, or the zero Addr.
func (p Pair) Of(f pool.Family) netip.Addr {
	if f == pool.V4 {
		return p.V4
	}
	return p.V6
}

// First returns the IPv4 address, or else the IPv6 address. Tunnels run between the first underlay
// addresses of two nodes.
func (p Pair) First() netip.Addr {
	if p.V4.IsValid() {
		return p.V4
	}
	return p.V6
}

// All returns the addresses that exist.
func (p Pair) All() []netip.Addr {
	return slices.DeleteFunc([]netip.Addr{p.V4, p.V6}, func(a netip.Addr) bool { return !a.IsValid() })
}

// maxMessage limits the message of a condition. Every node keeps the messages of all nodes.
const maxMessage = 2000

// Report adds problems to e. Messages with the same reason are joined.
func (e *Endpoint) Report(problems ...Problem) {
	for _, p := range problems {
		i := slices.IndexFunc(e.Problems, func(q Problem) bool { return q.Reason == p.Reason })
		if i < 0 {
			i, e.Problems = len(e.Problems), append(e.Problems, p)
		} else {
			p.Message = e.Problems[i].Message + ". " + p.Message
		}
		if len(p.Message) > maxMessage {
			p.Message = p.Message[:maxMessage] + "…"
		}
		e.Problems[i].Message = strings.ToValidUTF8(p.Message, "")
	}
}

// Equal reports whether e and o are published alike.
func (e Endpoint) Equal(o Endpoint) bool {
	return e.Node == o.Node && e.NodeUID == o.NodeUID && e.Underlay == o.Underlay && e.Tunnel == o.Tunnel &&
		e.MAC == o.MAC && e.MTU == o.MTU && slices.Equal(e.HostRoutes, o.HostRoutes) && slices.Equal(e.Problems, o.Problems)
}

// EndpointOf parses o, which any node may have written. A field that cannot be used counts as
// absent.
func EndpointOf(o *v1alpha1.TunnelEndpoint) Endpoint {
	s := o.Spec
	e := Endpoint{
		Node: o.Name, NodeUID: s.NodeUID, Created: o.CreationTimestamp.Time,
		Underlay: PairOf(parseAddr(s.UnderlayAddress), parseAddr(s.UnderlayV6Address)),
		Tunnel:   PairOf(parseAddr(s.VXLANTunnelAddress), parseAddr(s.VXLANV6TunnelAddress)),
	}
	if mac, err := net.ParseMAC(*e.macField(&s)); err == nil && MACFrom(mac).isUnicast() {
		e.MAC = MACFrom(mac)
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

// WriteTo makes o the stored form of e. Labels and annotations of o stay. The Node owns the object,
// so Kubernetes deletes both together.
func (e Endpoint) WriteTo(o *v1alpha1.TunnelEndpoint, now time.Time) {
	o.Name = e.Node
	o.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Node", Name: e.Node, UID: types.UID(e.NodeUID)}}
	o.Spec = v1alpha1.TunnelEndpointSpec{
		NodeUID: e.NodeUID, MTU: e.MTU,
		UnderlayAddress: formatAddr(e.Underlay.V4), UnderlayV6Address: formatAddr(e.Underlay.V6),
		VXLANTunnelAddress: formatAddr(e.Tunnel.V4), VXLANV6TunnelAddress: formatAddr(e.Tunnel.V6),
	}
	if e.MAC != (MAC{}) {
		*e.macField(&o.Spec) = e.MAC.String()
	}
	for _, r := range e.HostRoutes {
		o.Spec.HostRoutes = append(o.Spec.HostRoutes, v1alpha1.HostRoute{Addr: r.Addr.String(), Sequence: strconv.FormatUint(r.Seq, 10)})
	}
	o.Status.Conditions = e.conditions(o.Status.Conditions, now)
}

// macField returns the field of s for the MAC address of e's link.
func (e Endpoint) macField(s *v1alpha1.TunnelEndpointSpec) *string {
	if e.Underlay.First().Is6() {
		return &s.VTEPV6MAC
	}
	return &s.VTEPMAC
}

func (e Endpoint) conditions(before []metav1.Condition, now time.Time) []metav1.Condition {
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
