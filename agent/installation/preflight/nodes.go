// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/version"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/plaintext"
)

// oldestContainerd is the first version that knows CNI 1.0.0, the version of Allod's network configuration.
var oldestContainerd = version.MajorMinor(1, 6)

// nodeChecks has the findings about nodes. The %s of each What stands for the names of the nodes.
var nodeChecks = []struct {
	applies func(corev1.Node) bool
	Finding
}{
	{hasOldContainerd, Finding{
		Code: codeRuntimeTooOld, Severity: Problem,
		What:   "containerd is too old for CNI 1.0.0, so no pod would start on: %s.",
		Action: fmt.Sprintf("Upgrade containerd to %s or later.", oldestContainerd),
	}},
	{hasUnsupportedRuntime, Finding{
		Code: codeRuntimeUnsupported, Severity: Warning,
		What:   "The container runtime is neither containerd nor CRI-O, so the IPs of deleted pods may be released late on: %s.",
		Action: "Use containerd or CRI-O; see docs/install.md#requirements.",
	}},
	{func(n corev1.Node) bool { return isVersionBefore(n.Status.NodeInfo.KubeletVersion, oldestKubernetes) }, Finding{
		Code: codeKubeletTooOld, Severity: Warning,
		What:   "The kubelet is older than Allod supports on: %s.",
		Action: fmt.Sprintf("Upgrade the kubelet to %s or later.", oldestKubernetes),
	}},
	{lacksAddress, Finding{
		Code: codeNoNodeAddress, Severity: Warning,
		What:   "The Node has neither an InternalIP nor an ExternalIP, so other nodes could not reach the pods on: %s.",
		Action: "Start the kubelet with --node-ip, or choose the tunnel's address yourself; see docs/networking.md.",
	}},
	{func(n corev1.Node) bool { return hasCondition(n, corev1.NodeNetworkUnavailable) }, Finding{
		Code: codeNetworkUnavailable, Severity: Warning,
		What:   "The condition NetworkUnavailable is true, so Kubernetes schedules no pods on: %s.",
		Action: "Allod clears the condition when the node's TunnelEndpoint is Ready. If your own network routes the pods, you must clear it; see docs/distributions.md.",
	}},
}

func (f ClusterFacts) checkNodes() (found []Finding) {
	linux := f.listLinuxNodes()
	for _, c := range nodeChecks {
		if names := formatNodeNames(linux, c.applies); names != "" {
			c.What = fmt.Sprintf(c.What, names)
			found = append(found, c.Finding)
		}
	}
	if names := formatNodeNames(linux, newSharesAddressFunc(linux)); names != "" && f.ConfigMaps["allod"]["ALLOD_UNDERLAY"] == "" {
		found = append(found, Finding{
			Code: codeSharedNodeAddress, Severity: Problem,
			What: fmt.Sprintf("Several nodes have the same address, as behind the NAT of Vagrant, so they could not reach each other's pods: %s.", names),
			Action: "Give each kubelet its own --node-ip, or name the interface between the nodes in the chart value agent.settings.ALLOD_UNDERLAY. " +
				"If a Node is left from an earlier machine, delete it.",
		})
	}
	if names := formatNodeNames(f.Nodes, isNotLinux); names != "" {
		found = append(found, Finding{
			Code: codeNotLinux, Severity: Warning,
			What:   fmt.Sprintf("Allod runs only on Linux, so it gives no network to the pods on: %s.", names),
			Action: "Use another CNI plugin for a cluster that needs these nodes.",
		})
	}
	return found
}

// collectorTolerations maps the key of a taint to the effect that manifests/collector.yaml tolerates. An empty
// effect stands for all effects. A test compares this map with the manifest.
var collectorTolerations = map[string]corev1.TaintEffect{
	"CriticalAddonsOnly":                    "",
	"node-role.kubernetes.io/control-plane": corev1.TaintEffectNoSchedule,
	"node-role.kubernetes.io/master":        corev1.TaintEffectNoSchedule,
	"node.cluster.x-k8s.io/uninitialized":   corev1.TaintEffectNoSchedule,
	cloudTaint:                              corev1.TaintEffectNoSchedule,
	corev1.TaintNodeNetworkUnavailable:      corev1.TaintEffectNoSchedule,
	corev1.TaintNodeNotReady:                corev1.TaintEffectNoSchedule,
	corev1.TaintNodeUnreachable:             corev1.TaintEffectNoExecute,
}

