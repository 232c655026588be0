// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/health/catalog"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// nodeHealth is what the diagnosis says about one node.
type nodeHealth struct {
	diagnose.NodeView
	found  []diagnose.Finding
	unread []diagnose.Finding
	whole  diagnose.Report
}

func newNodeHealth(facts diagnose.HealthFacts, name string, program problem.Program) nodeHealth {
	report := diagnose.Judge(facts, program)
	return nodeHealth{facts.OfNode(name), report.AboutNode(name), report.Unread(), report}
}

func (h nodeHealth) isMissing() bool { return h.State == "Gone" }

func (h nodeHealth) network(s snapshot.Snapshot) podNetwork {
	n := networkOf(s, h.Name, h.Report, h.WhyNoReport)
	if h.IsBeside && n.Assumed != "" {
		return podNetwork{CNIRow: CNIRow{Network: "unknown", Plugin: "unknown"}, usesOtherIPAM: true}
	}
	return n
}

// conditions returns the conditions of the current report.
func (h nodeHealth) conditions() []metav1.Condition {
	if h.Report == nil {
		return nil
	}
	return h.Report.Status.Conditions
}

// list returns the findings about the node that match.
func (h nodeHealth) list(matches func(diagnose.Finding) bool) []Finding {
	return fromDiagnosis(h.found, problem.Command{}, matches)
}

// unknowns returns a finding for each source that could not be read.
func (h nodeHealth) unknowns() []Finding { return fromDiagnosis(h.unread, problem.Command{}, nil) }

// summarizeUnknowns is like unknowns, but has one finding for the many permissions that a tenant lacks.
func (h nodeHealth) summarizeUnknowns() []Finding {
	if !h.IsOfTenant {
		return h.unknowns()
	}
	ofTenant := Finding{
		What:   "faults outside the namespace are partly unknown, and the report of node " + h.Name + " may be outdated, because this account may not read all nodes and pods",
		Action: adviseViewer, Code: "PermissionMissing", State: diagnose.Unknown,
	}
	return append(slices.DeleteFunc(h.unknowns(), func(f Finding) bool { return f.Code == ofTenant.Code }), ofTenant)
}

const adviseViewer = "An account with the ClusterRole allod-viewer sees more."

// startObstacles returns the findings that keep new pods on the node from getting an IP, whatever the pools have.
func (h nodeHealth) startObstacles() []Finding {
	if h.isMissing() {
		return []Finding{{What: "node " + h.Name + " does not exist", Action: "List the nodes:", Command: problem.KubectlCommand("get nodes")}}
	}
	return h.list(func(f diagnose.Finding) bool { return f.Part != diagnose.Pools && f.Stops(h.Name, diagnose.NewPods) })
}

// harmsPod reports whether a problem of the node affects a running pod. The packets of macvlan and similar plugins bypass
// the node's routes, tunnels and NAT.
func (h nodeHealth) harmsPod(f diagnose.Finding, pod string, isRoutedByNode bool) bool {
	if f.AppliesTo == catalog.SecondNetwork { // Such a finding lists its pods.
		return false
	}
	switch f.Code {
	case "NodeUnreachable":
		return true
	case "PodRouteLost", "HostPortRulesLost":
		return h.Report != nil && slices.Contains(h.Report.Status.AffectedPods[f.Code], pod)
	}
	isOfAgent := !h.IsBeside && f.Part == diagnose.Agents && f.Stops(h.Name, diagnose.Traffic) // Without an agent the node's routes become stale.
	isOfNetwork := f.Part == diagnose.Network || f.Stops(h.Name, diagnose.ClusterIPs)
	return f.IsProblem() && (isOfAgent || (isRoutedByNode && isOfNetwork))
}

// isKnownToStartPods reports whether the node was read, and its running agent vouches for itself and for the
// CNI plugins.
func (h nodeHealth) isKnownToStartPods() bool {
	conditions := h.conditions()
	isAgentHealthy := meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionAgentHealthy)
	return h.Labels != nil && isAgentHealthy && meta.IsStatusConditionTrue(conditions, v1alpha1.ConditionCNIConfigured)
}
