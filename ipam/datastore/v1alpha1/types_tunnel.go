// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"errors"
	"fmt"
	"math"
	"net/netip"
	"regexp"
	"strconv"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// TunnelEndpoint tells other nodes how to reach the pods of the node with the same name.
// Published by the node's agent.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,shortName=te,categories=allod
// +kubebuilder:metadata:annotations={"argocd.argoproj.io/sync-options=Prune=false,Delete=false","argocd.argoproj.io/compare-options=IgnoreExtraneous","helm.sh/resource-policy=keep","kustomize.toolkit.fluxcd.io/prune=disabled"}
// +kubebuilder:selectablefield:JSONPath=`.spec.nodeUID`
// +kubebuilder:printcolumn:name=Underlay,type=string,JSONPath=`.spec.underlayAddress`
// +kubebuilder:printcolumn:name=VXLAN,type=string,JSONPath=`.spec.vxlanTunnelAddress`
// +kubebuilder:printcolumn:name=IPIP,type=string,JSONPath=`.spec.ipipTunnelAddress`
// +kubebuilder:printcolumn:name=WireGuard,type=string,JSONPath=`.spec.wireguardTunnelAddress`
// +kubebuilder:printcolumn:name=Ready,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name=Reason,type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name=Tunnels,type=string,JSONPath=`.spec.tunnels`,priority=1
// +kubebuilder:printcolumn:name=UnderlayV6,type=string,JSONPath=`.spec.underlayV6Address`,priority=1
// +kubebuilder:printcolumn:name=VXLANV6,type=string,JSONPath=`.spec.vxlanV6TunnelAddress`,priority=1
// +kubebuilder:printcolumn:name=MAC,type=string,JSONPath=`.spec.vtepMAC`,priority=1
// +kubebuilder:printcolumn:name=Age,type=date,JSONPath=`.metadata.creationTimestamp`
type TunnelEndpoint struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              TunnelEndpointSpec `json:"spec"`
	// +optional
	Status TunnelEndpointStatus `json:"status,omitzero"`
}

