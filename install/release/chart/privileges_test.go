// SPDX-License-Identifier: Apache-2.0

//go:build integration

package chart

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func listAt(value any, path ...any) []any {
	list, _ := at(value, path...).([]any)
	return list
}

// listPrivileges returns what the pods may do on their hosts, and what their accounts may do outside Allod's API group.
func listPrivileges(all objects) (lines []string) {
	for name, o := range all {
		pod := at(o, "spec", "template", "spec")
		for _, field := range []string{"hostNetwork", "hostPID", "hostIPC", "securityContext"} {
			if value := at(pod, field); value != nil {
				lines = append(lines, fmt.Sprint(name, " ", field, " ", value))
			}
		}
		for _, c := range slices.Concat(listAt(pod, "initContainers"), listAt(pod, "containers")) {
			lines = append(lines, fmt.Sprint(at(c, "name"), " ", at(c, "securityContext")))
			for _, m := range listAt(c, "volumeMounts") {
				volumes := listAt(pod, "volumes")
				path := at(volumes, slices.IndexFunc(volumes, func(v any) bool { return at(v, "name") == at(m, "name") }), "hostPath", "path")
				if below := at(m, "subPath"); below != nil {
					path = fmt.Sprint(path, "/", below)
				}
				if path != nil {
					lines = append(lines, fmt.Sprint(at(c, "name"), " mounts ", path, " writable=", at(m, "readOnly") != true))
				}
			}
		}
		if _, account, _ := strings.Cut(name, "Role/allod-"); !slices.Contains([]string{"viewer", "operator", "troubleshooter"}, account) {
			for _, r := range listAt(o, "rules") {
				if fmt.Sprint(at(r, "apiGroups")) != "[ipam.allod.io]" {
					lines = append(lines, fmt.Sprint(name, " ", at(r, "resources"), listAt(r, "resourceNames"), at(r, "verbs")))
				}
			}
		}
	}
	return slices.Sorted(slices.Values(lines))
}

// docs/security.md gives the reason for each line.
const privilegesWithoutPodNetwork = `
`

func TestPrivilegesWithoutPodNetwork(t *testing.T) {
	folder := realManifests(t)
	chart, want := pack(t, folder), strings.Split(strings.TrimSpace(privilegesWithoutPodNetwork), "\n")
	if got := listPrivileges(render(t, chart, "ipam", "podNetwork: false")); !slices.Equal(got, want) {
		t.Fatalf("the privileges are now:\n%s", strings.Join(got, "\n"))
	}
	want = slices.DeleteFunc(want, func(line string) bool { return strings.Contains(line, "containerd") || strings.Contains(line, "crio") })
	for _, all := range []objects{
		render(t, chart, "ipam", `{podNetwork: false, agent: {settings: {ALLOD_CRI_SOCKET: "off"}}}`),
		kustomize(t, folder, "ipam", "components: [../manifests/no-pod-network, ../manifests/no-runtime-socket]"),
	} {
		if diff := cmp.Diff(want, listPrivileges(all)); diff != "" {
			t.Errorf("without the runtime's socket (-want +got):\n%s", diff)
		}
	}
}
