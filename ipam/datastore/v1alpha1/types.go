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
// Some rules of IPPool read its status. One keeps the CIDR of a pool without an activeSpec, which could not go on
// serving while its edit waits. Another keeps the block size while the CIDR changes. It does not apply while another
// CIDR waits, so that the operator can take that back. Activation then compares the new spec with the active one.
//
// Deleting a CRD deletes all its records. The annotations of each CRD keep Argo CD, Flux and Helm from that.

// IPPool is a range of addresses for pods, tunnels or Services. Set by an operator.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,shortName=ipp,categories=allod
// +kubebuilder:metadata:annotations={"argocd.argoproj.io/sync-options=Prune=false,Delete=false","argocd.argoproj.io/compare-options=IgnoreExtraneous","helm.sh/resource-policy=keep","kustomize.toolkit.fluxcd.io/prune=disabled"}
// +kubebuilder:validation:XValidation:rule=`self.spec.cidr == oldSelf.spec.cidr || self.spec.cidr == oldSelf.?status.?activeCIDR.orValue("") || (isCIDR(self.spec.cidr) && isCIDR(oldSelf.spec.cidr) && (cidr(self.spec.cidr).containsIP(cidr(oldSelf.spec.cidr).ip()) || cidr(oldSelf.spec.cidr).containsIP(cidr(self.spec.cidr).ip())))`,messageExpression=`'cannot change from ' + oldSelf.spec.cidr + ' to ' + self.spec.cidr + '; choose a CIDR that contains the old one or lies in it, or create another pool. For a LAN, see docs/pools.md#move-a-lan-to-another-subnet'`,fieldPath=.spec.cidr
// +kubebuilder:validation:XValidation:rule=`!isCIDR(self.spec.cidr) || !isCIDR(oldSelf.spec.cidr) || cidr(self.spec.cidr) in [cidr(oldSelf.spec.cidr)] || oldSelf.?status.?activeSpec.orValue("") != ""`,message=`cannot change before this version of Allod has activated the pool; upgrade the collector, or delete and recreate a pool that never was active`,fieldPath=.spec.cidr
// +kubebuilder:validation:XValidation:rule=`!isCIDR(self.spec.cidr) || !isCIDR(oldSelf.spec.cidr) || cidr(self.spec.cidr) in [cidr(oldSelf.spec.cidr)] || (has(oldSelf.status) && has(oldSelf.status.activeCIDR) && isCIDR(oldSelf.status.activeCIDR) && !(cidr(oldSelf.status.activeCIDR) in [cidr(oldSelf.spec.cidr)])) || !(cidr(self.spec.cidr).containsIP(cidr(oldSelf.spec.cidr).ip()) || cidr(oldSelf.spec.cidr).containsIP(cidr(self.spec.cidr).ip())) || [(oldSelf.spec.?blockSize.orValue(0) != 0 ? oldSelf.spec.blockSize : [cidr(oldSelf.spec.cidr).prefixLength(), oldSelf.spec.cidr.contains(':') ? 122 : 26].max())].all(old, (self.spec.?blockSize.orValue(0) != 0 ? self.spec.blockSize : [cidr(self.spec.cidr).prefixLength(), self.spec.cidr.contains(':') ? 122 : 26].max()) == old || cidr(self.spec.cidr).prefixLength() > old)`,messageExpression=`[(oldSelf.spec.?blockSize.orValue(0) != 0 ? oldSelf.spec.blockSize : [cidr(oldSelf.spec.cidr).prefixLength(), oldSelf.spec.cidr.contains(':') ? 122 : 26].max())].map(old, 'cannot change from %d to %d together with spec.cidr; set it to %d'.format([old, (self.spec.?blockSize.orValue(0) != 0 ? self.spec.blockSize : [cidr(self.spec.cidr).prefixLength(), self.spec.cidr.contains(':') ? 122 : 26].max()), old]))[0]`,fieldPath=.spec.blockSize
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
// +kubebuilder:printcolumn:name=Edit-Pending,type=string,JSONPath=`.status.conditions[?(@.type=="EditPending")].reason`,priority=1
// +kubebuilder:printcolumn:name=Address-Space,type=string,JSONPath=`.spec.addressSpace`,priority=1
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
// +kubebuilder:validation:XValidation:rule=`!has(self.gateway) || !isIP(self.gateway) || !isCIDR(self.cidr) || cidr(self.cidr).containsIP(self.gateway)`,messageExpression=`self.gateway + ' is not in spec.cidr ' + self.cidr + "; correct one of them, or for a router outside the subnet remove spec.gateway, and name it as \"gw\" in the network's routes"`,fieldPath=.gateway
// +kubebuilder:validation:XValidation:rule=`!has(self.allowedUses) || !self.allowedUses.exists(u, u == 'LoadBalancer') || self.allowedUses.all(u, u == 'LoadBalancer')`,message=`LoadBalancer cannot be combined with other uses; give it a pool or a range of its own`,fieldPath=.allowedUses
// +kubebuilder:validation:XValidation:rule=`!has(self.allowedUses) || !self.allowedUses.exists(u, u == 'LoadBalancer') || !has(self.nodeSelector) || self.nodeSelector.size() == 0`,message=`LoadBalancer addresses belong to no node; remove spec.nodeSelector`,fieldPath=.allowedUses
// +kubebuilder:validation:XValidation:rule=`!has(self.allowedUses) || !self.allowedUses.exists(u, u == 'LoadBalancer') || !((has(self.ipipMode) && self.ipipMode in ['Always', 'CrossSubnet']) || (has(self.vxlanMode) && self.vxlanMode in ['Always', 'CrossSubnet']))`,message=`LoadBalancer addresses are not encapsulated; set spec.ipipMode and spec.vxlanMode to Never`,fieldPath=.allowedUses
// +kubebuilder:validation:XValidation:rule=`!has(self.allowedUses) || !self.allowedUses.exists(u, u == 'Tunnel') || !has(self.namespaceSelector) || self.namespaceSelector.size() == 0`,message=`Tunnel addresses belong to no namespace; remove Tunnel or spec.namespaceSelector`,fieldPath=.allowedUses
// +kubebuilder:validation:XValidation:rule=`!(has(self.ipipMode) && self.ipipMode in ['Always', 'CrossSubnet']) || !isCIDR(self.cidr) || cidr(self.cidr).ip().family() == 4`,message=`IPIP carries IPv4 only; set Never, and spec.vxlanMode if the pool needs a tunnel`,fieldPath=.ipipMode
// +kubebuilder:validation:XValidation:rule=`!((has(self.ipipMode) && self.ipipMode in ['Always', 'CrossSubnet']) && (has(self.vxlanMode) && self.vxlanMode in ['Always', 'CrossSubnet']))`,message=`cannot be on together with spec.vxlanMode; set one of them to Never`,fieldPath=.ipipMode
// +kubebuilder:validation:XValidation:rule=`!has(self.ranges) || !isCIDR(self.cidr) || !self.ranges.exists(r, r.addresses.exists(a, isCIDR(a.trim()) ? !cidr(self.cidr).containsIP(cidr(a.trim()).ip()) || cidr(a.trim()).prefixLength() < cidr(self.cidr).prefixLength() : [a.find('^[^-]*').trim(), a.find('[^-]*$').trim()].exists(end, isIP(end) && !cidr(self.cidr).containsIP(ip(end)))))`,message=`an address is not in spec.cidr`,messageExpression=`'%s is not in spec.cidr %s; choose addresses of the pool, or widen spec.cidr'.format([self.ranges.map(r, r.addresses.filter(a, isCIDR(a.trim()) ? !cidr(self.cidr).containsIP(cidr(a.trim()).ip()) || cidr(a.trim()).prefixLength() < cidr(self.cidr).prefixLength() : [a.find('^[^-]*').trim(), a.find('[^-]*$').trim()].exists(end, isIP(end) && !cidr(self.cidr).containsIP(ip(end))))).filter(found, size(found) > 0)[0][0], self.cidr])`,fieldPath=.ranges
// +kubebuilder:validation:XValidation:rule=`!has(self.ranges) || !self.ranges.exists(r, has(r.allowedUses) && 'LoadBalancer' in r.allowedUses) || self.?nodeSelector.orValue("") == ""`,message=`LoadBalancer addresses belong to no node; remove spec.nodeSelector`,fieldPath=.ranges
// +kubebuilder:validation:XValidation:rule=`!has(self.ranges) || !self.ranges.exists(r, has(r.allowedUses) && 'LoadBalancer' in r.allowedUses) || !(self.?ipipMode.orValue("") in ['Always', 'CrossSubnet'] || self.?vxlanMode.orValue("") in ['Always', 'CrossSubnet'])`,message=`LoadBalancer addresses are not encapsulated; set spec.ipipMode and spec.vxlanMode to Never`,fieldPath=.ranges
// +kubebuilder:validation:XValidation:rule=`!has(self.ranges) || !self.ranges.exists(r, has(r.allowedUses) && 'Tunnel' in r.allowedUses) || self.?namespaceSelector.orValue("") == ""`,message=`Tunnel addresses belong to no namespace; remove Tunnel or spec.namespaceSelector`,fieldPath=.ranges
// +kubebuilder:validation:XValidation:rule=`!has(self.ranges) || self.ranges.all(r, r.?podSelector.orValue("") == "" || (has(r.allowedUses) && size(r.allowedUses) > 0 ? 'Workload' in r.allowedUses : !has(self.allowedUses) || size(self.allowedUses) == 0 || 'Workload' in self.allowedUses))`,message=`podSelector: the range is not for pods; remove the selector, or set the range's allowedUses to Workload`,fieldPath=.ranges
// +kubebuilder:validation:XValidation:rule=`!has(self.ranges) || self.ranges.all(r, r.?serviceSelector.orValue("") == "" || (has(r.allowedUses) && size(r.allowedUses) > 0 ? 'LoadBalancer' in r.allowedUses : has(self.allowedUses) && 'LoadBalancer' in self.allowedUses))`,message=`serviceSelector: the range is not for Services; remove the selector, or set the range's allowedUses to LoadBalancer`,fieldPath=.ranges
// +kubebuilder:validation:XValidation:rule=`self.?addressSpace.orValue("") == "" || self.?assignmentMode.orValue("") == 'Manual'`,message=`a pool in an address space serves only the networks of that space; set Manual`,fieldPath=.assignmentMode
// +kubebuilder:validation:XValidation:rule=`self.?addressSpace.orValue("") == "" || ['Tunnel', 'LoadBalancer'].all(u, !(has(self.allowedUses) && u in self.allowedUses) && !(has(self.ranges) && self.ranges.exists(r, has(r.allowedUses) && u in r.allowedUses)))`,message=`a pool in an address space is for pods only; set Workload`,fieldPath=.allowedUses
// +kubebuilder:validation:XValidation:rule=`self.?addressSpace.orValue("") == "" || !((self.?ipipMode.orValue("") in ['Always', 'CrossSubnet'] || self.?vxlanMode.orValue("") in ['Always', 'CrossSubnet']) || self.?natOutgoing.orValue(false))`,message=`nodes do not route an address space; remove spec.vxlanMode, spec.ipipMode and spec.natOutgoing`,fieldPath=.addressSpace
// +kubebuilder:validation:XValidation:rule=`!has(oldSelf.gateway) || !isIP(oldSelf.gateway) || !isCIDR(self.cidr) || !isCIDR(oldSelf.cidr) || cidr(self.cidr) in [cidr(oldSelf.cidr)] || !(cidr(self.cidr).containsIP(cidr(oldSelf.cidr).ip()) || cidr(oldSelf.cidr).containsIP(cidr(self.cidr).ip())) || (has(self.gateway) && isIP(self.gateway) && ip(self.gateway) in [ip(oldSelf.gateway)])`,messageExpression=`'cannot change together with spec.cidr, because running pods keep their gateway; set it to ' + oldSelf.gateway`,fieldPath=.gateway
// +kubebuilder:validation:XValidation:rule=`(has(self.addressSpace) ? self.addressSpace : "") == (has(oldSelf.addressSpace) ? oldSelf.addressSpace : "")`,message=`cannot change; create another pool`,fieldPath=.addressSpace
// +kubebuilder:validation:XValidation:rule=`!self.?rangesOnly.orValue(false) || has(self.ranges)`,message=`the pool has no ranges; list them in spec.ranges, or remove rangesOnly`,fieldPath=.rangesOnly
type IPPoolSpec struct {
	// CIDR is the subnet of the pool. You can widen or narrow it later, but not move it.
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
	CIDR string `json:"cidr"`
	// BlockSize is the prefix length of the blocks that nodes claim: 24 to 32 for IPv4, 120 to 128 for IPv6. A pool
	// that is smaller than the default block is one block. To change the size, retire the pool. The default is 26
	// for IPv4 and 122 for IPv6.
	//
	// +optional
	BlockSize int `json:"blockSize,omitempty"`
	// Gateway is an IP address in the pool, or "first" or "second" for the first or second IP of each block. Allod
	// excludes that IP. A pool for Allod's default pod network needs a gateway.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self in ['', 'first', 'second'] || isIP(self)`,messageExpression=`'"' + self + '" is neither an address nor "first" nor "second"'`
	Gateway string `json:"gateway,omitempty"`
	// NodeSelector is a label selector for the nodes that may use the pool, such as "zone in (a, b)". The default is
	// all nodes.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	NodeSelector Selector `json:"nodeSelector,omitempty"`
	// NamespaceSelector is a label selector for the namespaces that may use the pool. The default is all namespaces.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	NamespaceSelector Selector `json:"namespaceSelector,omitempty"`
	// AllowedUses says who gets the IPs: Workload means pods and VMs, Tunnel means the tunnels of nodes, and
	// LoadBalancer means Services. LoadBalancer cannot be combined with other uses. The default is Workload and
	// Tunnel, or only Workload with a namespaceSelector.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=5
	// +kubebuilder:validation:items:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self.all(u, u in ['Workload', 'Tunnel', 'LoadBalancer'])`,messageExpression=`'unknown use "' + self.filter(u, !(u in ['Workload', 'Tunnel', 'LoadBalancer']))[0] + '"; use Workload, Tunnel or LoadBalancer'`
	// +kubebuilder:validation:XValidation:rule=`self.all(u, self.filter(v, v == u).size() == 1)`,messageExpression=`self.filter(u, self.filter(v, v == u).size() > 1)[0] + ' is listed twice; remove one'`
	AllowedUses []Use `json:"allowedUses,omitempty"`
	// AssignmentMode says which requests use the pool. A Manual pool serves only requests that name the pool or one
	// of its IPs. The default is Automatic.
	//
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self in ['', 'Automatic', 'Manual']`,messageExpression=`'unknown mode "' + self + '"; use Automatic or Manual'`
	AssignmentMode pool.AssignmentMode `json:"assignmentMode,omitempty"`
	// Disabled stops new allocations from the pool. Existing IPs stay allocated.
	//
	// +optional
	Disabled bool `json:"disabled,omitempty"`
	// IPIPMode says when traffic between nodes goes through an IPIP tunnel. Either ipipMode or vxlanMode must be
	// Never. The default is Never.
	//
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self in ['', 'Never', 'Always', 'CrossSubnet']`,messageExpression=`'unknown mode "' + self + '"; use Never, Always or CrossSubnet'`
	IPIPMode pool.TunnelMode `json:"ipipMode,omitempty"`
	// VXLANMode says when traffic between nodes goes through a VXLAN tunnel. CrossSubnet uses the tunnel only
	// between nodes in different subnets. The default is Never.
	//
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self in ['', 'Never', 'Always', 'CrossSubnet']`,messageExpression=`'unknown mode "' + self + '"; use Never, Always or CrossSubnet'`
	VXLANMode pool.TunnelMode `json:"vxlanMode,omitempty"`
	// NATOutgoing gives packets the node's IP as their source if their destination is outside the pod network.
	//
	// +optional
	NATOutgoing bool `json:"natOutgoing,omitempty"`
	// PodNetwork says that the pool is made for the pod network, and not for a LAN. A pool with a tunnel or NAT
	// does not need it.
	//
	// +optional
	PodNetwork bool `json:"podNetwork,omitempty"`
	// Ranges are the parts of the CIDR from which Allod allocates IPs. They must not overlap, and their lists of
	// addresses can have 128 entries in total. The default is the whole CIDR.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:XValidation:rule=`self.map(r, size(r.addresses)).sum() <= 128`,messageExpression=`'has %d entries of addresses; at most 128 are allowed'.format([self.map(r, size(r.addresses)).sum()])`
	// +kubebuilder:validation:XValidation:rule=`!self.exists(r, has(r.name) && r.name != '' && !self.exists_one(other, has(other.name) && other.name == r.name))`,messageExpression=`'%s is used twice; list all its addresses in one range'.format([self.filter(r, has(r.name) && r.name != '' && !self.exists_one(other, has(other.name) && other.name == r.name))[0].name])`
	// +kubebuilder:validation:XValidation:rule=`[self.map(r, r.addresses.join(','))].map(lists, lists.join(',')).map(text, text.split(',', 128).filter(a, a.contains('/') ? isCIDR(a.trim()) : a.split('-', 2).all(end, isIP(end.trim()))).map(a, [a.trim(), a.split('/')[0].split('-', 2)[0].trim()] + a.split('/')[0].split('-', 2).map(end, [string(ip(end.trim()))].map(s, s.replace('::', ':0:0:0:0:0:0:0:0:'.substring(0, 17 - 2 * size(s.findAll('[0-9a-f]+'))))).map(s, s.findAll('[0-9a-f]+').map(n, '0000'.substring(size(n)) + n)).map(numbers, numbers.join())[0]))).all(entries, (entries + []).all(x, x[0].contains('/') ? (entries + []).exists_one(y, cidr(x[0]).containsIP(y[1])) : (entries + []).exists_one(y, x[2] <= y[2] && y[2] <= x[size(x) - 1])))`,message=`addresses overlap or run backwards; an address can be in one range only`,messageExpression=`[self.map(r, r.addresses.join(','))].map(lists, lists.join(',')).map(text, text.split(',', 128).filter(a, a.contains('/') ? isCIDR(a.trim()) : a.split('-', 2).all(end, isIP(end.trim()))).map(a, [a.trim(), a.split('/')[0].split('-', 2)[0].trim()] + a.split('/')[0].split('-', 2).map(end, [string(ip(end.trim()))].map(s, s.replace('::', ':0:0:0:0:0:0:0:0:'.substring(0, 17 - 2 * size(s.findAll('[0-9a-f]+'))))).map(s, s.findAll('[0-9a-f]+').map(n, '0000'.substring(size(n)) + n)).map(numbers, numbers.join())[0]))).map(entries, (entries + []).map(x, [x[0]] + (x[0].contains('/') ? (entries + []).map(y, cidr(x[0]).containsIP(y[1]), y[0]) : (entries + []).map(y, x[2] <= y[2] && y[2] <= x[size(x) - 1], y[0]))).filter(found, size(found) != 2)).map(faults, (faults.filter(found, size(found) == 1) + faults)[0]).map(found, size(found) == 1 ? '%s runs backwards; write the lower address first'.format([found[0]]) : '%s overlaps %s; an address can be in one range only'.format([found[0], found[1] == found[0] ? found[2] : found[1]]))[0]`
	Ranges []IPRange `json:"ranges,omitempty"`
	// AddressSpace names the isolated network that the pool belongs to. Pools in different address spaces may
	// overlap. You cannot change this field.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule=`self.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$')`,messageExpression=`'"' + self + '" is no name; use at most 63 lower-case letters, digits and inner hyphens'`
	// +kubebuilder:validation:XValidation:rule=`self != 'default'`,message=`the default address space has no name; leave the field out, or choose another name than "default"`
	AddressSpace string `json:"addressSpace,omitempty"`
	// NodeSubnets gives each node exactly one block of this pool, which the node keeps while it exists. No node
	// borrows an IP from another node's block.
	//
	// +optional
	NodeSubnets bool `json:"nodeSubnets,omitempty"`
	// RangesOnly has no effect, because a pool with ranges always refuses new static IPs outside them. Only a pool
	// with ranges may have it.
	//
	// +optional
	RangesOnly bool `json:"rangesOnly,omitempty"`
}

