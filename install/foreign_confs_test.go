// SPDX-License-Identifier: Apache-2.0

package install

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// main recognises the configurations of other CNI plugins that connect pods.
func TestMainNetworkOfOthers(t *testing.T) {
	const (
		flannel = `{"name": "cbr0", "cniVersion": "0.3.1", "plugins": [
			{"type": "flannel", "delegate": {"hairpinMode": true, "isDefaultGateway": true}}, {"type": "portmap", "capabilities": {"portMappings": true}}]}`
		bridge = `{"name": "n", "plugins": [{"type": "bridge", "ipam": {"type": "host-local", "ranges": [[{"subnet": "%"}]]}}, {"type": "portmap"}]}`
		shared = `{"name": "k8s-pod-network", "plugins": [{"type": "ptp", "ipam": {"type": "allod"}}]}`
	)
	with := func(subnet string) string { return strings.Replace(bridge, "%", subnet, 1) }
	for name, tt := range map[string]struct {
		file, text string
		want       bool
	}{
		"Flannel":                 {"10-flannel.conflist", flannel, true},
		"a move's":                {"10-flannel" + MovedSuffix, shared, true},
		"Flannel, before ours":    {"05-flannel.conflist", flannel, true},
		"one plugin, as OVN":      {"10-ovn-kubernetes.conf", `{"cniVersion": "0.4.0", "name": "ovn-kubernetes", "type": "ovn-k8s-cni-overlay", "ipam": {}, "dns": {}}`, true},
		"a field of its own kind": {"10-odd.conflist", `{"name": "odd", "plugins": [{"type": "odd", "ipam": {"ranges": "all"}}]}`, true},
		"reference plugins, as kindnet": {"10-kindnet.conflist", `{"cniVersion": "0.3.1", "name": "kindnet", "plugins": [
			{"type": "ptp", "ipMasq": false, "ipam": {"type": "host-local", "ranges": [[{"subnet": "10.244.1.0/24"}]]}}, {"type": "portmap"}]}`, true},
		"a cloud's, by containerd's name": {"10-containerd-net.conflist", with("10.4.1.0/24"), true},
		"containerd's":                    {"10-containerd-net.conflist", with("10.88.0.0/16"), false},
		"CRI-O's":                         {"11-crio-ipv4-bridge.conflist", with("10.85.0.0/16"), false},
		"CRI-O's, of one plugin":          {"100-crio-bridge.conf", `{"name": "crio", "type": "bridge", "ipam": {"type": "host-local", "ranges": [[{"subnet": "10.85.0.0/16"}], [{"subnet": "1100:200::/24"}]]}}`, false},
		"CRI-O's, with the node's range":  {"11-crio-ipv4-bridge.conflist", with("10.244.1.0/24"), true},
		"podman's, of old":                {"87-podman.conflist", `{"name": "podman", "plugins": [{"type": "bridge", "ipam": {"type": "host-local", "subnet": "10.88.0.0/16"}}]}`, false},
		"nerdctl's":                       {"nerdctl-bridge.conflist", `{"name": "bridge", "nerdctlID": "17f29b073143", "nerdctlLabels": {}, "plugins": [{"type": "bridge"}]}`, false},
		"loopback":                        {"99-loopback.conf", `{"cniVersion": "0.3.1", "type": "loopback"}`, false},
		"loopback in a list":              {"200-loopback.conflist", `{"name": "loopback", "plugins": [{"type": "loopback"}]}`, false},
		"an addition":                     {"01-linkerd-cni.conf", `{"name": "linkerd-cni", "type": "linkerd-cni"}`, false},
		"a network with our addresses":    {"20-lan.conflist", `{"name": "lan", "plugins": [{"type": "macvlan", "ipam": {"type": "allod"}}, {"type": "tuning"}]}`, false},

		"Multus, that names a file":    {"00-multus.conf", `{"name": "multus-cni-network", "type": "multus-shim", "clusterNetwork": "/host/etc/cni/net.d/10-flannel.conflist"}`, false},
		"Multus, with another network": {"00-multus.conf", `{"name": "multus-cni-network", "type": "multus", "delegates": [` + flannel + `]}`, true},
		"Multus, with our network":     {"00-multus.conf", `{"name": "multus-cni-network", "type": "multus", "delegates": [` + shared + `]}`, false},

		"set aside by hand":          {"10-flannel.conflist.bak", flannel, false},
		"disabled":                   {"10-flannel.conflist.disabled", flannel, false},
		"set aside by Cilium":        {"10-flannel.conflist.cilium_bak", flannel, false},
		"an editor's":                {"10-flannel.conflist~", flannel, false},
		"an editor's, while it runs": {".10-flannel.conflist.swp", flannel, false},
		"a list by another name":     {"10-flannel.conf", flannel, false},
		"no list":                    {"10-x.conflist", `{"name": "x", "type": "x"}`, false},
		"cut short":                  {"10-flannel.conflist", flannel[:80], false},
		"empty":                      {"10-flannel.conflist", "", false},
		"in a folder":                {"10-flannel.conflist/x", flannel, false},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t.TempDir())
			h.write("net.d/"+tt.file, tt.text)
			others, err := listForeignConfs(h.o.Dirs)
			must(t, err)
			if got := slices.ContainsFunc(others, func(o foreignConf) bool { return o.isPodNetwork }); got != tt.want {
				t.Errorf("%t, want %t: %+v", got, tt.want, others)
			}
		})
	}
}

