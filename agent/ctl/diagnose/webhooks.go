// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/health/webhooks"
)

// addWebhooks warns of the webhooks that can keep the cluster down. One that does so explains why agents and pods wait.
func (f HealthFacts) addWebhooks(p *Part) {
	if f.webhooks.err != nil {
		p.add(unreadFinding("admission webhooks", f.webhooks.err))
	}
	needsAllod := func(pod *corev1.Pod) bool { return f.mayUseAllod(pod.Spec.NodeName, listNetworks(pod)) }
	for _, w := range f.webhooks.value {
		if !w.CanDeadlock(needsAllod) {
			continue
		}
		found := Finding{Code: webhooks.Code, Cause: w.Describe(), Command: w.Exempt(), webhook: w.Name}
		if w.IsDown() && len(w.MatchConditions) == 0 {
			found.State, found.Evidence, found.effects = Failed, []string{"None of its pods is Ready."}, NewPods
			for _, n := range f.nodes.value {
				found.Nodes = append(found.Nodes, n.name)
			}
		}
		p.add(found)
	}
}