// keepsCollectorOff reports whether a taint keeps the collector's pod off a node.
func keepsCollectorOff(t corev1.Taint) bool {
	if t.Effect == corev1.TaintEffectPreferNoSchedule {
		return false
	}
	if t.Key == corev1.TaintNodeNotReady {
		return false // Kubernetes adds the toleration for NoExecute to every pod.
	}
	tolerated, isKnown := collectorTolerations[t.Key]
	if !isKnown {
		return true
	}
	isTolerated := tolerated == "" || tolerated == t.Effect
	return !isTolerated
}

const cloudTaint = "node.cloudprovider.kubernetes.io/uninitialized"

// checkCollectorTaints reports a cluster in which every node has a taint that keeps the collector off.
func (f ClusterFacts) checkCollectorTaints() []Finding {
	var keys []string
	for _, n := range f.listLinuxNodes() {
		i := slices.IndexFunc(n.Spec.Taints, keepsCollectorOff)
		if i < 0 {
			return nil
		}
		keys = append(keys, n.Spec.Taints[i].Key)
	}
	if len(keys) == 0 {
		return nil
	}
	slices.Sort(keys)
	return []Finding{{
		Code: codeNoNodeForCollector, Severity: Problem,
		What:   fmt.Sprintf("Every node has a taint that the collector does not tolerate (%s), so no pool would become active.", plaintext.FirstFew(slices.Compact(keys))),
		Action: "Remove the taint from a node, or add it to the chart value collector.tolerations.",
	}}
}

// formatNodeNames returns the names of the first few matching nodes, or "".
func formatNodeNames(nodes []corev1.Node, matches func(corev1.Node) bool) string {
	var names []string
	for _, n := range nodes {
		if matches(n) {
			names = append(names, n.Name)
		}
	}
	return plaintext.FirstFew(names)
}

func (f ClusterFacts) listLinuxNodes() []corev1.Node {
	return slices.DeleteFunc(slices.Clone(f.Nodes), isNotLinux)
}

func isNotLinux(n corev1.Node) bool {
	system := n.Labels[corev1.LabelOSStable]
	return system != "" && system != "linux"
}

func hasOldContainerd(n corev1.Node) bool {
	number, isContainerd := strings.CutPrefix(n.Status.NodeInfo.ContainerRuntimeVersion, "containerd://")
	return isContainerd && isVersionBefore(number, oldestContainerd)
}

func hasUnsupportedRuntime(n corev1.Node) bool {
	name, _, _ := strings.Cut(n.Status.NodeInfo.ContainerRuntimeVersion, "://")
	return name != "" && name != "containerd" && name != "cri-o"
}

func hasCondition(n corev1.Node, kind corev1.NodeConditionType) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool { return c.Type == kind && c.Status == corev1.ConditionTrue })
}

// lacksAddress reports whether a Node has neither an InternalIP nor an ExternalIP. It is false for a node that
// still waits for a cloud's controller, which will add the addresses.
func lacksAddress(n corev1.Node) bool {
	hasAddress := slices.ContainsFunc(n.Status.Addresses, func(a corev1.NodeAddress) bool {
		return a.Type == corev1.NodeInternalIP || a.Type == corev1.NodeExternalIP
	})
	waitsForCloud := slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return t.Key == cloudTaint })
	return !hasAddress && !waitsForCloud
}

// newSharesAddressFunc returns a function that reports whether the tunnels of a node would end at the address of another.
func newSharesAddressFunc(nodes []corev1.Node) func(corev1.Node) bool {
	addressOf := func(n corev1.Node) netip.Addr { return kube.OwnNodeOf(&n).Destination().First() }
	count := map[netip.Addr]int{}
	for _, n := range nodes {
		count[addressOf(n)]++
	}
	return func(n corev1.Node) bool { return addressOf(n).IsValid() && count[addressOf(n)] > 1 }
}
