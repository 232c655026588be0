// SPDX-License-Identifier: Apache-2.0

//go:build integration

package chart

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/install/release/archive"
)

func TestVMEndpointsPolicy(t *testing.T) {
	const (
		group      = "admissionregistration.k8s.io/"
		anyCluster = "--api-versions=" + group + "v1/ValidatingAdmissionPolicy"
		stable     = "," + group + "v1/MutatingAdmissionPolicy"
		beta       = "," + group + "v1beta1/MutatingAdmissionPolicy"
		kubeVirt   = ",kubevirt.io/v1"
		noCluster  = "--api-versions="
	)
	folder := realManifests(t)
	chart := pack(t, folder)
	for name, tt := range map[string]struct{ values, cluster, version string }{
		"both versions":       {"podNetwork: true", anyCluster + stable + beta + kubeVirt, "v1"},
		"only beta":           {"podNetwork: true", anyCluster + beta + kubeVirt, ""},
		"reused values":       {"{podNetwork: true, vmEndpointsPolicy: null}", anyCluster + stable + kubeVirt, "v1"},
		"no policies":         {"podNetwork: true", anyCluster + kubeVirt, ""},
		"no KubeVirt":         {"podNetwork: true", anyCluster + stable, "v1"},
		"another pod network": {"podNetwork: false", anyCluster + stable + kubeVirt, ""},
		"no values":           {"", anyCluster + stable + kubeVirt, ""},
		"off":                 {"{podNetwork: true, vmEndpointsPolicy: false}", anyCluster + stable + kubeVirt, ""},
		"on with only beta":   {"vmEndpointsPolicy: true", anyCluster + beta, "v1beta1"},
		"on with labels":      {"{vmEndpointsPolicy: true, commonLabels: {team: a}}", noCluster, "v1"},
	} {
		t.Run(name, func(t *testing.T) {
			want := objects{}
			if tt.version != "" {
				want = decode(t, must[archive.File](t)(folder.File("vm-endpoints.yaml")).Data)
			}
			for _, o := range want {
				o["apiVersion"] = group + tt.version
				if strings.Contains(tt.values, "commonLabels") {
					o["metadata"].(map[string]any)["labels"] = map[string]any{"team": "a"}
				}
			}
			got := render(t, chart, "ipam", tt.values, tt.cluster)
			maps.DeleteFunc(got, func(key string, _ map[string]any) bool { return !strings.HasPrefix(key, "MutatingAdmissionPolicy") })
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("-manifest +helm template:\n%s", diff)
			}
		})
	}
	for _, values := range []string{"vmEndpointsPolicy: true", "vmEndpointsPolicy: always"} {
		if _, err := helmTemplate(t, chart, "ipam", values, anyCluster); err == nil || !strings.Contains(err.Error(), "vmEndpointsPolicy") {
			t.Errorf("%s on a cluster without the kind: got %v, want an error that names the value", values, err)
		}
	}
}

// Argo CD would prune a policy that the chart no longer has, and lookup cannot find it there.
func TestArgoCDLooksForAPolicyThatAutoLeavesOut(t *testing.T) {
	const cluster = "--api-versions=ipam.allod.io/v1alpha1,admissionregistration.k8s.io/%s/MutatingAdmissionPolicy"
	chart := pack(t, realManifests(t))
	for _, tt := range []struct {
		values, version string
		isChecked       bool
	}{
		{"podNetwork: true", "v1beta1", true},
		{"podNetwork: false", "v1", true},
		{"podNetwork: true", "v1", false},
		{"{podNetwork: true, vmEndpointsPolicy: true}", "v1beta1", false},
		{"{podNetwork: true, vmEndpointsPolicy: false}", "v1beta1", false},
	} {
		got := render(t, chart, "ipam", tt.values, fmt.Sprintf(cluster, tt.version))
		isChecked := strings.Contains(fmt.Sprint(got[hookJob+"-before-install"]), "--refuse-endpoints-policy="+tt.version+"]")
		mayRead := strings.Contains(fmt.Sprint(got["ClusterRole/allod-pools"]), "mutatingadmissionpolicies")
		if isChecked != tt.isChecked || mayRead != tt.isChecked {
			t.Errorf("%+v: the Job checks the policy: %t, and may read it: %t", tt, isChecked, mayRead)
		}
	}
}
