// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"encoding/json"
	"testing"

	"github.com/spf13/cobra"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/hostpaths"
)

func TestPathsOfTheSettingsAreAllowed(t *testing.T) {
	t.Setenv("ALLOD_SOCKET", "/own/socket")
	named, _ := hostpaths.ParseSetting("datastore.path=/srv/db,socket=/own/socket,agentBinary=/bin/allod-agent,datastore.kubeconfig=/cni/allod.d/kubeconfig,readyFile=/ready")
	r := newRun(&cobra.Command{}, config.Install{BinDir: "/bin", ConfDir: "/cni", ReadyFile: "/ready", AllowedPaths: named[:1]})
	var node hostpaths.Installation
	err := json.Unmarshal(r.renderHostPaths().(install.Public), &node)
	for _, p := range named {
		if !node.Allows(p) {
			t.Errorf("%s is not allowed by %+v (%v)", p, node, err)
		}
	}
}
