// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"cmp"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/internal/plaintext"
)

// findInstallation looks beside the plugin, and may return nil. With agentBinary the plugin has replaced itself by a program elsewhere.
func findInstallation(pluginPath string) *hostpaths.Installation {
	self, _ := os.Executable() // it needs /proc
	programs := []string{self}
	for _, dir := range filepath.SplitList(pluginPath) {
		programs = append(programs, filepath.Join(dir, "allod"))
	}
	if node, ok := hostpaths.Find(programs); ok {
		return &node
	}
	return nil
}

// isConfined is false for a container of podman or nerdctl. No network's author can change CNI_ARGS.
func (c call) isConfined() bool {
	mayBeForPod := c.verb == "GC" || c.verb == "STATUS" || c.args == "" || strings.Contains(strings.ToUpper(c.args), "K8S_POD_NAMESPACE")
	return c.node != nil && mayBeForPod
}

// pathField is a field of Conf with a path, and its value if the key is absent.
type pathField struct {
	key    hostpaths.Key
	value  *string
	absent string
}

func (f pathField) path() hostpaths.Path { return hostpaths.Path{Key: f.key, Value: *f.value} }

func (c *Conf) listPathFields() []pathField {
	return []pathField{
		{hostpaths.AgentBinary, &c.AgentBinary, ""},
		{hostpaths.Socket, &c.Socket, hostpaths.DefaultSocket},
		{hostpaths.LockFile, &c.LockFile, hostpaths.DefaultLockFile},
		{hostpaths.StateDir, &c.StateDir, ""},
		{hostpaths.ReadyFile, &c.ReadyFile, ""},
		{hostpaths.Kubeconfig, &c.Datastore.Kubeconfig, hostpaths.DefaultKubeconfig},
		{hostpaths.Store, &c.Datastore.Path, hostpaths.DefaultStore},
	}
}

// confinePaths replaces the paths that root on an installed node has not named. Another kubeconfig is no other store,
// because it must lead to the API server that has the pod.
func (c *Conf) confinePaths(node hostpaths.Installation) {
	isAllowed := func(f pathField) bool { return node.Allows(f.path()) }
	unknown := slices.DeleteFunc(c.listPathFields(), isAllowed)
	if len(unknown) == 0 {
		return
	}
	node.ReadConfDir()
	isEmbedded := c.Datastore.Type == StoreBolt
	for _, f := range slices.DeleteFunc(unknown, isAllowed) {
		err := fmt.Errorf("ipam.%s: this node does not allow that path; remove the key, or have an administrator add %s to Allod's setting %s",
			f.key, plaintext.Argument(f.path().String()), hostpaths.Setting)
		switch {
		case isEmbedded && f.key == hostpaths.Store:
			c.forbiddenStoreErr = badConf(err)
			continue
		case isEmbedded:
			*f.value = f.absent
		default:
			*f.value = cmp.Or(node.FindOwn(f.key), f.absent)
		}
		slog.Warn("the installation's own path is used", "network", c.Name, "err", plaintext.Message(err.Error()))
	}
}