// Use is one use of the addresses of a pool, see [pool.Use].
//
// +kubebuilder:validation:MaxLength=32
type Use string

// Selector is a label selector in the text form of Kubernetes.
//
// +kubebuilder:validation:XValidation:rule=`(self + ',').matches(r'^(([ \t\r\n]*(![ \t\r\n]*([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?|([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?([ \t\r\n]*(=|==|!=)[ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?|[ \t\r\n]*[<>][ \t\r\n]*[0-9]{1,18}|[ \t\r\n]+(in|notin)[ \t\r\n]*[(][ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?[ \t\r\n]*(,[ \t\r\n]*([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?[ \t\r\n]*)*[)])?)[ \t\r\n]*,)+|[ \t\r\n]*,)$')`,messageExpression=`'not a label selector; ' + (self.contains('all()') ? 'leave it empty to select all' : self.contains('has(') ? 'write the key alone for "has the label", !key for "has not"' : self.contains('&&') ? 'separate requirements with commas' : self.contains('||') ? 'use "key in (a, b)"' : self.contains("'") || self.contains('"') ? 'write values without quotes' : 'use the Kubernetes syntax: key=value, key in (a, b), key, !key')`
// +kubebuilder:validation:XValidation:rule=`!self.matches(r'[a-z0-9.-]{254}/')`,message=`not a label selector; the part of a key before / has at most 253 characters`
type Selector string

