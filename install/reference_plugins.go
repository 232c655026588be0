// SPDX-License-Identifier: Apache-2.0

package install

import (
	"fmt"
	"slices"
	"strings"
)

// ReferencePlugins returns the names of the other CNI plugins that the default network and container
// runtimes need. Install writes those that have a source to Dirs.BinDir, in place of any file of that
// name. They are not recorded and Uninstall leaves them, because other networks may have come to use them.
func ReferencePlugins() []string { return []string{"loopback", "portmap", "ptp"} }

// checkPlugins returns an error if the steps install a network configuration that calls a missing
// plugin. An unchanged configuration passes: the runtime may find the plugin in another directory, and an
// upgrade must not stop such a node.
func (o Options) checkPlugins(steps []step, sources map[string]Source) error {
	writesNetwork := slices.ContainsFunc(steps, func(st step) bool { return st.op == opPut && st.name == Conflist })
	if !o.RequirePlugins || !writesNetwork {
		return nil
	}
	network, _ := sources[Conflist].(Text)
	missing := slices.DeleteFunc(o.MissingPlugins(network), func(name string) bool { return sources[name] != nil })
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("%s lacks CNI plugins that the network needs: %s. Install them there, or link to them if the runtime has them in another directory",
		o.BinDir, strings.Join(missing, ", "))
}
