// SPDX-License-Identifier: Apache-2.0

package install

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
)

// Network is the default network configuration: a veth pair for each pod, and host ports.
type Network struct {
	Families   []string // IPv4, IPv6 or both
	Kubeconfig string   // of direct mode; "": the plugin's default path
	ReadyFile  string   // pods wait for this file; "": none
	MTU        int      // of pods; 0: the kernel's default
	// OneHost is for a host without a cluster. Packets to the outside then get the host's address,
	// because other machines have no route to the containers. The only cniVersion is 1.0.0: it is
	// the latest version of Debian 12's plugins, and a runtime does not ask plugins for their
	// versions.
	OneHost bool
	// OldRuntime is for a container runtime that may not know CNI 1.1.0, such as containerd 1.
	OldRuntime bool
	// DisableCheck is for CRI-O, which replaces a sandbox whose CHECK fails at its start. The CHECK of ptp fails once
	// KubeVirt has moved the pod's address to its guest.
	DisableCheck bool
}

// The parts of the file. The fields are in a readable order.
type (
	conflistJSON struct {
		Name         string       `json:"name"`
		CNIVersion   string       `json:"cniVersion"`
		CNIVersions  []string     `json:"cniVersions,omitempty"`
		DisableCheck bool         `json:"disableCheck,omitempty"`
		Plugins      []pluginJSON `json:"plugins"`
	}
	pluginJSON struct {
		Type         string          `json:"type"`
		IPMasq       bool            `json:"ipMasq,omitempty"`
		MTU          int             `json:"mtu,omitempty"`
		Capabilities map[string]bool `json:"capabilities,omitempty"`
		IPAM         *ipamJSON       `json:"ipam,omitempty"`
	}
	ipamJSON struct {
		Type      string         `json:"type"`
		Families  []string       `json:"families"`
		ReadyFile string         `json:"readyFile,omitempty"`
		Datastore *datastoreJSON `json:"datastore,omitempty"`
	}
	datastoreJSON struct {
		Type       string `json:"type"`
		Kubeconfig string `json:"kubeconfig"`
	}
)

// Render returns the text of the file.
func (n Network) Render() ([]byte, error) {
	addresses := &ipamJSON{Type: Plugin, Families: n.Families, ReadyFile: n.ReadyFile}
	if n.Kubeconfig != "" {
		addresses.Datastore = &datastoreJSON{Type: "kubernetes", Kubeconfig: n.Kubeconfig}
	}
	// A runtime uses the highest of cniVersions that it knows, and with 1.1.0 it also calls STATUS and
	// GC. An old runtime ignores the key, but thin Multus does not: it would hand a result of version
	// 1.1.0 to a runtime that cannot read it.
	versions := []string{"1.0.0", "1.1.0"}
	if n.OneHost || n.OldRuntime {
		versions = nil
	}
	text, err := json.MarshalIndent(conflistJSON{
		Name:       "k8s-pod-network",
		CNIVersion: "1.0.0", CNIVersions: versions, DisableCheck: n.DisableCheck,
		Plugins: []pluginJSON{
			{Type: "ptp", IPMasq: n.OneHost, MTU: n.MTU, IPAM: addresses},
			{Type: "portmap", Capabilities: map[string]bool{"portMappings": true}},
		},
	}, "", "  ")
	return append(text, '\n'), err
}

// network has the fields that this package reads from a network configuration, of a single plugin
// or of a list.
type network struct {
	Name string
	Type string
	IPAM struct {
		Type   string
		Subnet string
		Ranges [][]struct{ Subnet string }
	}
	Plugins []network

	// The network that Multus calls: the configuration itself, or its path or name.
	Delegates      []network
	ClusterNetwork string

	NerdctlID any // set in the networks of nerdctl

	file string // name of the file
}

// pluginTypes returns the types of the plugins.
func (n network) pluginTypes() []string {
	var types []string
	if n.Type != "" {
		types = append(types, n.Type)
	}
	for _, p := range n.Plugins {
		types = append(types, p.Type)
	}
	return types
}