// IPPoolStatus has the result of activation and the use of the pool. The numbers are decimal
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
	// State sums up the conditions for kubectl get: OK, Full, EditPending, OverlapsCluster, or the
	// reason why the pool is not allocatable. Programs should read the conditions.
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
	// ActiveCIDR is the CIDR from which the pool gives out addresses. It differs from spec.cidr
	// while a change waits; the condition EditPending then says why.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=49
	ActiveCIDR string `json:"activeCIDR,omitempty"`
	// ActiveSpec is the last active spec, as JSON. It stays in effect while a change of spec.cidr
	// or spec.ranges waits.
	//
	// +optional
	ActiveSpec string `json:"activeSpec,omitempty"`
	// ActiveGeneration is the generation for which the condition Allocatable was last decided
	// by a version that knows ranges and address spaces.
	//
	// +optional
	ActiveGeneration int64 `json:"activeGeneration,omitempty"`
	// FormerCIDRs are the CIDRs that the pool had before it was widened or narrowed.
	//
	// +optional
	// +listType=atomic
	FormerCIDRs []string `json:"formerCIDRs,omitempty"`
	// FormerCIDRsWithoutPods are those of formerCIDRs with which the pool did not serve pods.
	//
	// +optional
	// +listType=atomic
	FormerCIDRsWithoutPods []string `json:"formerCIDRsWithoutPods,omitempty"`
	// RequiredFeatures are the features that a version of Allod must have to use the pool.
	//
	// +optional
	// +listType=atomic
	RequiredFeatures []string `json:"requiredFeatures,omitempty"`
}

