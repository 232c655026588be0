// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	rbacv1 "k8s.io/api/rbac/v1"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube/auth"
)

// The manifest grants the permissions that the collector checks at its start. A test of
// test/kube/collector compares them with the calls made.
func TestAccessIsTheManifest(t *testing.T) {
	text, err := os.ReadFile("../../manifests/rbac/collector.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var granted, listed []string
	add := func(to *[]string, a auth.Access) {
		for _, verb := range a.Verbs {
			a.Verbs = []string{verb}
			*to = append(*to, a.String())
		}
	}
	in := map[string]string{} // namespace of a role's binding; "": all namespaces
	var roles []rbacv1.ClusterRole
	for doc := range bytes.SplitSeq(text, []byte("\n---\n")) {
		var role rbacv1.ClusterRole
		var binding rbacv1.RoleBinding // a ClusterRoleBinding has the same fields
		if err := errors.Join(yaml.Unmarshal(doc, &role), yaml.Unmarshal(doc, &binding)); err != nil {
			t.Fatal(err)
		}
		if binding.RoleRef.Name != "" {
			in[binding.RoleRef.Name] = binding.Namespace
		}
		roles = append(roles, role)
	}
	for _, role := range roles {
		for _, rule := range role.Rules {
			for _, resource := range rule.Resources {
				a := auth.Access{Group: rule.APIGroups[0], Resource: resource, Verbs: rule.Verbs, Namespace: in[role.Name]}
				if len(rule.ResourceNames) > 0 {
					a.Name = rule.ResourceNames[0]
				}
				if resource == "events" { // the manifest says why it grants more
					a.Namespace = defaultEventNamespace
				}
				add(&granted, a)
			}
		}
	}
	for _, a := range requiredAccess(config.GC{LeaseNamespace: "kube-system", LeaseName: "allod-gc"}) {
		add(&listed, a)
	}
	slices.Sort(granted)
	slices.Sort(listed)
	if d := cmp.Diff(granted, listed); d != "" || len(granted) < 20 {
		t.Errorf("(-manifest +access):\n%s", d)
	}
}
