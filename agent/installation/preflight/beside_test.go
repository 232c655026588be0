// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/ipam/pool"
)

func TestTheOtherPluginStays(t *testing.T) {
	f := Facts{Nodes: make([]corev1.Node, 1)}
	expect := func(problems, warnings int) {
		t.Helper()
		r := CheckBeside(f)
		if !f.HasOtherPodNetwork() || r.Count(Problem) != problems || r.Count(Warning) != warnings || len(r.Values) > 0 {
			t.Errorf("got %+v", r)
		}
	}
	f.addDaemonSet("cilium", "cilium")
	expect(0, 1)
	f.addDaemonSet("kube-multus-ds", "multus")
	expect(0, 0)
	f.ConfigMaps = map[string]map[string]string{ciliumConfig: {"cni-exclusive": "true"}}
	expect(1, 0)
	f.Nodes[0].Name, f.Nodes[0].Status.NodeInfo.ContainerRuntimeVersion = "node-a", "docker://28.3.2"
	expect(1, 1)
	f.Nodes[0].Labels = map[string]string{"node.openshift.io/os_id": "rhcos"}
	if got := CheckBeside(f).Values; got["agent.cniBinDir"] != "/var/lib/cni/bin" {
		t.Errorf("on OpenShift: %v", got)
	}
}

func TestMultusAloneIsNoPodNetwork(t *testing.T) {
	f := Facts{Nodes: make([]corev1.Node, 1)}
	if f.addDaemonSet("kube-multus-ds", "multus"); f.HasOtherPodNetwork() {
		t.Error("the cluster would stay without a pod network")
	}
}

func TestAnUnknownPluginStaysToo(t *testing.T) {
	f := Facts{Nodes: make([]corev1.Node, 1)}
	f.Nodes[0].Name, f.Nodes[0].Status.Conditions = "node-a", []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	if !f.HasOtherPodNetwork() {
		t.Error("Allod would become the pod network of nodes that have one")
	}
	if f.addPool("pods", pool.Spec{PodNetwork: true}, "10.64.0.0/16"); f.HasOtherPodNetwork() {
		t.Error("the pool of the pod network would not be checked")
	}
}

func TestAnInstallationWithoutPodNetworkIsCheckedAsOne(t *testing.T) {
	for namespace, want := range map[string]bool{Namespace: true, "shop": false} {
		var set appsv1.DaemonSet
		set.Namespace, set.Labels = namespace, map[string]string{nodepod.NameLabel: "allod"}
		set.Spec.Template.Spec.Containers = []corev1.Container{{Env: []corev1.EnvVar{{Name: "ALLOD_WITHOUT_POD_NETWORK", Value: "true"}}}}
		if got := (Facts{DaemonSets: []appsv1.DaemonSet{set}}).HasOtherPodNetwork(); got != want {
			t.Errorf("in %s: got %v", namespace, got)
		}
	}
}
