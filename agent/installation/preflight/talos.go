// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"
	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/pool"
)

// Talos gives the kubelet the lowest address of the machine that is outside its podSubnets and serviceSubnets, and
// restarts the kubelet when that address changes.
const talos = "Talos"

// IsTalos reports whether a node runs Talos.
func IsTalos(n corev1.Node) bool { return strings.HasPrefix(n.Status.NodeInfo.OSImage, talos+" ") }

// IsControllerManager reports whether a pod tells the podSubnets of Talos.
func IsControllerManager(pod *corev1.Pod) bool {
	if pod.Namespace != Namespace {
		return false
	}
	_, isFound := findCommandLine(&pod.Spec, controllerManager)
	return isFound
}

// ListPoolsOnNodes returns the pools that put a gateway or a tunnel's address on the nodes. That leaves out the pools
// of LANs and of Services. isPodNetwork says that Allod serves the first interface of pods.
func ListPoolsOnNodes(pools []pool.Pool, isPodNetwork bool) []pool.Pool {
	lans := pool.FindLANs(pools)
	return slices.DeleteFunc(slices.Clone(pools), func(p pool.Pool) bool {
		spec := p.Spec.WithDefaults()
		isRoutedByOthers := isPodNetwork && !lans.Has(p) && servesPodsUnasked(spec) && p.HasGateway() && spec.AddressSpace == ""
		isForServices := !spec.Allows(pool.UseWorkload) && !spec.Allows(pool.UseTunnel)
		return isForServices || (!spec.IsMadeForPodNetwork() && !isRoutedByOthers)
	})
}

// CheckPodSubnets returns a finding for each of these ranges on the nodes that lies outside the podSubnets of Talos, or a
// warning if those are unknown. It needs the Nodes, and the pods of Namespace.
func (f ClusterFacts) CheckPodSubnets(cidrs []netip.Prefix) (found []Finding) {
	if len(cidrs) == 0 || !f.hasNode(IsTalos) {
		return nil
	}
	const harm = "Talos can take Allod's gateway or tunnel address for the IP of a node, so that all nodes get the same IP."
	subnets, isKnown := f.findPodSubnets()
	if !isKnown {
		return []Finding{{
			Code: codePodSubnetsUnknown, Severity: Warning,
			What:   "The podSubnets of Talos cannot be read from the pod of kube-controller-manager. If they do not cover the pod network, " + harm,
			Action: fmt.Sprintf("Check that podSubnets in the machine configuration covers %s.", plaintext.FirstFew(formatCIDRs(cidrs))),
		}}
	}
	for _, cidr := range cidrs {
		if !subnets.ContainsPrefix(cidr) {
			found = append(found, Finding{
				Code: codeOutsidePodSubnets, Severity: Problem,
				What:   fmt.Sprintf("The range %s is outside the podSubnets of Talos (%s). %s", cidr, strings.Join(formatCIDRs(subnets.Prefixes()), ", "), harm),
				Action: "Use a range inside podSubnets, or first make podSubnets cover this one in the configuration of every machine.",
			})
		}
	}
	return found
}

// findPodSubnets returns what all machines of the control plane have in their podSubnets. They differ during a change.
func (f ClusterFacts) findPodSubnets() (common *netipx.IPSet, isKnown bool) {
	for _, pod := range f.Pods {
		line, _ := findCommandLine(&pod.Spec, controllerManager)
		var own netipx.IPSetBuilder
		subnets := parseCIDRs(line.flagValue("--cluster-cidr"))
		for _, subnet := range subnets {
			own.AddPrefix(subnet)
		}
		if isKnown {
			own.Intersect(common)
		}
		if len(subnets) > 0 {
			common, _ = own.IPSet() // parseCIDRs returns valid prefixes
			isKnown = true
		}
	}
	return common, isKnown
}

// checkTalos is CheckPodSubnets for the ranges that the cluster has or would get. A stored pool gets only a warning,
// because an upgrade does not make it worse.
func (f ClusterFacts) checkTalos(pods podRanges, isPodNetwork bool) (found []Finding) {
	var stored []netip.Prefix
	for _, p := range ListPoolsOnNodes(f.Pools, isPodNetwork) {
		stored = append(stored, p.Spec.CIDR)
	}
	if !pods.areStored {
		found = f.CheckPodSubnets(slices.DeleteFunc(slices.Clone(pods.cidrs), func(cidr netip.Prefix) bool { return slices.Contains(stored, cidr) }))
	}
	for _, ofStored := range f.CheckPodSubnets(stored) {
		ofStored.Severity = Warning
		found = append(found, ofStored)
	}
	return found
}

func formatCIDRs(cidrs []netip.Prefix) (texts []string) {
	for _, cidr := range cidrs {
		texts = append(texts, cidr.String())
	}
	return texts
}
