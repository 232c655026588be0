// SPDX-License-Identifier: Apache-2.0

package kubeobjects

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestReadNodeState(t *testing.T) {
	const off, other = corev1.TaintNodeOutOfService, corev1.TaintNodeUnreachable
	for _, tt := range []struct {
		ready               corev1.ConditionStatus // "" if the condition is missing
		taint               string
		want                NodeState
		canRun, isReporting bool
	}{
		{corev1.ConditionTrue, other, NodeReady, false, true},
		{corev1.ConditionTrue, off, NodeReady, false, true},
		{corev1.ConditionFalse, other, NodeNotReady, true, true},
		{corev1.ConditionFalse, off, NodeNotReady, true, true},
		{corev1.ConditionUnknown, other, NodeSilent, true, false},
		{corev1.ConditionUnknown, off, NodeOutOfService, false, false},
		{"", other, NodeSilent, true, false},
		{"", off, NodeOutOfService, false, false},
	} {
		n := &corev1.Node{Spec: corev1.NodeSpec{Taints: []corev1.Taint{{Key: tt.taint}}}}
		n.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeDiskPressure, Status: corev1.ConditionTrue}}
		if tt.ready != "" {
			n.Status.Conditions = append(n.Status.Conditions, corev1.NodeCondition{Type: corev1.NodeReady, Status: tt.ready})
		}
		if got := ReadNodeState(n); got != tt.want || got.CanRunDeletedPods() != tt.canRun || got.IsReporting() != tt.isReporting {
			t.Errorf("%+v: got %d, %t, %t", tt, got, got.CanRunDeletedPods(), got.IsReporting())
		}
	}
}