// A configuration may be a link into a directory of the host that the agent's pod does not have. The
// pods keep this network, too.
func TestNetworkBehindALink(t *testing.T) {
	h := newHost(dir(t))
	h.write("net.d/99-loopback.conf", "{}")
	must(t, os.Symlink("/var/snap/flannel/10-flannel.conflist", h.o.Path("10-flannel.conflist")))
	before := h.tree()
	var beside []string
	h.o.HeldBack = func(names []string) { beside = names }
	must(t, Install(t.Context(), h.o, release("v1")))
	if !slices.Equal(beside, []string{"10-flannel.conflist"}) {
		t.Errorf("held back because of %q", beside)
	}
	must(t, Uninstall(t.Context(), h.o))
	isTree(t, "uninstalled", before, h.tree())
}

// If the pods have the network of another CNI plugin, Allod's configuration is not installed,
// unless the operator asks for it. The same holds while the other plugin has removed its
// configuration for a moment.
func TestHeldBack(t *testing.T) {
	calico := `{"name": "k8s-pod-network", "plugins": [{"type": "calico", "ipam": {"type": "calico-ipam"}}]}`
	h := newHost(dir(t))
	h.write("net.d/10-calico.conflist", calico)
	before := h.tree()
	var beside []string
	careful := h.o
	careful.HeldBack = func(names []string) { beside = names }
	install := func(o Options, version string, want ...string) {
		t.Helper()
		beside = nil
		must(t, Install(t.Context(), o, release(version)))
		if !slices.Equal(beside, want) {
			t.Errorf("held back because of %q, want %q", beside, want)
		}
		_, err := os.Lstat(h.o.Path(Conflist))
		if there := err == nil; there != (want == nil) {
			t.Errorf("ours is there: %t", there)
		}
	}
	dry := careful
	dry.DryRun = true
	install(dry, "v1", "10-calico.conflist")
	isTree(t, "after a dry run", before, h.tree())
	install(careful, "v1", "10-calico.conflist")
	must(t, Uninstall(t.Context(), h.o))
	isTree(t, "uninstalled", before, h.tree())

	install(careful, "v1", "10-calico.conflist")
	must(t, os.Remove(filepath.Join(h.dir, "net.d/10-calico.conflist")))
	install(careful, "v1", "10-calico.conflist")
	h.write("net.d/05-cilium.conflist", `{"name": "cilium", "plugins": [{"type": "cilium-cni"}]}`)
	install(careful, "v2", "05-cilium.conflist")
	must(t, os.Remove(filepath.Join(h.dir, "net.d/05-cilium.conflist")))
	unit := map[string]Source{Unit: Text("unit")} // the unit does not change the decision
	must(t, Install(t.Context(), h.o, unit))
	install(careful, "v2", "05-cilium.conflist")

	h.write("net.d/10-calico.conflist", calico)
	install(h.o, "v2")
	var warned string
	careful.Warn = func(format string, args ...any) { warned += fmt.Sprintf(format, args...) }
	install(careful, "v3") // now Conflist is installed, and stays
	if !strings.Contains(warned, "net.d/10-calico.conflist is the network of another CNI plugin, but new pods get Allod's") {
		t.Errorf("it warns %q", warned)
	}
	must(t, os.Remove(h.o.Path(Conflist)))
	install(careful, "v3")
	must(t, Uninstall(t.Context(), h.o))
	isTree(t, "uninstalled at last", before, h.tree())
}
