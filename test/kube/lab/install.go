// SPDX-License-Identifier: Apache-2.0

package lab

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/containernetworking/cni/libcni"

	"github.com/allod/allod/test/fixture"
)

// Install runs "allod-agent install" of the programs in bin on the node, with the agent's account.
// env adds to the node's paths. From then on the node's runtime calls the installed plugin, and new
// sandboxes get the installed network configuration.
//
// The first Install must end before the node's first pod starts. Later ones may run at any time.
func (n *Node) Install(ctx context.Context, bin string, env ...string) error {
	if n.binDir == "" {
		dir, err := os.MkdirTemp("", "allod-cni-") // the workspace may be mounted with noexec
		if err != nil {
			return err
		}
		n.lab.atClose(func() { _ = os.RemoveAll(dir) })
		n.binDir = dir
		n.runtime = fixture.NewRuntime(n.Netns, []string{dir, n.lab.Plugins}, n.path("results"), &n.pluginLog)
	}
	cmd := exec.CommandContext(ctx, filepath.Join(bin, "allod-agent"), "install",
		"--node-name", n.Name, "--kubeconfig", n.path(agentAccount), "--cni-bin-dir", n.binDir, "--cni-conf-dir", n.Dir())
	cmd.Env = append([]string{
		"ALLOD_SOCKET=" + n.path(socketFile), "ALLOD_LOCK_FILE=" + n.path(lockFile), "ALLOD_STATE_DIR=" + n.path(stateDir),
		"ALLOD_ALLOWED_PATHS=datastore.kubeconfig=" + n.path(directAccount),
		"ALLOD_POD_NETWORK=true", // as the chart sets it for the pod network
	}, env...)
	return n.Do(func() error {
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("install from %s on %s: %w: %s", bin, n.Name, err, out)
		}
		return nil
	})
}

// InstalledKubeconfig returns the kubeconfig that Install writes for direct mode.
func (n *Node) InstalledKubeconfig() string { return n.path("allod.d/kubeconfig") }

// InstalledNetwork reads the installed network configuration. It adds the node's places, because
// all nodes of a lab share one file system.
func (n *Node) InstalledNetwork() (*libcni.NetworkConfigList, error) {
	return fixture.ReadNetwork(n.path("10-allod.conflist"), n.places())
}
