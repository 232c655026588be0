// SPDX-License-Identifier: Apache-2.0

//go:build integration

package install

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/test/fixture"
)

const (
	etcNetD     = "/etc/cni/net.d"
	k3sNetD     = "/var/lib/rancher/k3s/agent/etc/cni/net.d"
	flannelList = `{"name": "cbr0", "cniVersion": "0.3.1", "plugins": [
		{"type": "flannel", "delegate": {"hairpinMode": true, "isDefaultGateway": true}}, {"type": "portmap", "capabilities": {"portMappings": true}}]}`
	calicoList = `{"name": "k8s-pod-network", "cniVersion": "0.3.1", "plugins": [
		{"type": "calico", "datastore_type": "kubernetes", "nodename": "n", "mtu": 0, "ipam": {"type": "calico-ipam"}, "policy": {"type": "k8s"}},
		{"type": "portmap", "snat": true, "capabilities": {"portMappings": true}}, {"type": "bandwidth", "capabilities": {"bandwidth": true}}]}`
	loopback = `{"cniVersion": "1.0.0", "name": "loopback", "plugins": [{"type": "loopback"}]}`
)

// installIn runs the init container with a directory of the host as the directory of the network
// configurations.
func (n *node) installIn(dir string, env ...string) (stdout, stderr string, err error) {
	n.t.Helper()
	c := n.pod(daemonSet(n.t).Spec.Template.Spec.InitContainers[0])
	c.Env = append(append(env, "ALLOD_CNI_CONF_DIR="+dir), c.Env...)
	for i, m := range c.Mounts {
		if m.To == etcNetD {
			c.Mounts[i] = mount{n.path(dir), dir, false}
			must(n.t, os.MkdirAll(filepath.Join(c.Root, dir), 0o755))
		}
	}
	return c.run(n.t, "")
}

// A node keeps the network of another CNI plugin, and the log says how to change that. The
// configurations that come with the packages of runtimes do not count: then the node gets
// Allod's network and becomes Ready.
func TestBesideOtherPlugins(t *testing.T) {
	for name, tt := range map[string]struct {
		dir   string
		files map[string]string
		main  string // the file that keeps ours from being installed
	}{
		"flannel": {etcNetD, map[string]string{"10-flannel.conflist": flannelList}, "10-flannel.conflist"},
		"calico":  {etcNetD, map[string]string{"10-calico.conflist": calicoList, "calico-kubeconfig": "kind: Config"}, "10-calico.conflist"},
		"cilium": {etcNetD, map[string]string{
			"05-cilium.conflist":               `{"cniVersion": "0.3.1", "name": "cilium", "plugins": [{"type": "cilium-cni", "enable-debug": false, "log-file": "/var/run/cilium/cilium-cni.log"}]}`,
			"100-crio-bridge.conf.cilium_bak":  "{}",
			"10-allod.conflist.cilium_bak.old": "{}",
		}, "05-cilium.conflist"},
		"kindnet": {etcNetD, map[string]string{"10-kindnet.conflist": `{"cniVersion": "0.3.1", "name": "kindnet", "plugins": [
			{"type": "ptp", "ipMasq": false, "ipam": {"type": "host-local", "dataDir": "/run/cni-ipam-state", "routes": [{"dst": "0.0.0.0/0"}],
			"ranges": [[{"subnet": "10.244.0.0/24"}]]}, "mtu": 1500}, {"type": "portmap", "capabilities": {"portMappings": true}}]}`}, "10-kindnet.conflist"},
		"k3s": {k3sNetD, map[string]string{"10-flannel.conflist": flannelList}, "10-flannel.conflist"},
		"crio": {etcNetD, map[string]string{"11-crio-ipv4-bridge.conflist": `{"cniVersion": "1.0.0", "name": "crio", "plugins": [
			{"type": "bridge", "bridge": "cni0", "isGateway": true, "ipMasq": true, "hairpinMode": true,
			"ipam": {"type": "host-local", "routes": [{"dst": "0.0.0.0/0"}], "ranges": [[{"subnet": "10.85.0.0/16"}]]}}]}`, "200-loopback.conflist": loopback}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			n := unpacked(t, "node-"+name)
			for file, text := range tt.files {
				n.write(filepath.Join(tt.dir, file), text)
			}
			before := n.files(tt.dir)
			_, stderr, err := n.installIn(tt.dir)
			must(t, err)
			ours := filepath.Join(tt.dir, "10-allod.conflist")
			if _, err := os.Stat(n.path(ours)); (err == nil) != (tt.main == "") {
				t.Errorf("our configuration: %v\n%s", err, stderr)
			}
			if tt.main == "" {
				if stderr != "" {
					t.Errorf("it says\n%s", stderr)
				}
				return
			}
			if !strings.Contains(stderr, filepath.Join(tt.dir, tt.main)) || !strings.Contains(stderr, ours+" is left out") || !strings.Contains(stderr, "ALLOD_REPLACE=true") || !strings.Contains(stderr, "ALLOD_CONFLIST=none") {
				t.Errorf("it says\n%s", stderr)
			}
			if stdout, stderr, err := n.host("", []string{"ALLOD_CNI_CONF_DIR=" + tt.dir}, agent, "uninstall"); err != nil {
				t.Fatalf("uninstall: %v\n%s%s", err, stdout, stderr)
			}
			if diff := cmp.Diff(before, n.files(tt.dir)); diff != "" {
				t.Errorf("after uninstall (-before +after):\n%s", diff)
			}
		})
	}
}

// On a node with another plugin's network Allod serves the networks of Multus. If the operator
// says so, Allod serves all new pods, also after the next installation.
func TestBesideThenInstead(t *testing.T) {
	n := unpacked(t, "node-multus")
	n.write(etcNetD+"/10-calico.conflist", calicoList)
	n.write(etcNetD+"/00-multus.conf", `{"cniVersion": "0.3.1", "name": "multus-cni-network", "type": "multus-shim", "clusterNetwork": "/host/etc/cni/net.d/10-calico.conflist"}`)
	isThere := func(when string, want bool) {
		t.Helper()
		if _, err := os.Stat(n.path(conflist)); (err == nil) != want || err != nil && !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: %v; want our network configuration: %t", when, err, want)
		}
	}
	n.mustInstall()
	isThere("beside Calico", false)

	n.admin("kind: IPPool\nmetadata: {name: lan}\nspec: {cidr: 10.78.0.0/24, gateway: 10.78.0.1, assignmentMode: Manual}\n")
	lan := fixture.Object{
		"cniVersion": "1.0.0", "name": "lan", "type": "macvlan", "master": "eth1",
		"ipam": fixture.Object{"type": "allod", "ipv4Pools": []string{"lan"}, "routes": []string{}},
	}
	s := n.workload("camera")
	res, err := n.cniOf("ADD", s, lan).Result()
	if err != nil || len(res.IPs) != 1 || !strings.HasPrefix(res.IPs[0].Address.String(), "10.78.0.") {
		t.Errorf("ADD on a secondary network: %v, %v", res, err)
	}
	must(t, n.cniOf("DEL", s, lan).Err())

	n.mustInstall("ALLOD_CONFLIST=none")
	isThere("with none", false)
	n.mustInstall("ALLOD_REPLACE=true")
	isThere("with ALLOD_REPLACE", true)
	before := n.read(conflist)
	n.mustInstall("ALLOD_FAMILIES=IPv4,IPv6")
	if n.read(conflist) == before {
		t.Error("the installed configuration is not updated")
	}
}
