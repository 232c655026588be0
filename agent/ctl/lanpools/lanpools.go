// SPDX-License-Identifier: Apache-2.0

// Package lanpools keeps the commands from advising a tunnel for a LAN pool. The routes of such a tunnel would cut the nodes
// off from the LAN.
package lanpools

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/kubeobjects/selection"
	"github.com/allod/allod/internal/rules/subnets"
	"github.com/allod/allod/ipam/multus"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// Networks is the result of [podnetwork.ListDefinitions]. It is zero until they have been listed.
type Networks struct {
	Definitions map[string]podnetwork.Network
	Err         error
}

// ReadFor lists the definitions if p may be a LAN pool, and n does not have them yet. A command calls it when it is about to
// advise a tunnel for p.
func (n *Networks) ReadFor(ctx context.Context, api dynamic.Interface, p pool.Pool) {
	if n.Definitions == nil && n.Err == nil && subnets.MayBeLANPool(p) {
		n.Definitions, n.Err = podnetwork.ListDefinitions(ctx, api)
	}
}

// IsUnknown reports whether p may be a LAN pool, and the definitions could not be listed.
func (n Networks) IsUnknown(p pool.Pool) bool { return n.Err != nil && subnets.MayBeLANPool(p) }

// CanAdviseTunnel reports whether p is known not to be a LAN pool.
func (n Networks) CanAdviseTunnel(p pool.Pool) bool {
	return !n.IsUnknown(p) && !podnetwork.IsLANPool(p, n.Definitions)
}

// ExplainEth0 returns a clause with the cause, and the remedy, if the IP addr on the eth0 of a pod belongs on a LAN. Otherwise
// both are "". p is the pool of addr, and ofNode is the request of the node's pod network.
func (n Networks) ExplainEth0(pod *corev1.Pod, addr netip.Addr, p pool.Pool, ofNode agentapi.AddRequest) (cause, remedy string) {
	eth0 := ofNode
	if chosen := selection.Parse(pod.Annotations[multus.DefaultNetworkKey], metav1.NamespaceSystem); len(chosen) > 0 {
		eth0 = n.Definitions[chosen[0].Definition()].Request
	}
	// A configuration that names the pool would put the IP on eth0 again at the next start.
	if !podnetwork.IsLANPool(p, n.Definitions) || !eth0.NeedGateway || podnetwork.NamesPool(eth0, p) {
		return "", ""
	}
	cause = fmt.Sprintf("the pod network (eth0) uses %s of the LAN pool %s, so node %s answers for the LAN's router", addr, p.Name, pod.Spec.NodeName)

	isVM := vmipam.HasLauncherLabel(pod.Labels)
	isOnLAN := slices.ContainsFunc(selection.Parse(pod.Annotations[multus.NetworksKey], pod.Namespace), func(s selection.Network) bool {
		return podnetwork.NamesPool(n.Definitions[s.Definition()].Request, p)
	})
	// Without an interface on the LAN, a pod's own request for the IP or the pool fails its next start.
	switch {
	case isOnLAN && isVM:
		return cause, "Restart the VM. Its next start puts the IP on the LAN's interface."
	case isOnLAN:
		return cause, "Delete the pod. Its next start puts the IP on the LAN's interface."
	case isVM: // A VM keeps its IP when the annotation is removed.
		return cause, fmt.Sprintf("The VM has no interface on that LAN. To keep the IP, add the LAN's network to the VM, and restart it. "+
			`To give the IP up, remove the annotation that asks for this IP or pool, stop the VM, run "allod-agent release --force %s" once it has stopped, and start it again.`, addr)
	}
	return cause, "The pod has no interface on that LAN, so first add the LAN's network to it, or remove the annotation that asks for this IP or pool. Delete the pod after that."
}
