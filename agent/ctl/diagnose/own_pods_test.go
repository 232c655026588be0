// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust"
	"github.com/allod/allod/agent/kube/trust/trusttest"
)

func TestAUsersPodIsNoneOfAllods(t *testing.T) {
	var pods []*corev1.Pod
	for _, component := range []string{nodepod.OfAgent, nodepod.OfCollector, nodepod.OfEnforcer} {
		pod := trusttest.Pod(trusttest.Tenant, component)
		pod.Name, pod.Spec.NodeName, pod.Labels["k8s-app"], pod.Labels["app"] = component, "n1", "kube-proxy", "metallb"
		pods = append(pods, pod)
	}
	f := factsOfPods(append(pods, trusttest.Pod("lab", nodepod.OfCollector))...)
	if len(f.agents.value)+len(f.enforcerSince)+len(f.proxyPods)+len(f.announcers) > 0 || len(f.collectorPods.value) != 1 {
		t.Errorf("got %+v", f)
	}
}

func TestTwoInstallationsAreNamed(t *testing.T) {
	found := unreadFinding("pods", trust.CheckOneNamespace("pods", []string{"old", "lab"}))
	if found.Code != "SeveralInstallations" || !strings.Contains(found.Evidence[0], "lab, old") {
		t.Errorf("got %+v", found)
	}
}
