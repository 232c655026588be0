// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"slices"
	"time"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// This file has the facts that explain and "show tunnels" print beside the findings.

// NodeView is what is known about one node.
type NodeView struct {
	Name string
	// State is Ready, NotReady, Gone or Unknown.
	State    string
	IsBeside bool              // another CNI plugin is its pod network
	Labels   map[string]string // nil unless the Node was read
	Agent    agents.Agent      // zero if the node has no agent pod
	// Report is that of the running agent. If it is nil, WhyNoReport says why.
	Report      *v1alpha1.NodeReport
	WhyNoReport string
	IsOfTenant  bool // the account may not read the agents, so Report may be outdated
	Tunnel      *tunnels.Row
	HasNetwork  bool // the agents maintain tunnels and NAT
	// Paths are the probes from the node, followed by those towards it.
	Paths []tunnels.Path
}

// OfNode returns what is known about a node.
func (f HealthFacts) OfNode(name string) NodeView {
	n, exists := f.findNode(name)
	v := NodeView{Name: name, State: "Ready", Labels: n.labels, Agent: f.agents.value[name], Report: f.currentReport(n), HasNetwork: f.hasNetwork, IsBeside: f.isBeside(name)}
	v.IsOfTenant = f.onlyNamespace != ""
	switch {
	case f.nodes.err != nil:
		v.State = "Unknown"
	case !exists:
		v.State = "Gone"
	case n.whyUnready != "":
		v.State = "NotReady"
	}
	switch {
	case v.Report != nil:
	case f.reports.err != nil:
		v.WhyNoReport = output.OneLine(f.reports.err)
	case f.reports.value[name] == nil:
		v.WhyNoReport = "the node has no NodeReport"
	case f.agents.err != nil:
		v.WhyNoReport = "the NodeReport may be outdated, because the agent pods cannot be listed"
	default:
		v.WhyNoReport = "the NodeReport is outdated, because the agent that wrote it is not running"
	}
	if i := slices.IndexFunc(f.tunnels.value.Tunnels, func(r tunnels.Row) bool { return r.Node == name }); i >= 0 {
		v.Tunnel = &f.tunnels.value.Tunnels[i]
	}
	var incoming []tunnels.Path
	for _, p := range f.listPaths() {
		if p.From == name {
			v.Paths = append(v.Paths, p)
		} else if p.Peer == name {
			incoming = append(incoming, p)
		}
	}
	v.Paths = append(v.Paths, incoming...)
	return v
}

// Nodes returns the Linux nodes by name.
func (f HealthFacts) Nodes() (nodes []pool.Node, err error) {
	for _, n := range f.nodes.value {
		nodes = append(nodes, pool.Node{Name: n.name, Labels: n.labels})
	}
	return nodes, f.nodes.err
}

// Collector says whether a collector runs.
func (f HealthFacts) Collector() owners.Collector { return f.collector }

// Announcers returns the names of the known announcers that are installed. It returns false if the pods were not read.
func (f HealthFacts) Announcers() (names []string, ok bool) { return f.announcers, f.nodes.err == nil }

// WaitingPod is a pod that waits for an IP.
type WaitingPod struct {
	view.PodRow
	Since time.Time
	Pool  string // the one that its error names, or ""
}

// ListWaitingPods returns the pods that the report counts as waiting, the oldest first.
func (f HealthFacts) ListWaitingPods() (waiting []WaitingPod) {
	for _, p := range f.listWaitingPods() {
		waiting = append(waiting, WaitingPod{view.PodRow{Namespace: p.namespace, Pod: p.name, PodUID: p.objectUID, Node: p.node}, p.since, cmp.Or(f.listAwaitedPools(ParseSandboxError(p.event))...)})
	}
	return waiting
}

// ListTunnels returns the document of "show tunnels", and the findings about the traffic between nodes that are not
// among its problems. A problem is only a notice if an ordinary operation is under way on each of its nodes.
func (f HealthFacts) ListTunnels(program problem.Program) (l tunnels.List, more []Finding) {
	l = f.tunnels.value
	l.Paths, l.Tunnels, l.Problems = f.listPaths(), slices.Clone(l.Tunnels), slices.Clone(l.Problems)
	if err := cmp.Or(f.agents.err, f.reports.err); err != nil {
		l.ProbesUnknown = output.OneLine(err)
	}
	for i, row := range l.Tunnels {
		if agent := f.agents.value[row.Node]; f.agents.err == nil && row.NeedsAgent() && !agent.Running {
			l.Tunnels[i].AgentNotRunning = cmp.Or(agent.State, "no pod")
		}
	}
	isOrdinary := map[string]bool{}
	for _, found := range Judge(f, program).Findings {
		stopsTraffic := slices.ContainsFunc(found.Nodes, func(name string) bool { return found.Stops(name, Traffic) })
		for _, name := range found.Nodes { // The worst findings come first.
			if _, isDecided := isOrdinary[name]; !isDecided && (stopsTraffic || found.Part == Network || found.Code == collectorDown) {
				isOrdinary[name] = found.State == Note
			}
		}
		isListed := slices.ContainsFunc(l.Problems, func(p tunnels.Problem) bool { return string(p.Code) == found.Code })
		isOfTunnels := found.Part == Network || (stopsTraffic && f.hasNetwork)
		if isOfTunnels && !isListed && len(found.Nodes) > 0 && (found.IsProblem() || found.IsAwaited) {
			more = append(more, found)
		}
	}
	for i, p := range l.Problems {
		if p.Code == tunnels.NetworkOff && p.Severity == audit.SeverityNotice && f.IsBeside() {
			l.Problems[i].Message = problem.Plain("another CNI plugin is the pod network, so Allod sets up no tunnel and no NAT")
		}
		if len(p.Nodes) > 0 && !slices.ContainsFunc(p.Nodes, func(name string) bool { return !isOrdinary[name] }) {
			l.Problems[i].Severity = audit.SeverityNotice
		}
	}
	return l, more
}
