// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import "github.com/allod/allod/ipam/pool"

// The rules for ranges must fit the cost limits of CEL on Kubernetes 1.31, which has no variables, no order of
// addresses, and no function that flattens a list. They write "[value].all(name, ...)" to name a value.
//
// The rule against overlaps, at IPPoolSpec.Ranges, has three steps:
//
//  1. It joins and splits all addresses into one list. The API server would estimate a loop in a loop at
//     128 times 128 entries. Malformed entries are left out, because another rule refuses them.
//  2. It turns each entry into [text, first address, key of the first address, key of the last address]. A key
//     has four digits for each number of the address, with "::" written out, so keys sort as addresses do. A
//     CIDR and a single address have only one key.
//  3. Each entry must contain the first address of exactly one entry, which is itself. An entry that runs
//     backwards contains none. Of two entries that overlap, one contains both first addresses.
//
// Its message repeats the steps to name the entries. The rule loops over "entries + []", because the API server
// estimates an endless cost for the texts in a list that was named directly. For computed values the estimate is
// only a guess, so TestLargestRanges checks the real cost.

// IPRange is a part of a pool with its own rules for who gets its addresses.
//
// +kubebuilder:validation:XValidation:rule=`self.?assignmentMode.orValue("") != 'Manual' || self.?name.orValue("") != ""`,message=`no request can name a range without a name; give it one`,fieldPath=.assignmentMode
type IPRange struct {
	// Name lets pods, networks and Services ask for the range as "pool/name".
	//
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:XValidation:rule=`self.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$')`,messageExpression=`'"' + self + '" is no name; use at most 63 lower-case letters, digits and inner hyphens'`
	Name string `json:"name,omitempty"`
	// Addresses are CIDRs, single IPs, and ranges such as 192.0.2.21-192.0.2.139, which include both ends. They must
	// lie inside the CIDR of the pool.
	//
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:items:MaxLength=96
	// +kubebuilder:validation:items:XValidation:rule=`self.contains('/') ? isCIDR(self.trim()) : self.split('-', 2).all(end, isIP(end.trim()))`,messageExpression=`'"' + self + '" is no CIDR, address or range; write it like 192.0.2.0/28, 192.0.2.7 or 192.0.2.21-192.0.2.139'`
	// +kubebuilder:validation:items:XValidation:rule=`!isCIDR(self.trim()) || cidr(self.trim()).masked() in [cidr(self.trim())]`,messageExpression=`self + ' has host bits set; write them as 0'`
	Addresses []string `json:"addresses"`
	// NamespaceSelector is a label selector for the namespaces that may use the range. The pool's selectors apply
	// too.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=512
	NamespaceSelector Selector `json:"namespaceSelector,omitempty"`
	// PodSelector is a label selector for the pods that may use the range.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=512
	PodSelector Selector `json:"podSelector,omitempty"`
	// ServiceSelector is a label selector for the Services that may use the range.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=512
	ServiceSelector Selector `json:"serviceSelector,omitempty"`
	// AllowedUses replaces the pool's allowedUses for this range.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=5
	// +kubebuilder:validation:XValidation:rule=`self.all(u, u in ['Workload', 'Tunnel', 'LoadBalancer'])`,messageExpression=`'unknown use "' + self.filter(u, !(u in ['Workload', 'Tunnel', 'LoadBalancer']))[0] + '"; use Workload, Tunnel or LoadBalancer'`
	// +kubebuilder:validation:XValidation:rule=`self.all(u, self.filter(v, v == u).size() == 1)`,messageExpression=`self.filter(u, self.filter(v, v == u).size() > 1)[0] + ' is listed twice; remove one'`
	// +kubebuilder:validation:XValidation:rule=`!('LoadBalancer' in self) || self.all(u, u == 'LoadBalancer')`,message=`LoadBalancer cannot be combined with other uses; give it a pool or a range of its own`
	AllowedUses []Use `json:"allowedUses,omitempty"`
	// AssignmentMode says which requests use the range. A Manual range serves only requests that name the range or one
	// of its IPs. The default is Manual if the range has a name, and otherwise Automatic.
	//
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	// +kubebuilder:validation:XValidation:rule=`self in ['', 'Automatic', 'Manual']`,messageExpression=`'unknown mode "' + self + '"; use Automatic or Manual'`
	AssignmentMode pool.AssignmentMode `json:"assignmentMode,omitempty"`
}
