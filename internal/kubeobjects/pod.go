// SPDX-License-Identifier: Apache-2.0

package kubeobjects

import (
	"cmp"
	"net/netip"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/allod/allod/internal/multus"
)

// A Pod object shows which addresses the pod reports, whether it has a sandbox, and whether it has ended. The callers
// decide how far they trust a report.

const (
	// FirstInterface has the addresses in the status of a pod.
	FirstInterface = "eth0"
	// MaxAnnotated limits the addresses that Read takes from the annotation, because each of them takes memory.
	MaxAnnotated = 64
	// maxInterfaceName is the longest name of an interface that Linux allows.
	maxInterfaceName = 15
)

// PodReport has the addresses that a pod reports. They remain in the object after the sandbox or the pod has ended.
type PodReport struct {
	IPs []netip.Addr // from the status
	// Annotated are the further addresses in the annotation network-status, which the pod's author can forge. An address
	// is repeated only for another interface, whose network may be in another address space.
	Annotated     []AnnotatedAddress
	HasUnreadable bool // the pod may have further addresses
}

// AnnotatedAddress is an address in the annotation network-status.
type AnnotatedAddress struct {
	Addr netip.Addr
	// Interface is "" if the annotation has no valid name for it, so the address may be on any interface. Multus omits
	// the name if the plugin's result has no interface in the sandbox.
	Interface string
	Network   string // namespace/name of a NetworkAttachmentDefinition, or a name alone; not validated
}

// Definition returns the name of the NetworkAttachmentDefinition without its namespace, or "" if it is not valid.
func (a AnnotatedAddress) Definition() string {
	if name := path.Base(a.Network); len(validation.IsDNS1123Subdomain(name)) == 0 {
		return name
	}
	return ""
}

// ReadPodReport returns the addresses that a pod reports on all its networks.
func ReadPodReport(p *corev1.Pod) PodReport {
	r := PodReport{IPs: ReadPodIPs(p)}
	annotated, ok := ReadAnnotatedAddresses(p.Annotations, MaxAnnotated)
	r.HasUnreadable = !ok || len(r.IPs) < len(p.Status.PodIPs)
	if StaticPodUID(p.Annotations) != "" && len(r.IPs) == 0 {
		return r // Anybody can create a mirror pod, and the record of a static pod that does not exist would stay.
	}
	for _, a := range annotated {
		isOn := func(ifName string) bool { return a.Interface == "" || a.Interface == cmp.Or(ifName, FirstInterface) }
		isInStatus := slices.Contains(r.IPs, a.Addr) && isOn(FirstInterface)
		isRepeat := slices.ContainsFunc(r.Annotated, func(earlier AnnotatedAddress) bool { return earlier.Addr == a.Addr && isOn(earlier.Interface) })
		if !isInStatus && !isRepeat {
			r.Annotated = append(r.Annotated, a)
		}
	}
	return r
}

// ReadPodIPs returns the valid addresses in the status of a pod.
func ReadPodIPs(p *corev1.Pod) (addrs []netip.Addr) {
	for _, ip := range p.Status.PodIPs {
		if a, err := netip.ParseAddr(ip.IP); err == nil {
			addrs = append(addrs, a.Unmap())
		}
	}
	return addrs
}

// ReadAnnotatedAddresses returns up to limit addresses of the annotation network-status, including those that the status has
// too. ok is false if the annotation may have further ones.
func ReadAnnotatedAddresses(annotations map[string]string, limit int) (addrs []AnnotatedAddress, ok bool) {
	networks, err := multus.ParseStatus(annotations[multus.StatusKey])
	for _, n := range networks {
		if len(n.Interface) > maxInterfaceName || strings.Contains(n.Interface, " ") {
			n.Interface = ""
		}
		for _, addr := range n.Addrs {
			if len(addrs) == limit {
				return addrs, false
			}
			addrs = append(addrs, AnnotatedAddress{Addr: addr, Interface: n.Interface, Network: n.Name})
		}
	}
	return addrs, err == nil
}

// LacksNetwork reports whether a pod asks Multus for a network, and may have started without Multus. Any readable status
// rules that out, because Multus fails the sandbox if one of its networks fails.
func LacksNetwork(p *corev1.Pod) bool {
	if strings.Trim(p.Annotations[multus.NetworksKey]+p.Annotations[multus.DefaultNetworkKey], "[] \t\r\n") == "" {
		return false
	}
	reported, err := multus.ParseStatus(p.Annotations[multus.StatusKey])
	return err != nil || len(reported) == 0
}

// ListLackingNetworks returns the secondary networks that a pod asks Multus for, and does not report. Multus never reports a
// network whose plugin adds no interface, such as Istio's or that of KubeVirt's binding passt.
func ListLackingNetworks(p *corev1.Pod) (lacking []multus.Network) {
	asked := multus.ParseNetworks(p.Annotations[multus.NetworksKey], p.Namespace)
	if len(asked) == 0 {
		return nil
	}
	unmatched, _ := multus.ParseStatus(p.Annotations[multus.StatusKey]) // an unreadable network is missing
	for _, n := range asked {
		i := slices.IndexFunc(unmatched, func(s multus.Status) bool {
			hasOldForm := !strings.Contains(s.Name, "/") // the name is that in the CNI configuration
			return s.Interface != FirstInterface && (s.Name == n.Definition() || (hasOldForm && s.Interface == n.Interface))
		})
		if i < 0 {
			lacking = append(lacking, n)
			continue
		}
		unmatched = slices.Delete(unmatched, i, i+1)
	}
	return lacking
}

// HasEnded reports whether the pod's phase is Succeeded or Failed. Only a static pod starts again afterwards.
func HasEnded(p *corev1.Pod) bool {
	return p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed
}

// LacksSandbox reports whether the kubelet says that the pod has no sandbox. Its addresses are then those of an
// earlier one.
func LacksSandbox(p *corev1.Pod) bool { return findSandboxCondition(p) == corev1.ConditionFalse }

// HasSandbox reports whether the kubelet says that the pod's sandbox and its network are set up.
func HasSandbox(p *corev1.Pod) bool { return findSandboxCondition(p) == corev1.ConditionTrue }

func findSandboxCondition(p *corev1.Pod) corev1.ConditionStatus {
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodReadyToStartContainers {
			return c.Status
		}
	}
	return corev1.ConditionUnknown
}
