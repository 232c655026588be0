// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// conditionKey is what the conditions of several nodes have in common if they have one cause.
type conditionKey struct {
	conditionType, reason string
	status                metav1.ConditionStatus
}

// followsFromClusterIPs reports whether a condition also fails on a node that cannot reach the ClusterIPs.
func followsFromClusterIPs(c metav1.Condition) bool {
	return isUsualAtStart(c) || c.Reason == "NetworkOutdated" || c.Type == nodecheck.ServicesReachable
}

// isOfAgents reports whether a condition belongs to the part Agents, and is no check of the machine.
func isOfAgents(c metav1.Condition) bool {
	return c.Type != v1alpha1.ConditionPeersReachable && c.Type != v1alpha1.ConditionNetworkPolicyEnforced && !slices.Contains(catalog.ListConditions(), c.Type)
}

// addMachineChecks adds the failed checks of the machines that belong to a part.
func (f HealthFacts) addMachineChecks(p *Part, earlier causes) {
	for _, check := range catalog.ListMachineChecks() {
		if PartName(check.Part) == p.Name {
			f.addConditions(p, earlier, func(c metav1.Condition) bool { return c.Type == check.Condition })
		}
	}
}

// listConditions returns the conditions of a node's current report.
func (f HealthFacts) listConditions(n nodeFacts) []metav1.Condition {
	report := f.currentReport(n)
	if report == nil {
		return nil
	}
	return report.Status.Conditions
}

// addConditions adds a finding for each cause in the wanted conditions that are not True.
func (f HealthFacts) addConditions(p *Part, earlier causes, isWanted func(metav1.Condition) bool) {
	var byCause groups[conditionKey, nodeMessage]
	var explained groups[*Finding, nodeMessage]
	for _, n := range f.nodes.value {
		for _, c := range f.listConditions(n) {
			if c.Status == metav1.ConditionTrue || !isWanted(c) || f.isLeaving(n) || !f.applies(c.Reason, n) {
				continue
			}
			if (followsFromClusterIPs(c) && f.isStarting(n)) || (c.Type == nodecheck.ServicesReachable && f.isPodChanging(f.proxyPods[n.name])) {
				continue
			}
			message := nodeMessage{n.name, cmp.Or(c.Message, c.Type+" is "+string(c.Status))}
			if cause := earlier.ofNode(n.name, ClusterIPs); cause != nil && followsFromClusterIPs(c) {
				cause.stop(n.name, catalog.Find(c.Reason).Stops)
				explained.add(cause, message)
			} else {
				byCause.add(conditionKey{c.Type, c.Reason, c.Status}, message)
			}
		}
	}
	for cause, messages := range explained.all {
		first, _ := problem.CutAdvice(messages[0].text)
		p.explain(cause, fmt.Sprintf("The agent of %s says: %s", messages[0].node, withFullStop(first)))
	}
	for key, messages := range byCause.all {
		p.add(f.conditionFinding(key, messages))
	}
}

func (f HealthFacts) conditionFinding(key conditionKey, messages []nodeMessage) Finding {
	found := findingOfMessages(messages)
	first := found.Nodes[0]
	found.Code, found.State = key.reason, cmp.Or(catalog.Find(key.reason).State, Failed)
	found.Next, found.Command = forDetails, explainNodeCommand(first)
	if key.conditionType == v1alpha1.ConditionCNIConfigured {
		found.effects = NewPods
	}
	switch {
	case key.status != metav1.ConditionFalse:
		found.State, found.effects = Unknown, 0
	case key.reason == "PluginsMissing": // The message says which plugins a new agent pod installs.
		found.Next, found.Command = "For node "+first+", run:", podCommand("delete pod", f.agents.value[first])
	case key.conditionType == nodecheck.ServicesReachable && f.proxyPods[first].Pod != "":
		found.Next, found.Command = "For node "+first+", run:", podCommand("delete pod", f.proxyPods[first])
	case key.conditionType == v1alpha1.ConditionAgentHealthy:
		found.Next, found.Command = "Read the agent's log:", podCommand("logs", f.agents.value[first])
	}
	return found
}
