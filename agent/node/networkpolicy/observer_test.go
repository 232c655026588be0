// SPDX-License-Identifier: Apache-2.0

package networkpolicy

import (
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/nodepod"
)

func TestAUsersPodIsNoEnforcer(t *testing.T) {
	var p kube.PodState
	p.Name, p.Labels = "a-allod-network-policy-x7k2p", map[string]string{nodepod.NameLabel: "allod", nodepod.ComponentLabel: nodepod.OfEnforcer}
	for _, p.HostNetwork = range []bool{true, false} {
		if got := isEnforcerPod(p); got != p.HostNetwork {
			t.Errorf("hostNetwork %t: got %t", p.HostNetwork, got)
		}
	}
}
