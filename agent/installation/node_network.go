// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"encoding/json"
	"slices"

	"github.com/allod/allod/install"
)

// mainPlugin is a main plugin that takes its addresses from Allod.
type mainPlugin struct {
	Type string
	MTU  int
	IPAM struct{ Type, ReadyFile string }
}

// parseMainPlugins returns the main plugins of a network configuration that use Allod.
// Invalid fields stay empty.
func parseMainPlugins(text []byte) []mainPlugin {
	var l struct{ Plugins []mainPlugin }
	_ = json.Unmarshal(text, &l)
	return slices.DeleteFunc(l.Plugins, func(p mainPlugin) bool { return p.IPAM.Type != install.Plugin })
}

// reportMissingKeys names the keys that the operator's network configuration needs for the network between
// nodes. mtu is the result of choosePodMTU.
func (r *run) reportMissingKeys(text []byte, mtu int) {
	file, ready := r.settings.Conflist, r.settings.ReadyFile
	for _, p := range parseMainPlugins(text) {
		named := p.IPAM.ReadyFile
		areBothSet := ready != "" && named != ""
		if areBothSet && named != ready {
			r.options.Warn("pods will wait for %s, but the node agent creates %s: correct ipam.readyFile in %s", named, ready, file)
		}
		if p.Type != "ptp" && p.Type != "bridge" { // the packets of macvlan and similar plugins bypass the node's routes
			continue
		}
		if ready != "" && named == "" {
			r.note(`if you use nodeNetwork, add "readyFile": %q to ipam in %s: after a boot, pods then wait until their node has its routes and NAT`, ready, file)
		}
		mayExceedMTU := p.MTU == 0 || p.MTU > mtu
		if mtu != 0 && mayExceedMTU {
			r.note(`if you use nodeNetwork, set "mtu": %d for %s in %s: larger packets do not fit into every tunnel`, mtu, p.Type, file)
		}
	}
}
