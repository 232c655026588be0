// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// foreignPod is a running pod whose IP is in no pool.
type foreignPod struct{ namespace, name, node, ip string }

func hasForeignIP(pod *corev1.Pod, pools []pool.Pool) bool {
	ip, err := netip.ParseAddr(pod.Status.PodIP)
	if err != nil || pod.Spec.HostNetwork || pod.DeletionTimestamp != nil {
		return false
	}
	return !slices.ContainsFunc(pools, func(p pool.Pool) bool { return p.Spec.CIDR.Contains(ip) })
}

// isBypassed reports whether the container runtime of a node uses another plugin, although it should use Allod.
func isBypassed(report *v1alpha1.NodeReport) bool {
	c := meta.FindStatusCondition(report.Status.Conditions, v1alpha1.ConditionCNIConfigured)
	return c != nil && (c.Reason == "OtherPluginPreferred" || c.Reason == "OtherDirectory")
}

// addForeignPods reports the pods that have another plugin's IP on a node whose pods should use Allod. During a
// migration such pods are expected.
func (f HealthFacts) addForeignPods(p *Part) {
	if f.isMigrating.value {
		return
	}
	var byNode groups[string, foreignPod]
	for _, pod := range f.foreignPods {
		byNode.add(pod.node, pod)
	}
	found := Finding{Code: "PodsOutsidePools"}
	// Without Allod's node network, whatever routes the pools may also route these pods.
	isCutOff := f.snapshot.value.Settings().NodeNetwork == datastore.NetworkEnabled
	var names []string
	for _, n := range f.nodes.value {
		report, pods := f.currentReport(n), byNode.values[n.name]
		if report == nil || len(pods) == 0 {
			continue
		}
		if isBypassed(report) {
			isCutOff, found.Next = true, "Correct the node's CNI configuration first. If Allod is to be its pod network, then delete each pod."
		} else if f.networkOf(report).IPAM != podnetwork.Allod { // Allod serves only secondary networks.
			continue
		}
		found.Nodes = append(found.Nodes, n.name)
		for _, pod := range pods {
			names = append(names, fmt.Sprintf("%s/%s (%s)", pod.namespace, pod.name, pod.ip))
		}
	}
	if len(names) == 0 {
		return
	}
	if isCutOff && f.isMigrating.err == nil {
		found.State = Failed
	}
	first, have := byNode.values[found.Nodes[0]][0], verbFor(len(names), "has", "have")
	found.Cause = fmt.Sprintf("%s on %s %s an IP that is in no pool: %s.", output.Count(len(names), "pod"), nameAll("node", found.Nodes), have, plaintext.FirstFew(names))
	found.Evidence = []string{"Such an IP comes from another CNI plugin, and Allod does not route it."}
	found.Lead, found.Command = "For the first:", problem.KubectlCommand("delete pod -n %s %s", first.namespace, first.name)
	p.Summary = fmt.Sprintf("%d outside the pools", len(names))
	p.add(found)
}
