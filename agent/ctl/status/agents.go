// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/internal/listing"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/plaintext"
)

// judgeAgents checks that each Linux node has a ready agent whose current report names no problem.
func judgeAgents(f facts) Part {
	if f.nodes.err != nil {
		return unreadPart(Agents, "nodes", f.nodes.err)
	}
	if f.agents.err != nil {
		return unreadPart(Agents, "pods", f.agents.err)
	}
	var down, missing, starting, unready, silent []node
	var stopped, versions groups[string, node]
	var conditions groups[conditionKey, nodeMessage]
	ready := 0
	for _, n := range f.nodes.value {
		agent, hasPod := f.agents.value[n.name]
		report := f.currentReport(n)
		hasProblem := false
		if report != nil {
			versions.add(report.Status.Version, n)
			hasProblem = f.addConditions(&conditions, n, report)
		}
		switch {
		case n.isDown: // The status of its pods is as old as the node's.
			down = append(down, n)
		case !hasPod:
			missing = append(missing, n)
		case f.isStarting(n):
			starting = append(starting, n)
		case !agent.Running:
			stopped.add(agent.State, n)
		case !agent.Ready:
			if !hasProblem {
				unready = append(unready, n)
			}
		default:
			ready++
			if report == nil {
				silent = append(silent, n)
			}
		}
	}

	p := Part{Name: Agents, State: OK, Summary: fmt.Sprintf("%d/%d ready", ready, len(f.nodes.value))}
	if len(f.nodes.value) == 0 {
		p.add(Finding{
			Code: "NoNodes", State: Unknown, Cause: "The cluster has no Linux node, so no agent runs.",
			Next: "Join a node, then look for it:", Command: "kubectl get nodes",
		})
	}
	if len(missing) > 0 {
		p.add(f.missingAgentFinding(missing))
	}
	for state, nodes := range stopped.all {
		p.add(f.stoppedAgentFinding(state, nodes))
	}
	if len(unready) > 0 {
		p.add(f.unreadyAgentFinding(unready))
	}
	for key, messages := range conditions.all {
		p.add(f.conditionFinding(key, messages))
	}
	if len(starting) > 0 {
		p.add(f.startingAgentFinding(starting))
	}
	if len(down) > 0 {
		p.add(f.downNodeFinding(down))
	}
	if f.reports.err != nil {
		p.add(unreadFinding("NodeReports", f.reports.err))
	} else if len(silent) > 0 {
		p.add(f.silentAgentFinding(silent))
	}
	f.addNodesWithoutNetwork(&p)
	summary := p.Summary
	addVersions(&p, versions)
	if n := f.countReadyButFailing(p); n > 0 { // This matters more than the version, and both would not fit.
		p.Summary = fmt.Sprintf("%s, %d %s a problem", summary, n, verbFor(n, "has", "have"))
	}
	return p
}

// countReadyButFailing returns the number of nodes that have a ready agent and a failure in p.
func (f facts) countReadyButFailing(p Part) int {
	isFailing := map[string]bool{}
	for _, found := range p.findings {
		for _, name := range found.Nodes {
			if agent := f.agents.value[name]; found.State == Failed && agent.Running && agent.Ready {
				isFailing[name] = true
			}
		}
	}
	return len(isFailing)
}

// startPatience is how long an agent pod may take to start or to terminate before that is a failure.
const startPatience = 30 * time.Second

// isStarting reports whether the agent of a node is in the middle of a normal start or restart.
func (f facts) isStarting(n node) bool {
	agent, hasPod := f.agents.value[n.name]
	if !hasPod || agent.HasFailed || f.now.Sub(agent.Changed) >= startPatience {
		return false
	}
	report := f.currentReport(n)
	return agent.Terminating || !agent.Ready || (report != nil && slices.ContainsFunc(report.Status.Conditions, isUsualAtStart))
}

// isUsualAtStart reports whether a condition only says that an agent is not ready yet.
func isUsualAtStart(c metav1.Condition) bool {
	return c.Reason == "NotReady" || c.Reason == "NetworkNotReady"
}

func namesOf(nodes []node) []string {
	names := make([]string, len(nodes))
	for i, n := range nodes {
		names[i] = n.name
	}
	return names
}

// conditionKey is what the conditions of several nodes have in common if they have one cause.
type conditionKey struct {
	conditionType, reason string
	status                metav1.ConditionStatus
}

// addConditions collects the conditions of a report that are not true, and reports whether one is false. The
// probes belong to the part Network, and the enforcer to the part Policies.
func (f facts) addConditions(to *groups[conditionKey, nodeMessage], n node, report *v1alpha1.NodeReport) (hasProblem bool) {
	for _, c := range report.Status.Conditions {
		isOfOtherPart := c.Type == v1alpha1.ConditionPeersReachable || c.Type == v1alpha1.ConditionNetworkPolicyEnforced
		if c.Status == metav1.ConditionTrue || isOfOtherPart || (isUsualAtStart(c) && f.isStarting(n)) {
			continue
		}
		to.add(conditionKey{c.Type, c.Reason, c.Status}, nodeMessage{n.name, cmp.Or(c.Message, c.Type+" is "+string(c.Status))})
		hasProblem = hasProblem || c.Status == metav1.ConditionFalse
	}
	return hasProblem
}

