// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"net/netip"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// This file finds IPs of LAN pools on the pod network. No ADD gives such an IP, but a pool can become a LAN pool while it is in use.

// addLANPoolsOnPodNetwork reports the LAN pools that have IPs on a pod network which does not name them.
func (f HealthFacts) addLANPoolsOnPodNetwork(p *Part, demands []demand) {
	s := f.snapshot.value
	lans := pool.FindLANs(s.Pools)
	for _, candidate := range s.Pools {
		if !lans.Has(candidate) {
			continue
		}
		// A sticky pod or a stopped VM may start on any node, so its IP counts unless some node would accept it.
		isRefusedOn := map[string]bool{} // by network
		for _, d := range demands {
			byOthers, isKnown := isRefusedOn[d.request.Network]
			isRefusedOn[d.request.Network] = (byOthers || !isKnown) && d.request.Routing.Excludes(lans, candidate)
		}
		var uses []string
		for _, b := range s.Blocks {
			if !candidate.Spec.CIDR.Overlaps(b.CIDR) || !s.InPool(candidate, b.Pool, b.CIDR) {
				continue
			}
			for addr, slot := range b.All() {
				if slot.State == block.Allocated && !slot.IsForeign() && isRefusedOn[slot.Active.Network] {
					uses = append(uses, fmt.Sprintf("%s of %s", addr, slot.DescribeOwner()))
				}
			}
		}
		if len(uses) == 0 {
			continue
		}
		p.add(Finding{
			Code: "LANPoolOnPodNetwork", Pools: []string{candidate.Name}, Command: problem.OwnCommand("show addresses -A --pool %s", candidate.Name),
			Cause:    fmt.Sprintf("Pool %s counts as a LAN pool, but has IPs on the pod network, which gets no new ones from it.", candidate.Name),
			Evidence: []string{"These are " + plaintext.FirstFew(uses) + ".", "If the pool's gateway is a router, their nodes answer for that router."},
		})
	}
}

// ExplainLANIP returns a clause with the cause, and the remedy, if the IP addr on the eth0 of a pod is of the LAN pool p. Otherwise
// both are "". ofNode is the request of the node's pod network, which says nothing about a pod that has chosen another one.
func ExplainLANIP(pod *corev1.Pod, addr netip.Addr, p pool.Pool, lans pool.LANs, ofNode agentapi.AddRequest, program problem.Program) (cause, remedy string) {
	if pod.Annotations[multus.DefaultNetworkKey] != "" || !serve.RoutingOf(ofNode).Excludes(lans, p) {
		return "", ""
	}
	cause = fmt.Sprintf("the pod network (eth0) uses %s of the LAN pool %s, so node %s answers for the LAN's router", addr, p.Name, pod.Spec.NodeName)
	remedy = "If the pool is for the pod network, set its spec.podNetwork to true. "
	if vmipam.HasLauncherLabel(pod.Labels) { // A VM keeps its IP when the annotation is removed.
		return cause, remedy + fmt.Sprintf("To keep the IP on the LAN, give the VM an interface there, and restart it. "+
			`To give the IP up, remove any annotation that asks for it, stop the VM, and run "%s release --force %s".`, program, addr)
	}
	return cause, remedy + "Otherwise give the pod an interface on that LAN, or remove any annotation that asks for this IP or pool. Then delete the pod."
}
