// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// +kubebuilder:object:generate=true
// +groupName=ipam.allod.io

// GroupVersion is the API group and version of every kind here.
var GroupVersion = schema.GroupVersion{Group: Group, Version: "v1alpha1"}

// AddToScheme registers every kind and its list in s.
func AddToScheme(s *runtime.Scheme) error {
	s.AddKnownTypes(GroupVersion,
		&IPPool{}, &IPPoolList{},
		&IPReservation{}, &IPReservationList{},
		&IPAMConfiguration{}, &IPAMConfigurationList{},
		&IPAMBlock{}, &IPAMBlockList{},
		&BlockAffinity{}, &BlockAffinityList{},
		&IPAMHandle{}, &IPAMHandleList{},
		&AddressSpaceBlock{}, &AddressSpaceBlockList{},
		&AddressSpaceAffinity{}, &AddressSpaceAffinityList{},
		&AddressSpaceHandle{}, &AddressSpaceHandleList{},
		&TunnelEndpoint{}, &TunnelEndpointList{},
		&NodeReport{}, &NodeReportList{},
	)
	metav1.AddToGroupVersion(s, GroupVersion)
	return nil
}

var resources = map[string]string{
	KindPool:           "ippools",
	KindReservation:    "ipreservations",
	KindConfiguration:  "ipamconfigurations",
	KindBlock:          "ipamblocks",
	KindAffinity:       "blockaffinities",
	KindHandle:         "ipamhandles",
	KindSpaceBlock:     "addressspaceblocks",
	KindSpaceAffinity:  "addressspaceaffinities",
	KindSpaceHandle:    "addressspacehandles",
	KindTunnelEndpoint: "tunnelendpoints",
	KindNodeReport:     "nodereports",
}

// Resource returns the resource of a kind on an API server, the zero value if the kind is not
// ours.
func Resource(kind string) schema.GroupVersionResource {
	if name, ok := resources[kind]; ok {
		return GroupVersion.WithResource(name)
	}
	return schema.GroupVersionResource{}
}
