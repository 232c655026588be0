// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
)

func TestPodIsStuckOnlyWhileItsAgentRuns(t *testing.T) {
	const (
		goneUID, agentUID, otherUID = "00000000-0000-0000-0000-000000000001", "00000000-0000-0000-0000-000000000002", "00000000-0000-0000-0000-000000000003"

		running = `{"containerStatuses": [{"state": {"running": {}}}]}`
		listed  = `"stuckPods": {"uids": ["` + goneUID + `"], "agentPod": "kube-system/agent"}`
	)
	for name, tt := range map[string]struct {
		report, uid, status string
		want                owner.Presence
		mayTurnOutStuck     bool
		calls               int32
	}{
		"the agent runs":            {listed, agentUID, running, owner.Stuck, false, 2},
		"it crashes":                {listed, agentUID, `{"containerStatuses": [{"state": {"waiting": {}}}]}`, owner.Absent, false, 2},
		"it was evicted":            {listed, agentUID, `{"phase": "Failed"}`, owner.Absent, false, 2},
		"another has its place":     {listed, otherUID, running, owner.Absent, false, 2},
		"it runs in no pod":         {`"stuckPods": {"uids": ["` + goneUID + `"]}`, otherUID, running, owner.Stuck, false, 1},
		"it has listed no pod yet":  {`"features": ["StuckPods"]`, agentUID, running, owner.Absent, true, 1},
		"the report cannot be read": {"", agentUID, running, owner.Unknown, false, 1},
	} {
		t.Run(name, func(t *testing.T) {
			var calls atomic.Int32
			s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				calls.Add(1)
				w.Header().Set("Content-Type", "application/json")
				switch path := r.URL.Path; {
				case strings.HasSuffix(path, "/nodes/n1"):
					fmt.Fprint(w, `{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n1"}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}}`)
				case strings.HasSuffix(path, "/pods/web"):
					fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": "shop", "name": "web", "uid": %q}}`, otherUID)
				case strings.HasSuffix(path, "/namespaces/kube-system/pods/agent"):
					fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Pod", "metadata": {"uid": %q}, "status": %s}`, tt.uid, tt.status)
				case tt.report != "" && r.URL.Query().Get("fieldSelector") == "metadata.name=n1":
					fmt.Fprintf(w, `{"apiVersion": "ipam.allod.io/v1alpha1", "kind": "NodeReportList", "items": [{"status": {"podUID": %q, %s}}]}`, agentUID, tt.report)
				default:
					w.WriteHeader(http.StatusForbidden)
				}
			}))
			defer s.Close()
			h := owner.Holder{Type: block.Workload, Owner: block.Owner{Namespace: "shop", Pod: "web", PodUID: goneUID, Node: "n1"}}
			successor := h
			successor.PodUID = otherUID
			some, err := Read(t.Context(), &rest.Config{Host: s.URL, QPS: -1}, []owner.Holder{h})
			if err != nil {
				t.Fatal(err)
			}
			calls.Store(0)
			if err := some.ReadStuckPods(t.Context(), []owner.Holder{successor}); err != nil || calls.Load() != 0 {
				t.Errorf("a pod that exists has cost %d calls: %v", calls.Load(), err)
			}
			err = some.ReadStuckPods(t.Context(), []owner.Holder{h})
			if got := gc.PresenceOfPod(some, h); got != tt.want || calls.Load() != tt.calls || (err != nil) != (got == owner.Unknown) {
				t.Errorf("the pod is %v after %d calls: %v", got, calls.Load(), err)
			}
			if got := some.MayTurnOutStuck(h); got != tt.mayTurnOutStuck {
				t.Errorf("MayTurnOutStuck is %v", got)
			}
		})
	}
}

func TestReportsAreWatchedOnlyForAPodThatIsGone(t *testing.T) {
	f := still(t, []*corev1.Pod{web(uidA)}, "node-1")
	if is := gc.PresenceOfPod(f, holder(uidA)); is != owner.Present || len(f.reports.asked) != 0 {
		t.Errorf("a pod that exists is %v, and has caused %d questions", is, len(f.reports.asked))
	}
	if is := gc.PresenceOfPod(f, holder(uidB)); is != owner.Absent || len(f.reports.asked) != 1 {
		t.Errorf("a pod that is gone is %v, and has caused %d questions", is, len(f.reports.asked))
	}
	for agentUID, want := range map[string]owner.Presence{uidA: owner.Stuck, hashA: owner.Absent} { // web stands for the agent
		report := &unstructured.Unstructured{Object: map[string]any{
			"metadata": map[string]any{"name": "node-1"},
			"status":   map[string]any{"podUID": agentUID, "stuckPods": map[string]any{"uids": []any{uidB}, "agentPod": "shop/web"}},
		}}
		if err := f.reports.byNode.Set([]any{report}); err != nil {
			t.Fatal(err)
		}
		if is := gc.PresenceOfPod(f, holder(uidB)); is != want {
			t.Errorf("with the report of agent %s the pod is %v, want %v", agentUID, is, want)
		}
	}
}
