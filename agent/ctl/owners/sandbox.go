// SPDX-License-Identifier: Apache-2.0

package owners

import (
	"time"

	corev1 "k8s.io/api/core/v1"
)

// SandboxPatience is how long a scheduled pod may lack a sandbox, without any error, before that is worth reporting.
const SandboxPatience = time.Minute

// ScheduledAt returns when a pod came to its node. A kubelet that is stuck sets no start time.
func ScheduledAt(pod *corev1.Pod) time.Time {
	if pod.Status.StartTime != nil {
		return pod.Status.StartTime.Time
	}
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.PodScheduled && !c.LastTransitionTime.IsZero() {
			return c.LastTransitionTime.Time
		}
	}
	return pod.CreationTimestamp.Time
}
