// SPDX-License-Identifier: Apache-2.0

package chart

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/kustomize/kyaml/yaml"
)

const (
	agent     = "DaemonSet/allod-agent"
	collector = "Deployment/allod-gc"
)

const allValues = `
image: {repository: mirror.example.com:5000/allod, tag: "2", pullPolicy: Never}
imagePullSecrets: [{name: login}]
crds: {enabled: false}
agent:
  settings: {ALLOD_FAMILIES: "IPv4,IPv6", ALLOD_REPLACE: true, ALLOD_MTU: 1400}
  networkConfig: '{"name": "own"}'
  cniBinDir: /k3s/etc/cni/net.d/bin
  cniConfDir: /k3s/net.d
  resources: {requests: null, limits: {memory: 1Gi}}
  installResources: {requests: {cpu: 1, memory: 1Mi}}
  nodeSelector: {rack: a}
  tolerations: []
  podLabels: {team: net, app.kubernetes.io/name: other}
  podAnnotations: {note: agent}
  extraVolumes: [{name: cri, hostPath: {path: /cri}}]
  extraVolumeMounts: [{name: cri, mountPath: /cri}]
collector:
  settings: {ALLOD_API_BURST: 1000000}
  replicas: 0
  resources: {requests: {cpu: 2, memory: 2Gi}}
  nodeSelector: {rack: b}
  tolerations: [{key: infra, operator: Exists}]
  podLabels: {team: ops}
  podAnnotations: {note: collector}
monitoring: {enabled: true, labels: {release: prometheus}}
`

func TestValuesTakeEffect(t *testing.T) {
	got := render(t, pack(t, realManifests(t)), "ipam", allValues)
	pod := func(workload string, path ...any) any { return at(at(got[workload], "spec", "template"), path...) }
	last := func(list any) any { return at(list, len(list.([]any))-1) }
	for i, tt := range []struct {
		got  any
		want string
	}{
		{pod(agent, "spec", "initContainers", 0, "image"), "mirror.example.com:5000/allod:2"},
		{pod(agent, "spec", "containers", 0, "image"), "mirror.example.com:5000/allod:2"},
		{pod(collector, "spec", "containers", 0, "image"), "mirror.example.com:5000/allod:2"},
		{pod(agent, "spec", "initContainers", 0, "imagePullPolicy"), "Never"},
		{pod(collector, "spec", "containers", 0, "imagePullPolicy"), "Never"},
		{pod(agent, "spec", "imagePullSecrets"), "[{name: login}]"},
		{pod(collector, "spec", "imagePullSecrets"), "[{name: login}]"},
		{at(got["CustomResourceDefinition/ippools.ipam.allod.io"], "kind"), "null"},
		{at(got["ConfigMap/allod"], "metadata", "namespace"), "ipam"},
		{at(got["ConfigMap/allod"], "data"), `{ALLOD_FAMILIES: "IPv4,IPv6", ALLOD_REPLACE: "true", ALLOD_MTU: "1400", network.conflist: '{"name": "own"}',
		  ALLOD_CNI_BIN_DIR: /k3s/etc/cni/net.d/bin, ALLOD_CNI_CONF_DIR: /k3s/net.d}`},
		{at(got["ConfigMap/allod-collector"], "data"), `{ALLOD_API_BURST: "1000000"}`},
		{pod(agent, "spec", "initContainers", 0, "volumeMounts", 0), "{name: cni-bin, mountPath: /k3s/etc/cni/net.d/bin}"},
		{pod(agent, "spec", "volumes", 3, "hostPath", "path"), "/k3s/net.d"},
		{strings.Contains(fmt.Sprint(got[agent]), "value:/k3s/net.d/allod.d/kubeconfig"), "true"},
		{pod(agent, "spec", "containers", 0, "resources"), "{limits: {memory: 1Gi}}"},
		{pod(agent, "spec", "initContainers", 0, "resources"), "{requests: {cpu: 1, memory: 1Mi}}"},
		{pod(collector, "spec", "containers", 0, "resources"), "{requests: {cpu: 2, memory: 2Gi}}"},
		{pod(agent, "spec", "nodeSelector"), "{rack: a, kubernetes.io/os: linux}"},
		{pod(collector, "spec", "nodeSelector"), "{rack: b, kubernetes.io/os: linux}"},
		{pod(agent, "spec", "tolerations"), "null"},
		{pod(collector, "spec", "tolerations"), "[{key: infra, operator: Exists}]"},
		{pod(agent, "metadata", "labels"), "{team: net, app.kubernetes.io/name: allod, app.kubernetes.io/component: node}"},
		{pod(collector, "metadata", "labels", "team"), "ops"},
		{pod(agent, "metadata", "annotations", "note"), "agent"},
		{pod(collector, "metadata", "annotations", "note"), "collector"},
		{last(pod(agent, "spec", "volumes")), "{name: cri, hostPath: {path: /cri}}"},
		{last(pod(agent, "spec", "containers", 0, "volumeMounts")), "{name: cri, mountPath: /cri}"},
		{at(got[collector], "spec", "replicas"), "0"},
		{at(got["PodMonitor/allod"], "metadata", "labels", "release"), "prometheus"},
		{at(got["PrometheusRule/allod"], "metadata", "labels", "release"), "prometheus"},
	} {
		var want any
		if err := yaml.Unmarshal([]byte(tt.want), &want); err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, tt.got); diff != "" {
			t.Errorf("row %d (-want +got):\n%s", i, diff)
		}
	}
}

