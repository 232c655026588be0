// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/ipam/pool"
)

// Such an agent could not take over Flannel's routes, and would give a new node no network.
func TestOnlyThePoolsOfAClusterAreForThePodNetwork(t *testing.T) {
	for _, source := range []string{migration.Flannel, migration.HostLocal} {
		p := plannerFor(source, migration.Forward, "10.244.0.0/24")
		if made := p.poolFor(p.nodes[0], p.nodes[0].Ranges[0]); !made.Spec.PodNetwork {
			t.Errorf("%s makes %+v", source, made.Spec)
		}
	}
	oneHost := plannerFor(migration.HostLocal, migration.Forward, "10.88.0.0/16")
	oneHost.cluster = nil
	if made := oneHost.poolFor(oneHost.nodes[0], oneHost.nodes[0].Ranges[0]); made.Spec.PodNetwork {
		t.Errorf("one host gets %+v", made.Spec)
	}
	if !plannerFor(migration.Flannel, migration.Finish).withFlannelRouting(pool.Pool{}).Spec.PodNetwork {
		t.Error("the finish leaves a pool without the field")
	}
}

func TestAnAgentWithoutAPodNetworkIsAnObstacle(t *testing.T) {
	for value, want := range map[string]int{"true": 1, "false": 0} {
		n := inspectedNode{ready: true, agent: &corev1.Pod{}}
		n.agent.Spec.Containers = []corev1.Container{{Env: []corev1.EnvVar{{Name: "ALLOD_WITHOUT_POD_NETWORK", Value: value}}}}
		if new(survey).checkNodeObject(&n); len(n.Obstacles) != want {
			t.Errorf("%s: %v", value, n.Obstacles)
		}
	}
}
