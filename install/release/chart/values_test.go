// SPDX-License-Identifier: Apache-2.0

//go:build integration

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
	enforcer  = "DaemonSet/allod-network-policy"
)

const allValues = `
image: {repository: mirror.example.com:5000/allod, tag: "2", pullPolicy: Never}
imagePullSecrets: [{name: login}]
crds: {enabled: false}
underlay: [10.9.0.0/16, eth1]
agent:
  settings: {ALLOD_FAMILIES: "IPv4,IPv6", ALLOD_REPLACE: true, ALLOD_MTU: 1400}
  networkConfig: '{"name": "own"}'
  cniBinDir: /k3s/etc/cni/net.d/bin
  cniConfDir: /k3s/net.d
  resources: {requests: null, limits: {memory: 1Gi}}
  installResources: {requests: {cpu: 1, memory: 1Mi}}
  nodeSelector: {rack: a}
  tolerations: []
  affinity: {nodeAffinity: {}}
  priorityClassName: high
  updateStrategy: {type: OnDelete}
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
  affinity: {podAntiAffinity: {}}
  priorityClassName: low
  updateStrategy: {type: Recreate}
  podLabels: {team: ops}
  podAnnotations: {note: collector}
networkPolicy:
  enabled: true
  failOpen: false
  sourceFilter: false
  allowedSources: {vpn: [10.8.0.0/24, "fd00:8::/64"], lab: [0.0.0.0/0, "::/0"], withdrawn: null}
  nriDir: /k3s/nri
  settings: {ALLOD_SOURCE_FILTER: true}
  resources: {requests: null, limits: {memory: 3Gi}}
  nodeSelector: {rack: c}
  tolerations: []
  affinity: {podAffinity: {}}
  priorityClassName: middle
  updateStrategy: {rollingUpdate: {maxUnavailable: 5}}
  podLabels: {team: security}
  podAnnotations: {note: enforcer}
monitoring: {enabled: true, labels: {release: prometheus}, interval: 15s}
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
		  ALLOD_CNI_BIN_DIR: /k3s/etc/cni/net.d/bin, ALLOD_CNI_CONF_DIR: /k3s/net.d, ALLOD_UNDERLAY: "10.9.0.0/16,eth1"}`},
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
		{pod(agent, "spec", "affinity"), "{nodeAffinity: {}}"},
		{pod(collector, "spec", "affinity"), "{podAntiAffinity: {}}"},
		{pod(agent, "spec", "priorityClassName"), "high"},
		{pod(collector, "spec", "priorityClassName"), "low"},
		{at(got[agent], "spec", "updateStrategy"), "{type: OnDelete}"},
		{at(got[collector], "spec", "strategy"), "{type: Recreate}"},
		{at(got["ConfigMap/allod-enforcer"], "data"), `{ALLOD_FAIL_OPEN: "false", ALLOD_SOURCE_FILTER: "true",
		  ALLOD_ALLOWED_SOURCES: "lab=0.0.0.0/0,lab=::/0,vpn=10.8.0.0/24,vpn=fd00:8::/64"}`},
		{pod(enforcer, "spec", "containers", 0, "image"), "mirror.example.com:5000/allod:2"},
		{pod(enforcer, "spec", "imagePullSecrets"), "[{name: login}]"},
		{pod(enforcer, "spec", "volumes"), "[{name: nri, hostPath: {path: /k3s/nri, type: DirectoryOrCreate}}]"},
		{pod(enforcer, "spec", "containers", 0, "volumeMounts"), "[{name: nri, mountPath: /var/run/nri, readOnly: true}]"},
		{pod(enforcer, "spec", "containers", 0, "resources"), "{limits: {memory: 3Gi}}"},
		{pod(enforcer, "spec", "nodeSelector"), "{rack: c, kubernetes.io/os: linux}"},
		{pod(enforcer, "spec", "tolerations"), "null"},
		{pod(enforcer, "spec", "affinity"), "{podAffinity: {}}"},
		{pod(enforcer, "spec", "priorityClassName"), "middle"},
		{pod(enforcer, "metadata", "labels", "team"), "security"},
		{pod(enforcer, "metadata", "annotations", "note"), "enforcer"},
		{at(got[enforcer], "spec", "updateStrategy"), "{rollingUpdate: {maxUnavailable: 5}}"},
		{at(got["PodMonitor/allod"], "spec", "podMetricsEndpoints", 0, "interval"), "15s"},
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

func TestEnforcerWithoutNRIAndSourceFilter(t *testing.T) {
	got := render(t, pack(t, realManifests(t)), "ipam", `networkPolicy: {enabled: true, nriDir: "", sourceFilter: false}`)
	spec := at(got[enforcer], "spec", "template", "spec")
	if at(spec, "volumes") != nil || at(spec, "containers", 0, "volumeMounts") != nil {
		t.Errorf("the enforcer still has a mount: %v", spec)
	}
	if diff := cmp.Diff(map[string]any{"ALLOD_SOURCE_FILTER": "false"}, got["ConfigMap/allod-enforcer"]["data"]); diff != "" {
		t.Errorf("settings (-want +got):\n%s", diff)
	}
}

