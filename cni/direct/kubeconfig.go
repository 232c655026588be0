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

// InstalledKubeconfig returns the path at which the installation keeps the kubeconfig of direct
// mode. The kubeconfig itself may not exist.
//
// The path differs from plugin.DefaultKubeconfig if the runtime has its network configurations in
// another directory, as with k3s. A NetworkAttachmentDefinition is the same for all nodes and should
// not have to name that path, so the installation writes it to a file beside this program.
// If the file is not there, InstalledKubeconfig looks for it in moreDirs.
func InstalledKubeconfig(moreDirs ...string) (string, error) {
	self, err := os.Executable()
	if err != nil { // /proc is not mounted, and the standard directories work without it
		return readKubeconfigPath(moreDirs)
	}
	return readKubeconfigPath(append([]string{filepath.Dir(self)}, moreDirs...))
}

// readKubeconfigPath returns the path in the first kubeconfigPathFile of dirs, or else the default path.
func readKubeconfigPath(dirs []string) (string, error) {
	const advice = "restart the node's allod-agent pod, or run \"allod-agent install\" again"
	for _, dir := range dirs {
		file := filepath.Join(dir, kubeconfigPathFile)
		text, err := os.ReadFile(file)
		if errors.Is(err, fs.ErrNotExist) {
			continue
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
	return plugin.DefaultKubeconfig, nil
}
