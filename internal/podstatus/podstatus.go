// SPDX-License-Identifier: Apache-2.0

// Package podstatus reads from the status of a pod whether it has a sandbox.
package podstatus

import corev1 "k8s.io/api/core/v1"

// LacksSandbox reports whether the kubelet says that the pod has no sandbox. Its addresses are then those of an
// earlier one.
func LacksSandbox(p *corev1.Pod) bool { return findSandboxCondition(p) == corev1.ConditionFalse }

// HasSandbox reports whether the kubelet says that the pod's sandbox and its network are set up.
func HasSandbox(p *corev1.Pod) bool { return findSandboxCondition(p) == corev1.ConditionTrue }

func findSandboxCondition(p *corev1.Pod) corev1.ConditionStatus {
	for _, c := range p.Status.Conditions {
		if c.Type == corev1.PodReadyToStartContainers {
			return c.Status
		}
	}
	return corev1.ConditionUnknown
}
