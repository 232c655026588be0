// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/ctl/store/clustertest"
	"github.com/allod/allod/agent/health/nodecheck"
	"github.com/allod/allod/agent/kube/auth"
	"github.com/allod/allod/agent/kube/trust/trusttest"
	"github.com/allod/allod/internal/kubeobjects"
)

func eventIn(namespace string, about types.UID, reason string) *corev1.Event {
	return &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: namespace, Name: "event"},
		InvolvedObject: corev1.ObjectReference{UID: about},
		Reason:         reason, Message: "from " + namespace, LastTimestamp: metav1.Now(),
	}
}

func factsOfPods(pods ...*corev1.Pod) (f HealthFacts) {
	seen := newInventory(nil)
	for _, pod := range slices.Concat(pods, pods) { // a list may start over
		seen.visit(pod)
	}
	f.takeInventory(seen, nil, nil)
	return f
}

func pendingPodOf(meta metav1.ObjectMeta) *corev1.Pod {
	return &corev1.Pod{ObjectMeta: meta, Spec: corev1.PodSpec{NodeName: "n1"}, Status: corev1.PodStatus{Phase: corev1.PodPending}}
}

func TestOnlyEventsOfItsNamespaceAreAboutAPod(t *testing.T) {
	pod := pendingPodOf(metav1.ObjectMeta{Namespace: "bank", Name: "db", UID: "uid"})
	for namespace, want := range map[string]string{"bank": "from bank", trusttest.Tenant: ""} {
		f := factsOfPods(pod)
		f.readEvidence(t.Context(), trusttest.NewCluster(t, eventIn(namespace, pod.UID, "FailedCreatePodSandBox")).Core)
		if pods := f.pods; pods.err != nil || len(pods.value) != 1 || pods.value[0].event != want {
			t.Errorf("an Event in namespace %s: got %+v", namespace, pods)
		}
	}
}

func TestAPodCannotHideAnotherByItsUID(t *testing.T) {
	pod := pendingPodOf(metav1.ObjectMeta{Namespace: "bank", Name: "db", UID: "uid"})
	mirror := pendingPodOf(metav1.ObjectMeta{Namespace: trusttest.Tenant, Name: "db", Annotations: map[string]string{kubeobjects.MirrorKey: "uid", kubeobjects.HashKey: "uid"}})
	if pods := factsOfPods(pod, mirror).pods.value; len(pods) != 2 {
		t.Errorf("got %+v", pods)
	}
}

func TestOnlyEventsOfAllodsNamespaceStopAnAgent(t *testing.T) {
	f := HealthFacts{now: now}
	f.nodes.value = []nodeFacts{{name: "n2"}}
	f.agents.value = map[string]agents.Agent{"n1": {Namespace: "lab"}}
	f.collectorPods.value = []agents.Agent{{Namespace: "control"}}
	for namespace, want := range map[string]int{"lab": 1, "control": 1, "kube-system": 1, trusttest.Tenant: 0} {
		f.readEvidence(t.Context(), trusttest.NewCluster(t, eventIn(namespace, "uid", "Killing")).Core)
		if len(f.agentStops) != want {
			t.Errorf("an Event in namespace %s: got %v", namespace, f.agentStops)
		}
	}
}

func TestPoolThatAppearsWhileStatusReads(t *testing.T) {
	for created, wantsWarning := range map[string]bool{"back": false, "other": true} {
		s, nodes := clustertest.NewHealthyCluster(t, 2)
		nodes[0].Report.Status.CNI.Multus = nodecheck.MultusCalled
		s.PutNodes(nodes)
		s.Intercept = func(r *http.Request) bool {
			if strings.HasSuffix(r.URL.Path, "/network-attachment-definitions") {
				s.PutYAML("apiVersion: ipam.allod.io/v1alpha1, kind: IPPool, metadata: {uid: new, name: " + created + "}, spec: {cidr: 192.168.20.0/24, blockSize: 28}")
				putDefinition(s, "back")
			}
			return true
		}
		if found := readReport(t, s).Findings; (len(found) > 0) != wantsWarning {
			t.Errorf("with the new pool %s: %+v", created, found)
		}
	}
}

// The lines are those of the real logger, in both formats.
func TestFindComplaint(t *testing.T) {
	type line struct {
		level   slog.Level
		message string
	}
	refused, accepted, noise := line{slog.LevelError, auth.LogTokenRefused}, line{slog.LevelInfo, auth.LogTokenAccepted}, line{slog.LevelWarn, "no watch"}
	for _, tt := range []struct {
		lines []line
		want  complaintKind
	}{
		{nil, noComplaint},
		{[]line{{slog.LevelInfo, "a DEL is queued"}}, noComplaint},
		{[]line{noise}, otherWarning},
		{[]line{refused, noise}, tokenRefused},
		{[]line{refused, accepted}, noComplaint},
		{[]line{{slog.LevelError, auth.LogPermissionsMissing}, noise}, permissionsMissing},
		{[]line{{slog.LevelWarn, nodecheck.LogReportRefused + ", so"}}, reportRefused},
	} {
		var text, json strings.Builder
		const cause = `it says "no"`
		for _, l := range tt.lines {
			for _, h := range []slog.Handler{slog.NewTextHandler(&text, nil), slog.NewJSONHandler(&json, nil)} {
				slog.New(h).Log(t.Context(), l.level, l.message, "err", cause, "pod", `x msg="`+auth.LogTokenRefused)
			}
		}
		for _, log := range []string{text.String(), json.String()} {
			if got := findComplaint(log); got.kind != tt.want || (got.kind != noComplaint && got.text != cause) {
				t.Errorf("got %+v, want the kind %d in\n%s", got, tt.want, log)
			}
		}
	}
}
