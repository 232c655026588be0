// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/tunnel"
)

func (f HealthFacts) downNodeFinding(nodes []nodeFacts) Finding {
	names, first := namesOf(nodes), nodes[0]
	found := Finding{
		Code: "NodeUnreachable", Nodes: names,
		Cause:    sentence(fmt.Sprintf("%s %s unreachable (NotReady), so the state of Allod there is unknown", nameAll("node", names), output.IsOrAre(len(names)))),
		Evidence: []string{fmt.Sprintf("The kubelet of %s has been silent since %s.", first.name, f.timeAndAge(first.readySince))},
	}
	untainted := slices.IndexFunc(nodes, func(n nodeFacts) bool { return !n.isOutOfService })
	if untainted < 0 {
		found.Next = "Repair the node, or delete its Node if the machine does not come back."
		return found
	}
	found.Evidence = append(found.Evidence, "The IPs of its pods stay allocated, because the pods may still run.")
	found.Command = problem.KubectlCommand("taint node %s node.kubernetes.io/out-of-service=nodeshutdown:NoExecute", nodes[untainted].name)
	return found
}

// findNewName returns the younger Node that is Ready with the address of a node that is down, or "".
func (f HealthFacts) findNewName(old nodeFacts) string {
	if !old.isDown || !old.internal.IsValid() {
		return ""
	}
	for _, n := range f.nodes.value {
		if n.internal == old.internal && !n.isDown && n.created.After(old.created) {
			return n.name
		}
	}
	return ""
}

// hasRival reports whether the endpoint of another node disputes that of a node.
func hasRival(ofNode tunnels.List) bool {
	return slices.ContainsFunc(ofNode.Problems, func(p tunnels.Problem) bool { return p.Code == tunnel.EndpointRefused })
}

// nodeRenamed is the code for two Nodes of one machine. An autoscaler that reuses an address leaves the same.
const nodeRenamed = "NodeRenamed"

func (f HealthFacts) renamedNodeFinding(old nodeFacts) Finding {
	name, affected := f.findNewName(old), []string{old.name}
	if hasRival(f.tunnels.value.OfNode(name)) {
		affected = append(affected, name)
	}
	return Finding{
		Code: nodeRenamed, Nodes: affected,
		Cause:    fmt.Sprintf("Node %s is stale: its address %s belongs to node %s now, so other nodes may not reach that node's pods.", old.name, old.internal, name),
		Evidence: []string{fmt.Sprintf("The kubelet of %s has been silent since %s.", old.name, f.timeAndAge(old.readySince))},
		Next:     fmt.Sprintf("Delete the Node %s. If the machine was renamed, and pods still run on it with their IPs, first run:", old.name),
		Command:  problem.OwnCommand("migrate rename-node %s %s", old.name, name),
	}
}

// lacksPodNetwork reports whether the container runtime of a node finds no pod network.
func lacksPodNetwork(n nodeFacts) bool {
	return strings.Contains(n.whyUnready, "NetworkPluginNotReady")
}

// addUnreadyNodes reports the nodes whose kubelet runs and is not Ready. The agent cannot see which directories the
// container runtime reads, but the kubelet says what follows.
func (f HealthFacts) addUnreadyNodes(p *Part, earlier causes) {
	var withoutNetwork, others []nodeFacts
	for _, n := range f.nodes.value {
		switch {
		case n.isDown || n.whyUnready == "" || f.isInOperation(n):
		case !lacksPodNetwork(n) || !f.applies("RuntimeHasNoNetwork", n):
			others = append(others, n)
		case earlier.ofNode(n.name, NewPods) == nil:
			withoutNetwork = append(withoutNetwork, n)
		}
	}
	if names := namesOf(others); len(names) > 0 { // It is only a warning, because Allod is not the cause.
		p.add(Finding{
			Code: "NodeNotReady", Nodes: names,
			Cause:   sentence(fmt.Sprintf("%s %s not Ready: %s", nameAll("node", names), output.IsOrAre(len(names)), others[0].whyUnready)),
			Command: problem.KubectlCommand("describe node %s", names[0]),
		})
	}
	if len(withoutNetwork) == 0 {
		return
	}
	names, first := namesOf(withoutNetwork), withoutNetwork[0]
	found := Finding{
		Code: "RuntimeHasNoNetwork", Nodes: names,
		Cause:    fmt.Sprintf("The container runtime finds no pod network on %s.", nameAll("node", names)),
		Evidence: []string{"The kubelet says: " + withFullStop(first.whyUnready)},
		Command:  problem.OwnCommand("preflight"),
	}
	if report := f.currentReport(first); report != nil && report.Status.CNI.File != "" {
		found.Evidence = append(found.Evidence, "The agent sees the configuration "+report.Status.CNI.File+".")
	}
	p.add(found)
}

// addNodesStillOutOfService reminds of a taint that nothing removes when its machine is back.
func (f HealthFacts) addNodesStillOutOfService(p *Part) {
	if names := namesOf(slices.DeleteFunc(slices.Clone(f.nodes.value), func(n nodeFacts) bool { return !n.isReady || !n.isOutOfService })); len(names) > 0 {
		p.add(Finding{
			Code: "NodeStillOutOfService", Nodes: names, Command: problem.KubectlCommand("taint node %s "+corev1.TaintNodeOutOfService+"-", names[0]),
			Cause: fmt.Sprintf("The taint out-of-service is still on the Ready %s, so no pod stays there.", nameAll("node", names)),
		})
	}
}
