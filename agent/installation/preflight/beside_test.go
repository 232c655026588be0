// SPDX-License-Identifier: Apache-2.0

package preflight

import (
	"net/netip"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/allod/allod/agent/kube/nodepod"
	"github.com/allod/allod/ipam/pool"
)

func TestTheOtherPluginStays(t *testing.T) {
	f := ClusterFacts{Nodes: make([]corev1.Node, 1)}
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
	f := ClusterFacts{Nodes: make([]corev1.Node, 1)}
	if f.addDaemonSet("kube-multus-ds", "multus"); f.HasOtherPodNetwork() {
		t.Error("the cluster would stay without a pod network")
	}
}

func TestAnUnknownPluginStaysToo(t *testing.T) {
	f := ClusterFacts{Nodes: make([]corev1.Node, 1)}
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
		if got := (ClusterFacts{DaemonSets: []appsv1.DaemonSet{set}}).HasOtherPodNetwork(); got != want {
			t.Errorf("in %s: got %v", namespace, got)
		}
	}
}

func listCodes(r Report) (codes string) {
	for _, found := range r.Findings {
		codes += string(found.Code)
	}
	return codes
}

func TestARemovedPluginIsReplaced(t *testing.T) {
	stopCalico := func(f *ClusterFacts) {
		f.Nodes[1].Status.Conditions = append(f.Nodes[1].Status.Conditions, corev1.NodeCondition{Type: corev1.NodeNetworkUnavailable, Reason: "CalicoIsDown"})
	}
	for name, tt := range map[string]struct {
		change            func(*ClusterFacts)
		stays, isReplaced bool
		beside            Code
	}{
		"Calico":  {stopCalico, false, true, codeLeftoverCNIConfiguration},
		"Flannel": {func(f *ClusterFacts) { f.annotateAsFlannel(); f.Nodes[0].Status = f.Nodes[1].Status }, false, true, codeLeftoverCNIConfiguration},
		"a DaemonSet that is being deleted": {func(f *ClusterFacts) {
			stopCalico(f)
			f.addDaemonSet("calico-node", "node")
			f.DaemonSets[2].DeletionTimestamp = &metav1.Time{}
		}, false, true, codeLeftoverCNIConfiguration},
		"a known successor":    {func(f *ClusterFacts) { stopCalico(f); f.addDaemonSet("cilium", "cilium") }, true, false, ""},
		"an unknown successor": {func(f *ClusterFacts) { stopCalico(f); f.addDaemonSet("mynet", "mynet").Volumes = cniDirectory }, true, false, ""},
		"Allod as the successor": {func(f *ClusterFacts) {
			stopCalico(f)
			f.addDaemonSet("allod-agent", "allod")
			f.DaemonSets[2].Labels = map[string]string{nodepod.NameLabel: "allod"}
		}, false, false, ""},
		"no trace":                 {func(*ClusterFacts) {}, true, false, codeLeftoverCNIConfiguration},
		"no configuration is left": {func(f *ClusterFacts) { f.Nodes[1].Status.Conditions = nil; stopCalico(f) }, false, false, ""},
	} {
		f := newCluster()
		f.addDaemonSet("kube-multus-ds", "multus").Volumes = cniDirectory
		f.setCondition(corev1.NodeReady)
		tt.change(&f)
		stays, values, beside := f.HasOtherPodNetwork(), Check(f, nil).Values, listCodes(CheckBeside(f))
		if stays != tt.stays || (values[replaceValue] == "true") != tt.isReplaced || beside != string(tt.beside) {
			t.Errorf("%s: stays %t, values %v, beside %q", name, stays, values, beside)
		}
	}
}

func TestMultusMustWork(t *testing.T) {
	const ofK3s = "/var/lib/rancher/k3s/agent/etc/cni/net.d/"
	for _, tt := range []struct {
		dir            string
		ready, desired int32
		want           Code
	}{
		{ofK3s, 2, 2, ""},
		{ofK3s, 1, 2, codeMultusNotReady},
		{ofK3s, 0, 0, codeMultusNotReady},
		{"/etc/cni/net.d", 2, 2, codeMultusDirectory},
	} {
		f := newCluster()
		f.becomeRancher("k3s")
		f.addDaemonSet("kube-multus-ds", "multus").Volumes = []corev1.Volume{{VolumeSource: corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: tt.dir}}}}
		f.DaemonSets[0].Status = appsv1.DaemonSetStatus{ObservedGeneration: 1, NumberReady: tt.ready, DesiredNumberScheduled: tt.desired}
		if got := listCodes(CheckBeside(f)); got != string(tt.want) {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}

func TestAPoolInTheOtherPodCIDR(t *testing.T) {
	wide := func(f *ClusterFacts) { f.configureProxy("clusterCIDR: 192.168.0.0/16") }
	for name, tt := range map[string]struct {
		change func(*ClusterFacts)
		spec   pool.Spec
		want   Code
	}{
		"outside":          {change: func(*ClusterFacts) {}},
		"kube-proxy's":     {change: wide, want: codePoolInPodCIDR},
		"Calico's":         {change: func(f *ClusterFacts) { f.CalicoCIDRs = parseCIDRs("10.1.0.0/16,192.168.10.64/26") }, want: codePoolInPodCIDR},
		"outside Calico's": {change: func(f *ClusterFacts) { wide(f); f.CalicoCIDRs = []netip.Prefix{netip.MustParsePrefix("10.1.0.0/16")} }},
		"Cilium's": {change: func(f *ClusterFacts) {
			f.addDaemonSet("cilium", "cilium")
			f.ConfigMaps[ciliumConfig] = map[string]string{"ipam": "cluster-pool", "cluster-pool-ipv4-cidr": "10.1.0.0/16 192.168.0.0/16"}
		}, want: codePoolInPodCIDR},
		"the pool of a migration": {change: wide, spec: pool.Spec{PodNetwork: true}},
		"another address space":   {change: wide, spec: pool.Spec{AddressSpace: "blue"}},
	} {
		f := newCluster()
		f.addDaemonSet("kube-multus-ds", "multus")
		f.addPool("lan", tt.spec, "192.168.10.0/24")
		tt.change(&f)
		if r := CheckBeside(f); listCodes(r) != string(tt.want) || len(r.PodCIDRs) == 0 {
			t.Errorf("%s: got %+v", name, r)
		}
	}
}