func TestValuesForAllPrograms(t *testing.T) {
	got := render(t, pack(t, realManifests(t)), "ipam", `
podCIDR: 10.64.0.0/16
apiServer: {host: "2001:db8::1", port: 7445}
logLevel: debug
collector: {settings: {ALLOD_LOG_LEVEL: warn}}
global: {imageRegistry: "mirror.example.com:5000/cache"}
commonLabels: {team: net}
networkPolicy: {enabled: true}
monitoring: {enabled: true, kind: ServiceMonitor}
extraObjects:
- {apiVersion: v1, kind: ConfigMap, metadata: {name: plain}, data: {a: "{{ stays }}"}}
- |
  {apiVersion: v1, kind: ConfigMap, metadata: {name: "in-{{ .Release.Namespace }}"}}
  ---
  {apiVersion: v1, kind: ConfigMap, metadata: {name: second}}
`)
	for name, level := range map[string]string{"ConfigMap/allod": "debug", "ConfigMap/allod-collector": "warn", "ConfigMap/allod-enforcer": "debug"} {
		want := map[string]any{"KUBERNETES_SERVICE_HOST": "2001:db8::1", "KUBERNETES_SERVICE_PORT": "7445", "ALLOD_LOG_LEVEL": level}
		if diff := cmp.Diff(want, got[name]["data"]); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	for name, o := range got {
		if at(o, "metadata", "labels", "team") != "net" || at(o, "spec", "selector", "matchLabels", "team") != nil {
			t.Errorf("%s must have the common label, and its selector must not", name)
		}
	}
	for _, workload := range []string{agent, collector, enforcer, hookJob} {
		pod := at(got[workload], "spec", "template")
		if image := at(pod, "spec", "containers", 0, "image"); image != "mirror.example.com:5000/cache/allod:v1.2.3" {
			t.Errorf("%s has the image %s", workload, image)
		}
		if at(pod, "metadata", "labels", "team") != "net" {
			t.Errorf("the pods of %s lack the common label", workload)
		}
	}
	for _, name := range []string{"ConfigMap/plain", "ConfigMap/in-ipam", "ConfigMap/second"} {
		if got[name] == nil {
			t.Errorf("the extra object %s is missing", name)
		}
	}
}

func TestServiceMonitorAndSingleAlerts(t *testing.T) {
	const values = "monitoring: {enabled: true, kind: ServiceMonitor, interval: 1m, alerts: {AllodNodeLeaks: false}}"
	got := render(t, pack(t, realManifests(t)), "ipam", values)
	monitor, service := got["ServiceMonitor/allod"], got["Service/allod-metrics"]
	relabelings := at(monitor, "spec", "endpoints", 0, "relabelings")
	if label := at(monitor, "spec", "endpoints", 0, "relabelings", 0, "targetLabel"); label != "node" {
		t.Errorf("the agents get the label %v, want node", label)
	}
	endpoints := []any{map[string]any{"port": at(service, "spec", "ports", 0, "name"), "interval": "1m", "relabelings": relabelings}}
	want := map[string]any{"endpoints": endpoints, "selector": map[string]any{"matchLabels": at(service, "metadata", "labels")}}
	if diff := cmp.Diff(want, monitor["spec"]); diff != "" || got["PodMonitor/allod"] != nil {
		t.Errorf("want only a ServiceMonitor for the Service (-want +got):\n%s", diff)
	}
	if rules := fmt.Sprint(got["PrometheusRule/allod"]); strings.Contains(rules, "alert:AllodNodeLeaks") || !strings.Contains(rules, "alert:AllodLeaksStay") {
		t.Errorf("want all alerts but AllodNodeLeaks, got %s", rules)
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
	const form = "{agent: {settings: {ALLOD_MTU: %d}, networkConfig: '%s'}, collector: {settings: {ALLOD_API_RATE: %d}}, networkPolicy: {enabled: true, failOpen: %t}}"
	before := render(t, chart, "ipam", fmt.Sprintf(form, 1400, "a", 50, true))
	for values, restarted := range map[string]string{
		fmt.Sprintf(form, 1300, "a", 50, true):  agent,
		fmt.Sprintf(form, 1400, "b", 50, true):  agent,
		fmt.Sprintf(form, 1400, "a", 60, true):  collector,
		fmt.Sprintf(form, 1400, "a", 50, false): enforcer,
	} {
		after := render(t, chart, "ipam", values)
		for _, workload := range []string{agent, collector, enforcer} {
			if changed := !cmp.Equal(at(before[workload], "spec", "template"), at(after[workload], "spec", "template")); changed != (workload == restarted) {
				t.Errorf("%s: the pods of %s restart: %t", values, workload, changed)
			}
		}
	}
}

func TestBadValuesAreRefused(t *testing.T) {
	chart := pack(t, realManifests(t))
	for values, cause := range map[string]string{
		"{podCIDR: 10.64.0.0/16, pools: {six: {cidr: 'fd00::/104'}}}":                         "podCIDRv6 is not set",
		"{podCIDRv6: 'fd00::/104', pools: {four: {cidr: 10.64.0.0/16}}}":                      "podCIDR is not set",
		"extraObjects: ['{kind: IPPool, apiVersion: ipam.allod.io/v1}']":                      "use the values pools",
		"extraObjects: [{apiVersion: v1, kind: List, items: [apiVersion: ipam.allod.io/v1]}]": "use the values pools",

		"networkPolicy: {enabled: true, allowedSources: {vpn: [10.8.0.1/24]}}": "host bits",

		"{podNetwork: false, podCIDR: 10.64.0.0/16}":                     "podCIDR needs",
		"{podNetwork: false, networkPolicy: {enabled: true}}":            "networkPolicy.enabled needs",
		"{podNetwork: false, agent: {settings: {ALLOD_CONFLIST: /own}}}": "ALLOD_CONFLIST needs",

		"{podNetwork: false, pools: {a: {cidr: 10.64.0.0/16, podNetwork: true}}}": "pools.a needs",
		"agent: {settings: {ALLOD_POD_NETWORK: true}}":                            "set podNetwork instead",

		"{podNetwork: true, networkPolicy: {settings: {ALLOD_ENFORCE: false}}}": "set networkPolicy.enabled instead",

		"networkPolicy: {enable: true}":                           "enable",
		"networkPolicy: {failOpen: 'false'}":                      "failOpen",
		"networkPolicy: {nriDir: run/nri}":                        "nriDir",
		"networkPolicy: {allowedSources: [vpn=10.8.0.0/24]}":      "allowedSources",
		"networkPolicy: {allowedSources: {vpn: [10.8.0.1]}}":      "allowedSources",
		"networkPolicy: {allowedSources: {vpn: [10.300.0.0/16]}}": "allowedSources",
		"networkPolicy: {allowedSources: {'a=b': [10.8.0.0/24]}}": "a=b",

		"pools: {default-v4: {cidr: 10.64.0.0/16}}":      "set podCIDR",
		"podPool: default-v6":                            "the same pool",
		"agent: {settings: {ALLOD_CRI_SOCKET: off}}":     "in quotes",
		"podCIDR: 10.64.1.0/16":                          "host bits",
		"podCIDR: 10.300.0.0/16":                         "above 255",
		"podCIDR: 'fd00::/64'":                           "podCIDR",
		"podCIDRv6: 10.64.0.0/16":                        "podCIDRv6",
		"tunnelMode: GRE":                                "tunnelMode",
		"pools: {lan: {blockSize: 26}}":                  "pools.lan has no cidr",
		"pools: {lan: {cdir: 10.0.0.0/8}}":               "cdir",
		"configuration: {vxlanPort: any}":                "vxlanPort",
		"apiServer: {host: 'https://a:6443'}":            "host",
		"monitoring: {alerts: {AllodNone: false}}":       "AllodNone",
		"extraObjects: [{apiVersion: ipam.allod.io/v1}]": "use the values pools",
		"reservations: {a: {addressSpace: blue}}":        "reservedCIDRs",
		"replicas: 1":                                    "replicas",
		"agent: {setings: {}}":                           "setings",
		"agent: {settings: {log-level: debug}}":          "log-level",
		"agent: {settings: {ALLOD_FAMILIES: [IPv4]}}":    "ALLOD_FAMILIES",
		"agent: {settings: {ALLOD_NODE_NAME: a}}":        "agent.settings.ALLOD_NODE_NAME would have no effect",
		"agent: {settings: {ALLOD_CNI_BIN_DIR: /bin}}":   "set agent.cniBinDir instead",
		"agent: {cniBinDir: bin}":                        "cniBinDir",
		"agent: {cniBinDir: /opt/..}":                    "cniBinDir",
		"agent: {cniConfDir: /.}":                        "cniConfDir",
		"collector: {replicas: two}":                     "replicas",
		"collector: {resources: {limit: {cpu: 1}}}":      "limit",
		"image: {pullPolicy: never}":                     "pullPolicy",
		"image: {repository: example.com/allod:v1}":      "repository",
	} {
		// The first line of the error is the command line.
		if _, err := helmTemplate(t, chart, "ipam", values); err == nil || !strings.Contains(strings.SplitN(err.Error(), "\n", 2)[1], cause) {
			t.Errorf("%s gives %v, want an error with %q", values, err, cause)
		}
	}
}
