// SPDX-License-Identifier: Apache-2.0

package direct

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/allod/allod/cni/plugin"
)

// kubeconfigPathFile is the name of the file that install.KubeconfigPath describes.
const kubeconfigPathFile = "allod.kubeconfig-path"

// InstalledKubeconfig returns the path of direct mode's kubeconfig that an installation has noted in
// its directory of plugins. The result is "" if there is no note, as with the standard directories.
//
// The path differs from hostpaths.DefaultKubeconfig if the runtime has its network configurations in
// another directory, as with k3s. A NetworkAttachmentDefinition is the same for all nodes, and should
// not have to name that path.
func InstalledKubeconfig(binDir string) (string, error) {
	const advice = "restart the node's allod-agent pod, or run \"allod-agent install\" again"
	if binDir == "" {
		return "", nil
	}
	file := filepath.Join(binDir, kubeconfigPathFile)
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", fmt.Errorf("%w; %s", err, advice)
	}
	path := strings.TrimSpace(string(text))
	if !filepath.IsAbs(path) {
		return "", fmt.Errorf("%s does not contain an absolute path; %s", file, advice)
	}
	return path, nil
}

// ProgramDir returns the directory of this program, or "" if /proc is not mounted.
func ProgramDir() string {
	self, err := os.Executable()
	if err != nil {
		return ""
	}
	return filepath.Dir(self)
}

// pluginDir returns the directory of the plugin that the runtime has called. With ipam.agentBinary the
// plugin has replaced itself by a program that may lie elsewhere.
func pluginDir(c plugin.Conf) string {
	if c.AgentBinary == "" {
		return ProgramDir()
	}
	for _, dir := range filepath.SplitList(c.PluginPath) {
		program, err := filepath.EvalSymlinks(filepath.Join(dir, "allod"))
		if err != nil || !filepath.IsAbs(program) {
			continue
		}
		if info, err := os.Stat(program); err == nil && info.Mode().IsRegular() {
			return filepath.Dir(program)
		}
	}
	return ProgramDir()
}
