// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/pool"
)

// The markers have the same rules and the same error texts as pool.Validate and
// datastore.Config.Validate.
//
// Rules of all kinds compare two CIDRs with "a in [b]", because Kubernetes 1.31 estimates an
// endless cost for "a == b" and refuses the CRD. They avoid containsCIDR, which misses most subnets
// in 1.31 and 1.32.
//
// Deleting a CRD deletes all its records. The annotations of each CRD keep Argo CD, Flux and Helm from that.

// IPPool is a range of addresses for pods, tunnels or Services. Set by an operator.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,shortName=ipp,categories=allod
// +kubebuilder:metadata:annotations={"argocd.argoproj.io/sync-options=Prune=false,Delete=false","argocd.argoproj.io/compare-options=IgnoreExtraneous","helm.sh/resource-policy=keep","kustomize.toolkit.fluxcd.io/prune=disabled"}
// +kubebuilder:subresource:status
// +kubebuilder:selectablefield:JSONPath=`.spec.cidr`
// +kubebuilder:printcolumn:name=CIDR,type=string,JSONPath=`.spec.cidr`
// +kubebuilder:printcolumn:name=Status,type=string,JSONPath=`.status.state`
// +kubebuilder:printcolumn:name=Used,type=string,JSONPath=`.status.used`
// +kubebuilder:printcolumn:name=Tunnel,type=string,JSONPath=`.status.tunnel`
// +kubebuilder:printcolumn:name=NAT,type=string,JSONPath=`.status.nat`
// +kubebuilder:printcolumn:name=Allocatable,type=string,JSONPath=`.status.conditions[?(@.type=="Allocatable")].status`
// +kubebuilder:printcolumn:name=Reason,type=string,JSONPath=`.status.conditions[?(@.type=="Allocatable")].reason`,priority=1
// +kubebuilder:printcolumn:name=Capacity,type=string,JSONPath=`.status.capacity`,priority=1
// +kubebuilder:printcolumn:name=Allocated,type=string,JSONPath=`.status.allocated`,priority=1
// +kubebuilder:printcolumn:name=Cooling,type=string,JSONPath=`.status.cooling`,priority=1
// +kubebuilder:printcolumn:name=Reserved,type=string,JSONPath=`.status.reserved`,priority=1
// +kubebuilder:printcolumn:name=Available,type=string,JSONPath=`.status.available`,priority=1
// +kubebuilder:printcolumn:name=Exhausted,type=string,JSONPath=`.status.conditions[?(@.type=="Exhausted")].status`,priority=1
// +kubebuilder:printcolumn:name=Overlapping,type=string,JSONPath=`.status.conditions[?(@.type=="Overlapping")].status`,priority=1
// +kubebuilder:printcolumn:name=OverlapsCluster,type=string,JSONPath=`.status.conditions[?(@.type=="OverlapsCluster")].status`,priority=1
// +kubebuilder:printcolumn:name=Uses,type=string,JSONPath=`.spec.allowedUses`,priority=1
// +kubebuilder:printcolumn:name=Mode,type=string,JSONPath=`.spec.assignmentMode`,priority=1
// +kubebuilder:printcolumn:name=Age,type=date,JSONPath=`.metadata.creationTimestamp`
type IPPool struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              IPPoolSpec   `json:"spec"`
	Status            IPPoolStatus `json:"status,omitzero"`
}