func TestDigestPinsTheImage(t *testing.T) {
	digest := "sha256:" + strings.Repeat("a", 64)
	got := render(t, pack(t, realManifests(t)), "ipam", "image: {digest: '"+digest+"'}")
	if image, want := at(got[collector], "spec", "template", "spec", "containers", 0, "image"), testEdition.Image()+"@"+digest; image != want {
		t.Errorf("image %s, want %s", image, want)
	}
}

func TestChangedSettingsRestartOnlyTheirPods(t *testing.T) {
	chart := pack(t, realManifests(t))
	const form = "{agent: {settings: {ALLOD_MTU: %d}, networkConfig: '%s'}, collector: {settings: {ALLOD_API_RATE: %d}}}"
	before := render(t, chart, "ipam", fmt.Sprintf(form, 1400, "a", 50))
	for values, restarted := range map[string]string{
		fmt.Sprintf(form, 1300, "a", 50): agent,
		fmt.Sprintf(form, 1400, "b", 50): agent,
		fmt.Sprintf(form, 1400, "a", 60): collector,
	} {
		after := render(t, chart, "ipam", values)
		for _, workload := range []string{agent, collector} {
			if changed := !cmp.Equal(at(before[workload], "spec", "template"), at(after[workload], "spec", "template")); changed != (workload == restarted) {
				t.Errorf("%s: the pods of %s restart: %t", values, workload, changed)
			}
		}
	}
}

func TestBadValuesAreRefused(t *testing.T) {
	chart := pack(t, realManifests(t))
	for values, cause := range map[string]string{
		"replicas: 1":                                  "replicas",
		"agent: {setings: {}}":                         "setings",
		"agent: {settings: {log-level: debug}}":        "log-level",
		"agent: {settings: {ALLOD_FAMILIES: [IPv4]}}":  "ALLOD_FAMILIES",
		"agent: {settings: {ALLOD_NODE_NAME: a}}":      "agent.settings.ALLOD_NODE_NAME would have no effect",
		"agent: {settings: {ALLOD_CNI_BIN_DIR: /bin}}": "set agent.cniBinDir instead",
		"agent: {cniBinDir: bin}":                      "cniBinDir",
		"agent: {cniBinDir: /opt/..}":                  "cniBinDir",
		"agent: {cniConfDir: /.}":                      "cniConfDir",
		"collector: {replicas: two}":                   "replicas",
		"collector: {resources: {limit: {cpu: 1}}}":    "limit",
		"image: {pullPolicy: never}":                   "pullPolicy",
		"image: {repository: example.com/allod:v1}":    "repository",
	} {
		// The first line of the error is the command line.
		if _, err := helmTemplate(t, chart, "ipam", values); err == nil || !strings.Contains(strings.SplitN(err.Error(), "\n", 2)[1], cause) {
			t.Errorf("%s gives %v, want an error with %q", values, err, cause)
		}
	}
}