// TunnelEndpointStatus is the agent's report on the network of its node. The status is no
// subresource, so that one write changes spec and status.
type TunnelEndpointStatus struct {
	// Conditions: Ready is true if the agent knows no fault. Each other condition is a problem,
	// and exists only as long as the problem.
	//
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// ConditionReady is the condition of a TunnelEndpoint that sums up the others.
const ConditionReady = "Ready"

// TunnelEndpointSpec has the addresses of the node's tunnels. The fields of a tunnel that is
// off are empty. An address is named like the type of the allocation that holds it.
type TunnelEndpointSpec struct {
	// NodeUID is the UID of the Node object for which the addresses were assigned. If a node of
	// that name has another UID, the endpoint is outdated.
	//
	// +kubebuilder:validation:MaxLength=128
	// +kubebuilder:validation:XValidation:rule=`self != ''`,message=`missing`
	NodeUID string `json:"nodeUID"`
	// UnderlayAddress is the node's IPv4 address for tunnels and direct routes.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self == '' || (isIP(self) && ip(self).family() == 4)`,messageExpression=`'"' + self + '" is no IPv4 address'`
	UnderlayAddress string `json:"underlayAddress,omitempty"`
	// UnderlayV6Address is the node's IPv6 address for direct routes. A node without
	// underlayAddress uses it for tunnels too.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self == '' || (isIP(self) && ip(self).family() == 6)`,messageExpression=`'"' + self + '" is no IPv6 address'`
	UnderlayV6Address string `json:"underlayV6Address,omitempty"`
	// UnderlayNetwork is the network that the node reaches from underlayAddress without a router.
	// With CrossSubnet, two nodes use no tunnel if each node's network has the other's address.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self == '' || (isCIDR(self) && cidr(self).ip().family() == 4)`,messageExpression=`'"' + self + '" is no IPv4 CIDR'`
	UnderlayNetwork string `json:"underlayNetwork,omitempty"`
	// UnderlayV6Network is the same for underlayV6Address.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self == '' || (isCIDR(self) && cidr(self).ip().family() == 6)`,messageExpression=`'"' + self + '" is no IPv6 CIDR'`
	UnderlayV6Network string `json:"underlayV6Network,omitempty"`
	// Tunnels are the tunnels that the node wants or sends through: vxlan, vxlan-v6, ipip,
	// wireguard, wireguard-v6. A name with -v6 carries IPv6 pods. Later versions may add names.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=32
	Tunnels []string `json:"tunnels,omitempty"`
	// StandbyTunnels are the tunnels through which the node only receives. The node removes such
	// a tunnel when no endpoint lists it in tunnels.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=32
	StandbyTunnels []string `json:"standbyTunnels,omitempty"`
	// IPIPTunnelAddress is the address of the ipip link.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self == '' || (isIP(self) && ip(self).family() == 4)`,messageExpression=`'"' + self + '" is no IPv4 address'`
	IPIPTunnelAddress string `json:"ipipTunnelAddress,omitempty"`
	// VXLANTunnelAddress is the IPv4 address of the VXLAN link.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self == '' || (isIP(self) && ip(self).family() == 4)`,messageExpression=`'"' + self + '" is no IPv4 address'`
	VXLANTunnelAddress string `json:"vxlanTunnelAddress,omitempty"`
	// VXLANV6TunnelAddress is the IPv6 address of the VXLAN link.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self == '' || (isIP(self) && ip(self).family() == 6)`,messageExpression=`'"' + self + '" is no IPv6 address'`
	VXLANV6TunnelAddress string `json:"vxlanV6TunnelAddress,omitempty"`
	// WireGuardTunnelAddress is the IPv4 address of the WireGuard link.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self == '' || (isIP(self) && ip(self).family() == 4)`,messageExpression=`'"' + self + '" is no IPv4 address'`
	WireGuardTunnelAddress string `json:"wireguardTunnelAddress,omitempty"`
	// WireGuardV6TunnelAddress is the IPv6 address of the WireGuard link.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self == '' || (isIP(self) && ip(self).family() == 6)`,messageExpression=`'"' + self + '" is no IPv6 address'`
	WireGuardV6TunnelAddress string `json:"wireguardV6TunnelAddress,omitempty"`
	// VTEPMAC is the MAC address of the VXLAN link over underlayAddress.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self.matches('^(([0-9a-f]{2}:){5}[0-9a-f]{2})?$')`,messageExpression=`'"' + self + '" is no MAC address such as 0a:00:27:00:00:01'`
	VTEPMAC string `json:"vtepMAC,omitempty"`
	// VTEPV6MAC replaces vtepMAC on a node without underlayAddress.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self.matches('^(([0-9a-f]{2}:){5}[0-9a-f]{2})?$')`,messageExpression=`'"' + self + '" is no MAC address such as 0a:00:27:00:00:01'`
	VTEPV6MAC string `json:"vtepV6MAC,omitempty"`
	// WireGuardPublicKey is the key of the WireGuard link over underlayAddress.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self.matches('^([A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=)?$')`,messageExpression=`'"' + self + '" is no WireGuard public key: 32 bytes in base64'`
	WireGuardPublicKey string `json:"wireguardPublicKey,omitempty"`
	// WireGuardV6PublicKey replaces wireguardPublicKey on a node without underlayAddress.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self.matches('^([A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=)?$')`,messageExpression=`'"' + self + '" is no WireGuard public key: 32 bytes in base64'`
	WireGuardV6PublicKey string `json:"wireguardV6PublicKey,omitempty"`
	// WireGuard is the setting that the node follows: Preferred, Required or empty. The node keeps
	// it if the IPAMConfiguration loses the field.
	//
	// +optional
	WireGuard string `json:"wireguard,omitempty"`
	// MTU is the smallest MTU of the node's tunnel links.
	//
	// +optional
	// +kubebuilder:validation:XValidation:rule=`self >= 0 && self <= 65535`,message=`is outside 0 to 65535`
	MTU int `json:"mtu,omitempty"`
	// HostRoutes are the addresses in use on this node from blocks of other nodes. If several
	// nodes name an address, the highest sequence counts.
	//
	// +optional
	// +listType=map
	// +listMapKey=addr
	// +kubebuilder:validation:MaxItems=4096
	HostRoutes []HostRoute `json:"hostRoutes,omitempty"`
}

// HostRoute is the route to one address through this node.
type HostRoute struct {
	// Addr is the address.
	//
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`isIP(self)`,messageExpression=`'"' + self + '" is no address'`
	Addr string `json:"addr"`
	// Sequence is the sequence of the allocation, in decimal.
	//
	// +kubebuilder:validation:MaxLength=20
	// +kubebuilder:validation:XValidation:rule=`self.matches('^([0-9]{1,20})$') && (self.size() < 20 || self <= '18446744073709551615')`,messageExpression=`'"' + self + '" is not an unsigned 64-bit integer'`
	Sequence string `json:"sequence"`
}

var (
	legalMAC = regexp.MustCompile(`^([0-9a-f]{2}:){5}[0-9a-f]{2}$`)
	legalKey = regexp.MustCompile(`^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$`)
)

// Validate returns an error for every rule that o breaks, joined. Each error names its field.
func (o *TunnelEndpoint) Validate() error {
	const ipv4, ipv6 = false, true // the values for v6
	s := o.Spec
	errs := []error{
		ValidateName(o.Name), checkLength("nodeUID", s.NodeUID, maxNodeUID), checkCount("hostRoutes", len(s.HostRoutes), maxHostRoutes),
		validateNetwork("underlayNetwork", s.UnderlayNetwork, ipv4), validateNetwork("underlayV6Network", s.UnderlayV6Network, ipv6),
		validateTunnels("tunnels", s.Tunnels), validateTunnels("standbyTunnels", s.StandbyTunnels),
	}
	if s.MTU < 0 || s.MTU > math.MaxUint16 {
		errs = append(errs, fmt.Errorf("spec.mtu: %d is outside 0 to %d", s.MTU, math.MaxUint16))
	}
	if s.NodeUID == "" {
		errs = append(errs, errors.New("spec.nodeUID: missing"))
	}
	for _, f := range []struct {
		field, value string
		v6           bool
	}{
		{"underlayAddress", s.UnderlayAddress, ipv4},
		{"underlayV6Address", s.UnderlayV6Address, ipv6},
		{"ipipTunnelAddress", s.IPIPTunnelAddress, ipv4},
		{"vxlanTunnelAddress", s.VXLANTunnelAddress, ipv4},
		{"vxlanV6TunnelAddress", s.VXLANV6TunnelAddress, ipv6},
		{"wireguardTunnelAddress", s.WireGuardTunnelAddress, ipv4},
		{"wireguardV6TunnelAddress", s.WireGuardV6TunnelAddress, ipv6},
	} {
		errs = append(errs, validateAddress(f.field, f.value, f.v6))
	}
	for _, f := range []struct {
		field, value, what string
		legal              *regexp.Regexp
	}{
		{"vtepMAC", s.VTEPMAC, "MAC address such as 0a:00:27:00:00:01", legalMAC},
		{"vtepV6MAC", s.VTEPV6MAC, "MAC address such as 0a:00:27:00:00:01", legalMAC},
		{"wireguardPublicKey", s.WireGuardPublicKey, "WireGuard public key: 32 bytes in base64", legalKey},
		{"wireguardV6PublicKey", s.WireGuardV6PublicKey, "WireGuard public key: 32 bytes in base64", legalKey},
	} {
		if f.value != "" && !f.legal.MatchString(f.value) {
			errs = append(errs, fmt.Errorf("spec.%s: %q is no %s", f.field, f.value, f.what))
		}
	}
	return errors.Join(append(errs, s.validateHostRoutes()...)...)
}

func validateAddress(field, text string, v6 bool) error {
	if text == "" {
		return nil
	}
	if a, err := parseAddr(text); err != nil || a.Is6() != v6 {
		return fmt.Errorf("spec.%s: %q is no %s address", field, text, familyName(v6))
	}
	return nil
}

func validateNetwork(field, text string, v6 bool) error {
	if text == "" {
		return nil
	}
	if p, err := netip.ParsePrefix(text); err != nil || p.Addr().Is4In6() || p.Addr().Is6() != v6 {
		return fmt.Errorf("spec.%s: %q is no %s CIDR", field, text, familyName(v6))
	}
	return nil
}

func familyName(v6 bool) string {
	if v6 {
		return "IPv6"
	}
	return "IPv4"
}

// validateTunnels checks only sizes, because a later version may publish other names.
func validateTunnels(field string, names []string) error {
	errs := []error{checkCount(field, len(names), maxTunnels)}
	for i, name := range names {
		errs = append(errs, checkLength(fmt.Sprintf("%s[%d]", field, i), name, maxTunnelName))
	}
	return errors.Join(errs...)
}

func (s TunnelEndpointSpec) validateHostRoutes() []error {
	var errs []error
	seen := map[string]bool{}
	for i, r := range s.HostRoutes {
		if _, err := parseAddr(r.Addr); err != nil {
			errs = append(errs, fmt.Errorf("spec.hostRoutes[%d].addr: %q is no address", i, r.Addr))
		}
		if _, err := strconv.ParseUint(r.Sequence, 10, 64); err != nil || len(r.Sequence) > maxSequence {
			errs = append(errs, fmt.Errorf("spec.hostRoutes[%d].sequence: %q is not an unsigned 64-bit integer", i, r.Sequence))
		}
		if seen[r.Addr] {
			errs = append(errs, fmt.Errorf("spec.hostRoutes[%d]: Duplicate value: %q", i, r.Addr))
		}
		seen[r.Addr] = true
	}
	return errs
}

// parseAddr parses an address. A zone and an IPv4-mapped IPv6 address are errors.
func parseAddr(text string) (netip.Addr, error) {
	a, err := netip.ParseAddr(text)
	if err != nil {
		return a, err
	}
	if a.Zone() != "" || a.Is4In6() {
		return a, fmt.Errorf("%v has a zone or is IPv4-mapped", a)
	}
	return a, nil
}
