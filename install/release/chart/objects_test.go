// SPDX-License-Identifier: Apache-2.0

//go:build integration

package chart

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/install/release/archive"
)

// askForPodNetwork is the part of an overlay with which no node waits for a pool.
const askForPodNetwork = `patches:
- target: { kind: DaemonSet, name: allod-agent }
  patch: |-
    - { op: add, path: /spec/template/spec/initContainers/0/env/-, value: { name: ALLOD_POD_NETWORK, value: "true" } }
    - { op: add, path: /spec/template/spec/containers/0/volumeMounts/5/readOnly, value: true }`

func TestChartHasTheObjectsOfTheManifests(t *testing.T) {
	folder := realManifests(t)
	chart := pack(t, folder)
	const beside = "components: [../manifests/no-pod-network]"
	for name, tt := range map[string]struct {
		namespace, values string
		overlay           []string
	}{
		"defaults":                  {namespace: "kube-system", overlay: []string{beside}},
		"a namespace like a number": {namespace: "123", overlay: []string{beside}},
		"monitoring": {
			namespace: "ipam", values: "monitoring: {enabled: true}",
			overlay: []string{"components: [../manifests/no-pod-network, ../manifests/monitoring]"},
		},
		"the pod network and monitoring": {
			namespace: "ipam", values: "{podNetwork: true, monitoring: {enabled: true}}",
			overlay: []string{askForPodNetwork, "components: [../manifests/monitoring]"},
		},
		"no pod network":                    {namespace: "ipam", values: "podNetwork: false", overlay: []string{beside}},
		"the pod network":                   {namespace: "ipam", values: "podNetwork: true", overlay: []string{askForPodNetwork}},
		"DRANET":                            {namespace: "ipam", values: "{podNetwork: true, agent: {dranet: {enabled: true}}}", overlay: []string{"components: [../manifests/dranet]", askForPodNetwork}},
		"values of an enforcer that is off": {namespace: "ipam", values: "networkPolicy: {failOpen: false}", overlay: []string{beside}},
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(kustomize(t, folder, tt.namespace, tt.overlay...), render(t, chart, tt.namespace, tt.values)); diff != "" {
				t.Errorf("-kubectl kustomize +helm template:\n%s", diff)
			}
		})
	}
	if _, err := tool(t, "HELM", "lint", "--strict", chart); err != nil {
		t.Error(err)
	}
}

func TestWhenTheChartHasTheEnforcer(t *testing.T) {
	const absent, auto, always = "absent", "auto", "always"
	chart := pack(t, realManifests(t))
	for values, want := range map[string]string{
		"{}":                             absent,
		"networkPolicy: {enabled: auto}": absent,
		"podCIDR: 10.64.0.0/16":          auto,
		"agent: {settings: {ALLOD_CONFLIST: none}}":           auto,
		"{podNetwork: true, networkPolicy: null}":             auto,
		"{podNetwork: true, networkPolicy: {enabled: false}}": absent,
		"networkPolicy: {enabled: true}":                      always,
	} {
		all, got := render(t, chart, "ipam", values), auto
		switch {
		case all[enforcer] == nil && all["ClusterRole/allod-network-policy"] == nil:
			got = absent
		case strings.Contains(fmt.Sprint(all[enforcer]), "ALLOD_ENFORCE value:true"):
			got = always
		}
		if got != want {
			t.Errorf("%s: the enforcer is %s, want %s", values, got, want)
		}
	}
}

// test/kube/kubelet shows that an upgrade keeps the role, which needs a cluster.
func TestOnlySomeValuesAskForThePodNetwork(t *testing.T) {
	const never, withPool, atOnce = "ALLOD_WITHOUT_POD_NETWORK", "", "ALLOD_POD_NETWORK"
	chart := pack(t, realManifests(t))
	for values, want := range map[string]string{
		"{}":               never,
		"podNetwork: null": never,
		"{encryption: Disabled, configuration: {nodeNetwork: Disabled}, agent: {settings: {ALLOD_REPLACE: false}}}": never,
		"pools: {lan: {cidr: 192.0.2.0/24, gateway: 192.0.2.1, ranges: [addresses: [192.0.2.128/25]]}, gone: null}": never,
		"pools: {lan: {cidr: 192.0.2.0/24, assignmentMode: Manual, vxlanMode: Never, natOutgoing: false}}":          never,

		"podNetwork: true":           atOnce,
		"podCIDR: 10.64.0.0/16":      atOnce,
		"podCIDRv6: 'fd00:64::/104'": atOnce,

		"pools: {a: {cidr: 10.64.0.0/16, podNetwork: true}}":  withPool,
		"pools: {a: {cidr: 10.64.0.0/16, ipipMode: Always}}":  withPool,
		"pools: {a: {cidr: 10.64.0.0/16, natOutgoing: true}}": withPool,
		"configuration: {nodeNetwork: Enabled}":               withPool,
		"encryption: Required":                                withPool,
		"networkPolicy: {enabled: true}":                      withPool,
		"agent: {networkConfig: '{}'}":                        withPool,
		"agent: {settings: {ALLOD_CONFLIST: none}}":           withPool,
		"agent: {settings: {ALLOD_REPLACE: true}}":            withPool,
	} {
		pod := fmt.Sprint(render(t, chart, "ipam", values)[agent])
		for _, variable := range []string{never, atOnce} {
			if has := strings.Contains(pod, variable); has != (variable == want) {
				t.Errorf("%s: the agent's pod has %s: %t", values, variable, has)
			}
		}
	}
}

const addedPolicy = `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: { name: added }
spec:
  validations:
  - expression: |
      {'a': {'b': 1}}.size() == 1 && object.metadata.name.matches(r'^\d{1,3}(\.\d+){3}$') && '{{ .Values }}' != ""
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: { name: added }
spec: { policyName: added, validationActions: [Deny] }
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: { name: added, namespace: kube-system }
spec: { leaseTransitions: 9007199254740993 }
`

func TestChartFollowsTheKustomization(t *testing.T) {
	folder := realManifests(t)
	i := slices.IndexFunc(folder, func(f archive.File) bool { return f.Path == "kustomization.yaml" })
	folder[i].Data = bytes.Replace(folder[i].Data, []byte("resources:\n"), []byte("resources:\n- added.yaml\n"), 1)
	folder = append(folder, archive.File{Path: "added.yaml", Data: []byte(addedPolicy)})

	got := render(t, pack(t, folder), "ipam", "")
	if got["ValidatingAdmissionPolicy/added"] == nil {
		t.Error("the chart lacks the added policy")
	}
	if diff := cmp.Diff(kustomize(t, folder, "ipam", "components: [../manifests/no-pod-network]"), got); diff != "" {
		t.Errorf("-kubectl kustomize +helm template:\n%s", diff)
	}
}

func TestChartNamesAMissingWorkload(t *testing.T) {
	folder := realManifests(t)
	for i := range folder {
		folder[i].Data = bytes.ReplaceAll(folder[i].Data, []byte("name: allod-gc"), []byte("name: renamed"))
	}
	if _, err := Files(testEdition, folder); err == nil || !strings.Contains(err.Error(), "no Deployment allod-gc") {
		t.Errorf("got %v, want an error that names the Deployment", err)
	}
}
