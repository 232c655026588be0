// SPDX-License-Identifier: Apache-2.0

package block

import "github.com/allod/allod/internal/plaintext"

// HandleID names the owner of a set of addresses. Package ipam forms the handles of pods and tunnels; for
// any other owner the calling program chooses one. Handles are compared, never parsed.
type HandleID string

// Attachment is the identity of one interface of one sandbox (CNI spec: network name,
// CNI_CONTAINERID, CNI_IFNAME). Nothing else in a DEL can be trusted (INV-8).
type Attachment struct {
	Network     string
	ContainerID string
	IfName      string
}

// Owner identifies the holder of an address. The zero Owner means nobody (for an active or
// alternate owner) and is distinct from an owner that could not be read.
type Owner struct {
	Network     string
	Namespace   string
	Pod         string
	PodUID      string
	ContainerID string
	IfName      string
	Node        string
	VM          string // KubeVirt VirtualMachine name
	VMIUID      string // UID of the VirtualMachineInstance
	NodeUID     string // tunnels: UID of the Node object
	VMUID       string // UID of the VirtualMachine, or of an instance that has none
	// MigrationUID is set while the pod is the target of a live migration and waits for the guest.
	MigrationUID string
	Service      string // name of a Service of type LoadBalancer that has the address alone
	ServiceUID   string
	SharingKey   string // instead of Service: the Services of Namespace with this key share the address
	Keeper       Keeper // keeps a sticky address between two pods; for a VM its IPAMClaim
	Retention    Retention
	Named        string // the families whose pools or addresses the request of a sticky pod named: "IPv4,IPv6"
	Replaces     string // sticky addresses that did not suit this pod, separated by commas; for people
	MAC          string // of the other machine that has a [Foreign] address, or that has failed the last ADD of a retained one
	SeenFrom     string // the node whose probe the other machine answered; unlike Node, it gets no route
	Claim        string // name of the ResourceClaim of a [DRA] address, in Namespace
}

// ServiceName names the Service or the sharing group for people. "" for other owners.
func (o Owner) ServiceName() string {
	if o.SharingKey == "" && o.ServiceUID == "" {
		return ""
	}
	return o.serviceRef().String()
}

func (o Owner) serviceRef() OwnerRef {
	if o.SharingKey != "" {
		return OwnerRef{Kind: KindSharingGroup, Namespace: o.Namespace, Name: o.SharingKey}
	}
	return OwnerRef{KindService, o.Namespace, o.Service, o.ServiceUID}
}

// HasPod reports whether o names a pod or a sandbox. The active owner of a stopped VM does not.
func (o Owner) HasPod() bool { return o.Pod != "" || o.PodUID != "" || o.ContainerID != "" }

// WithoutPod returns the part of o that outlives its pod: the VM, the network and the interface.
func (o Owner) WithoutPod() Owner {
	o.Pod, o.PodUID, o.ContainerID, o.Node, o.MigrationUID = "", "", "", "", ""
	return o
}

// PodName returns the pod as people write it: NAMESPACE/NAME. Containers of podman have no
// namespace, and are their name alone. "" without a pod.
func (o Owner) PodName() string {
	if o.Namespace == "" || o.Pod == "" {
		return plaintext.Line(o.Pod)
	}
	return plaintext.Line(o.Namespace + "/" + o.Pod)
}

// Attachment returns the sandbox interface that o stands for.
func (o Owner) Attachment() Attachment {
	return Attachment{Network: o.Network, ContainerID: o.ContainerID, IfName: o.IfName}
}

// IsSamePodInterface reports whether o and p are the same interface of the same pod on the
// same node, whatever sandbox it runs in now. Without a pod UID the answer is
// no: a name alone is not an identity (INV-8).
func (o Owner) IsSamePodInterface(p Owner) bool {
	return o.PodUID != "" && o.PodUID == p.PodUID &&
		o.Network == p.Network && o.IfName == p.IfName && o.Node == p.Node
}