func (f facts) conditionFinding(key conditionKey, messages []nodeMessage) Finding {
	found := findingOfMessages(messages)
	found.Code, found.State = key.reason, Failed
	found.Next, found.Command = "For details:", f.explainNodeCommand(found.Nodes[0])
	if key.status != metav1.ConditionFalse {
		found.State = Unknown
		return found
	}
	if key.reason == "PluginsMissing" { // The message says which plugins a new agent pod installs.
		found.Next, found.Command = "For node "+found.Nodes[0]+", run:", f.agentCommand("delete pod", node{name: found.Nodes[0]})
	}
	// An agent with another problem, such as a duplicate IP, still serves new pods.
	cannotServe := slices.Contains([]string{"CredentialRefused", "PermissionDenied", "NotReady", "NetworkNotReady"}, key.reason)
	found.stopsPods = cannotServe || key.conditionType == v1alpha1.ConditionCNIConfigured
	return found
}

func (f facts) explainNodeCommand(node string) string {
	return f.program + " explain node " + plaintext.Argument(node)
}

// agentCommand returns a kubectl command, such as "logs", for the agent pod of a node.
func (f facts) agentCommand(verb string, n node) string {
	agent := f.agents.value[n.name]
	return fmt.Sprintf("kubectl -n %s %s %s", plaintext.Argument(agent.Namespace), verb, plaintext.Argument(agent.Pod))
}

func (f facts) missingAgentFinding(nodes []node) Finding {
	names := namesOf(nodes)
	found := Finding{
		Code: "AgentMissing", State: Failed, Nodes: names, stopsPods: true,
		Cause:   fmt.Sprintf("No agent runs on %s: there is no agent pod.", nameAll("node", names)),
		Next:    "Check the DaemonSet's node selector, affinity, tolerations and Events:",
		Command: "kubectl describe daemonset -A -l app.kubernetes.io/name=allod",
	}
	first := nodes[0].name
	report := f.reports.value[first]
	if report == nil {
		found.Evidence = []string{fmt.Sprintf("No agent has ever reported from %s.", first)}
		return found
	}
	since, isExact := f.agentStops[report.Status.PodUID]
	if isExact {
		found.Evidence = []string{fmt.Sprintf("The last agent of %s was stopped at %s.", first, f.timeAndAge(since))}
	} else {
		since = report.LastWrite()
		found.Evidence = []string{fmt.Sprintf("The last report of %s is from %s.", first, f.timeAndAge(since))}
	}
	found.Evidence = append(found.Evidence, f.describeMissingRoutes(first, since, isExact)...)
	return found
}

// describeMissingRoutes names the routed blocks that other nodes have claimed since the agent of a node stopped.
// Only the agent adds routes. If isExact is false, the agent may have stopped later than since.
func (f facts) describeMissingRoutes(node string, since time.Time, isExact bool) []string {
	var blocks []string
	for _, row := range f.tunnels.value.Tunnels {
		for _, text := range row.Blocks {
			cidr, _ := netip.ParsePrefix(text) // package tunnels has formatted it
			claimed, isKnown := f.blockClaims[cidr]
			if isKnown && row.Node != node && !claimed.Before(since) {
				blocks = append(blocks, text+" of "+row.Node)
			}
		}
	}
	if len(blocks) == 0 {
		return nil
	}
	lacks := "may have no route"
	if isExact {
		lacks = "has no route"
	}
	return []string{fmt.Sprintf("Node %s %s to %s, claimed since then.", node, lacks, nameAll("block", blocks))}
}

func (f facts) stoppedAgentFinding(state string, nodes []node) Finding {
	names, agent := namesOf(nodes), f.agents.value[nodes[0].name]
	found := Finding{
		Code: "AgentNotRunning", State: Failed, Nodes: names, stopsPods: true,
		Cause:    fmt.Sprintf("The agent is not running (%s) on %s.", cmp.Or(state, "Pending"), nameAll("node", names)),
		Evidence: []string{fmt.Sprintf("Pod %s has not been ready since %s.", agent.Pod, f.timeAndAge(agent.Since))},
		Next:     "Read the pod's Events:", Command: f.agentCommand("describe pod", nodes[0]),
	}
	if strings.HasSuffix(state, "CrashLoopBackOff") || strings.HasSuffix(state, "Error") {
		found.Next, found.Command = "Read its log:", f.agentCommand("logs", nodes[0])+" --all-containers --ignore-errors"
	}
	found.Evidence = append(found.Evidence, f.describeMissingRoutes(agent.Node, agent.Since, true)...)
	return found
}

