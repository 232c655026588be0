// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import "github.com/allod/allod/ipam/pool"

// IPRange is a part of a pool with its own rules for who gets its addresses.
type IPRange struct {
	// Name lets pods, networks and Services ask for the range as "pool/name".
	//
	// +optional
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name,omitempty"`
	// Addresses are CIDRs, single addresses, and ranges such as 192.0.2.21-192.0.2.139, which
	// include both ends.
	//
	// +listType=atomic
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=128
	// +kubebuilder:validation:items:MaxLength=96
	Addresses []string `json:"addresses"`
	// NamespaceSelector selects the namespaces that may use the range, as a label selector.
	//
	// +optional
	NamespaceSelector string `json:"namespaceSelector,omitempty"`
	// PodSelector selects the pods that may use the range, as a label selector.
	//
	// +optional
	PodSelector string `json:"podSelector,omitempty"`
	// ServiceSelector selects the Services that may use the range, as a label selector.
	//
	// +optional
	ServiceSelector string `json:"serviceSelector,omitempty"`
	// AllowedUses replaces the pool's allowedUses for this range.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=5
	AllowedUses []Use `json:"allowedUses,omitempty"`
	// AssignmentMode is Manual if only requests that name the range may use it, else Automatic.
	// The default is Manual for a range with a name.
	//
	// +optional
	// +kubebuilder:validation:Type=string
	// +kubebuilder:validation:MaxLength=64
	AssignmentMode pool.AssignmentMode `json:"assignmentMode,omitempty"`
}
