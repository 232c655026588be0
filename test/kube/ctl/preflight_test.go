// SPDX-License-Identifier: Apache-2.0

//go:build integration

package ctl

import (
	"context"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/test/fixture"
)

// The parts of a new cluster of kubeadm, each with the places that the cases change.
const (
	preflightNode = `
apiVersion: v1
kind: Node
metadata: {name: node-a}
status:
  addresses: [{type: InternalIP, address: 192.0.2.11}]
  nodeInfo: {kubeletVersion: v1.34.3, containerRuntimeVersion: "containerd://2.1.4"}
  conditions: [{type: NetworkUnavailable, status: "False"}]
`
	preflightSystem = `
apiVersion: v1
kind: Namespace
metadata: {name: kube-system, labels: {pod-security.kubernetes.io/enforce: privileged}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: kubeadm-config, namespace: kube-system}
data: {ClusterConfiguration: "networking: {podSubnet: 10.244.0.0/16}"}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: kube-proxy, namespace: kube-system}
data: {config.conf: "{clusterCIDR: 10.244.0.0/16}"}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: kube-proxy, namespace: kube-system}
spec:
  selector: {matchLabels: {app: proxy}}
  template:
    metadata: {labels: {app: proxy}}
    spec:
      containers: [{name: kube-proxy, image: kube-proxy, command: [kube-proxy, --config=/var/lib/kube-proxy/config.conf]}]
      volumes: [{name: config, configMap: {name: kube-proxy}}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: other, namespace: default}
spec:
  selector: {matchLabels: {app: other}}
  template:
    metadata: {labels: {app: other}}
    spec: {containers: [{name: main, image: node-exporter}]}
`
)

const (
	calicoCRD = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ippools.crd.projectcalico.org}
spec:
  group: crd.projectcalico.org
  scope: Cluster
  names: {plural: ippools, kind: IPPool}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`
	calicoPools = `
apiVersion: crd.projectcalico.org/v1
kind: IPPool
metadata: {name: pods}
spec: {cidr: 192.168.0.0/16, allowedUses: [Workload, Tunnel]}
---
apiVersion: crd.projectcalico.org/v1
kind: IPPool
metadata: {name: no-nat}
spec: {cidr: 172.16.1.0/24, disabled: true}
---
apiVersion: crd.projectcalico.org/v1
kind: IPPool
metadata: {name: services}
spec: {cidr: 172.16.2.0/24, allowedUses: [LoadBalancer]}
`
)

// There is one obstacle for each kind of object that preflight reads. The rules are tested in agent/installation/preflight.
func TestPreflightNamesEachObstacle(t *testing.T) {
	s := withoutCRDs.Use(t)
	cfg := s.Config()
	cfg.QPS = -1
	client, err := kubernetes.NewForConfig(cfg)
	must(t, err)
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, s.Kubeconfig(kubeconfig, s.AdminToken()))
	// setUp replaces the cluster's objects. The status of a Node can be set only when it is created.
	setUp := func(t *testing.T, oldAndNew ...string) *operator {
		t.Helper()
		must(t, client.CoreV1().Nodes().DeleteCollection(t.Context(), deleteNow, everything))
		change := strings.NewReplacer(oldAndNew...)
		var n corev1.Node
		must(t, yaml.UnmarshalStrict([]byte(change.Replace(preflightNode)), &n))
		_, err := client.CoreV1().Nodes().Create(t.Context(), &n, metav1.CreateOptions{})
		must(t, err)
		must(t, s.Apply(t.Context(), []byte(change.Replace(preflightSystem))))
		return &operator{t, kubeconfig}
	}

	setUp(t).run("", "preflight").ends(0, "kubeadm", "0 problems, 0 warnings", " --set podCIDR=10.244.0.0/16\n")
	setUp(t, "node-exporter", "quay.io/cilium/cilium:v1.18.0").run("", "preflight").ends(0, "0 problems", " -n kube-system --wait\n")

	setUp(t, "{type: NetworkUnavailable,", `{type: Ready, status: "True"}, {reason: CalicoIsDown, type: NetworkUnavailable,`).run("", "preflight").
		ends(0, "Calico seems to have been removed", " --set agent.settings.ALLOD_REPLACE=true --set podCIDR=10.244.0.0/16\n")
	besideCalico := setUp(t, "node-exporter", "calico-node")
	besideCalico.run("", "preflight").ends(0, "10.244.0.0/16 (kube-proxy's clusterCIDR)")
	must(t, s.Apply(t.Context(), []byte(calicoCRD)))
	must(t, fixture.Retry(t.Context(), func(ctx context.Context) error { return s.Apply(ctx, []byte(calicoPools)) }))
	besideCalico.run("", "preflight").ends(0, "192.168.0.0/16 (Calico's IPPools)").lacks("10.244.0.0/16").lacks("172.16.")

	for name, tt := range map[string]struct {
		change []string
		flags  []string
		exit   int
		code   string
		names  string
	}{
		"Cilium":                   {change: []string{"node-exporter", "quay.io/cilium/cilium:v1.18.0"}, flags: []string{"--pod-network"}, exit: 3, code: "OtherCNIPlugin", names: "default/other"},
		"a node in the pod CIDR":   {change: []string{"192.0.2.11", "10.244.0.11"}, exit: 3, code: "PodCIDROverlap", names: "10.244.0.11 of node node-a"},
		"Services in the pod CIDR": {change: []string{"10.244.0.0/16", "10.96.0.0/12"}, exit: 3, code: "PodCIDROverlap", names: "10.96.0.0/16 of ServiceCIDR kubernetes"},
		"kube-proxy's clusterCIDR": {flags: []string{"--pod-cidr", "10.64.0.0/16"}, exit: 3, code: "KubeProxyClusterCIDR", names: "10.244.0.0/16"},
		"Pod Security":             {change: []string{"privileged", "restricted"}, exit: 3, code: "PodSecurity", names: "restricted"},
		"NetworkUnavailable":       {change: []string{`"False"`, `"True"`}, code: "NetworkUnavailable", names: "node-a"},
	} {
		t.Run(name, func(t *testing.T) {
			r := setUp(t, tt.change...).run("", slices.Concat([]string{"preflight", "-o", "json"}, tt.flags)...).ends(tt.exit, tt.names)
			var report struct{ Findings []struct{ Code string } }
			must(t, json.Unmarshal([]byte(r.out), &report))
			if len(report.Findings) != 1 || report.Findings[0].Code != tt.code {
				t.Errorf("want only %s:\n%s", tt.code, r.out)
			}
		})
	}
}

func TestPreflightChecksStoredPools(t *testing.T) {
	o := administrator(t)
	node(t, "node-a", "machine-1", true)
	o.apply(poolManifest("pods", "cidr: 10.77.0.0/16, podNetwork: true")).ends(0)
	o.run("", "preflight").ends(0, "10.77.0.0/16").lacks("--set podCIDR")
	o.run("", "preflight", "--pod-cidr", "10.77.0.0/17").ends(3, "PodCIDROverlap", "IPPool pods")
}

// An account that cannot see other CNI plugins must not be told that there are none.
func TestPreflightNeedsItsPermissions(t *testing.T) {
	rules := []rbacv1.PolicyRule{{APIGroups: []string{""}, Resources: []string{"*"}, Verbs: []string{"get", "list"}}}
	account(t, "blind", rules).run("", "preflight").ends(1, "the verb list on daemonsets").lacks("helm install")
}