// IPPoolSpec has the settings of a pool.
//
// +kubebuilder:validation:XValidation:rule=`!has(self.blockSize) || self.blockSize == 0 || !isCIDR(self.cidr) || (self.blockSize >= (cidr(self.cidr).ip().family() == 4 ? (cidr(self.cidr).prefixLength() > 24 ? cidr(self.cidr).prefixLength() : 24) : (cidr(self.cidr).prefixLength() > 120 ? cidr(self.cidr).prefixLength() : 120)) && self.blockSize <= (cidr(self.cidr).ip().family() == 4 ? 32 : 128))`,messageExpression=`'does not fit ' + self.cidr + '; choose ' + (cidr(self.cidr).ip().family() == 4 ? (cidr(self.cidr).prefixLength() > 24 ? 'its own length' : '24') + ' to 32' : (cidr(self.cidr).prefixLength() > 120 ? 'its own length' : '120') + ' to 128') + ', or leave it out'`,fieldPath=.blockSize
// +kubebuilder:validation:XValidation:rule=`!has(self.gateway) || !(self.gateway in ['first', 'second']) || !isCIDR(self.cidr) || (has(self.blockSize) && self.blockSize != 0 ? self.blockSize : (cidr(self.cidr).ip().family() == 4 ? (cidr(self.cidr).prefixLength() > 26 ? cidr(self.cidr).prefixLength() : 26) : (cidr(self.cidr).prefixLength() > 122 ? cidr(self.cidr).prefixLength() : 122))) != (cidr(self.cidr).ip().family() == 4 ? 32 : 128)`,messageExpression=`(self.gateway == 'first' ? '"first" takes the only address of' : '"second" needs more than one address in') + ' each block of /' + (cidr(self.cidr).ip().family() == 4 ? '32; set spec.blockSize to 31' : '128; set spec.blockSize to 127') + ' or less, or name one address'`,fieldPath=.gateway
// +kubebuilder:validation:XValidation:rule=`!has(self.gateway) || !isIP(self.gateway) || !isCIDR(self.cidr) || cidr(self.cidr).containsIP(self.gateway)`,messageExpression=`self.gateway + ' is not in spec.cidr ' + self.cidr + '; choose an address of the pool, "first" or "second"'`,fieldPath=.gateway
// +kubebuilder:validation:XValidation:rule=`!has(self.allowedUses) || !self.allowedUses.exists(u, u == 'LoadBalancer') || self.allowedUses.all(u, u == 'LoadBalancer')`,message=`LoadBalancer cannot be combined with other uses; create a pool of its own`,fieldPath=.allowedUses
// +kubebuilder:validation:XValidation:rule=`!has(self.allowedUses) || !self.allowedUses.exists(u, u == 'LoadBalancer') || !has(self.nodeSelector) || self.nodeSelector.size() == 0`,message=`LoadBalancer addresses belong to no node; remove spec.nodeSelector`,fieldPath=.allowedUses
// +kubebuilder:validation:XValidation:rule=`!has(self.allowedUses) || !self.allowedUses.exists(u, u == 'LoadBalancer') || !((has(self.ipipMode) && self.ipipMode in ['Always', 'CrossSubnet']) || (has(self.vxlanMode) && self.vxlanMode in ['Always', 'CrossSubnet']))`,message=`LoadBalancer addresses are not encapsulated; set spec.ipipMode and spec.vxlanMode to Never`,fieldPath=.allowedUses
// +kubebuilder:validation:XValidation:rule=`!has(self.allowedUses) || !self.allowedUses.exists(u, u == 'Tunnel') || !has(self.namespaceSelector) || self.namespaceSelector.size() == 0`,message=`Tunnel addresses belong to no namespace; remove Tunnel or spec.namespaceSelector`,fieldPath=.allowedUses
// +kubebuilder:validation:XValidation:rule=`!(has(self.ipipMode) && self.ipipMode in ['Always', 'CrossSubnet']) || !isCIDR(self.cidr) || cidr(self.cidr).ip().family() == 4`,message=`IPIP carries IPv4 only; set Never, and spec.vxlanMode if the pool needs a tunnel`,fieldPath=.ipipMode
// +kubebuilder:validation:XValidation:rule=`!((has(self.ipipMode) && self.ipipMode in ['Always', 'CrossSubnet']) && (has(self.vxlanMode) && self.vxlanMode in ['Always', 'CrossSubnet']))`,message=`cannot be on together with spec.vxlanMode; set one of them to Never`,fieldPath=.ipipMode
type IPPoolSpec struct {
	// CIDR is the range of addresses. It cannot change.
	//
	// +kubebuilder:validation:MaxLength=49
	// +kubebuilder:validation:XValidation:rule=`isCIDR(self)`,messageExpression=`self.contains('ffff:') ? self + ' is an IPv4-mapped IPv6 CIDR, or no CIDR; write it as IPv4, like 10.0.0.0/16' : '"' + self + '" is no CIDR such as 10.0.0.0/16'`
	// +kubebuilder:validation:XValidation:rule=`!isCIDR(self) || cidr(self).masked() in [cidr(self)]`,messageExpression=`self + ' has host bits set; write them as 0'`
	// +kubebuilder:validation:XValidation:rule=`!isCIDR(self) || !(cidr(self).containsIP('0.0.0.0') || cidr('0.0.0.0/8').containsIP(cidr(self).ip()))`,messageExpression=`self + ' overlaps 0.0.0.0/8 (unspecified), which hosts cannot use; choose another range'`
	// +kubebuilder:validation:XValidation:rule=`!isCIDR(self) || !(cidr(self).containsIP('127.0.0.0') || cidr('127.0.0.0/8').containsIP(cidr(self).ip()))`,messageExpression=`self + ' overlaps 127.0.0.0/8 (loopback), which hosts cannot use; choose another range'`
	// +kubebuilder:validation:XValidation:rule=`!isCIDR(self) || !(cidr(self).containsIP('169.254.0.0') || cidr('169.254.0.0/16').containsIP(cidr(self).ip()))`,messageExpression=`self + ' overlaps 169.254.0.0/16 (link-local), which hosts cannot use; choose another range'`
	// +kubebuilder:validation:XValidation:rule=`!isCIDR(self) || !(cidr(self).containsIP('224.0.0.0') || cidr('224.0.0.0/4').containsIP(cidr(self).ip()))`,messageExpression=`self + ' overlaps 224.0.0.0/4 (multicast), which hosts cannot use; choose another range'`
	// +kubebuilder:validation:XValidation:rule=`!isCIDR(self) || !(cidr(self).containsIP('255.255.255.255') || cidr('255.255.255.255/32').containsIP(cidr(self).ip()))`,messageExpression=`self + ' overlaps 255.255.255.255/32 (broadcast), which hosts cannot use; choose another range'`
	// +kubebuilder:validation:XValidation:rule=`!isCIDR(self) || !(cidr(self).containsIP('::') || cidr('::/128').containsIP(cidr(self).ip()))`,messageExpression=`self + ' overlaps ::/128 (unspecified), which hosts cannot use; choose another range'`
	// +kubebuilder:validation:XValidation:rule=`!isCIDR(self) || !(cidr(self).containsIP('::1') || cidr('::1/128').containsIP(cidr(self).ip()))`,messageExpression=`self + ' overlaps ::1/128 (loopback), which hosts cannot use; choose another range'`
	// +kubebuilder:validation:XValidation:rule=`!isCIDR(self) || !(cidr(self).containsIP('fe80::') || cidr('fe80::/10').containsIP(cidr(self).ip()))`,messageExpression=`self + ' overlaps fe80::/10 (link-local), which hosts cannot use; choose another range'`
	// +kubebuilder:validation:XValidation:rule=`!isCIDR(self) || !(cidr(self).containsIP('ff00::') || cidr('ff00::/8').containsIP(cidr(self).ip()))`,messageExpression=`self + ' overlaps ff00::/8 (multicast), which hosts cannot use; choose another range'`
	// +kubebuilder:validation:XValidation:rule=`self == oldSelf || (isCIDR(self) && isCIDR(oldSelf) && cidr(self) in [cidr(oldSelf)])`,messageExpression=`'cannot change from ' + oldSelf + ' to ' + self + '; create another pool'`
	CIDR string `json:"cidr"`
	// BlockSize is the prefix length of a block: 24 to 32 for IPv4 (default 26), 120 to 128 for
	// IPv6 (default 122). If the prefix of the pool is longer than the default, the pool is one
	// block.
	//
	// +optional
	BlockSize int `json:"blockSize,omitempty"`
	// Gateway is the gateway for addresses of the pool: an address of the pool, "first" or
	// "second" for that address of each block, or empty for none. The gateway's address is reserved.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self in ['', 'first', 'second'] || isIP(self)`,messageExpression=`'"' + self + '" is neither an address nor "first" nor "second"'`
	Gateway string `json:"gateway,omitempty"`
	// NodeSelector selects the nodes that may use the pool, as a label selector. Empty selects
	// all nodes.
	//
	// +optional
	NodeSelector Selector `json:"nodeSelector,omitempty"`
	// NamespaceSelector selects the namespaces that may use the pool, as a label selector.
	// Empty selects all namespaces.
	//
	// +optional
	NamespaceSelector Selector `json:"namespaceSelector,omitempty"`
	// AllowedUses are the uses of the addresses: Workload, Tunnel, LoadBalancer. The default is
	// Workload and Tunnel, or Workload alone with a namespaceSelector.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=5
	// +kubebuilder:validation:items:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self.all(u, u in ['Workload', 'Tunnel', 'LoadBalancer'])`,messageExpression=`'unknown use "' + self.filter(u, !(u in ['Workload', 'Tunnel', 'LoadBalancer']))[0] + '"; use Workload, Tunnel or LoadBalancer'`
	// +kubebuilder:validation:XValidation:rule=`self.all(u, self.filter(v, v == u).size() == 1)`,messageExpression=`self.filter(u, self.filter(v, v == u).size() > 1)[0] + ' is listed twice; remove one'`
	AllowedUses []Use `json:"allowedUses,omitempty"`
	// AssignmentMode is Automatic, the default, or Manual. A Manual pool serves only requests
	// that name the pool.
	//
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self in ['', 'Automatic', 'Manual']`,messageExpression=`'unknown mode "' + self + '"; use Automatic or Manual'`
	AssignmentMode pool.AssignmentMode `json:"assignmentMode,omitempty"`
	// Disabled stops new assignments from the pool. Assigned addresses stay.
	//
	// +optional
	Disabled bool `json:"disabled,omitempty"`
	// IPIPMode is Never, the default, Always or CrossSubnet.
	//
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self in ['', 'Never', 'Always', 'CrossSubnet']`,messageExpression=`'unknown mode "' + self + '"; use Never, Always or CrossSubnet'`
	IPIPMode pool.TunnelMode `json:"ipipMode,omitempty"`
	// VXLANMode is Never, the default, Always or CrossSubnet.
	//
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self in ['', 'Never', 'Always', 'CrossSubnet']`,messageExpression=`'unknown mode "' + self + '"; use Never, Always or CrossSubnet'`
	VXLANMode pool.TunnelMode `json:"vxlanMode,omitempty"`
	// NATOutgoing replaces the source address of packets to destinations outside all pools by
	// the node's address.
	//
	// +optional
	NATOutgoing bool `json:"natOutgoing,omitempty"`
}

// Use is one use of the addresses of a pool, see [pool.Use].
//
// +kubebuilder:validation:MaxLength=32
type Use string

// Selector is a label selector in the text form of Kubernetes.
//
// +kubebuilder:validation:MaxLength=4096
// +kubebuilder:validation:XValidation:rule=`(self + ',').matches(r'^(([ \t\r\n]*(![ \t\r\n]*([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?|([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?([ \t\r\n]*(=|==|!=)[ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?|[ \t\r\n]*[<>][ \t\r\n]*[0-9]{1,18}|[ \t\r\n]+(in|notin)[ \t\r\n]*[(][ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?[ \t\r\n]*(,[ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?[ \t\r\n]*)*[)])?)[ \t\r\n]*,)+|[ \t\r\n]*,)$')`,messageExpression=`'not a label selector; ' + (self.contains('all()') ? 'leave it empty to select all' : self.contains('has(') ? 'write the key alone for "has the label", !key for "has not"' : self.contains('&&') ? 'separate requirements with commas' : self.contains('||') ? 'use "key in (a, b)"' : self.contains("'") || self.contains('"') ? 'write values without quotes' : 'use the Kubernetes syntax: key=value, key in (a, b), key, !key')`
// +kubebuilder:validation:XValidation:rule=`!self.matches(r'[a-z0-9.-]{254}/')`,message=`not a label selector; the part of a key before / has at most 253 characters`
type Selector string

// IPPoolStatus has the result of admission and the use of the pool. The numbers are decimal
// text, because a pool may have more than 2^64 addresses.
type IPPoolStatus struct {
	// +optional
	Capacity string `json:"capacity,omitempty"`
	// +optional
	Allocated string `json:"allocated,omitempty"`
	// +optional
	Cooling string `json:"cooling,omitempty"`
	// +optional
	Reserved string `json:"reserved,omitempty"`
	// +optional
	Available string `json:"available,omitempty"`
	// State sums up the conditions for kubectl get: OK, Full, OverlapsCluster, or the reason why
	// the pool is not allocatable. Programs should read the conditions.
	//
	// +optional
	State string `json:"state,omitempty"`
	// Used has the allocated and cooling addresses and those that are not reserved, for kubectl
	// get: 7/254. Large numbers are rounded.
	//
	// +optional
	Used string `json:"used,omitempty"`
	// Tunnel sums up spec.vxlanMode and spec.ipipMode for kubectl get.
	//
	// +optional
	Tunnel string `json:"tunnel,omitempty"`
	// NAT is spec.natOutgoing for kubectl get: yes or no.
	//
	// +optional
	NAT string `json:"nat,omitempty"`
	// Conditions: Allocatable is true if the pool gives out addresses; otherwise its reason
	// says why not. Exhausted: no address is left. Overlapping: another pool has some of the
	// same addresses. OverlapsCluster: nodes or Services have some addresses that the pool can
	// give out.
	//
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// ObservedUID is the UID of the pool for which this status was written. A pool that is
	// restored with the status of another object gives out no addresses until it is activated again.
	//
	// +optional
	ObservedUID string `json:"observedUID,omitempty"`
}

// The types of a pool's conditions. Admission decides Allocatable; the collector reports the
// others.
const (
	ConditionAllocatable     = "Allocatable"
	ConditionExhausted       = "Exhausted"       // no address is left
	ConditionOverlapping     = "Overlapping"     // another pool has some of the same addresses
	ConditionOverlapsCluster = "OverlapsCluster" // nodes or Services have some addresses that the pool can give out
)

// IPReservation lists addresses that are not assigned automatically. Set by an operator.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,shortName=ipr,categories=allod
// +kubebuilder:metadata:annotations={"argocd.argoproj.io/sync-options=Prune=false,Delete=false","argocd.argoproj.io/compare-options=IgnoreExtraneous","helm.sh/resource-policy=keep","kustomize.toolkit.fluxcd.io/prune=disabled"}
// +kubebuilder:printcolumn:name=CIDRs,type=string,JSONPath=`.spec.reservedCIDRs`
// +kubebuilder:printcolumn:name=Age,type=date,JSONPath=`.metadata.creationTimestamp`
type IPReservation struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              IPReservationSpec `json:"spec"`
}

// IPReservationSpec has the reserved CIDRs, which may overlap.
//
// +kubebuilder:validation:XValidation:rule=`has(self.reservedCIDRs) && size(self.reservedCIDRs) > 0`,message="spec.reservedCIDRs: empty; name at least one CIDR"
type IPReservationSpec struct {
	// ReservedCIDRs are the reserved CIDRs, of IPv4 and IPv6.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=4096
	// +kubebuilder:validation:items:MaxLength=49
	// +kubebuilder:validation:items:XValidation:rule=`isCIDR(self)`,messageExpression=`self.contains('ffff:') ? self + ' is an IPv4-mapped IPv6 CIDR, or no CIDR; write it as IPv4, like 10.0.0.0/16' : '"' + self + '" is no CIDR such as 10.0.0.0/16'`
	// +kubebuilder:validation:items:XValidation:rule=`!isCIDR(self) || cidr(self).masked() in [cidr(self)]`,messageExpression=`self + ' has host bits set; write them as 0'`
	ReservedCIDRs []string `json:"reservedCIDRs,omitempty"`
}

// IPAMConfiguration has the settings of the cluster. Its name is "default". Set by an operator.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,shortName=ipamconfig,categories=allod
// +kubebuilder:metadata:annotations={"argocd.argoproj.io/sync-options=Prune=false,Delete=false","argocd.argoproj.io/compare-options=IgnoreExtraneous","helm.sh/resource-policy=keep","kustomize.toolkit.fluxcd.io/prune=disabled"}
// +kubebuilder:validation:XValidation:rule=`self.metadata.name == 'default'`,message=`the one IPAMConfiguration is named "default"`
// +kubebuilder:printcolumn:name=Strict,type=boolean,JSONPath=`.spec.strictAffinity`
// +kubebuilder:printcolumn:name=Blocks/Host,type=integer,JSONPath=`.spec.maxBlocksPerHost`
// +kubebuilder:printcolumn:name=Cooldown,type=integer,JSONPath=`.spec.ipCooldownSeconds`
// +kubebuilder:printcolumn:name=Grace,type=string,JSONPath=`.spec.leakGracePeriod`
// +kubebuilder:printcolumn:name=Age,type=date,JSONPath=`.metadata.creationTimestamp`
type IPAMConfiguration struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              IPAMConfigurationSpec `json:"spec"`
}

// IPAMConfigurationSpec has the settings. A missing field has its default.
//
// +kubebuilder:validation:XValidation:rule=`!has(self.autoAllocateBlocks) || self.autoAllocateBlocks || (has(self.strictAffinity) && self.strictAffinity)`,message=`false needs spec.strictAffinity true: every address would be borrowed`,fieldPath=.autoAllocateBlocks
// +kubebuilder:validation:XValidation:rule=`!has(self.wireguard) || !(self.wireguard in ['Preferred', 'Required']) || (has(self.wireguardPort) && self.wireguardPort != 0 ? self.wireguardPort : 51820) != (has(self.vxlanPort) && self.vxlanPort != 0 ? self.vxlanPort : 4789)`,message=`is the port of VXLAN too; change spec.wireguardPort or spec.vxlanPort`,fieldPath=.wireguardPort
type IPAMConfigurationSpec struct {
	// StrictAffinity forbids nodes to borrow addresses from blocks of other nodes.
	//
	// +optional
	StrictAffinity bool `json:"strictAffinity,omitempty"`
	// AutoAllocateBlocks lets nodes claim blocks. The default is true.
	//
	// +optional
	AutoAllocateBlocks *bool `json:"autoAllocateBlocks,omitempty"`
	// MaxBlocksPerHost is the largest number of blocks of a node in the pools that serve a
	// request. Blocks in other pools do not count. 0, the default, means 20.
	//
	// +optional
	// +kubebuilder:validation:XValidation:rule=`self >= 0`,message=`is negative; 0 means 20`
	MaxBlocksPerHost int `json:"maxBlocksPerHost,omitempty"`
	// KubeVirtVMAddressPersistence says whether virtual machines keep their addresses over a
	// restart and a live migration: Enabled, the default, or Disabled.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self in ['', 'Enabled', 'Disabled']`,messageExpression=`'"' + self + '" is neither Enabled nor Disabled'`
	KubeVirtVMAddressPersistence Persistence `json:"kubeVirtVMAddressPersistence,omitempty"`
	// IPCooldownSeconds is the time before a released address can be assigned again, 0 to 1200
	// seconds.
	//
	// +optional
	// +kubebuilder:validation:XValidation:rule=`self >= 0 && self <= 1200`,message=`is outside 0 to 1200 seconds`
	IPCooldownSeconds int `json:"ipCooldownSeconds,omitempty"`
	// LeakGracePeriod is the time between the end of an owner and the collection of its
	// address. The default is 15m. 0s turns the collection off for pods. For virtual machines
	// the time is at least 5m.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self.matches('^([-+]?0|[-+]?(([0-9]+([.][0-9]*)?|[.][0-9]+)(ns|us|µs|μs|ms|s|m|h))+)?$') && (self == '' || duration(self) >= duration('0s'))`,message=`is no duration such as 15m, or longer than 2562047h`,messageExpression=`self.matches('^-[0-9.]') ? self + ' is negative; 0s turns the collection of leaked addresses off' : '"' + self + '" is no duration such as 15m'`
	LeakGracePeriod string `json:"leakGracePeriod,omitempty"`
	// NodeNetwork says whether the node agents build the tunnels and the NAT that pools ask for.
	// Enabled builds them, and Disabled removes them. Without a value no node begins, and nothing
	// is removed.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self in ['', 'Enabled', 'Disabled']`,messageExpression=`'"' + self + '" is neither Enabled nor Disabled'`
	NodeNetwork string `json:"nodeNetwork,omitempty"`
	// VXLANVNI is the network identifier in VXLAN packets. 0, the default, means 4097.
	//
	// +optional
	// +kubebuilder:validation:XValidation:rule=`self >= 0 && self <= 16777215`,message=`is outside 1 to 16777215; 0 means 4097`
	VXLANVNI int `json:"vxlanVNI,omitempty"`
	// VXLANPort is the UDP port of VXLAN packets. 0, the default, means 4789.
	//
	// +optional
	// +kubebuilder:validation:XValidation:rule=`self >= 0 && self <= 65535`,message=`is outside 1 to 65535; 0 means 4789`
	VXLANPort int `json:"vxlanPort,omitempty"`
	// WireGuard says whether nodes encrypt the packets of pools with a vxlanMode or an ipipMode.
	// Disabled is the default. With Preferred a node without WireGuard gets clear text, and with
	// Required such a node is cut off. A change to Required through Preferred loses no packets.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self in ['', 'Disabled', 'Preferred', 'Required']`,messageExpression=`'"' + self + '" is not Disabled, Preferred or Required'`
	WireGuard string `json:"wireguard,omitempty"`
	// WireGuardPort is the UDP port of WireGuard packets. 0, the default, means 51820. While
	// WireGuard is on, the port must differ from vxlanPort.
	//
	// +optional
	// +kubebuilder:validation:XValidation:rule=`self >= 0 && self <= 65535`,message=`is outside 1 to 65535; 0 means 51820`
	WireGuardPort int `json:"wireguardPort,omitempty"`
	// NATExcept lists destination CIDRs without NAT. They see the pod's own address, although its
	// pool has natOutgoing, so they need a route back to the pods.
	// ---
	// The pointer keeps this struct comparable, as it is in released versions.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:MaxLength=49
	// +kubebuilder:validation:items:XValidation:rule=`isCIDR(self)`,messageExpression=`self.contains('ffff:') ? self + ' is an IPv4-mapped IPv6 CIDR, or no CIDR; write it as IPv4, like 10.0.0.0/16' : '"' + self + '" is no CIDR such as 10.0.0.0/16'`
	// +kubebuilder:validation:items:XValidation:rule=`!isCIDR(self) || cidr(self).masked() in [cidr(self)]`,messageExpression=`self + ' has host bits set; write them as 0'`
	NATExcept *[]string `json:"natExcept,omitempty"`
}

// Persistence says whether VMs keep their addresses over a restart.
type Persistence string

// The values of Persistence. Enabled is the default.
const (
	Enabled  Persistence = "Enabled"
	Disabled Persistence = "Disabled"
)

func typeMetaOf(kind string) metav1.TypeMeta {
	return metav1.TypeMeta{APIVersion: APIVersion, Kind: kind}
}
