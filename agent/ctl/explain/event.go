// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/store"
	"github.com/allod/allod/internal/kubeobjects"
	"github.com/allod/allod/internal/kubewatch"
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

func (e *SandboxEvent) explain() Finding {
	return Finding{What: fmt.Sprintf("its sandbox failed %s ago: %s", e.Age, diagnose.ParseSandboxError(e.Message).Summary())}
}

// readWarnings returns the pod's Events of the type Warning, the oldest first. It leaves out those of earlier pods with the same name.
func readWarnings(ctx context.Context, c *store.Cluster, pod *corev1.Pod) ([]corev1.Event, error) {
	selector := fields.Set{"involvedObject.name": pod.Name, "type": corev1.EventTypeWarning}
	list, err := c.API.Core.Events(pod.Namespace).List(ctx, metav1.ListOptions{FieldSelector: selector.AsSelector().String()})
	if err != nil {
		return nil, kubewatch.Advised(err, "the verb list on events")
	}
	return selectEventsOf(pod, list.Items), nil
}

func selectEventsOf(pod *corev1.Pod, events []corev1.Event) []corev1.Event {
	staticUID := kubeobjects.StaticPodUID(pod.Annotations)
	events = slices.DeleteFunc(events, func(e corev1.Event) bool {
		isOfStaticPod := staticUID != "" && string(e.InvolvedObject.UID) == staticUID
		return e.InvolvedObject.UID != pod.UID && !isOfStaticPod
	})
	slices.SortStableFunc(events, func(x, y corev1.Event) int { return diagnose.TimeOfEvent(&x).Compare(diagnose.TimeOfEvent(&y)) })
	return events
}

// explainLastWarning quotes the last of the warnings. It leaves out a refusal by Allod, because the rehearsal shows whether that
// still holds. The pod has a node, so a failure to schedule it is over.
func explainLastWarning(warnings []corev1.Event, now time.Time) []Finding {
	if len(warnings) == 0 {
		return nil
	}
	last := warnings[len(warnings)-1]
	at, failure := diagnose.TimeOfEvent(&last), diagnose.ParseSandboxError(last.Message)
	isOver := last.Reason == "FailedScheduling" || (last.Reason == sandboxFailed && now.Sub(at) > recentEvent)
	if isOver || failure.Refusal.Code != "" {
		return nil
	}
	return []Finding{{What: fmt.Sprintf("its last Event (%s, %s ago) says: %s", last.Reason, formatAge(now, at), failure.Summary())}}
}

// lastSandboxEvent returns the last failure of a sandbox among the warnings, or nil. Each failure names a new sandbox, so the
// kubelet writes several Events before it combines them, and their counts add up.
func lastSandboxEvent(warnings []corev1.Event, now time.Time) *SandboxEvent {
	var last SandboxEvent
	var lastTime time.Time
	for _, e := range warnings {
		if e.Reason != sandboxFailed {
			continue
		}
		count := e.Count
		if e.Series != nil {
			count = e.Series.Count
		}
		last.Count += int(max(count, 1))
		lastTime, last.Message = diagnose.TimeOfEvent(&e), e.Message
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
