// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// Such an agent could not take over Flannel's routes, and would give a new node no network.
func TestAnAgentWithoutAPodNetworkIsAnObstacle(t *testing.T) {
	for value, want := range map[string]int{"true": 1, "false": 0} {
		n := node{ready: true, agent: &corev1.Pod{}}
		n.agent.Spec.Containers = []corev1.Container{{Env: []corev1.EnvVar{{Name: "ALLOD_WITHOUT_POD_NETWORK", Value: value}}}}
		if new(survey).checkNodeObject(&n); len(n.Obstacles) != want {
			t.Errorf("%s: %v", value, n.Obstacles)
		}
	}
}
