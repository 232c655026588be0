// SPDX-License-Identifier: Apache-2.0

//go:build integration

package install

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The image brings the plugins that a node lacks, and leaves the node's own alone.
func TestImageBringsMissingPlugins(t *testing.T) {
	n := newNode(t, "node-without-plugins")
	n.write("/opt/cni/bin/portmap", "the node's own")
	n.mustInstall()
	if again := n.mustInstall(); !strings.Contains(again, "nothing to change") {
		t.Errorf("the second time it says\n%s", again)
	}
	if stdout, stderr, err := n.host("", nil, agent, "uninstall"); err != nil {
		t.Fatalf("uninstall: %v\n%s%s", err, stdout, stderr)
	}
	for _, name := range []string{"ptp", "loopback"} {
		out, _, err := n.host("{}", []string{"CNI_COMMAND=VERSION"}, "/opt/cni/bin/"+name)
		if err != nil || !strings.Contains(out, `"1.1.0"`) {
			t.Errorf("%s answers %q, %v", name, out, err)
		}
	}
	if n.read("/opt/cni/bin/portmap") != "the node's own" {
		t.Error("the node's portmap is replaced")
	}
}

// A node does not get a network that cannot work. A node that has the network already can be upgraded.
func TestNetworkWithAMissingPlugin(t *testing.T) {
	const own = `{"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "ptp", "ipam": {"type": "allod"}}, {"type": "bandwidth"}]}`
	const setting = "ALLOD_CONFLIST=" + etcNetD + "/own"
	n := newNode(t, "node-without-bandwidth")
	n.write(etcNetD+"/own", own)
	if _, stderr, err := n.install(setting); err == nil || !strings.Contains(stderr, "needs: bandwidth.") {
		t.Errorf("a new node: %v, %s", err, stderr)
	}
	if _, err := os.Stat(n.path(conflist)); err == nil {
		t.Error("the network configuration is installed")
	}

	link := filepath.Join(n.path("/opt/cni/bin"), "bandwidth")
	must(t, os.Symlink("/usr/libexec/cni/bandwidth", link))
	n.mustInstall(setting)
	must(t, os.Remove(link))
	if _, stderr, err := n.install(setting); err != nil || !strings.Contains(stderr, "has no bandwidth") {
		t.Errorf("an installed node: %v, %s", err, stderr)
	}
}
