// SPDX-License-Identifier: Apache-2.0

package enforcement

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

var now = time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)

// node returns a node with ptp that has had a condition, such as "False/EnforcerDown" or "", for age.
func node(name, condition string, age time.Duration) NodeFacts {
	status, reason, _ := strings.Cut(condition, "/")
	return NodeFacts{Name: name, Plugin: "ptp", Status: metav1.ConditionStatus(status), Reason: reason, Since: now.Add(-age)}
}

// summarize returns the problems as "Code[a b]", with "!" after each gap.
func summarize(v Verdict) string {
	var all []string
	for _, p := range v.Problems {
		text := fmt.Sprint(p.Code(), p.Nodes)
		if p.IsGap {
			text += "!"
		}
		all = append(all, text)
	}
	return strings.Join(all, " ")
}

func TestJudge(t *testing.T) {
	const long, short = StartPatience, StartPatience - time.Second
	works, broken := node("a", "True/OK", long), node("b", "False/KernelUnsupported", 0)
	with := func(n NodeFacts, plugin string) NodeFacts {
		n.Plugin = plugin
		return n
	}
	for name, tt := range map[string]struct {
		nodes      []NodeFacts
		noPolicies bool
		other      string
		want       string
		unenforced int
	}{
		"no enforcer":                  {nodes: []NodeFacts{node("b", "", long), node("a", "", 0)}, want: "PoliciesNotEnforced[a b]!", unenforced: 2},
		"no enforcer and no policy":    {nodes: []NodeFacts{node("a", "", long)}, noPolicies: true},
		"another enforcer":             {nodes: []NodeFacts{node("a", "", long)}, other: "kube-router"},
		"another network":              {nodes: []NodeFacts{with(node("a", "", long), "calico")}},
		"idle without a policy":        {nodes: []NodeFacts{node("a", "True/Idle", long)}, noPolicies: true},
		"idle beside another enforcer": {nodes: []NodeFacts{node("a", "True/Idle", long)}, other: "kube-router"},
		"idle beside another network":  {nodes: []NodeFacts{with(node("a", "True/Idle", long), "calico")}},
		"still idle after a policy":    {nodes: []NodeFacts{node("a", "True/Idle", long)}, want: "EnforcerStarting[a]"},
		"turned off":                   {nodes: []NodeFacts{node("a", "Unknown/TurnedOff", 0)}, want: "PoliciesNotEnforced[a]!", unenforced: 1},
		"turned off without a policy":  {nodes: []NodeFacts{node("a", "Unknown/TurnedOff", long)}, noPolicies: true},
		"all nodes enforce":            {nodes: []NodeFacts{works}},
		"half of a migration":          {nodes: []NodeFacts{works, with(node("b", "", long), "")}},
		"a node is left out":           {nodes: []NodeFacts{works, node("b", "", long)}, want: "EnforcerMissing[b]!", unenforced: 1},
		"a kernel lacks a module":      {nodes: []NodeFacts{works, broken}, want: "KernelUnsupported[b]!", unenforced: 1},
		"a fault without policies":     {nodes: []NodeFacts{broken, node("c", "", long)}, noPolicies: true, want: "KernelUnsupported[b]"},
		"a fault beside another enforcer": {
			nodes: []NodeFacts{node("a", "False/OtherEnforcer", long)}, other: "kube-router", want: "OtherEnforcer[a]",
		},
		"a rolling restart": {
			nodes: []NodeFacts{works, node("b", "", short), node("c", "False/EnforcerDown", short), node("d", "Unknown/Starting", short)},
			want:  "EnforcerDown[c]! EnforcerStarting[b d]", unenforced: 1,
		},
		"a restart that does not end": {
			nodes: []NodeFacts{node("b", "", long), node("d", "Unknown/Starting", long), node("c", "False/EnforcerDown", long)},
			want:  "EnforcerDown[c]! Starting[d]! EnforcerMissing[b]!", unenforced: 3,
		},
		"a restart on the only node": {nodes: []NodeFacts{node("a", "", short).After(works)}, want: "EnforcerStarting[a]"},
		"a crash loop": {
			nodes: []NodeFacts{node("a", "Unknown/Starting", 0).After(node("a", "False/EnforcerDown", long))}, want: "Starting[a]!", unenforced: 1,
		},
		"a clock that is a day ahead": {nodes: []NodeFacts{node("a", "False/EnforcerDown", -24*time.Hour)}, want: "EnforcerDown[a]!", unenforced: 1},
		"warnings of working enforcers": {
			nodes: []NodeFacts{node("a", "True/NoNRI", 0), node("b", "True/ForgedSource", 0)}, noPolicies: true, want: "ForgedSource[b] NoNRI[a]",
		},
		"macvlan as the main network": {nodes: []NodeFacts{with(works, "macvlan")}, want: "EnforcerBypassed[a]!", unenforced: 1},
	} {
		t.Run(name, func(t *testing.T) {
			f := PolicyFacts{HasPolicies: !tt.noPolicies, Config: datastore.Config{NetworkPolicyEnforcer: tt.other}, Nodes: tt.nodes, Now: now}
			for range 2 {
				if v := Judge(f); summarize(v) != tt.want || v.CountUnenforced() != tt.unenforced {
					t.Errorf("got %q with %d nodes, want %q with %d", summarize(v), v.CountUnenforced(), tt.want, tt.unenforced)
				}
				slices.Reverse(f.Nodes)
			}
		})
	}
}

