// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// ofAllod selects the objects of Allod's installation.
const ofAllod = nodepod.NameLabel + "=allod"

// judgeAgents checks that each Linux node that needs an agent has a ready one whose current report names no problem.
func judgeAgents(f HealthFacts, earlier causes) Part {
	if f.nodes.err != nil {
		return unreadPart(Agents, "nodes and pods", f.nodes.err)
	}
	if f.agents.err != nil {
		return unreadPart(Agents, "pods", f.agents.err)
	}
	p := Part{Name: Agents, State: OK}
	if len(f.nodes.value) == 0 && f.scope == everything {
		p.add(Finding{
			Code: "NoNodes", Cause: "The cluster has no Linux node, so no agent runs.",
			Command: problem.KubectlCommand("get nodes"),
		})
	}
	total := len(f.nodes.value)
	f.nodes.value = f.listServedNodes()
	f.addConditions(&p, earlier, isOfAgents)
	f.addMachineChecks(&p, earlier)
	f.addNodesStillOutOfService(&p)
	f.addAbsentAgents(&p, append(slices.Clone(earlier), &p))
	if f.reports.err != nil {
		p.add(unreadFinding("NodeReports", f.reports.err))
	}
	f.addUnreadyNodes(&p, append(slices.Clone(earlier), &p))

	var versions groups[string, nodeFacts]
	ready := 0
	for _, n := range f.nodes.value {
		if report := f.currentReport(n); report != nil {
			versions.add(report.Status.Version, n)
		}
		if agent := f.agents.value[n.name]; agent.Running && agent.Ready && !n.isDown && !f.isInOperation(n) {
			ready++
		}
	}
	f.addRollout(&p, versions)
	p.Summary = fmt.Sprintf("%d/%d ready", ready, len(f.nodes.value))
	switch n := f.countReadyButFailing(p); {
	case n > 0: // This matters more than the version, and both would not fit.
		p.Summary += fmt.Sprintf(", %d %s a problem", n, verbFor(n, "has", "have"))
	case len(versions.keys) == 1:
		version, _, _ := strings.Cut(versions.keys[0], " ") // the commit may follow
		p.Summary += output.Prefixed(", ", plaintext.Shorten(version, 40))
	case len(versions.keys) > 1:
		p.Summary += ", " + output.Count(len(versions.keys), "version")
	}
	if leftOut := total - len(f.nodes.value); leftOut > 0 {
		p.Summary += ", " + output.Count(leftOut, "node") + " left out"
	}
	return p
}

