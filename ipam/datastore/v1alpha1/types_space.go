// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// The records of an address space have kinds of their own. So a list of the ordinary blocks or
// affinities has only those of the default space.
//
// The rules of a CRD cannot read labels, so manifests/rbac/fence.yaml ties the name to LabelAddressSpace.

// AddressSpaceBlock is an IPAMBlock in an address space other than the default one. Its name begins with
// the name of the space. Written by the library.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,categories=allod
// +kubebuilder:metadata:annotations={"argocd.argoproj.io/sync-options=Prune=false,Delete=false","argocd.argoproj.io/compare-options=IgnoreExtraneous","helm.sh/resource-policy=keep","kustomize.toolkit.fluxcd.io/prune=disabled"}
// +kubebuilder:validation:XValidation:rule=`self.metadata.name.matches('^[a-z0-9-]{1,63}[.]') && self.metadata.name.substring(self.metadata.name.indexOf('.') + 1) == (self.spec.cidr.startsWith(':') ? '0' : "") + self.spec.cidr.replace('.', '-').replace(':', '-').replace('/', '-')`,message=`metadata.name: a block is named after its address space and its CIDR, as in blue.10-0-0-0-26`
// +kubebuilder:printcolumn:name=AddressSpace,type=string,JSONPath=`.metadata.labels.ipam\.allod\.io/address-space`
// +kubebuilder:printcolumn:name=CIDR,type=string,JSONPath=`.spec.cidr`
// +kubebuilder:printcolumn:name=Affinity,type=string,JSONPath=`.spec.affinity`
// +kubebuilder:printcolumn:name=Pool,type=string,JSONPath=`.metadata.labels.ipam\.allod\.io/pool`
// +kubebuilder:printcolumn:name=Age,type=date,JSONPath=`.metadata.creationTimestamp`
type AddressSpaceBlock struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              IPAMBlockSpec `json:"spec"`
}

// AddressSpaceBlockList is a list of AddressSpaceBlock objects, as an API server returns it.
//
// +kubebuilder:object:root=true
type AddressSpaceBlockList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []AddressSpaceBlock `json:"items"`
}

// AddressSpaceAffinity is a BlockAffinity in an address space other than the default one. Its name begins with
// the name of the space. Written by the library.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,categories=allod
// +kubebuilder:metadata:annotations={"argocd.argoproj.io/sync-options=Prune=false,Delete=false","argocd.argoproj.io/compare-options=IgnoreExtraneous","helm.sh/resource-policy=keep","kustomize.toolkit.fluxcd.io/prune=disabled"}
// +kubebuilder:validation:XValidation:rule=`self.metadata.name.matches('^[a-z0-9-]{1,63}[.]') && (self.metadata.name.substring(self.metadata.name.indexOf('.') + 1) == self.spec.name + '.' + (self.spec.cidr.startsWith(':') ? '0' : "") + self.spec.cidr.replace('.', '-').replace(':', '-').replace('/', '-') || self.metadata.name.substring(self.metadata.name.indexOf('.') + 1).matches('^([a-z0-9][a-z0-9-]{0,199}-)?[a-z2-7]{52}$'))`,message=`metadata.name: an affinity is named after its address space, its owner and its CIDR, as in blue.node-a.10-0-0-0-26`
// +kubebuilder:printcolumn:name=AddressSpace,type=string,JSONPath=`.metadata.labels.ipam\.allod\.io/address-space`
// +kubebuilder:printcolumn:name=State,type=string,JSONPath=`.spec.state`
// +kubebuilder:printcolumn:name=Owner,type=string,JSONPath=`.spec.name`
// +kubebuilder:printcolumn:name=CIDR,type=string,JSONPath=`.spec.cidr`
// +kubebuilder:printcolumn:name=Pool,type=string,JSONPath=`.spec.pool`
// +kubebuilder:printcolumn:name=Age,type=date,JSONPath=`.metadata.creationTimestamp`
type AddressSpaceAffinity struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              BlockAffinitySpec `json:"spec"`
}

// AddressSpaceAffinityList is a list of AddressSpaceAffinity objects, as an API server returns it.
//
// +kubebuilder:object:root=true
type AddressSpaceAffinityList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []AddressSpaceAffinity `json:"items"`
}

// AddressSpaceHandle is an IPAMHandle in an address space other than the default one. Its name begins with
// the name of the space. Written by the library.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,categories=allod
// +kubebuilder:metadata:annotations={"argocd.argoproj.io/sync-options=Prune=false,Delete=false","argocd.argoproj.io/compare-options=IgnoreExtraneous","helm.sh/resource-policy=keep","kustomize.toolkit.fluxcd.io/prune=disabled"}
// +kubebuilder:validation:XValidation:rule=`self.metadata.name.matches('^[a-z0-9-]{1,63}[.]') && (self.metadata.name.substring(self.metadata.name.indexOf('.') + 1) == self.spec.handle || self.metadata.name.substring(self.metadata.name.indexOf('.') + 1).matches('^([a-z0-9][a-z0-9-]{0,199}-)?[a-z2-7]{52}$'))`,message=`metadata.name: a handle is named after its address space and its ID, with a dot between them`
// +kubebuilder:printcolumn:name=AddressSpace,type=string,JSONPath=`.metadata.labels.ipam\.allod\.io/address-space`
// +kubebuilder:printcolumn:name=Handle,type=string,JSONPath=`.spec.handle`
// +kubebuilder:printcolumn:name=Addresses,type=string,JSONPath=`.spec.addresses`
// +kubebuilder:printcolumn:name=Age,type=date,JSONPath=`.metadata.creationTimestamp`
type AddressSpaceHandle struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`
	Spec              IPAMHandleSpec `json:"spec"`
}

// AddressSpaceHandleList is a list of AddressSpaceHandle objects, as an API server returns it.
//
// +kubebuilder:object:root=true
type AddressSpaceHandleList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []AddressSpaceHandle `json:"items"`
}