func TestWhoseNetwork(t *testing.T) {
	const multus = `{"plugins": [{"type": "multus-shim"}]}`
	for name, tt := range map[string]struct {
		config, reason string
		// Allod is the pods' network with the setting nodeNetwork, and without it.
		with, without bool
	}{
		"ptp":                      {config: `{"plugins": [{"type": "ptp", "ipam": {"type": "allod"}}, {"type": "portmap"}]}`, with: true, without: true},
		"bridge":                   {config: `{"plugins": [{"type": "bridge", "ipam": {"type": "allod"}}]}`, with: true, without: true},
		"the IPAM of Calico":       {config: `{"plugins": [{"type": "calico", "ipam": {"type": "allod"}}]}`},
		"another IPAM":             {config: `{"plugins": [{"type": "ptp", "ipam": {"type": "host-local"}}]}`},
		"secondary networks":       {config: multus, reason: "OtherPodNetwork"},
		"Multus hides the network": {config: multus, reason: "MultusNetworkUnknown", with: true},
		"no file":                  {reason: "NoConfiguration", with: true},
	} {
		n := NodeOf(&v1alpha1.NodeReport{Status: v1alpha1.NodeReportStatus{
			CNI: v1alpha1.CNIReport{Config: tt.config}, Conditions: []metav1.Condition{{Type: v1alpha1.ConditionCNIConfigured, Reason: tt.reason}},
		}})
		for setting, want := range map[datastore.NodeNetwork]bool{datastore.NetworkEnabled: tt.with, "": tt.without} {
			if got := n.isOnAllodNetwork(datastore.Config{NodeNetwork: setting}); got != want {
				t.Errorf("%s with nodeNetwork %q: got %t", name, setting, got)
			}
		}
	}
}

func TestCauseNamesFewNodesAndTheModule(t *testing.T) {
	f := PolicyFacts{HasPolicies: true, Now: now}
	for i := range 5000 {
		n := node(fmt.Sprintf("n%04d", i), "False/KernelUnsupported", 0)
		n.Message = fmt.Sprintf("Load the module nft_queue (kernel 6.%d).", i)
		f.Nodes = append(f.Nodes, n)
	}
	cause := Judge(f).Problems[0].Cause()
	for _, word := range []string{"5000 nodes (n0000, ", "4995 more", "nft_queue (kernel 6.0)", "those of n0000"} {
		if !strings.Contains(cause, word) {
			t.Errorf("%q lacks %q", cause, word)
		}
	}
}