// The types of a pool's conditions. Activation decides Allocatable and EditPending; the
// collector reports the others.
const (
	ConditionAllocatable     = "Allocatable"
	ConditionEditPending     = "EditPending"     // a change of the CIDR or the ranges is not in effect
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

// IPReservationSpec has the reserved CIDRs, which may overlap, and the hosts.
//
// +kubebuilder:validation:XValidation:rule=`(has(self.reservedCIDRs) && size(self.reservedCIDRs) > 0) || (has(self.hosts) && size(self.hosts) > 0)`,message="spec.reservedCIDRs: empty; name at least one CIDR, or a MAC reservation in spec.hosts"
// +kubebuilder:validation:XValidation:rule=`!has(self.namespaceSelector) || size(self.namespaceSelector) == 0 || (has(self.hosts) && size(self.hosts) > 0)`,message=`limits only spec.hosts, which is empty; remove it, and use a range to keep IPs for some namespaces`,fieldPath=.namespaceSelector
// +kubebuilder:validation:XValidation:rule=`(has(self.addressSpace) ? self.addressSpace : "") == (has(oldSelf.addressSpace) ? oldSelf.addressSpace : "")`,message=`cannot change; create another reservation`,fieldPath=.addressSpace
type IPReservationSpec struct {
	// ReservedCIDRs are IPv4 and IPv6 CIDRs that Allod does not allocate automatically.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=4096
	// +kubebuilder:validation:items:MaxLength=49
	// +kubebuilder:validation:items:XValidation:rule=`isCIDR(self)`,messageExpression=`self.contains('ffff:') ? self + ' is an IPv4-mapped IPv6 CIDR, or no CIDR; write it as IPv4, like 10.0.0.0/16' : '"' + self + '" is no CIDR such as 10.0.0.0/16 or 10.0.0.7/32; only "kubectl allod apply" also reads addresses and ranges'`
	// +kubebuilder:validation:items:XValidation:rule=`!isCIDR(self) || cidr(self).masked() in [cidr(self)]`,messageExpression=`self + ' has host bits set; write them as 0'`
	ReservedCIDRs []string `json:"reservedCIDRs,omitempty"`
	// AddressSpace names the address space of the pools that the reservation applies to. You cannot change this
	// field.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule=`self.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$')`,messageExpression=`'"' + self + '" is no name; use at most 63 lower-case letters, digits and inner hyphens'`
	// +kubebuilder:validation:XValidation:rule=`self != 'default'`,message=`the default address space has no name; leave the field out, or choose another name than "default"`
	AddressSpace string `json:"addressSpace,omitempty"`
	// Hosts reserve IPs for the interfaces of VMs and pods by their MAC addresses. They need Kubernetes.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=4096
	Hosts []MACReservation `json:"hosts,omitempty"`
	// NamespaceSelector is a label selector for the namespaces that may use the hosts. In any other namespace, a VM or
	// pod with one of their MAC addresses does not start. It does not limit reservedCIDRs. The default is all namespaces.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	NamespaceSelector Selector `json:"namespaceSelector,omitempty"`
}

// MACReservation reserves IP addresses for the interface with one MAC address. No other interface or Service gets them.
type MACReservation struct {
	// Name is a note for people, of at most 253 characters.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name,omitempty"`
	// MAC is the macAddress of a VM's interface, or the mac in a pod's Multus annotation. Write it in upper or lower
	// case, with colons, hyphens, Cisco's dots or no separator. In YAML, put it in quotes.
	//
	// +kubebuilder:validation:MaxLength=17
	// +kubebuilder:validation:XValidation:rule=`self.matches('(?i)^([0-9a-f]{2}(:[0-9a-f]{2}){5}|[0-9a-f]{2}(-[0-9a-f]{2}){5}|[0-9a-f]{4}([.][0-9a-f]{4}){2}|[0-9a-f]{12})$')`,messageExpression=`'"' + self + '" is no MAC address; write it like 00:50:56:aa:bb:01'`
	MAC string `json:"mac"`
	// Addresses are IPs without a prefix length. The interface gets those that lie in the pools of its network.
	//
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=4
	// +kubebuilder:validation:items:MaxLength=45
	// +kubebuilder:validation:items:XValidation:rule=`isIP(self)`,messageExpression=`'"' + self + '" is no IP address; write it like 192.168.10.21, without a prefix length'`
	Addresses []string `json:"addresses"`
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
	// StrictAffinity keeps nodes from borrowing IPs from the blocks of other nodes.
	//
	// +optional
	StrictAffinity bool `json:"strictAffinity,omitempty"`
	// AutoAllocateBlocks lets nodes claim blocks by themselves. With false, your own program must claim them through
	// the Go library, and strictAffinity must be true. The default is true.
	//
	// +optional
	AutoAllocateBlocks *bool `json:"autoAllocateBlocks,omitempty"`
	// MaxBlocksPerHost is the number of blocks that a node may claim, counted over the pools that a pod may use. At
	// the limit, the node borrows IPs from other nodes' blocks. 0 selects the default. The default is 20.
	//
	// +optional
	// +kubebuilder:validation:XValidation:rule=`self >= 0`,message=`is negative; 0 means 20`
	MaxBlocksPerHost int `json:"maxBlocksPerHost,omitempty"`
	// KubeVirtVMAddressPersistence says whether VMs keep their IPs through restarts and live migrations. The default
	// is Enabled.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self in ['', 'Enabled', 'Disabled']`,messageExpression=`'"' + self + '" is neither Enabled nor Disabled'`
	KubeVirtVMAddressPersistence Persistence `json:"kubeVirtVMAddressPersistence,omitempty"`
	// IPCooldownSeconds is how long a released IP waits before another owner can get it, from 0 to 1200. The default
	// is 0.
	//
	// +optional
	// +kubebuilder:validation:XValidation:rule=`self >= 0 && self <= 1200`,message=`is outside 0 to 1200 seconds`
	IPCooldownSeconds int `json:"ipCooldownSeconds,omitempty"`
	// LeakGracePeriod is how long an owner must be gone before garbage collection releases its IP. For VMs, it is at
	// least 5m. With 0s, the leaked IP of an ordinary pod is released only if its node is deleted or out of service,
	// and VMs, sticky IPs and DRA devices get 5m. The default is 15m.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self.matches('^([-+]?0|[-+]?(([0-9]+([.][0-9]*)?|[.][0-9]+)(ns|us|µs|μs|ms|s|m|h))+)?$') && (self == '' || duration(self) >= duration('0s'))`,message=`is no duration such as 15m, or longer than 2562047h`,messageExpression=`self.matches('^-[0-9.]') ? self + ' is negative; 0s turns the collection of leaked addresses off' : '"' + self + '" is no duration such as 15m'`
	LeakGracePeriod string `json:"leakGracePeriod,omitempty"`
	// NodeNetwork says whether the agents set up the tunnels and the NAT that pools ask for. Disabled removes them.
	// If the field is unset, existing tunnels keep working, but no new ones are created.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self in ['', 'Enabled', 'Disabled']`,messageExpression=`'"' + self + '" is neither Enabled nor Disabled'`
	NodeNetwork string `json:"nodeNetwork,omitempty"`
	// VXLANVNI is the network identifier in VXLAN packets. 0 selects the default. The default is 4097.
	//
	// +optional
	// +kubebuilder:validation:XValidation:rule=`self >= 0 && self <= 16777215`,message=`is outside 1 to 16777215; 0 means 4097`
	VXLANVNI int `json:"vxlanVNI,omitempty"`
	// VXLANPort is the UDP port of VXLAN packets. 0 selects the default. The default is 4789.
	//
	// +optional
	// +kubebuilder:validation:XValidation:rule=`self >= 0 && self <= 65535`,message=`is outside 1 to 65535; 0 means 4789`
	VXLANPort int `json:"vxlanPort,omitempty"`
	// WireGuard encrypts the traffic of pools that have a tunnel. With Preferred, traffic to a node without
	// WireGuard is unencrypted. With Required, such a node is cut off. To lose no packets, set Preferred before
	// Required. The default is Disabled.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self in ['', 'Disabled', 'Preferred', 'Required']`,messageExpression=`'"' + self + '" is not Disabled, Preferred or Required'`
	WireGuard string `json:"wireguard,omitempty"`
	// WireGuardPort is the UDP port of WireGuard packets. While WireGuard is on, it must differ from vxlanPort. 0
	// selects the default. The default is 51820.
	//
	// +optional
	// +kubebuilder:validation:XValidation:rule=`self >= 0 && self <= 65535`,message=`is outside 1 to 65535; 0 means 51820`
	WireGuardPort int `json:"wireguardPort,omitempty"`
	// NATExcept lists destination CIDRs that natOutgoing does not apply to. These destinations see the pod's own IP,
	// so they need a route back to the pods.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=256
	// +kubebuilder:validation:items:MaxLength=49
	// +kubebuilder:validation:items:XValidation:rule=`isCIDR(self)`,messageExpression=`self.contains('ffff:') ? self + ' is an IPv4-mapped IPv6 CIDR, or no CIDR; write it as IPv4, like 10.0.0.0/16' : '"' + self + '" is no CIDR such as 10.0.0.0/16'`
	// +kubebuilder:validation:items:XValidation:rule=`!isCIDR(self) || cidr(self).masked() in [cidr(self)]`,messageExpression=`self + ' has host bits set; write them as 0'`
	NATExcept []string `json:"natExcept,omitempty"`
	// NetworkPolicyEnforcer names another program that enforces NetworkPolicies, such as kube-router. Any text keeps
	// Allod's own enforcer idle by default, and ends the warnings about unenforced policies. Allod does not check that the program runs.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	NetworkPolicyEnforcer string `json:"networkPolicyEnforcer,omitempty"`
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
