// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/agent/internal/listing"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/plaintext"
)

// nodeHealth is what the cluster knows about one node. Each part that could not be read has its error. The
// methods do no I/O.
type nodeHealth struct {
	name string

	node    *corev1.Node
	nodeErr error

	agent    agents.Agent // zero if the node has no agent pod
	agentErr error

	report    *v1alpha1.NodeReport // may be outdated, see currentReport
	reportErr error

	tunnels     tunnels.List // of this node only
	hasNetwork  bool         // the agents maintain tunnels and NAT
	endpointErr error
}

func readNodeHealth(ctx context.Context, c *store.Cluster, s snapshot.Snapshot, name string) nodeHealth {
	h := nodeHealth{name: name}
	h.node, h.nodeErr = readNode(ctx, c, name)
	h.agent, _, h.agentErr = agents.OnNode(ctx, c.Config, name)
	h.report, h.reportErr = agents.Report(ctx, c.Config, name)
	network, err := tunnels.ReadNode(ctx, c, s, name)
	h.hasNetwork, h.endpointErr = network.View().IsRunning, err
	if err == nil {
		h.tunnels = network.List().OfNode(name)
	}
	return h
}

func readNode(ctx context.Context, c *store.Cluster, name string) (*corev1.Node, error) {
	r, err := kube.NewReader(c.Config)
	if err != nil {
		return nil, err
	}
	return r.WholeNode(ctx, name)
}

func (h nodeHealth) isMissing() bool { return apierrors.IsNotFound(h.nodeErr) }

// currentReport returns the report of the running agent, or the reason why there is none.
func (h nodeHealth) currentReport() (report *v1alpha1.NodeReport, whyNot string) {
	switch {
	case apierrors.IsNotFound(h.reportErr):
		return nil, "the node has no NodeReport"
	case h.reportErr != nil:
		return nil, output.OneLine(h.reportErr)
	case h.agentErr != nil:
		return nil, "the NodeReport may be outdated, because the agent pods cannot be listed"
	case !h.agent.Wrote(h.report):
		return nil, "the NodeReport is outdated, because the agent that wrote it is not running"
	}
	return h.report, ""
}

func (h nodeHealth) network(s snapshot.Snapshot) podNetwork {
	report, whyNot := h.currentReport()
	return networkOf(s, h.name, report, whyNot)
}

// conditions returns the conditions of the current report.
func (h nodeHealth) conditions() []metav1.Condition {
	if report, _ := h.currentReport(); report != nil {
		return report.Status.Conditions
	}
	return nil
}

// paths returns the probe results of the current report.
func (h nodeHealth) paths() []v1alpha1.PathProbe {
	if report, _ := h.currentReport(); report != nil {
		return report.Status.Paths
	}
	return nil
}

// startObstacles returns the faults of the node that keep new pods from getting an IP, whatever the pools have.
// A cause comes before its effects.
func (h nodeHealth) startObstacles(n podNetwork) []Finding {
	if h.isMissing() {
		return []Finding{{"node " + h.name + " does not exist", "List the nodes: kubectl get nodes"}}
	}
	return slices.Concat(h.agentObstacles(), h.cniObstacles(n), h.readinessObstacles())
}

func (h nodeHealth) readinessObstacles() []Finding {
	why := h.whyNotReady()
	if why == "" {
		return nil
	}
	return []Finding{{"node " + h.name + " is not Ready: " + why, "See its conditions: kubectl describe node " + plaintext.Argument(h.name)}}
}

func (h nodeHealth) agentObstacles() []Finding {
	a := h.agent
	health := meta.FindStatusCondition(h.conditions(), v1alpha1.ConditionAgentHealthy)
	switch {
	case h.agentErr != nil:
		return nil
	case a.Pod == "":
		return []Finding{{
			"no Allod agent is running on node " + h.name + ", because the node has no agent pod",
			"Compare the DaemonSet's node selector and tolerations with the node: kubectl describe daemonset -A -l app.kubernetes.io/name=allod",
		}}
	case !a.Running:
		return []Finding{{
			fmt.Sprintf("no Allod agent is running on node %s: its pod %s is in state %s since %s", h.name, a.Pod, a.State, output.Time(a.Since)),
			fmt.Sprintf("See why: kubectl describe pod -n %s %s", plaintext.Argument(a.Namespace), plaintext.Argument(a.Pod)),
		}}
	case health != nil && health.Status == metav1.ConditionFalse:
		return []Finding{{"the agent on node " + h.name + " is unhealthy: " + health.Message, h.adviseLog()}}
	case !a.Ready:
		return []Finding{{"the agent on node " + h.name + " is running, but is not ready", h.adviseLog()}}
	}
	return nil
}

