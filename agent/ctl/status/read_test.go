// SPDX-License-Identifier: Apache-2.0

package status

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/agent/ctl/agents"
	"github.com/allod/allod/agent/internal/trust/trusttest"
	"github.com/allod/allod/internal/staticpod"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

func eventIn(namespace string, about types.UID, reason string) *corev1.Event {
	return &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: namespace, Name: "event"},
		InvolvedObject: corev1.ObjectReference{UID: about},
		Reason:         reason, Message: "from " + namespace, LastTimestamp: metav1.Now(),
	}
}

func TestOnlyEventsOfItsNamespaceAreAboutAPod(t *testing.T) {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "bank", Name: "db", UID: "uid"}}
	for namespace, want := range map[string]string{"bank": "from bank", trusttest.Tenant: ""} {
		c := trusttest.NewCluster(t, pod, eventIn(namespace, pod.UID, "FailedCreatePodSandBox"))
		if pods, err := readPendingPods(t.Context(), c.Core); err != nil || len(pods) != 1 || pods[0].event != want {
			t.Errorf("an Event in namespace %s: got %+v, %v", namespace, pods, err)
		}
	}
}

func TestAPodCannotHideAnotherByItsUID(t *testing.T) {
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "bank", Name: "db", UID: "uid"}}
	mirror := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: trusttest.Tenant, Name: "db", Annotations: map[string]string{staticpod.MirrorKey: "uid", staticpod.HashKey: "uid"}}}
	if pods, err := readPendingPods(t.Context(), trusttest.NewCluster(t, pod, mirror).Core); err != nil || len(pods) != 2 {
		t.Errorf("got %+v, %v", pods, err)
	}
}

func TestOnlyEventsOfAllodsNamespaceStopAnAgent(t *testing.T) {
	f := &facts{}
	f.agents.value = map[string]agents.Agent{"n1": {Namespace: "lab"}}
	f.collectorPods.value = []corev1.Pod{{ObjectMeta: metav1.ObjectMeta{Namespace: "control"}}}
	f.reports.value = map[string]*v1alpha1.NodeReport{"n2": {Status: v1alpha1.NodeReportStatus{PodUID: "uid"}}}
	for namespace, want := range map[string]int{"lab": 1, "control": 1, "kube-system": 1, trusttest.Tenant: 0} {
		c := trusttest.NewCluster(t, eventIn(namespace, "uid", "Killing"))
		if stops := readAgentStops(t.Context(), c.Core, f); len(stops) != want {
			t.Errorf("an Event in namespace %s: got %v", namespace, stops)
		}
	}
}
