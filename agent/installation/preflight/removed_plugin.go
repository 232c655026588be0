// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/internal/kubeobjects"
)

// This file recognizes a CNI plugin that was removed. Its configuration stays on the nodes, and keeps them Ready.

// pluginTraces has what a plugin leaves on a Node: an annotation, or the reason of the condition NetworkUnavailable.
var pluginTraces = []struct {
	plugin string
	traces []string
}{
	{calicoName, []string{"CalicoIsUp", "CalicoIsDown", "projectcalico.org/IPv4Address", "projectcalico.org/IPv6Address"}},
	{flannelName, []string{"FlannelIsUp", "flannel.alpha.coreos.com/backend-type"}},
	{ciliumName, []string{"CiliumIsUp"}},
	{"Weave Net", []string{"WeaveIsUp"}},
	{"Kube-OVN", []string{"ovn.kubernetes.io/allocated"}},
	{"OVN-Kubernetes", []string{"k8s.ovn.org/node-subnets"}},
}

// findRemovedPlugin returns the plugin that has left a trace on a Ready node, if nothing else can be the pod network.
// Otherwise it returns "".
func (f ClusterFacts) findRemovedPlugin(d distribution) string {
	known, suspects := f.findOtherPlugins(d)
	if len(known)+len(suspects) > 0 || podnetwork.HasPool(f.Pools) || (f.isInstalled() && !f.isInstalledBeside()) {
		return ""
	}
	for _, p := range pluginTraces {
		if f.hasNode(func(n corev1.Node) bool { return isReady(n) && hasTrace(n, p.traces) }) {
			return p.plugin
		}
	}
	return ""
}

func isReady(n corev1.Node) bool { return kubeobjects.ReadNodeState(&n) == kubeobjects.NodeReady }

func hasTrace(n corev1.Node, traces []string) bool {
	return slices.ContainsFunc(traces, func(key string) bool { return n.Annotations[key] != "" }) ||
		slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool { return slices.Contains(traces, c.Reason) })
}

func newRemovedPluginFinding(plugin, action string) Finding {
	return Finding{
		Code: codeLeftoverCNIConfiguration, Severity: Warning, Action: action,
		What: fmt.Sprintf("%s seems to have been removed: it has no DaemonSet, but has run on nodes that still have a CNI configuration.", plugin),
	}
}

// checkPluginStays warns if no DaemonSet shows that the pod network, beside which Allod is to run, is still there.
func (f ClusterFacts) checkPluginStays(d distribution) []Finding {
	const replace = "run preflight with --pod-network to replace it."
	if plugin := f.findRemovedPlugin(d); plugin != "" {
		return []Finding{newRemovedPluginFinding(plugin, "Unless it runs outside a pod, install it again, or "+replace)}
	}
	known, suspects := f.findOtherPlugins(d)
	if len(known)+len(suspects) > 0 || f.isInstalled() || !f.hasNode(isReady) {
		return nil
	}
	return []Finding{{
		Code: codeLeftoverCNIConfiguration, Severity: Warning,
		What:   "No DaemonSet of a CNI plugin was found. The nodes have a CNI configuration, which may be left from a removed plugin.",
		Action: "If the pod network needs no DaemonSet, do nothing. If you have removed it, " + replace,
	}}
}
