// SPDX-License-Identifier: Apache-2.0

package bynode

import (
	"fmt"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	fakedynamic "k8s.io/client-go/dynamic/fake"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/agent/kube/trust/trusttest"
	"github.com/allod/allod/agent/migrations/flannel"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
)

// readCluster surveys a cluster with the ready node n1 and these objects.
func readCluster(t *testing.T, source string, objects ...runtime.Object) (*survey, error) {
	n1 := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n1"}}
	n1.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	fake := trusttest.NewCluster(t, append(objects, n1)...)
	listKinds := map[schema.GroupVersionResource]string{v1alpha1.Resource(v1alpha1.KindConfiguration): v1alpha1.KindConfiguration + "List"}
	api := fakedynamic.NewSimpleDynamicClientWithCustomListKinds(runtime.NewScheme(), listKinds)
	c := &clusterClient{core: fake.Core, apps: fake.Apps, accounts: fake.Accounts, records: migration.Records{API: api}}
	s := &survey{}
	return s, c.readInto(t.Context(), source, s)
}

// The agent's image runs on the host's network with the host's files, so no user may choose it.
func TestOnlyAPodOfAllodsDaemonSetIsCopied(t *testing.T) {
	set, forged := trusttest.DaemonSet("lab", nodepod.OfAgent), trusttest.DaemonSet(trusttest.Tenant, nodepod.OfAgent)
	agent, ordinary := trusttest.PodOf(set), trusttest.PodOf(forged)
	privileged, offHost := trusttest.PodOf(forged), trusttest.PodOf(set)
	privileged.Spec.HostNetwork, offHost.Spec.HostNetwork = true, false
	for name, tt := range map[string]struct {
		objects []runtime.Object
		want    string // the agent, the obstacle or the error
	}{
		"the agent":                     {[]runtime.Object{set, agent}, "agent node-in-lab"},
		"the agent and a user's copy":   {[]runtime.Object{set, agent, forged, privileged}, "agent node-in-lab"},
		"a user's pod":                  {[]runtime.Object{set, forged, ordinary}, "no pod of the node agent"},
		"a user's DaemonSet":            {[]runtime.Object{forged, privileged}, "pod a-shop/node-in-a-shop has the labels of the node agent, but"},
		"an owner that does not exist":  {[]runtime.Object{agent}, "belongs to no DaemonSet"},
		"no DaemonSet, in kube-system":  {[]runtime.Object{trusttest.Pod("kube-system", nodepod.OfAgent), privileged}, "agent node-in-kube-system"},
		"a pod that is not on the host": {[]runtime.Object{set, offHost}, "no pod of the node agent"},
		"two installations":             {[]runtime.Object{set, agent, trusttest.DaemonSet("old", nodepod.OfAgent)}, "node agent: lab, old; "},
	} {
		s, err := readCluster(t, migration.HostLocal, tt.objects...)
		got := fmt.Sprint(err)
		if err == nil {
			n := s.nodes[0]
			s.checkNodeObject(n)
			if got = fmt.Sprint(n.Obstacles); n.agent != nil {
				got = "agent " + n.agent.Name
			}
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

func TestAUsersPodIsNoLeftover(t *testing.T) {
	objects := []runtime.Object{trusttest.DaemonSet("lab", nodepod.OfAgent)}
	for _, namespace := range []string{"lab", trusttest.Tenant} {
		probe := trusttest.Pod(namespace, moveComponent)
		probe.Spec.HostNetwork, probe.Status.Phase = false, corev1.PodSucceeded
		objects = append(objects, probe)
	}
	s, err := readCluster(t, migration.HostLocal, objects...)
	if err != nil {
		t.Fatal(err)
	}
	if pods := s.leftoverPods; len(pods) != 1 || pods[0].Namespace != "lab" {
		t.Errorf("got %d pods, want only that of namespace lab", len(pods))
	}
}

// flannelIn returns Flannel's DaemonSet for a number of nodes, and its ConfigMap.
func flannelIn(namespace string, nodes int32) []runtime.Object {
	meta := metav1.ObjectMeta{Namespace: namespace, Name: "flannel"}
	set := &appsv1.DaemonSet{ObjectMeta: meta, Status: appsv1.DaemonSetStatus{DesiredNumberScheduled: nodes}}
	set.Spec.Template.Spec = corev1.PodSpec{
		HostNetwork: true, Containers: []corev1.Container{{Command: []string{"flanneld", "--kube-subnet-mgr"}}},
		Volumes: []corev1.Volume{{VolumeSource: corev1.VolumeSource{ConfigMap: &corev1.ConfigMapVolumeSource{LocalObjectReference: corev1.LocalObjectReference{Name: meta.Name}}}}},
	}
	return []runtime.Object{set, &corev1.ConfigMap{ObjectMeta: meta, Data: map[string]string{flannel.ConfigKey: `{"Network": "10.244.0.0/16", "Backend": {"Type": "vxlan"}}`}}}
}

func TestAUsersDaemonSetIsNotFlannel(t *testing.T) {
	for name, tt := range map[string]struct {
		objects []runtime.Object
		want    string
	}{
		"beside Flannel":  {append(flannelIn("kube-flannel", 1), flannelIn(trusttest.Tenant, 2)...), "found DaemonSet kube-flannel/flannel"},
		"without Flannel": {flannelIn(trusttest.Tenant, 2), "may not patch nodes/status"},
		"two of Flannel":  {append(flannelIn("kube-flannel", 0), flannelIn("kube-system", 0)...), "runs flanneld too"},
	} {
		s, err := readCluster(t, migration.Flannel, tt.objects...)
		got := fmt.Sprint(s.obstacles, err)
		if s.flannel != nil {
			got = "found " + s.flannel.String()
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}
