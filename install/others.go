// SPDX-License-Identifier: Apache-2.0

package install

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// other is a network configuration that Allod did not write.
type other struct {
	name   string
	exists bool
	saved  bool // a copy with savedSuffix exists
	first  bool // the name sorts before Conflist, so the runtime prefers this configuration
	main   bool // this is the pods' network, from another CNI plugin
}

// othersIn lists the configurations with saved, first or main.
func othersIn(h Host) ([]other, error) {
	entries, err := readDir(h.ConfDir)
	if err != nil {
		return nil, err
	}
	byName := map[string]other{}
	for _, e := range entries {
		name, saved := strings.CutSuffix(e.Name(), savedSuffix)
		if e.IsDir() || isOurs(name) || !isNetwork(name) {
			continue
		}
		o := byName[name]
		o.name = name
		if saved {
			o.saved = true
		} else {
			n := readNetwork(h.Path(name))
			_, multus := n.multus() // Multus calls the next configuration, so it is never set aside
			o.exists, o.first, o.main = true, name < Conflist && !multus, n.main() || isDangling(h.Path(name)) || strings.HasSuffix(name, MovedSuffix)
		}
		byName[name] = o
	}
	var out []other
	for _, o := range byName {
		if o.saved || o.first || o.main {
			out = append(out, o)
		}
	}
	slices.SortFunc(out, func(a, b other) int { return strings.Compare(a.name, b.name) })
	return out, nil
}

// isDangling reports whether path is a link to a missing file. The runtime may find this file: the
// agent's pod has only a few folders of the host.
func isDangling(path string) bool {
	_, readlink := os.Readlink(path)
	_, stat := os.Stat(path)
	return readlink == nil && errors.Is(stat, fs.ErrNotExist)
}

// isNetwork reports whether runtimes read a file of this name.
func isNetwork(name string) bool {
	return slices.Contains([]string{".conf", ".conflist", ".json"}, filepath.Ext(name))
}

// readNetwork returns an empty network for a file that runtimes refuse: an unreadable file, a
// .conflist without plugins, or any other file without a type.
func readNetwork(path string) network {
	text, err := os.ReadFile(path)
	n := parse(text)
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
	// joining are plugins that connect no pod. They add functions to the network of another plugin.
	joining = []string{"loopback", "portmap", "bandwidth", "firewall", "tuning", "istio-cni", "linkerd-cni"}
	// packaged are the address ranges in the configurations of the packages podman, containerd and
	// CRI-O. Every host has the same range, so such a network is not the network of a cluster. The
	// file name proves nothing: some clouds write their network to 10-containerd-net.conflist.
	packaged = []string{"10.85.0.0/16", "10.88.0.0/16"}
)

// main reports whether n is the network of a cluster's pods, from another CNI plugin. The types ptp,
// bridge and host-local prove nothing, because products such as kindnet use them, too.
func (n network) main() bool {
	if m, yes := n.multus(); yes { // a ClusterNetwork is another file in the folder
		return m.ClusterNetwork == "" && slices.ContainsFunc(m.Delegates, network.main)
	}
	joins := func(name string) bool { return slices.Contains(joining, name) }
	return slices.ContainsFunc(n.types(), func(name string) bool { return !joins(name) }) &&
		!n.allod() && n.NerdctlID == nil && !n.packaged() && !slices.ContainsFunc(n.Plugins, network.packaged)
}

func (n network) packaged() bool {
	is := func(r struct{ Subnet string }) bool { return slices.Contains(packaged, r.Subnet) }
	return is(struct{ Subnet string }{n.IPAM.Subnet}) || slices.ContainsFunc(slices.Concat(n.IPAM.Ranges...), is)
}

// Edits returns the paths of the saved edits of installed files. Uninstall leaves them.
func (h Host) Edits() []string {
	var paths []string
	for _, name := range editable {
		if found, _ := exists(h.Path(name) + editedSuffix); found {
			paths = append(paths, h.Path(name)+editedSuffix)
		}
	}
	return paths
}
