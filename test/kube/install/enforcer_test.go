// SPDX-License-Identifier: Apache-2.0

//go:build integration

package install

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// checkEnforcerPermissions checks that the enforcer of the installation in the namespace "lab" may read what it
// needs, and may do nothing else. In particular it may get its DaemonSet, whose name kustomize has changed.
func checkEnforcerPermissions(t *testing.T, daemonSet string) {
	t.Helper()
	kubectl := func(args ...string) string {
		t.Helper()
		out, err := server.Kubectl(t.Context(), append(args, "--namespace=lab")...)
		must(t, err)
		return out
	}
	listPermissions := func(account string) (rows []string) {
		t.Helper()
		for _, row := range lines(kubectl("auth", "can-i", "--list", "--as=system:serviceaccount:lab:"+account)) {
			rows = append(rows, strings.Join(strings.Fields(row), " "))
		}
		return rows
	}
	const setting = `jsonpath={.spec.template.spec.containers[0].env[?(@.name=="ALLOD_DAEMONSET")].value}`
	if asked := kubectl("get", "daemonset", daemonSet, "-o", setting); asked != daemonSet {
		t.Errorf("the enforcer asks for the DaemonSet %q, so it would remove its rules at every update", asked)
	}
	account := kubectl("get", "daemonset", daemonSet, "-o", "jsonpath={.spec.template.spec.serviceAccountName}")
	ofEveryAccount := listPermissions("without-roles")
	got := slices.DeleteFunc(listPermissions(account), func(row string) bool { return slices.Contains(ofEveryAccount, row) })
	slices.Sort(got)
	want := []string{
		"daemonsets.apps [] [" + daemonSet + "] [get]",
		"ipamconfigurations.ipam.allod.io [] [] [list watch]",
		"namespaces [] [] [list watch]",
		"networkpolicies.networking.k8s.io [] [] [list watch]",
		"nodereports.ipam.allod.io [] [] [list watch]",
		"pods [] [] [list watch]",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("permissions of the enforcer (-want +got):\n%s", diff)
	}
}