// parseNetwork reads a configuration. Invalid fields stay empty.
func parseNetwork(conf []byte) (n network) {
	_ = json.Unmarshal(conf, &n)
	return n
}

// MissingPlugins returns the plugins in conf that do not exist in h.BinDir. The runtime may have
// another directory for them.
func (h Dirs) MissingPlugins(conf []byte) []string {
	return slices.DeleteFunc(parseNetwork(conf).pluginTypes(), func(name string) bool {
		found, err := exists(filepath.Join(h.BinDir, name))
		mayExist := found || err != nil
		return mayExist || isOurs(name)
	})
}

// findMultus returns the part of n for Multus. The result is false if n does not use Multus.
func (n network) findMultus() (network, bool) {
	for _, p := range append([]network{n}, n.Plugins...) {
		if strings.HasPrefix(p.Type, "multus") {
			return p, true
		}
	}
	return network{}, false
}

// hasAllodIPAM reports whether the network has Allod as its IPAM plugin.
func (n network) hasAllodIPAM() bool {
	return n.Type == Plugin || n.IPAM.Type == Plugin || slices.ContainsFunc(n.Plugins, network.hasAllodIPAM)
}

// PodNetwork returns the name of the network for the first interface of pods, or "" if Allod does not
// serve this network. Container runtimes use the configuration whose file name sorts first. If this
// configuration calls Multus, the pods have the network that Multus calls.
func (h Dirs) PodNetwork() (string, error) {
	all, err := h.readNetworks()
	if err != nil || len(all) == 0 {
		return "", err
	}
	n := all[0]
	if m, isMultus := n.findMultus(); isMultus {
		n = m.findDelegate(all)
	}
	if !n.hasAllodIPAM() {
		return "", nil
	}
	return n.Name, nil
}

// MovedSuffix ends the name of a network configuration that "allod-agent migrate" has written. Such a
// file is the pods' network, so no Conflist is installed beside it.
const MovedSuffix = "-moved.conflist"

// Conf describes a file with a network configuration.
type Conf struct {
	File, Name    string
	Multus, Allod bool
	// HostLocal is true if the addresses come from host-local, directly or through Flannel's plugin.
	HostLocal bool
}

// Confs returns the configurations in h.ConfDir that a runtime accepts. Runtimes prefer the first.
func (h Dirs) Confs() ([]Conf, error) {
	all, err := h.readNetworks()
	confs := make([]Conf, len(all))
	for i, n := range all {
		_, multus := n.findMultus()
		confs[i] = Conf{File: n.file, Name: n.Name, Multus: multus, Allod: n.hasAllodIPAM(), HostLocal: n.hasHostLocalIPAM()}
	}
	return confs, err
}

func (n network) hasHostLocalIPAM() bool {
	return n.Type == "flannel" || n.IPAM.Type == "host-local" || slices.ContainsFunc(n.Plugins, network.hasHostLocalIPAM)
}

// readNetworks returns the configurations in h.ConfDir. Runtimes prefer the first.
func (h Dirs) readNetworks() ([]network, error) {
	entries, err := readDir(h.ConfDir)
	var all []network
	for _, e := range entries {
		if !isNetworkFile(e.Name()) {
			continue
		}
		if n := readNetwork(h.Path(e.Name())); len(n.pluginTypes()) > 0 {
			n.file = e.Name()
			all = append(all, n)
		}
	}
	return all, err
}

// findDelegate returns the configuration that Multus calls for a pod's first interface, or an empty
// network. n is the configuration of Multus. The delegate is embedded in n, or n.ClusterNetwork names
// one of all, by network name or by path. Multus may know the directory by another path, so only the name
// of the file counts.
func (n network) findDelegate(all []network) network {
	if n.ClusterNetwork == "" && len(n.Delegates) > 0 {
		return n.Delegates[0]
	}
	i := slices.IndexFunc(all, func(other network) bool {
		return other.Name == n.ClusterNetwork || other.file == filepath.Base(n.ClusterNetwork)
	})
	if i < 0 {
		return network{}
	}
	return all[i]
}
