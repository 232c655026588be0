// SPDX-License-Identifier: Apache-2.0

package agents

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestAStartOrStopIsNoFailure(t *testing.T) {
	created := time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	deleted, grace := created.Add(time.Hour), int64(30)
	for _, tc := range []struct {
		reason                 string
		restarts               int32
		terminating, hasFailed bool
	}{
		{reason: "PodInitializing"},
		{reason: "ErrImagePull", hasFailed: true},
		{reason: "CrashLoopBackOff", hasFailed: true},
		{restarts: 1, hasFailed: true},
		{reason: "Error", restarts: 1, terminating: true},
		{reason: "CrashLoopBackOff", terminating: true, hasFailed: true},
	} {
		pod := &corev1.Pod{Spec: corev1.PodSpec{Containers: []corev1.Container{{Name: "agent"}}}}
		pod.CreationTimestamp.Time = created
		pod.Status.ContainerStatuses = []corev1.ContainerStatus{{
			Name: "agent", RestartCount: tc.restarts, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: tc.reason}},
		}}
		changed := created
		if tc.terminating {
			changed = deleted
			pod.DeletionTimestamp, pod.DeletionGracePeriodSeconds = &metav1.Time{Time: deleted.Add(30 * time.Second)}, &grace
		}
		if a := Describe(pod); a.HasFailed != tc.hasFailed || a.Terminating != tc.terminating || !a.Changed.Equal(changed) {
			t.Errorf("%+v: got %+v", tc, a)
		}
	}
}

func TestAgentsAreInOneNamespace(t *testing.T) {
	agent, rival := Agent{Node: "n1", Namespace: "lab"}, Agent{Node: "n2", Namespace: "old"}
	leaving := Agent{Node: "n1", Namespace: "old", Running: true, Terminating: true}
	for name, tt := range map[string]struct {
		all  []Agent
		want string // the namespace of the agent of n1; "" for a refusal
	}{
		"one namespace":             {[]Agent{agent}, "lab"},
		"two namespaces":            {[]Agent{agent, rival}, ""},
		"an earlier installation":   {[]Agent{leaving, agent}, "lab"},
		"only a terminating pod":    {[]Agent{leaving}, "old"},
		"terminating in two places": {[]Agent{leaving, {Node: "n1", Namespace: "lab", Terminating: true}}, ""},
	} {
		if got, err := Choose(tt.all); got["n1"].Namespace != tt.want || (err != nil) != (tt.want == "") {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func TestFailureOfARequestHasNoURL(t *testing.T) {
	cause := &url.Error{Op: "Post", URL: "https://192.0.2.1/exec?command=long", Err: errors.New("timeout")}
	if text := (Agent{Node: "a"}).explainFailure(fmt.Errorf("send: %w", cause), "").Error(); strings.Contains(text, "command=") || !strings.Contains(text, "timeout") {
		t.Error(text)
	}
}
