// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/ctl/nextstart"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/vmipam"
)

// KubeVirt's DHCP server offers a guest the name servers in the launcher's resolv.conf. The kubelet writes that file from the
// pod's dnsPolicy and dnsConfig.

// DNSOrigin says whose DNS servers a pod inherits. Scripts may rely on the values.
type DNSOrigin string

// The origins. Only the kubelet knows their IPs.
const (
	ClusterDNS DNSOrigin = "cluster"
	NodeDNS    DNSOrigin = "node"
)

// DNS describes the DNS servers of a pod.
type DNS struct {
	InheritedFrom DNSOrigin `json:"inheritedFrom,omitempty"`
	Servers       []string  `json:"servers,omitempty"` // they follow the inherited ones
}

// DescribeDNS returns the DNS servers of a pod that is not on the host's network. config may be nil.
func DescribeDNS(policy corev1.DNSPolicy, config *corev1.PodDNSConfig) (d DNS) {
	if config != nil {
		d.Servers = config.Nameservers
	}
	switch policy {
	case corev1.DNSNone:
	case corev1.DNSDefault:
		d.InheritedFrom = NodeDNS
	default:
		d.InheritedFrom = ClusterDNS
	}
	return d
}

// HasOnlyLAN reports whether a guest gets an IP of a LAN by DHCP, and has no interface that leads through its node to the
// cluster's Services. It takes the launcher's first interface for the pod network, unless that has an IP of a LAN.
func HasOnlyLAN(launcher nextstart.Pod, interfaces []nextstart.Interface) bool {
	_, hasPodNetwork := launcher.VMI.InterfaceNames[vmipam.FirstInterface]
	hasLease := false
	for _, i := range interfaces {
		link := i.Request.Sent.IfName
		if _, isInGuest := launcher.VMI.InterfaceNames[link]; !isInGuest || i.IsAssumed {
			continue
		}
		for _, at := range i.Places {
			if !at.Pool.Spec.CanBeLAN() || serve.RoutingOf(i.Request.Sent).ByNode {
				return false
			}
			hasLease = hasLease || (at.Addr.Is4() && slices.Contains(launcher.VMI.BridgedLinks, link))
		}
		hasPodNetwork = hasPodNetwork && link != vmipam.FirstInterface
	}
	return hasLease && !hasPodNetwork
}

// NoteClusterDNS returns the finding for VMs that have only a LAN, and the cluster's DNS server.
func NoteClusterDNS(vms ...string) Finding {
	return Finding{
		Code: "GuestHasClusterDNS",
		Cause: fmt.Sprintf("KubeVirt's DHCP server offers the cluster's DNS server to %s, which %s only a LAN, where that server is usually unreachable.",
			nameAll("VM", vms), verbFor(len(vms), "has", "have")),
	}.complete()
}

func (f HealthFacts) addGuestsWithClusterDNS(p *Part) {
	var vms, pods []string
	for _, m := range f.machines.value {
		if m.mayLackDNS() && HasOnlyLAN(m.Pod, m.interfaces) {
			_, name := m.owner()
			vms, pods = append(vms, name), append(pods, m.podName())
		}
	}
	if len(vms) > 0 {
		p.add(NoteClusterDNS(vms...)).Pods = pods
	}
}
