// SPDX-License-Identifier: Apache-2.0

package tunnels

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/internal/listing"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/plaintext"
)

// agentNotRunning is the STATE in the table for a node that was Ready when its agent last ran.
const agentNotRunning = "AgentNotRunning"

// Path is the result of a probe, with the node that has sent it.
type Path struct {
	From               string `json:"from"`
	v1alpha1.PathProbe `json:",inline"`
}

func (p Path) isBroken() bool { return p.Result != v1alpha1.PathOK && p.Result != v1alpha1.PathUnknown }

// Probes are the agents and their reports, by the name of the node.
type Probes struct {
	agents  map[string]agents.Agent // nil if they could not be read
	reports map[string]*v1alpha1.NodeReport
	err     error
}

// ReadProbes reads the agents and their reports. A failure is part of the result, because the tunnels can be
// listed without them.
func ReadProbes(ctx context.Context, c *store.Cluster) (p Probes) {
	if p.agents, p.err = agents.List(ctx, c.Config); p.err == nil {
		p.reports, p.err = agents.Reports(ctx, c)
	}
	return p
}

// WithProbes returns l with the agents that are not running, and the paths of all current reports.
func (l List) WithProbes(p Probes) List {
	if p.err != nil {
		l.ProbesUnknown = output.OneLine(p.err)
	}
	l.Tunnels = slices.Clone(l.Tunnels)
	for i, r := range l.Tunnels {
		agent, report := p.agents[r.Node], p.reports[r.Node]
		needsAgent := r.State != "Off" && r.State != string(nodeMissing)
		if p.agents != nil && needsAgent && !agent.Running {
			l.Tunnels[i].AgentNotRunning = cmp.Or(agent.State, "no pod")
		}
		if !agent.Wrote(report) {
			continue
		}
		for _, probe := range report.Status.Paths {
			l.Paths = append(l.Paths, Path{r.Node, probe})
		}
	}
	return l
}

// tableStates returns the STATE of each node. A stopped agent or a broken path takes the place of Ready and Off.
func (l List) tableStates() map[string]string {
	broken := map[string]string{}
	for _, p := range l.Paths {
		if p.isBroken() {
			broken[p.From] = cmp.Or(broken[p.From], string(p.Result))
		}
	}
	states := map[string]string{}
	for _, r := range l.Tunnels {
		switch {
		case r.State != "Ready" && r.State != "Off":
			states[r.Node] = r.State
		case r.AgentNotRunning != "":
			states[r.Node] = agentNotRunning
		default:
			states[r.Node] = cmp.Or(broken[r.Node], r.State)
		}
	}
	return states
}

// summarizeProbes says how many paths work, or why that is unknown.
func (l List) summarizeProbes() string {
	if l.ProbesUnknown != "" {
		return "unknown: " + l.ProbesUnknown
	}
	if len(l.Paths) == 0 {
		return "no results"
	}
	working := 0
	for _, p := range l.Paths {
		if p.Result == v1alpha1.PathOK {
			working++
		}
	}
	return fmt.Sprintf("%d/%d paths work", working, len(l.Paths))
}

// writeStoppedAgents prints one problem for all nodes whose agent is not running.
func (l List) writeStoppedAgents(w io.Writer) {
	p := newProblem(agentNotRunning, true, "no agent runs there, so the row may be outdated and the node probes no paths")
	for _, r := range l.Tunnels {
		if r.AgentNotRunning != "" {
			p.Nodes = append(p.Nodes, r.Node+" ("+r.AgentNotRunning+")")
		}
	}
	if len(p.Nodes) > 0 {
		p.write(w)
	}
}

// writeBrokenPaths prints one problem for all broken paths with the same result and remedy.
func (l List) writeBrokenPaths(w io.Writer) {
	type cause struct {
		result v1alpha1.PathResult
		remedy string
	}
	var firsts []Path
	names := map[cause][]string{}
	for _, p := range l.Paths {
		if !p.isBroken() {
			continue
		}
		c := cause{p.Result, p.Remedy}
		if names[c] == nil {
			firsts = append(firsts, p)
		}
		names[c] = append(names[c], fmt.Sprintf("%s -> %s (%s)", p.From, p.Peer, p.Via))
	}
	for _, p := range firsts {
		paths := listing.FirstFew(names[cause{p.Result, p.Remedy}])
		fmt.Fprintf(w, "\nproblem %s: %s\n  %s\n  %s\n",
			plaintext.Line(string(p.Result)), plaintext.Line(paths), plaintext.Line(p.Cause), plaintext.Line(p.Remedy))
	}
}
