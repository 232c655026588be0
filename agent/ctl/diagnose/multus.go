// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/allod/allod/agent/health/nodecheck"
)

// multusState is what a node's report and its pod of Multus say about Multus.
type multusState struct {
	reported  string // a value of CNIReport.Multus, or ""
	hasPod    bool
	isStopped bool // the pod does not run, and is not just starting
}

func (f HealthFacts) findMultusState(n nodeFacts) (s multusState) {
	report := f.currentReport(n)
	if report == nil {
		return s
	}
	pod, hasPod := f.multusPods[n.name]
	return multusState{report.Status.CNI.Multus, hasPod, hasPod && !pod.Running && !f.isPodChanging(pod)}
}

// isMultusBroken reports whether Multus is installed on a node, and does not work.
func (f HealthFacts) isMultusBroken(n nodeFacts, s multusState) bool {
	isIdle := s.reported == nodecheck.MultusAbsent && s.hasPod && !f.isWithin(arrivalPatience, f.multusPods[n.name].Changed)
	return s.isStopped || isIdle || s.reported == nodecheck.MultusBypassed || s.reported == nodecheck.MultusRenamedByCilium
}

// addMissingNetworks reports the pods that lack a network, under their cause if Multus does not work on their node.
func (f HealthFacts) addMissingNetworks(p *Part) {
	var byNode groups[string, runningPod]
	for _, pod := range f.runningPods {
		if len(f.listLacking(pod)) > 0 && !f.isHotPlugging(pod) {
			byNode.add(pod.node, pod)
		}
	}
	var byMultus groups[multusState, string]
	hasNetworks := len(f.listOwnDefinitions()) > 0
	for _, n := range f.nodes.value {
		if state := f.findMultusState(n); len(byNode.values[n.name]) > 0 || (hasNetworks && f.isMultusBroken(n, state)) {
			byMultus.add(state, n.name)
		}
	}
	for state, nodes := range byMultus.all {
		var pods []runningPod
		for _, name := range nodes {
			pods = append(pods, byNode.values[name]...)
		}
		p.add(f.missingNetworkFinding(state, nodes, pods))
	}
}

func (f HealthFacts) missingNetworkFinding(state multusState, nodes []string, pods []runningPod) Finding {
	found := Finding{Code: "MultusBypassed", Nodes: nodes, Cause: "The container runtime does not call Multus on " + nameAll("node", nodes)}
	var networks []string
	for _, pod := range pods {
		found.Pods, networks = append(found.Pods, pod.name), append(networks, f.listLacking(pod)...)
	}
	if len(pods) > 0 {
		networks = slices.Compact(slices.Sorted(slices.Values(networks)))
		found.State = Failed
		found.Evidence = []string{sentence(nameAll("pod", found.Pods) + verbFor(len(pods), " runs", " run") + " without the requested " + nameAll("network", networks))}
	}
	const restart = " Then restart the pods that lack a network."
	switch multus := f.multusPods[nodes[0]]; {
	case state.reported == nodecheck.MultusRenamedByCilium:
		found.Code, found.Cause = "MultusDisabledByCilium", found.Cause+": Cilium has renamed its configuration."
	case state.isStopped:
		found.Code, found.Cause = "MultusNotRunning", fmt.Sprintf("Multus is installed, but is not running (%s) on %s.", cmp.Or(multus.State, "Pending"), nameAll("node", nodes))
		found.Next, found.Command = adviseStoppedPod(multus)
		if state.reported == nodecheck.MultusAbsent {
			found.Evidence = append(found.Evidence, "It has no configuration in the container runtime's directory. On k3s it needs other directories; see docs/distributions.md#k3s.")
		}
	case state.reported == nodecheck.MultusBypassed:
		found.Cause += ": it prefers another configuration."
		found.Next = "Make the configuration of Multus the first in the node's CNI directory." + restart
	case state.reported == nodecheck.MultusAbsent:
		found.Cause += ": Multus has no configuration there."
		if state.hasPod {
			found.Next = "Multus has a pod there. Read its log, and check that it mounts the container runtime's CNI directories; see docs/distributions.md#k3s." + restart
		} else if len(f.multusPods) > 0 {
			found.Next = "Multus has pods only on other nodes. Check the node selector and the tolerations of its DaemonSet." + restart
		}
	default:
		found.Code, found.Cause, found.Evidence = podLacksNetwork, found.Evidence[0], nil
		return found.forPod(found.Pods[0])
	}
	return found
}
