// SPDX-License-Identifier: Apache-2.0

//go:build integration

package chart

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestHelmTestRunsStatusAsAViewer(t *testing.T) {
	const values = "{apiServer: {host: api.example.com}, imagePullSecrets: [{name: login}], monitoring: {enabled: true}}"
	got := decode(t, must[[]byte](t)(helmTemplate(t, pack(t, realManifests(t)), "ipam", values)))
	for name, isDeleted := range map[string]bool{"ServiceAccount/allod-test": true, "ClusterRoleBinding/allod-test": true, "Pod/allod-test": false} {
		annotations := at(got[name], "metadata", "annotations")
		policy := fmt.Sprint(at(annotations, "helm.sh/hook-delete-policy"))
		if at(annotations, "helm.sh/hook") != "test" || strings.Contains(policy, "hook-succeeded") != isDeleted {
			t.Errorf("%s has the annotations %v", name, annotations)
		}
	}
	if role := at(got["ClusterRoleBinding/allod-test"], "roleRef", "name"); role != "allod-viewer" || got["ClusterRole/allod-viewer"] == nil {
		t.Errorf("the test has the role %v, want the chart's allod-viewer", role)
	}

	pod := at(got["Pod/allod-test"], "spec")
	for _, field := range []string{"hostNetwork", "imagePullSecrets", "securityContext", "tolerations"} {
		if diff := cmp.Diff(at(got[collector], "spec", "template", "spec", field), at(pod, field)); diff != "" {
			t.Errorf("%s (-collector +test):\n%s", field, diff)
		}
	}
	container := fmt.Sprint(at(pod, "containers", 0))
	for _, want := range []string{"[status ", "--wait", "api.example.com", "registry.example.com/allod:v1.2.3"} {
		if !strings.Contains(container, want) {
			t.Errorf("the container lacks %q: %s", want, container)
		}
	}
	if at(pod, "serviceAccountName") != "allod-test" || at(pod, "containers", 0, "ports") != nil {
		t.Errorf("the pod must have its own account and no port: %v", pod)
	}
}
