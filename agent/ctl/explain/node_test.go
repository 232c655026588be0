// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/ctl/view"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// explained has the fields that all explanations share.
type explained struct {
	Summary  string
	Findings []struct {
		What, Action, Code string
		State              diagnose.State
	}
	WaitingPods []struct{ Pod string }
}

func explainAsData(t *testing.T, s *clustertest.Server, object string) (e explained) {
	t.Helper()
	text, _ := explainObject(t, s, object, false)
	must(t, json.Unmarshal([]byte(text), &e))
	return e
}

func crash(pod *corev1.Pod) {
	pod.Status.Conditions, pod.Status.ContainerStatuses[0].State = nil, corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
}

func failCondition(n *clustertest.NodeObjects, name, reason, message string) {
	meta.SetStatusCondition(&n.Report.Status.Conditions, metav1.Condition{Type: name, Status: metav1.ConditionFalse, Reason: reason, Message: message})
}

const missingPortmap = "CNI plugins are missing: portmap."

func TestOneCauseIsOneProblem(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 2)
	failCondition(nodes[0], v1alpha1.ConditionCNIConfigured, "PluginsMissing", missingPortmap)
	nodes[0].Node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionFalse, Message: "reason:NetworkPluginNotReady"}}
	s.PutNodes(nodes)
	s.PutWaitingPod("new", "n0", time.Minute, "NetworkNotReady", "network is not ready")
	e := explainAsData(t, s, "node/n0")
	if !strings.HasPrefix(e.Summary, "Node n0 has a problem: "+missingPortmap) || len(e.Findings) != 1 || !strings.HasSuffix(e.Findings[0].Action, "delete pod agent-n0") {
		t.Errorf("%+v", e)
	}
}

func TestUnreportedIPIsNormalOnlyWithoutACause(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	failed := func(ago time.Duration) *SandboxEvent {
		return &SandboxEvent{Message: "iptables failed", Time: output.Time(now.Add(-ago))}
	}
	for _, tc := range []struct {
		state string
		event *SandboxEvent
		want  string
	}{
		{"Ready", nil, "normal"},
		{"Ready", failed(time.Hour), "normal"},
		{"Ready", failed(time.Minute), "iptables failed"},
		{"Gone", nil, "does not exist"},
	} {
		k := podCase{pod: &corev1.Pod{}}
		k.s.At, k.health.State = now, tc.state
		e := &Explanation{Event: tc.event}
		k.concludeAllocated(e, []snapshot.Place{{Addr: netip.MustParseAddr("10.0.0.5")}})
		if !strings.Contains(e.Summary, tc.want) || strings.Contains(e.Summary, "normal") != (tc.want == "normal") {
			t.Errorf("want %q in %q", tc.want, e.Summary)
		}
	}
}

// A restart is advised only if the pod would get an IP from Allod afterwards.
func TestForeignIPHasANextStep(t *testing.T) {
	for reason, want := range map[string]bool{"OtherPluginPreferred": true, "": false} {
		s, nodes := clustertest.NewHealthyCluster(t, 2)
		nodes[0].Report.Status.CNI.Config = `{"name":"cbr0","cniVersion":"1.0.0","plugins":[{"type":"flannel"}]}`
		if reason != "" {
			failCondition(nodes[0], v1alpha1.ConditionCNIConfigured, reason, "Pods do not use Allod.")
		}
		s.PutNodes(nodes)
		s.Put(&corev1.Pod{
			TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}, ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "api"}, Spec: corev1.PodSpec{NodeName: "n0"},
			Status: corev1.PodStatus{Phase: corev1.PodRunning, PodIP: "10.244.3.2", PodIPs: []corev1.PodIP{{IP: "10.244.3.2"}}},
		})
		if e := explainAsData(t, s, "pod/api"); strings.Contains(fmt.Sprint(e.Findings), "kubectl delete pod -n shop api") != want {
			t.Errorf("%q: %+v", reason, e.Findings)
		}
	}
}

func TestUsesAreWords(t *testing.T) {
	if got := view.JoinUses([]pool.Use{pool.UseWorkload, pool.UseTunnel}, ", "); got != "Workload, Tunnel" {
		t.Error(got)
	}
}

func TestExplainKnowsOfAnUninstallBeforeTheLeaseIsOld(t *testing.T) {
	s, nodes := clustertest.NewHealthyCluster(t, 1)
	nodes[0].Agent = nil
	s.PutNodes(nodes)
	s.Put(&coordinationv1.Lease{
		TypeMeta:   metav1.TypeMeta{APIVersion: "coordination.k8s.io/v1", Kind: "Lease"},
		ObjectMeta: metav1.ObjectMeta{Namespace: config.DefaultLeaseNamespace, Name: config.DefaultLeaseName},
		Spec:       coordinationv1.LeaseSpec{RenewTime: new(metav1.NowMicro())},
	})
	if e := explainAsData(t, s, "node/n0"); !strings.Contains(e.Findings[0].Action, "get daemonsets,deployments") {
		t.Errorf("got %+v", e.Findings)
	}
}
