// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"encoding/json"
	"slices"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/hostpaths"
)

// renderHostPaths returns the file from which the plugin learns which paths a pod's network may name.
func (r *run) renderHostPaths() install.Source {
	own := append([]hostpaths.Path{
		{Key: hostpaths.AgentBinary, Value: r.options.Path(install.Agent)},
		{Key: hostpaths.Kubeconfig, Value: r.options.Path(install.Kubeconfig)},
		{Key: hostpaths.ReadyFile, Value: r.settings.ReadyFile},
		{Key: hostpaths.Store, Value: r.settings.Datastore},
	}, config.LoadAgentPaths()...)
	node := hostpaths.Installation{ConfDir: r.settings.ConfDir, Own: slices.DeleteFunc(own, hostpaths.Path.IsDefault), Allowed: r.settings.AllowedPaths}
	text, _ := json.MarshalIndent(node, "", "  ") // it has only strings
	return install.Public(append(text, '\n'))
}

// warnOfDroppedPaths names the paths that the last installation has allowed, and this one does not.
func (r *run) warnOfDroppedPaths() {
	before, _ := hostpaths.Find([]string{r.options.Path(install.Plugin)})
	for _, p := range before.Allowed {
		if !slices.ContainsFunc(r.settings.AllowedPaths, p.Is) {
			r.options.Warn("the networks of pods may no longer name %s; to keep it, set --allowed-paths or %s each time", p, hostpaths.Setting)
		}
	}
}
