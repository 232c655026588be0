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
func InstalledKubeconfig() (string, error) {
	self, err := os.Executable()
	if err != nil { // /proc is not mounted, and the standard directories work without it
		return plugin.DefaultKubeconfig, nil
	}
	return readKubeconfigPath(filepath.Join(filepath.Dir(self), kubeconfigPathFile))
}

func readKubeconfigPath(file string) (string, error) {
	const advice = "restart the node's allod-agent pod, or run \"allod-agent install\" again"
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return plugin.DefaultKubeconfig, nil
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
