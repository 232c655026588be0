// SPDX-License-Identifier: Apache-2.0

package reference

import (
	"maps"
	"slices"
	"strings"
	"testing"

	rbacv1 "k8s.io/api/rbac/v1"
)

// docs/permissions.md has the permissions of manifests/rbac. A spec in test/kube/fence compares the same table with
// the answers of an API server.
func TestReferenceOfPermissions(t *testing.T) {
	type object struct {
		Metadata struct{ Name string }
		Rules    []rbacv1.PolicyRule
		RoleRef  rbacv1.RoleRef
		Subjects []rbacv1.Subject
	}
	objects := readObjects[object](t, "manifests/rbac/agent.yaml", "manifests/rbac/node.yaml", "manifests/rbac/collector.yaml", "manifests/rbac/operator.yaml")
	rulesOfRole := map[string][]rbacv1.PolicyRule{}
	for _, o := range objects {
		rulesOfRole[o.Metadata.Name] = append(rulesOfRole[o.Metadata.Name], o.Rules...)
	}
	rulesOfAccount := map[string][]rbacv1.PolicyRule{"operator": rulesOfRole["allod-operator"]} // users bind this role
	for _, o := range objects {
		for _, subject := range o.Subjects {
			rulesOfAccount[subject.Name] = append(rulesOfAccount[subject.Name], rulesOfRole[o.RoleRef.Name]...)
		}
	}

	accounts := []string{"allod-agent", "allod-node", "allod-gc", "operator"}
	verbs := map[string]map[string][]string{} // by resource and account
	for _, account := range accounts {
		for _, rule := range rulesOfAccount[account] {
			for _, resource := range nameResources(rule) {
				if verbs[resource] == nil {
					verbs[resource] = map[string][]string{}
				}
				verbs[resource][account] = append(verbs[resource][account], rule.Verbs...)
			}
		}
	}
	rows := [][]string{{"Resource", "Agent", "Direct mode", "Collector", "Operator"}}
	for _, resource := range slices.Sorted(maps.Keys(verbs)) {
		row := []string{resource}
		for _, account := range accounts {
			row = append(row, formatVerbs(verbs[resource][account]))
		}
		rows = append(rows, row)
	}
	Check(t, root+"docs/permissions.md", map[string]string{"permissions": Table(rows)})
}

// nameResources names the resources of a rule as `kubectl auth can-i --list` does.
func nameResources(rule rbacv1.PolicyRule) (names []string) {
	for _, group := range rule.APIGroups {
		for _, resource := range rule.Resources {
			plural, subresource, _ := strings.Cut(resource, "/")
			name := strings.TrimSuffix(strings.TrimSuffix(plural+"."+group, ".")+"/"+subresource, "/")
			names = append(names, strings.TrimSpace(Code(name)+" "+Code(rule.ResourceNames...)))
		}
	}
	return names
}

func formatVerbs(verbs []string) string {
	if len(verbs) == 0 {
		return "-"
	}
	order := []string{"get", "list", "watch", "create", "update", "patch", "delete"}
	slices.SortFunc(verbs, func(a, b string) int { return slices.Index(order, a) - slices.Index(order, b) })
	return strings.Join(slices.Compact(verbs), " ")
}
