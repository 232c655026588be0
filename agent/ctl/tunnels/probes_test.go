// SPDX-License-Identifier: Apache-2.0

package tunnels

import (
	"strings"
	"testing"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

func TestProbesAndAgentsShowInTheTable(t *testing.T) {
	l := soundTunnels(4).List()
	l.Tunnels[3].AgentNotRunning = "no pod"
	l.Paths = []Path{{"a", v1alpha1.PathProbe{Peer: "b", Result: v1alpha1.PathTunnelBlocked}}, {"b", v1alpha1.PathProbe{Peer: "a", Result: v1alpha1.PathUnknown}}}
	var states []string
	for _, row := range l.Grid(false).Rows {
		states = append(states, row[len(row)-1])
	}
	footer := l.Footer(problem.Agent, Problem{Code: "TunnelBlocked", Nodes: []string{"a"}, Message: problem.Plain("no\nanswer")})
	if strings.Join(states, " ") != "TunnelBlocked Ready Ready AgentNotRunning" || !strings.Contains(footer, "0/2 paths work") || !strings.Contains(footer, "no?answer") {
		t.Errorf("%v%s", states, footer)
	}
	if paths := l.OfNode("c").Paths; len(paths) > 0 {
		t.Errorf("node c has the paths %v", paths)
	}
}
