// SPDX-License-Identifier: Apache-2.0

//go:build integration

package chart

import (
	"fmt"
	"regexp"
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
ClusterRole/allod-agent [ipamclaims/status] [] [update]
ClusterRole/allod-agent [ipamclaims] [] [get]
ClusterRole/allod-agent [kubevirts] [] [list]
ClusterRole/allod-agent [network-attachment-definitions] [] [get list]
ClusterRole/allod-agent [pods namespaces nodes] [] [get list watch]
ClusterRole/allod-agent [resourceclaims] [] [get list]
ClusterRole/allod-agent [services] [] [list]
ClusterRole/allod-agent [virtualmachineinstances] [] [get list watch]
ClusterRole/allod-agent [virtualmachines] [] [get]
ClusterRole/allod-gc [events] [] [create patch]
ClusterRole/allod-gc [ipamclaims/status] [] [update]
ClusterRole/allod-gc [ipamclaims] [] [get list watch]
ClusterRole/allod-gc [namespaces] [] [get]
ClusterRole/allod-gc [network-attachment-definitions] [] [get]
ClusterRole/allod-gc [pods nodes] [] [get list watch]
ClusterRole/allod-gc [resourceclaims] [] [list]
ClusterRole/allod-gc [servicecidrs] [] [list watch]
ClusterRole/allod-gc [services namespaces] [] [list watch]
ClusterRole/allod-gc [services/status] [] [patch]
ClusterRole/allod-gc [statefulsets] [] [get list watch]
ClusterRole/allod-gc [virtualmachines virtualmachineinstances] [] [get list watch]
ClusterRole/allod-gc-lease [leases] [] [create]
ClusterRole/allod-gc-lease [leases] [allod-gc] [get update]
ClusterRole/allod-node [ipamclaims/status] [] [update]
ClusterRole/allod-node [ipamclaims] [] [get]
ClusterRole/allod-node [kubevirts] [] [list]
ClusterRole/allod-node [network-attachment-definitions] [] [get list]
ClusterRole/allod-node [pods namespaces nodes] [] [get]
ClusterRole/allod-node [virtualmachineinstances] [] [get]
ClusterRole/allod-node [virtualmachines] [] [get]
DaemonSet/allod-agent hostNetwork true
DaemonSet/allod-agent securityContext map[runAsUser:0 seLinuxOptions:map[type:spc_t] seccompProfile:map[type:RuntimeDefault]]
Deployment/allod-gc hostNetwork true
Deployment/allod-gc securityContext map[runAsGroup:65532 runAsNonRoot:true runAsUser:65532 seccompProfile:map[type:RuntimeDefault]]
Role/allod-node-token [serviceaccounts/token] [allod-node] [create]
agent map[allowPrivilegeEscalation:false capabilities:map[drop:[ALL]] readOnlyRootFilesystem:true]
agent mounts /etc/cni/net.d writable=false
agent mounts /etc/cni/net.d/allod.d writable=true
agent mounts /opt/cni/bin writable=false
agent mounts /run/allod writable=true
agent mounts /run/containerd writable=false
agent mounts /run/crio writable=false
agent mounts /run/k3s/containerd writable=false
agent mounts /run/netns writable=false
agent mounts /var/lib/allod writable=true
gc map[allowPrivilegeEscalation:false capabilities:map[drop:[ALL]] readOnlyRootFilesystem:true]
install map[allowPrivilegeEscalation:false capabilities:map[add:[DAC_OVERRIDE] drop:[ALL]] readOnlyRootFilesystem:true]
install mounts /etc/cni/net.d writable=true
install mounts /opt/cni/bin writable=true
`

func TestPrivilegesWithoutPodNetwork(t *testing.T) {
	folder := realManifests(t)
	chart, want := pack(t, folder), strings.Split(strings.TrimSpace(privilegesWithoutPodNetwork), "\n")
	if got := listPrivileges(render(t, chart, "ipam", "podNetwork: false")); !slices.Equal(got, want) {
		t.Fatalf("the privileges are now:\n%s", strings.Join(got, "\n"))
	}
	want = slices.DeleteFunc(want, regexp.MustCompile("containerd|crio|netns").MatchString)
	for _, all := range []objects{
		render(t, chart, "ipam", `{podNetwork: false, agent: {settings: {ALLOD_CRI_SOCKET: "off"}}}`),
		kustomize(t, folder, "ipam", "components: [../manifests/no-pod-network, ../manifests/no-runtime-socket]"),
	} {
		if diff := cmp.Diff(want, listPrivileges(all)); diff != "" {
			t.Errorf("without the runtime's socket (-want +got):\n%s", diff)
		}
	}
}
