// SPDX-License-Identifier: Apache-2.0

//go:build integration

package install

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/containernetworking/cni/libcni"
	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/allod/allod/test/fixture"
)

// reportRuntime writes the container runtime into the Node's status, as a kubelet does.
func (n *node) reportRuntime(runtime string) {
	n.t.Helper()
	patch := fmt.Appendf(nil, `{"status": {"nodeInfo": {"containerRuntimeVersion": %q}}}`, runtime)
	_, err := server.Core().CoreV1().Nodes().Patch(n.t.Context(), n.name, types.MergePatchType, patch, metav1.PatchOptions{}, "status")
	must(n.t, err)
}

// The default network offers CNI 1.1.0 only to a runtime that knows it, and turns CHECK and GC off only for CRI-O. An API
// server that does not answer changes nothing.
func TestCNIVersionFollowsTheRuntime(t *testing.T) {
	n := unpacked(t, "node-runtime")
	for _, step := range []struct{ runtime, want string }{
		{"", "1.0.0"},
		{"containerd://2.1.4", "1.1.0"},
		{"containerd://1.7.27", "1.0.0"},
		{"cri-o://1.33.2", "1.1.0"},
	} {
		n.reportRuntime(step.runtime)
		for _, env := range [][]string{nil, {"KUBERNETES_SERVICE_PORT=1"}} {
			n.mustInstall(env...)
			list, err := libcni.NetworkConfFromBytes([]byte(n.read(conflist)))
			must(t, err)
			if list.CNIVersion != step.want {
				t.Errorf("runtime %q, environment %q: version %s, want %s", step.runtime, env, list.CNIVersion, step.want)
			}
			if isCRIO := strings.HasPrefix(step.runtime, "cri-o"); list.DisableCheck != isCRIO || list.DisableGC != isCRIO {
				t.Errorf("runtime %q, environment %q: disableCheck is %t, disableGC is %t", step.runtime, env, list.DisableCheck, list.DisableGC)
			}
		}
	}
}

// Under CRI-O, an installation turns GC off in an operator's network, and in one that an earlier version has migrated.
func TestCRIOCollectsNoNetworkOfAllod(t *testing.T) {
	const (
		moved   = etcNetD + "/10-flannel-moved.conflist"
		network = `{"cniVersion": "1.0.0", "name": "cbr0", "plugins": [{"type": "ptp", "ipam": {"type": "allod"}}]}`
	)
	n := unpacked(t, "node-crio-gc")
	n.dir(etcNetD)
	n.write(moved, network)
	n.write(etcNetD+"/own.txt", network)
	for _, step := range []struct{ runtime, setting, file string }{
		{"containerd://2.1.4", "none", moved},
		{"cri-o://1.34.0", "none", moved},
		{"containerd://2.1.4", etcNetD + "/own.txt", conflist},
		{"cri-o://1.34.0", etcNetD + "/own.txt", conflist},
	} {
		n.reportRuntime(step.runtime)
		n.mustInstall("ALLOD_CONFLIST=" + step.setting)
		list, err := libcni.NetworkConfFromBytes([]byte(n.read(step.file)))
		must(t, err)
		if list.DisableGC != strings.HasPrefix(step.runtime, "cri-o") {
			t.Errorf("runtime %s: disableGC is %t in %s", step.runtime, list.DisableGC, step.file)
		}
	}
}

// A NetworkAttachmentDefinition names no kubeconfig. Direct mode finds the credential wherever the last
// installation has put it, and takes neither an older credential nor an embedded store instead.
func TestSecondaryNetworkFindsTheCredential(t *testing.T) {
	n := unpacked(t, "node-directories")
	n.dir(etcNetD)
	n.dir(k3sNetD)
	before := n.files("/opt")
	n.mustInstall()
	n.admin("kind: IPPool\nmetadata: {name: storage}\nspec: {cidr: 10.79.0.0/24, gateway: 10.79.0.1, assignmentMode: Manual}\n")
	addAndDelete := func(pod string, datastore fixture.Object) {
		t.Helper()
		network := fixture.Object{
			"cniVersion": "1.0.0", "name": "storage", "type": "macvlan", "master": "eth1",
			"ipam": fixture.Object{"type": "allod", "ipv4Pools": []string{"storage"}, "datastore": datastore},
		}
		s := n.workload(pod)
		res, err := n.cniOf("ADD", s, network).Result()
		if err != nil || len(res.IPs) != 1 || !strings.HasPrefix(res.IPs[0].Address.String(), "10.79.0.") {
			t.Errorf("ADD of %s: %v, %v", pod, res, err)
		}
		must(t, n.cniOf("DEL", s, network).Err())
	}

	if _, stderr, err := n.installIn(k3sNetD); err != nil {
		t.Fatalf("install: %v\n%s", err, stderr)
	}
	n.write(token, "expired")
	addAndDelete("moved", nil)
	addAndDelete("typed", fixture.Object{"type": "kubernetes"})

	// The released versions refuse a record with other names than these, and a rollback must work.
	var record struct{ Files []string }
	must(t, json.Unmarshal([]byte(n.read(k3sNetD+"/allod.d/installed.json")), &record))
	if want := []string{"allod-agent", "allod", "allod.d/token", "allod.d/kubeconfig", "10-allod.conflist"}; !slices.Equal(record.Files, want) {
		t.Errorf("the record lists %q, want %q", record.Files, want)
	}

	n.mustInstall()
	n.write(k3sNetD+"/allod.d/token", "expired")
	addAndDelete("back", nil)

	if stdout, stderr, err := n.host("", nil, agent, "uninstall"); err != nil {
		t.Fatalf("uninstall: %v\n%s%s", err, stdout, stderr)
	}
	if diff := cmp.Diff(before, n.files("/opt")); diff != "" {
		t.Errorf("after uninstall (-before +after):\n%s", diff)
	}
}

// uninstall finds the directories that it is not told, and says that Multus still calls the removed network.
func TestUninstallFindsItsDirectories(t *testing.T) {
	n := unpacked(t, "node-k3s-uninstall")
	n.dir(k3sNetD)
	before := n.files("/opt")
	for _, flags := range [][]string{nil, {"--cni-bin-dir", "/opt/cni/bin"}, {"--cni-conf-dir", k3sNetD}} {
		if _, stderr, err := n.installIn(k3sNetD); err != nil {
			t.Fatalf("install: %v\n%s", err, stderr)
		}
		n.write(k3sNetD+"/00-multus.conf", `{"type": "multus", "delegates": [`+n.read(k3sNetD+"/10-allod.conflist")+`]}`)
		installed := n.files("/opt")
		if _, _, err := n.host("", nil, agent, "uninstall", "--cni-conf-dir", "/etc/cni/net.d"); err == nil || !cmp.Equal(installed, n.files("/opt")) {
			t.Errorf("uninstall with the wrong directory must fail and change nothing: %v", err)
		}
		stdout, stderr, err := n.host("", nil, append([]string{agent, "uninstall"}, flags...)...)
		if err != nil || !strings.Contains(stderr, "restart the Multus pod") {
			t.Errorf("uninstall %s: %v\n%s%s", flags, err, stdout, stderr)
		}
		if left := n.files(k3sNetD); len(left) != 2 {
			t.Errorf("uninstall %s left more than the directory and the file of Multus: %v", flags, left)
		}
		if diff := cmp.Diff(before, n.files("/opt")); diff != "" {
			t.Errorf("uninstall %s (-before +after):\n%s", flags, diff)
		}
	}
}