func (h nodeHealth) cniObstacles(n podNetwork) (all []Finding) {
	// The agent's own message knows more about the node, and includes the remedy.
	configured := meta.FindStatusCondition(h.conditions(), v1alpha1.ConditionCNIConfigured)
	switch {
	case configured != nil && configured.Status == metav1.ConditionFalse:
		f := Finding{What: "on node " + h.name + ", " + toClause(configured.Message)}
		if configured.Reason == "PluginsMissing" {
			f.Action = fmt.Sprintf("Delete the agent's pod: kubectl delete pod -n %s %s", plaintext.Argument(h.agent.Namespace), plaintext.Argument(h.agent.Pod))
		}
		all = append(all, f)
	case len(n.MissingPlugins) > 0:
		all = append(all, Finding{
			"node " + h.name + " lacks the CNI plugins " + strings.Join(n.MissingPlugins, ", "),
			"Install the CNI reference plugins in the runtime's plugin directory, usually /opt/cni/bin.",
		})
	}
	if n.err != nil && !n.usesOtherIPAM() {
		all = append(all, Finding{"the network configuration of node " + h.name + " is invalid: " + n.err.Error(), "Correct " + cmp.Or(n.File, "the file") + " on the node."})
	}
	return all
}

// whyNotReady returns "" if the node is Ready, or could not be read.
func (h nodeHealth) whyNotReady() string {
	if h.node == nil {
		return ""
	}
	for _, c := range h.node.Status.Conditions {
		if c.Type == corev1.NodeReady && c.Status != corev1.ConditionTrue {
			return fmt.Sprintf("its condition Ready is %s", c.Status) + output.Prefixed(": ", c.Message)
		}
	}
	return ""
}

func (h nodeHealth) adviseLog() string {
	if h.agent.Pod == "" {
		return "Check the node: allod-agent explain node " + plaintext.Argument(h.name)
	}
	return fmt.Sprintf("Read the agent's log: kubectl logs -n %s %s", plaintext.Argument(h.agent.Namespace), plaintext.Argument(h.agent.Pod))
}

// networkProblems returns the faults that keep the node's pods from reaching other nodes.
func (h nodeHealth) networkProblems() (all []Finding) {
	for _, p := range h.tunnels.Problems {
		isRepeated := p.Code == "NodeNotReady" && h.whyNotReady() != "" // see readinessObstacles
		if p.Severity == audit.SeverityProblem && !isRepeated {
			all = append(all, Finding{What: fmt.Sprintf("node %s has the network problem %s: %s", h.name, p.Code, p.Message)})
		}
	}
	return append(all, explainBrokenPaths(pathRows(h.name, h.paths()))...)
}

// unknowns returns a finding for each part that could not be read. CNIRow.Assumed covers the report.
func (h nodeHealth) unknowns() (all []Finding) {
	if h.nodeErr != nil && !h.isMissing() {
		all = append(all, cannotTell("the state of node "+h.name, h.nodeErr))
	}
	if h.agentErr != nil {
		all = append(all, cannotTell("whether an agent is running on node "+h.name, h.agentErr))
	}
	if h.endpointErr != nil {
		all = append(all, cannotTell("the state of the tunnels", h.endpointErr))
	}
	for _, c := range h.conditions() {
		if c.Status == metav1.ConditionUnknown {
			all = append(all, Finding{What: fmt.Sprintf("the condition %s of node %s is unknown: %s", c.Type, h.name, c.Message)})
		}
	}
	return all
}

// PathRow is the result of a probe from one node to another.
type PathRow struct {
	From               string `json:"from"`
	v1alpha1.PathProbe `json:",inline"`
}

func pathRows(from string, probes []v1alpha1.PathProbe) (rows []PathRow) {
	for _, p := range probes {
		rows = append(rows, PathRow{from, p})
	}
	return rows
}

func (r PathRow) String() string { return r.From + " to " + r.Peer }

// explainBrokenPaths returns one finding for all paths that have the same result and remedy.
func explainBrokenPaths(paths []PathRow) (all []Finding) {
	type fault struct {
		result v1alpha1.PathResult
		remedy string
	}
	var first []PathRow
	names := map[fault][]string{}
	for _, p := range paths {
		if p.Result == v1alpha1.PathOK || p.Result == v1alpha1.PathUnknown {
			continue
		}
		f := fault{p.Result, p.Remedy}
		if names[f] == nil {
			first = append(first, p)
		}
		names[f] = append(names[f], p.String())
	}
	for _, p := range first {
		broken := slices.Compact(names[fault{p.Result, p.Remedy}])
		what := fmt.Sprintf("pod traffic fails from %s (%s)", listing.FirstFew(broken), p.Result) + output.Prefixed(": ", p.Cause)
		all = append(all, Finding{what, p.Remedy})
	}
	return all
}

// isKnownToStartPods reports whether the node was read, and its running agent vouches for itself and for the
// CNI plugins.
func (h nodeHealth) isKnownToStartPods() bool {
	conditions := h.conditions()
	isAgentHealthy := meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionAgentHealthy)
	return h.node != nil && isAgentHealthy && meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionCNIConfigured)
}
