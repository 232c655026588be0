// SPDX-License-Identifier: Apache-2.0

package install

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/allod/allod/internal/plaintext"
)

// foreignConf is a network configuration that Allod did not write.
type foreignConf struct {
	name         string
	exists       bool
	saved        bool // a copy with savedSuffix exists
	sortsFirst   bool // the name sorts before Conflist, so the runtime prefers this configuration
	isPodNetwork bool // this is the pods' network, from another CNI plugin
}

// listForeignConfs lists the configurations of other programs that matter to a run: those that Allod
// has saved, that sort before Conflist, or that are the pod network.
func listForeignConfs(h Dirs) ([]foreignConf, error) {
	entries, err := readDir(h.ConfDir)
	if err != nil {
		return nil, err
	}
	byName := map[string]foreignConf{}
	for _, e := range entries {
		name, saved := strings.CutSuffix(e.Name(), savedSuffix)
		isForeignConf := isNetworkFile(name) && !isOurs(name)
		if e.IsDir() || !isForeignConf {
			continue
		}
		conf := byName[name]
		conf.name = name
		if saved {
			conf.saved = true
		} else {
			n := readNetwork(h.Path(name))
			_, isMultus := n.findMultus()
			conf.exists = true
			conf.sortsFirst = name < Conflist && !isMultus // Multus calls the next configuration, so it is never set aside.
			conf.isPodNetwork = n.isForeignPodNetwork() || isDangling(h.Path(name)) || strings.HasSuffix(name, MovedSuffix)
		}
		byName[name] = conf
	}
	var out []foreignConf
	for _, conf := range byName {
		if conf.saved || conf.sortsFirst || conf.isPodNetwork {
			out = append(out, conf)
		}
	}
	slices.SortFunc(out, func(a, b foreignConf) int { return strings.Compare(a.name, b.name) })
	return out, nil
}

// isDangling reports whether path is a link to a missing file. The runtime may find this file: the
// agent's pod has only a few directories of the host.
func isDangling(path string) bool {
	_, readlinkErr := os.Readlink(path)
	_, statErr := os.Stat(path)
	return readlinkErr == nil && errors.Is(statErr, fs.ErrNotExist)
}

// isNetworkFile reports whether runtimes read a file of this name.
func isNetworkFile(name string) bool {
	return slices.Contains([]string{".conf", ".conflist", ".json"}, filepath.Ext(name))
}

// readNetwork reads the network configuration at path. It returns an empty network for a file that
// runtimes refuse: an unreadable file, a .conflist without a name or plugins, or any other file without
// a type.
func readNetwork(path string) network {
	text, err := plaintext.ReadFile(path)
	n := parseNetwork(text)
	readable := n.Type != ""
	if filepath.Ext(path) == ".conflist" {
		readable = n.Name != "" && len(n.Plugins) > 0
	}
	if err != nil || !readable {
		return network{}
	}
	return n
}

var (
	// chainedPlugins are plugins that connect no pod. They add functions to the network of another plugin.
	chainedPlugins = []string{"loopback", "portmap", "bandwidth", "firewall", "tuning", "istio-cni", "linkerd-cni"}
	// packagedSubnets are the address ranges in the configurations of the packages podman, containerd and
	// CRI-O. Every host has the same range, so such a network is not the network of a cluster. The
	// file name proves nothing: some clouds write their network to 10-containerd-net.conflist.
	packagedSubnets = []string{"10.85.0.0/16", "10.88.0.0/16"}
)

// isForeignPodNetwork reports whether n is the network of a cluster's pods, from another CNI plugin. The types ptp,
// bridge and host-local prove nothing, because products such as kindnet use them, too.
func (n network) isForeignPodNetwork() bool {
	if m, isMultus := n.findMultus(); isMultus {
		// Only embedded delegates count here. A ClusterNetwork names another file, which is checked itself.
		return m.ClusterNetwork == "" && slices.ContainsFunc(m.Delegates, network.isForeignPodNetwork)
	}
	connectsPods := slices.ContainsFunc(n.pluginTypes(), func(name string) bool { return !slices.Contains(chainedPlugins, name) })
	if !connectsPods || n.hasAllodIPAM() {
		return false
	}
	if n.NerdctlID != nil {
		return false
	}
	return !n.hasPackagedSubnet() && !slices.ContainsFunc(n.Plugins, network.hasPackagedSubnet)
}

// hasPackagedSubnet reports whether the IPAM section of n has one of the packagedSubnets.
func (n network) hasPackagedSubnet() bool {
	isPackaged := func(r struct{ Subnet string }) bool { return slices.Contains(packagedSubnets, r.Subnet) }
	return isPackaged(struct{ Subnet string }{n.IPAM.Subnet}) || slices.ContainsFunc(slices.Concat(n.IPAM.Ranges...), isPackaged)
}

// Edits returns the paths of the saved edits of installed files. Uninstall leaves them.
func (h Dirs) Edits() []string {
	var paths []string
	for _, name := range editable {
		if found, _ := exists(h.Path(name) + editedSuffix); found {
			paths = append(paths, h.Path(name)+editedSuffix)
		}
	}
	return paths
}
