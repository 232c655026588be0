// SPDX-License-Identifier: Apache-2.0

package kube

import (
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/agent/kube/ipamclaim"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// Meta is the part of an object's metadata that Allod uses: its identity and its requests for
// addresses. The maps are shared and must not be changed.
type Meta struct {
	UID         string
	Labels      map[string]string // never nil
	Annotations map[string]string // with the prefix ipam.allod.io/, those of Multus that name a claim, and the kubelet's two on a mirror pod
	Node        string            // of a pod: the node that it runs on; "" before it is scheduled
	Launcher    *vmipam.Launcher  // of a pod that runs a VM, else nil
	Networks    []multus.Network  // of a pod: the secondary networks that it asks Multus for
	Controller  block.Keeper      // "" if it has none
	Created     time.Time
	// GeneratedName: the object has a generateName. A StatefulSet sets the field too, and names the pod itself.
	GeneratedName bool
	// FirstNetwork has the network that a pod asks Multus for in place of the pod network, if it does.
	FirstNetwork []multus.Network
	// NearMisses are the keys of annotations that look like requests to Allod and have no effect.
	NearMisses []string
}

// ConfigHash returns the UID that the kubelet made up for a static pod, from the annotation of its
// mirror pod. The container runtime knows the static pod by this UID (case S6). For other objects
// ConfigHash returns "".
func (m Meta) ConfigHash() string { return kubeobjects.StaticPodUID(m.Annotations) }

// Is reports whether uid, as a container runtime gives it, means this object.
func (m Meta) Is(uid string) bool { return uid != "" && (uid == m.UID || uid == m.ConfigHash()) }

// LauncherOf returns what the metadata of a pod says about its VM, or nil if the pod runs none.
func LauncherOf(o metav1.Object) *vmipam.Launcher {
	c := metav1.GetControllerOfNoCopy(o)
	if c == nil {
		return nil
	}
	controller := vmipam.Reference{APIVersion: c.APIVersion, Kind: c.Kind, Name: c.Name, UID: string(c.UID), Controller: true}
	return vmipam.LauncherOf(controller, o.GetLabels(), o.GetAnnotations())
}

// metaOf copies the metadata that Allod uses. The result does not keep the rest of o in memory.
func metaOf(o metav1.Object) Meta {
	m := Meta{UID: string(o.GetUID()), Labels: o.GetLabels(), Created: o.GetCreationTimestamp().Time, GeneratedName: o.GetGenerateName() != ""}
	if m.Labels == nil {
		m.Labels = map[string]string{}
	}
	if c := metav1.GetControllerOfNoCopy(o); c != nil {
		m.Controller = block.NewKeeper(schema.FromAPIVersionAndKind(c.APIVersion, c.Kind).GroupKind().String(), c.Name)
	}
	m.Launcher = LauncherOf(o)
	m.Networks = multus.ParseNetworks(o.GetAnnotations()[multus.NetworksKey], o.GetNamespace())
	m.FirstNetwork = multus.ParseNetworks(o.GetAnnotations()[multus.DefaultNetworkKey], metav1.NamespaceSystem) // Multus's own by default
	m.NearMisses = annotation.NearMisses(o.GetAnnotations())
	for key, value := range o.GetAnnotations() {
		if !isKeptAnnotation(key) && !ipamclaim.Mentioned(key, value) {
			continue
		}
		if m.Annotations == nil {
			m.Annotations = map[string]string{}
		}
		m.Annotations[key] = value
	}
	return m
}

// isKeptAnnotation reports whether Meta keeps an annotation.
func isKeptAnnotation(key string) bool {
	return annotation.Ours(key) || key == kubeobjects.MirrorKey || key == kubeobjects.HashKey
}

// PodState is the part of a pod that Cache keeps.
type PodState struct {
	Namespace, Name string
	Meta
	IPs []netip.Addr // from its status
	// Secondary are its further addresses, from Multus. The pod's author can forge them. Their interface may be "",
	// and is never the first one.
	Secondary []ReportedAddress
	// ResourceClaims are the names of its claims for devices, in its namespace.
	ResourceClaims []string
	HostNetwork    bool // the pod uses the node's addresses and has none of its own
	Terminal       bool // phase Succeeded or Failed: no container starts again
	Deleting       bool // being deleted; its containers may still run
	// HasHostPorts4 and HasHostPorts6 say in which families the node forwards ports to the pod.
	HasHostPorts4, HasHostPorts6 bool
	// LacksSandbox says that the kubelet reports no sandbox. The addresses are then those of an earlier one.
	LacksSandbox bool
	// HasSandbox says that the kubelet reports one. An old kubelet reports neither.
	HasSandbox bool
	// LacksNetwork says that the pod asks Multus for a network, and may have started without Multus.
	LacksNetwork bool
}

// ReportedAddress is an address in the annotation network-status of a pod.
type ReportedAddress struct {
	Addr netip.Addr
	// Interface is "" if the annotation has no valid name for it.
	Interface string
	// Definition is the name of the NetworkAttachmentDefinition, without its namespace. Most
	// networks have the same name in their CNI configuration. It is "" if the name is not valid.
	Definition string
}

// PodStateOf copies the fields of a pod that Allod uses.
func PodStateOf(p *corev1.Pod) PodState {
	s := PodState{
		Namespace: p.Namespace, Name: p.Name, Meta: metaOf(p),
		HostNetwork: p.Spec.HostNetwork,
		Terminal:    kubeobjects.HasEnded(p),
		Deleting:    p.DeletionTimestamp != nil,
	}
	s.Node = p.Spec.NodeName
	s.LacksSandbox, s.HasSandbox = kubeobjects.LacksSandbox(p), kubeobjects.HasSandbox(p)
	s.LacksNetwork = kubeobjects.LacksNetwork(p)
	s.ResourceClaims = listResourceClaims(p)
	for _, c := range p.Spec.Containers {
		for _, port := range c.Ports {
			if hostIP, _ := netip.ParseAddr(port.HostIP); port.HostPort != 0 { // Without a hostIP it is for both.
				s.HasHostPorts4, s.HasHostPorts6 = s.HasHostPorts4 || !hostIP.Is6(), s.HasHostPorts6 || !hostIP.Is4()
			}
		}
	}
	report := kubeobjects.ReadPodReport(p)
	s.IPs = report.IPs
	for _, a := range report.Annotated {
		// Multus reports a new sandbox before the kubelet does, so the address counts. But a record of the first interface
		// is trusted like the status, and an annotation can be forged.
		if a.Interface == kubeobjects.FirstInterface {
			a.Interface = ""
		}
		s.Secondary = append(s.Secondary, ReportedAddress{Addr: a.Addr, Interface: a.Interface, Definition: a.Definition()})
	}
	return s
}

// listResourceClaims returns the claims that a pod names, and those that Kubernetes has made for it.
func listResourceClaims(p *corev1.Pod) (names []string) {
	for _, c := range p.Spec.ResourceClaims {
		if c.ResourceClaimName != nil {
			names = append(names, *c.ResourceClaimName)
		}
	}
	for _, c := range p.Status.ResourceClaimStatuses {
		if c.ResourceClaimName != nil {
			names = append(names, *c.ResourceClaimName)
		}
	}
	if c := p.Status.ExtendedResourceClaimStatus; c != nil {
		names = append(names, c.ResourceClaimName)
	}
	return names
}

// IsAlive reports whether the pod has not ended, and is not being deleted.
func (p PodState) IsAlive() bool { return !p.Terminal && !p.Deleting }

// ListReported returns the addresses that the pod reports for all its interfaces, if it may run.
func (p PodState) ListReported() []netip.Addr {
	if p.Terminal || p.HostNetwork {
		return nil
	}
	addrs := slices.Clone(p.IPs)
	for _, r := range p.Secondary {
		addrs = append(addrs, r.Addr)
	}
	return addrs
}

// ListAllReported joins the results of ListReported.
func ListAllReported(pods []PodState) (addrs []netip.Addr) {
	for _, p := range pods {
		addrs = append(addrs, p.ListReported()...)
	}
	return addrs
}
