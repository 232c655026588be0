// SPDX-License-Identifier: Apache-2.0

//go:build integration

package chart

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/install/release/archive"
)

func TestChartHasTheObjectsOfTheManifests(t *testing.T) {
	folder := realManifests(t)
	chart := pack(t, folder)
	for name, tt := range map[string]struct {
		namespace, values string
		overlay           []string
	}{
		"defaults":                  {namespace: "kube-system"},
		"a namespace like a number": {namespace: "123"},
		"monitoring": {
			namespace: "ipam", values: "monitoring: {enabled: true}",
			overlay: []string{"components: [../manifests/monitoring]"},
		},
		"enforcer and monitoring": {
			namespace: "ipam", values: "{networkPolicy: {enabled: true}, monitoring: {enabled: true}}",
			overlay: []string{"resources: [../manifests, ../manifests/network-policy]", "components: [../manifests/monitoring]"},
		},
		"no pod network":                    {namespace: "ipam", values: "podNetwork: false", overlay: []string{"components: [../manifests/no-pod-network]"}},
		"DRANET":                            {namespace: "ipam", values: "agent: {dranet: {enabled: true}}", overlay: []string{"components: [../manifests/dranet]"}},
		"values of an enforcer that is off": {namespace: "ipam", values: "networkPolicy: {failOpen: false}"},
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
	if diff := cmp.Diff(kustomize(t, folder, "ipam"), got); diff != "" {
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
