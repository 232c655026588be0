// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/agent/internal/apiclient"
	"github.com/allod/allod/gc/kubewatch"
	"github.com/allod/allod/internal/staticpod"
)

// sandboxFailed is the reason of the kubelet's Event for a failed CNI ADD.
const sandboxFailed = "FailedCreatePodSandBox"

// SandboxEvent is the last FailedCreatePodSandBox Event of a pod.
type SandboxEvent struct {
	// Message lacks the prefixes that the kubelet and the container runtime add.
	Message string `json:"message"`
	Time    string `json:"time"`
	Age     string `json:"age"`
	// Count is the number of failures in all such Events of the pod.
	Count int `json:"count"`
}

func (e *SandboxEvent) String() string {
	return fmt.Sprintf("%s (%s ago, %s): %s", sandboxFailed, e.Age, output.Count(e.Count, "time"), e.Message)
}

// readSandboxEvent returns the last sandbox Event of a pod, or nil if it has none.
func readSandboxEvent(ctx context.Context, c *store.Cluster, pod *corev1.Pod, now time.Time) (*SandboxEvent, error) {
	core, err := apiclient.Core(c.Config)
	if err != nil {
		return nil, err
	}
	selector := fields.Set{"involvedObject.name": pod.Name, "reason": sandboxFailed}
	list, err := core.Events(pod.Namespace).List(ctx, metav1.ListOptions{FieldSelector: selector.AsSelector().String()})
	if err != nil {
		return nil, kubewatch.Advised(err, "the verb list on events")
	}
	return lastSandboxEvent(list.Items, pod, now), nil
}

// lastSandboxEvent ignores the Events of earlier pods with the same name. Each failure names a new sandbox, so the
// kubelet writes several Events before it combines them, and their counts add up.
func lastSandboxEvent(events []corev1.Event, pod *corev1.Pod, now time.Time) *SandboxEvent {
	staticUID := staticpod.UID(pod.Annotations)
	var last SandboxEvent
	var lastTime time.Time
	for _, e := range events {
		isOfStaticPod := staticUID != "" && string(e.InvolvedObject.UID) == staticUID
		if e.InvolvedObject.UID != pod.UID && !isOfStaticPod {
			continue
		}
		at, count := diagnose.TimeOfEvent(&e), e.Count
		if e.Series != nil {
			count = e.Series.Count
		}
		last.Count += int(max(count, 1))
		if !at.Before(lastTime) {
			lastTime, last.Message = at, e.Message
		}
	}
	if last.Count == 0 {
		return nil
	}
	last.Message = diagnose.ParseSandboxError(last.Message).Message
	last.Time, last.Age = output.Time(lastTime), formatAge(now, lastTime)
	return &last
}

// formatAge formats the time since then as kubectl does. The clock of a node may be ahead.
func formatAge(now, then time.Time) string { return duration.HumanDuration(max(now.Sub(then), 0)) }
