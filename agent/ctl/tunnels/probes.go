// SPDX-License-Identifier: Apache-2.0

package tunnels

import (
	"cmp"
	"fmt"

	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// agentNotRunning is the STATE in the table for a node that was Ready when its agent last ran.
const agentNotRunning = "AgentNotRunning"

// Path is the result of a probe, with the node that has sent it.
type Path struct {
	From               string `json:"from"`
	v1alpha1.PathProbe `json:",inline"`
}

// NeedsAgent reports whether the row is outdated while no agent runs on its node.
func (r Row) NeedsAgent() bool { return r.State != "Off" && r.State != string(NodeMissing) }

// tableStates returns the STATE of each node. A stopped agent or a broken path takes the place of Ready and Off.
func (l List) tableStates() map[string]string {
	broken := map[string]string{}
	for _, p := range l.Paths {
		if probe.IsFault(p.Result) {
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