func (f facts) unreadyAgentFinding(nodes []node) Finding {
	names, agent := namesOf(nodes), f.agents.value[nodes[0].name]
	return Finding{
		Code: "AgentNotReady", State: Failed, Nodes: names, stopsPods: true,
		Cause:    fmt.Sprintf("The agent is not ready on %s. It hangs, cannot reach the API server, or is slow to start.", nameAll("node", names)),
		Evidence: []string{fmt.Sprintf("Pod %s has not been ready since %s.", agent.Pod, f.timeAndAge(agent.Since))},
		Next:     "If its log has stopped, delete the pod. Read the log:", Command: f.agentCommand("logs", nodes[0]),
	}
}

func (f facts) startingAgentFinding(nodes []node) Finding {
	names, agent := namesOf(nodes), f.agents.value[nodes[0].name]
	change := "was created"
	if agent.Terminating {
		change = "began to terminate"
	}
	return Finding{
		Code: "AgentStarting", State: Unknown, Nodes: names,
		Cause:    fmt.Sprintf("The agent is starting or being replaced on %s.", nameAll("node", names)),
		Evidence: []string{fmt.Sprintf("Pod %s %s %s ago.", agent.Pod, change, f.age(agent.Changed))},
		Next:     "Wait for it:", Command: f.program + " status --wait",
	}
}

func (f facts) silentAgentFinding(nodes []node) Finding {
	names, agent := namesOf(nodes), f.agents.value[nodes[0].name]
	return Finding{
		Code: "ReportMissing", State: Unknown, Nodes: names,
		Cause:    fmt.Sprintf("The agent has not reported its health on %s. It has just started, is too old to report, or its NodeReport was deleted.", nameAll("node", names)),
		Evidence: []string{fmt.Sprintf("Pod %s runs the image %s.", agent.Pod, agent.Image)},
		Next:     "A deleted report returns within 4 minutes. Otherwise finish the upgrade, or read the agent's log:", Command: f.agentCommand("logs", nodes[0]),
	}
}

func (f facts) downNodeFinding(nodes []node) Finding {
	names, first := namesOf(nodes), nodes[0]
	return Finding{
		Code: "NodeUnreachable", State: Unknown, Nodes: names,
		Cause: sentence(fmt.Sprintf("%s %s unreachable (NotReady), so the state of Allod there is unknown", nameAll("node", names), output.IsOrAre(len(names)))),
		Evidence: []string{
			fmt.Sprintf("The kubelet of %s has been silent since %s.", first.name, f.timeAndAge(first.readySince)),
			"The IPs of its pods stay allocated, because the pods may still run.",
		},
		Next:    "Repair the node. Only if the machine is switched off, release its IPs:",
		Command: "kubectl taint node " + plaintext.Argument(first.name) + " node.kubernetes.io/out-of-service=nodeshutdown:NoExecute",
	}
}

// addNodesWithoutNetwork reports the nodes whose container runtime finds no pod network, unless a finding explains
// that already. The agent cannot see which directories the runtime reads, but the kubelet says what follows.
func (f facts) addNodesWithoutNetwork(p *Part) {
	isExplained := nodesWithoutNewPods(*p)
	var nodes []node
	for _, n := range f.nodes.value {
		if !n.isDown && !n.isReady && strings.Contains(n.whyUnready, "NetworkPluginNotReady") && isExplained[n.name] == nil && !f.isStarting(n) {
			nodes = append(nodes, n)
		}
	}
	if len(nodes) == 0 {
		return
	}
	names := namesOf(nodes)
	found := Finding{
		Code: "RuntimeHasNoNetwork", State: Failed, Nodes: names, stopsPods: true,
		Cause:    fmt.Sprintf("The container runtime finds no pod network on %s.", nameAll("node", names)),
		Evidence: []string{"The kubelet says: " + withFullStop(nodes[0].whyUnready)},
		Next:     "If the runtime reads other CNI directories, set the chart values agent.cniConfDir and agent.cniBinDir. To find them:",
		Command:  f.program + " preflight",
	}
	if report := f.currentReport(nodes[0]); report != nil && report.Status.CNI.File != "" {
		found.Evidence = append(found.Evidence, "The agent sees the configuration "+report.Status.CNI.File+".")
	}
	p.add(found)
}

// addVersions adds the agents' version to the summary, and warns if they differ.
func addVersions(p *Part, versions groups[string, node]) {
	switch len(versions.keys) {
	case 0:
		return
	case 1:
		version, _, _ := strings.Cut(versions.keys[0], " ") // the commit may follow
		p.Summary += output.Prefixed(", ", plaintext.Shorten(version, 40))
		return
	}
	p.Summary += ", " + output.Count(len(versions.keys), "version")
	var each []string
	for _, version := range slices.Sorted(maps.Keys(versions.values)) {
		each = append(each, version+" on "+nameAll("node", namesOf(versions.values[version])))
	}
	p.add(Finding{
		Code: "VersionSkew", State: Warning,
		Cause:    "The agents have different versions. That is normal only during an upgrade.",
		Evidence: []string{"They run " + listing.FirstFew(each) + "."},
		Next:     "See whether the rollout goes on:", Command: "kubectl get daemonset -A -l app.kubernetes.io/name=allod",
	})
}
