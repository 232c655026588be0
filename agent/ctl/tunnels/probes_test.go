// SPDX-License-Identifier: Apache-2.0

package tunnels

import (
	"errors"
	"strings"
	"testing"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

func TestListWithProbes(t *testing.T) {
	report := func(peer string, result v1alpha1.PathResult) *v1alpha1.NodeReport {
		path := v1alpha1.PathProbe{Peer: peer, Via: "vxlan", Result: result, Cause: "no\nanswer", Remedy: "Open UDP 4789."}
		return &v1alpha1.NodeReport{Status: v1alpha1.NodeReportStatus{PodUID: "1", Paths: []v1alpha1.PathProbe{path}}}
	}
	running := agents.Agent{Running: true, UID: "1"}
	pods := map[string]agents.Agent{"a": running, "b": running, "c": {Running: true, UID: "2"}, "d": {UID: "1", State: "CrashLoopBackOff"}}
	reports := map[string]*v1alpha1.NodeReport{
		"a": report("b", v1alpha1.PathTunnelBlocked), "b": report("a", v1alpha1.PathUnknown),
		"c": report("a", v1alpha1.PathMTUTooSmall), "d": report("a", v1alpha1.PathMTUTooSmall), // Both are outdated.
	}
	for name, tc := range map[string]struct {
		probes               Probes
		node, states, footer string
	}{
		"broken path":    {Probes{agents: pods, reports: reports}, "", "TunnelBlocked Ready Ready AgentNotRunning AgentNotRunning", "a -> b (vxlan)\n  no?answer\n  Open UDP 4789."},
		"path to a node": {Probes{agents: pods, reports: reports}, "b", "Ready", "TunnelBlocked: a -> b"},
		"other node":     {Probes{agents: pods, reports: reports}, "c", "Ready", "probes: no results"},
		"no CRD":         {Probes{agents: pods, err: errors.New("not found")}, "", "Ready Ready Ready AgentNotRunning AgentNotRunning", "d (CrashLoopBackOff)"},
		"no permission":  {Probes{err: errors.New("forbidden")}, "", "Ready Ready Ready Ready Ready", "probes: unknown: forbidden"},
	} {
		l := soundTunnels(5).List().WithProbes(tc.probes)
		if tc.node != "" {
			l = l.OfNode(tc.node)
		}
		var states []string
		for i, row := range l.Grid(false).Rows {
			states = append(states, row[len(row)-1])
			if l.Tunnels[i].State != "Ready" || len(l.Problems) > 0 {
				t.Errorf("%s: the older JSON fields have changed: %+v", name, l)
			}
		}
		if footer := l.Footer(); strings.Join(states, " ") != tc.states || !strings.Contains(footer, tc.footer) || strings.Contains(footer, "MTUTooSmall") {
			t.Errorf("%s: %v%s", name, states, footer)
		}
	}
}