// listServedNodes returns the nodes that have or need an agent. Beside another CNI plugin, an operator may keep the
// DaemonSet off some nodes. Such a node needs an agent only once one of its pods needs Allod.
func (f HealthFacts) listServedNodes() []nodeFacts {
	if len(f.agents.value) == 0 || f.hasNetwork {
		return f.nodes.value
	}
	isLeftOut := map[string]bool{}
	for _, n := range f.nodes.value {
		if _, hasPod := f.agents.value[n.name]; !hasPod && f.isBeside(n.name) && !f.isStarting(n) {
			isLeftOut[n.name] = true
		}
	}
	if len(isLeftOut) == 0 {
		return f.nodes.value
	}
	for _, pod := range f.pods.value {
		if f.mayWaitForAllod(pod) {
			delete(isLeftOut, pod.node)
		}
	}
	for _, b := range f.snapshot.value.AllBlocks() {
		for _, slot := range b.All() {
			for _, owner := range slot.Sandboxes() { // Without an agent, nothing on the node defends the IP.
				delete(isLeftOut, owner.Node)
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(f.nodes.value), func(n nodeFacts) bool { return isLeftOut[n.name] })
}

// absence is the reason why a node has no agent that is ready and reports.
type absence uint8

// The reasons, in the order of their findings.
const (
	renamed absence = iota
	missing
	stopped
	unready
	down
	silent
	starting
	leaving
	none
)

func (f HealthFacts) findAbsence(n nodeFacts) absence {
	agent, hasPod := f.agents.value[n.name]
	switch {
	case f.findNewName(n) != "":
		return renamed
	case f.isLeaving(n):
		return leaving
	case n.isDown: // The status of its pods is as old as the node's.
		return down
	case f.isStarting(n):
		return starting
	case !hasPod:
		return missing
	case !agent.Running:
		return stopped
	case !agent.Ready:
		return unready
	case f.currentReport(n) == nil && f.reports.err == nil:
		return silent
	}
	return none
}

// addAbsentAgents adds a finding for each reason why nodes have no agent that is ready and reports.
func (f HealthFacts) addAbsentAgents(p *Part, earlier causes) {
	var nodes [none + 1][]nodeFacts
	var explained groups[*Finding, string]
	for _, n := range f.nodes.value {
		why := f.findAbsence(n)
		if cause := earlier.ofNode(n.name, ClusterIPs); cause != nil && (why == unready || why == silent) {
			cause.stop(n.name, NewPods|Traffic)
			explained.add(cause, n.name)
		} else if why == unready && slices.ContainsFunc(f.listConditions(n), isAgentAtFault) { // that finding says why
			if cause := earlier.find(func(c *Finding) bool { return c.Stops(n.name, NewPods) }); cause != nil {
				cause.stop(n.name, Traffic)
			}
		} else {
			nodes[why] = append(nodes[why], n)
		}
	}
	for cause, names := range explained.all {
		p.explain(cause, fmt.Sprintf("So the agent cannot work on %s.", nameAll("node", names)))
	}
	for _, n := range nodes[renamed] {
		p.add(f.renamedNodeFinding(n))
	}
	var byState groups[string, nodeFacts]
	for _, n := range nodes[stopped] {
		byState.add(f.agents.value[n.name].State, n)
	}
	for state, group := range byState.all {
		p.add(f.stoppedAgentFinding(state, group))
	}
	for why, describe := range [none]func([]nodeFacts) Finding{
		missing: f.missingAgentFinding, unready: f.unreadyAgentFinding, down: f.downNodeFinding, silent: f.silentAgentFinding,
		starting: f.startingAgentFinding, leaving: func(nodes []nodeFacts) Finding { return leavingNodeFinding(namesOf(nodes)) },
	} {
		if describe != nil && len(nodes[why]) > 0 {
			p.add(describe(nodes[why]))
		}
	}
}

// isAgentAtFault reports whether a condition may be the reason why an agent is not ready.
func isAgentAtFault(c metav1.Condition) bool {
	return c.Status == metav1.ConditionFalse && (c.Type == v1alpha1.ConditionAgentHealthy || c.Type == v1alpha1.ConditionCNIConfigured)
}

// countReadyButFailing returns the number of nodes that have a ready agent and a failure in p.
func (f HealthFacts) countReadyButFailing(p Part) int {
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

func namesOf(nodes []nodeFacts) []string {
	names := make([]string, len(nodes))
	for i, n := range nodes {
		names[i] = n.name
	}
	return names
}

func explainNodeCommand(node string) problem.Command {
	return problem.OwnCommand("explain node %s", node)
}

// podCommand returns a kubectl command, such as "logs", for a pod.
func podCommand(verb string, pod agents.Agent) problem.Command {
	return problem.KubectlCommand("-n %s "+verb+" %s", pod.Namespace, pod.Pod)
}

// adviseStoppedPod returns the next step for a pod that does not run.
func adviseStoppedPod(pod agents.Agent) (next string, command problem.Command) {
	if strings.HasSuffix(pod.State, "CrashLoopBackOff") || strings.HasSuffix(pod.State, "Error") {
		return "Read its log:", problem.KubectlCommand("-n %s logs %s --all-containers --ignore-errors", pod.Namespace, pod.Pod)
	}
	return "Read the pod's Events:", podCommand("describe pod", pod)
}

const adviseInstallation = "Allod has no pod at all. If it was uninstalled, install it again: its pools and IPs are still there. To see what is left:"

func (f HealthFacts) isUninstalled() bool {
	return f.scope != oneNode && f.agents.err == nil && len(f.agents.value)+len(f.collectorPods.value) == 0 && len(f.reports.value) > 0 && f.collector.Leader == ""
}

func (f HealthFacts) missingAgentFinding(nodes []nodeFacts) Finding {
	names := namesOf(nodes)
	found := Finding{
		Code: "AgentMissing", Nodes: names,
		Cause:   fmt.Sprintf("No agent runs on %s: there is no agent pod.", nameAll("node", names)),
		Command: problem.KubectlCommand("describe daemonset -A -l " + ofAllod),
	}
	if f.isUninstalled() {
		found.Next, found.Command = adviseInstallation, problem.KubectlCommand("get daemonsets,deployments -A -l "+ofAllod)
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
func (f HealthFacts) describeMissingRoutes(node string, since time.Time, isExact bool) []string {
	claims := map[netip.Prefix]time.Time{}
	for _, b := range f.snapshot.value.Blocks {
		claims[b.CIDR] = b.ClaimedAt
	}
	var blocks []string
	for _, row := range f.tunnels.value.Tunnels {
		for _, text := range row.Blocks {
			cidr, _ := netip.ParsePrefix(text) // package tunnels has formatted it
			if claimed := claims[cidr]; !claimed.IsZero() && row.Node != node && !claimed.Before(since) {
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

func (f HealthFacts) stoppedAgentFinding(state string, nodes []nodeFacts) Finding {
	names, agent := namesOf(nodes), f.agents.value[nodes[0].name]
	found := Finding{
		Code: "AgentNotRunning", Nodes: names,
		Cause:    fmt.Sprintf("The agent is not running (%s) on %s.", cmp.Or(state, "Pending"), nameAll("node", names)),
		Evidence: []string{fmt.Sprintf("Pod %s has not been ready since %s.", agent.Pod, f.timeAndAge(agent.Since))},
	}
	found.Next, found.Command = adviseStoppedPod(agent)
	found.Evidence = append(found.Evidence, f.describeMissingRoutes(agent.Node, agent.Since, true)...)
	return found
}

func (f HealthFacts) unreadyAgentFinding(nodes []nodeFacts) Finding {
	names, agent := namesOf(nodes), f.agents.value[nodes[0].name]
	return f.withComplaint(Finding{
		Code: "AgentNotReady", Nodes: names,
		Cause:    fmt.Sprintf("The agent is not ready on %s. It hangs, or the API server does not answer it or refuses it.", nameAll("node", names)),
		Evidence: []string{fmt.Sprintf("Pod %s has not been ready since %s.", agent.Pod, f.timeAndAge(agent.Since))},
		Command:  podCommand("logs", agent),
	})
}

func (f HealthFacts) silentAgentFinding(nodes []nodeFacts) Finding {
	names, agent := namesOf(nodes), f.agents.value[nodes[0].name]
	return f.withComplaint(Finding{
		Code: "ReportMissing", Nodes: names,
		Cause:    fmt.Sprintf("The agent has not reported its health on %s. It lacks the permission, or its NodeReport was deleted.", nameAll("node", names)),
		Evidence: []string{fmt.Sprintf("Pod %s runs the image %s.", agent.Pod, agent.Image)},
		Command:  podCommand("logs", agent),
	})
}
