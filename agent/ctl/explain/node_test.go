// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/tunnels"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

const (
	otherConfig    = `{"name":"cbr0","cniVersion":"1.0.0","plugins":[{"type":"flannel"}]}`
	missingPortmap = "CNI plugins are missing: portmap."
)

// reportingNode returns the node n1 with another plugin's network. Unless reason is empty, CNIConfigured is False.
func reportingNode(reason, message string) nodeHealth {
	status := v1alpha1.NodeReportStatus{PodUID: "a1", CNI: v1alpha1.CNIReport{Config: otherConfig}}
	if reason != "" {
		status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionCNIConfigured, Status: metav1.ConditionFalse, Reason: reason, Message: message}}
	}
	return nodeHealth{
		name: "n1", node: &corev1.Node{}, report: &v1alpha1.NodeReport{Status: status},
		agent: agents.Agent{Namespace: "kube-system", Pod: "allod-1", UID: "a1", Running: true, Ready: true},
	}
}

func TestOneCauseIsOneProblem(t *testing.T) {
	k := nodeCase{nodeHealth: reportingNode("PluginsMissing", missingPortmap), waiting: []WaitingPod{{}}}
	k.node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionFalse, Message: "reason:NetworkPluginNotReady"}}
	k.tunnels.Problems = []tunnels.Problem{{Code: "NodeNotReady", Severity: audit.SeverityProblem, Message: "kubectl describe node NAME"}}
	e := k.buildExplanation()
	text := render(e, 120)
	if e.Summary != "Node n1 has a problem: "+missingPortmap || strings.Contains(text, "NAME") || !strings.Contains(text, "delete pod -n kube-system allod-1") {
		t.Error(text)
	}
	k.node.Status.Conditions[0].Message = "PLEG is not healthy"
	if got := k.buildExplanation().Summary; !strings.Contains(got, "2 problems") {
		t.Error(got)
	}
}

func TestUnreportedIPIsNormalOnlyWithoutACause(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	failed := func(ago time.Duration) *SandboxEvent {
		return &SandboxEvent{Message: "iptables failed", Time: output.Time(now.Add(-ago))}
	}
	for _, tc := range []struct {
		health nodeHealth
		event  *SandboxEvent
		want   string
	}{
		{reportingNode("", ""), nil, "normal"},
		{reportingNode("", ""), failed(time.Hour), "normal"},
		{reportingNode("", ""), failed(time.Minute), "iptables failed"},
		{reportingNode("PluginsMissing", missingPortmap), nil, "portmap"},
	} {
		k := podCase{pod: &corev1.Pod{}, health: tc.health}
		k.s.At = now
		e := &Explanation{Event: tc.event}
		k.concludeAllocated(e, []snapshot.Place{{Addr: netip.MustParseAddr("10.0.0.5")}})
		if !strings.Contains(e.Summary, tc.want) || strings.Contains(e.Summary, "normal") != (tc.want == "normal") {
			t.Errorf("want %q in %q", tc.want, e.Summary)
		}
	}
}

func TestForeignIPHasANextStep(t *testing.T) {
	for reason, want := range map[string]string{"OtherPluginPreferred": "kubectl delete pod -n shop api", "": "Do nothing"} {
		h := reportingNode(reason, "Pods do not use Allod.")
		e := &Explanation{Pod: view.PodRow{Namespace: "shop", Pod: "api"}, Reports: []string{"10.244.3.2"}}
		podCase{pod: &corev1.Pod{}, health: h, network: h.network(snapshot.Snapshot{})}.setResult(e)
		if !strings.Contains(e.Findings[0].Action, want) {
			t.Errorf("%q: %+v", reason, e.Findings)
		}
	}
}

func TestUsesAreWords(t *testing.T) {
	if got := view.JoinUses([]pool.Use{pool.UseWorkload, pool.UseTunnel}, ", "); got != "Workload, Tunnel" {
		t.Error(got)
	}
}
