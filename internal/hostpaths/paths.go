// SPDX-License-Identifier: Apache-2.0

// Package hostpaths decides which programs, sockets and files of a node a pod's network configuration may name. The plugin
// runs as root, and the author of a NetworkAttachmentDefinition need not be root on any node.
package hostpaths

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// Key is a key of the ipam object whose value is a path.
type Key string

// The keys.
const (
	AgentBinary Key = "agentBinary"
	Socket      Key = "socket"
	LockFile    Key = "lockFile"
	StateDir    Key = "stateDir"
	ReadyFile   Key = "readyFile"
	Kubeconfig  Key = "datastore.kubeconfig"
	Store       Key = "datastore.path"
)

// The paths that every network may name.
const (
	DefaultSocket     = "/run/allod/agent.sock"
	DefaultLockFile   = "/run/allod/host.lock"
	DefaultStateDir   = "/var/lib/allod"
	DefaultStore      = "/var/lib/allod/ipam.db"
	DefaultKubeconfig = "/etc/cni/net.d/allod.d/kubeconfig"
)

var defaults = map[Key]string{
	AgentBinary: "", Socket: DefaultSocket, LockFile: DefaultLockFile, StateDir: DefaultStateDir, ReadyFile: "", Kubeconfig: DefaultKubeconfig, Store: DefaultStore,
}

// Setting is the variable with which an installation allows further paths.
const Setting = "ALLOD_ALLOWED_PATHS"

// Path is the value of a key. A path is allowed for one key only, or a lock could overwrite a kubeconfig.
type Path struct {
	Key   Key    `json:"key"`
	Value string `json:"path"`
}

// String returns the path as an entry of Setting.
func (p Path) String() string { return string(p.Key) + "=" + p.Value }

// IsDefault reports whether the path needs no permission.
func (p Path) IsDefault() bool { return p.Value == "" || p.Is(Path{p.Key, defaults[p.Key]}) }

// Is reports whether two paths are the same, apart from further slashes. Behind a link, ".." can lead anywhere.
func (p Path) Is(other Path) bool {
	return p == other || (p.Key == other.Key && !strings.Contains(p.Value, "..") && path.Clean(p.Value) == path.Clean(other.Value))
}

// ParseSetting reads entries KEY=PATH, with commas, semicolons or line ends between them.
func ParseSetting(text string) (paths []Path, _ error) {
	keys := slices.Sorted(maps.Keys(defaults))
	for entry := range strings.FieldsFuncSeq(text, func(r rune) bool { return strings.ContainsRune(",;\r\n", r) }) {
		if entry = strings.TrimSpace(entry); entry == "" {
			continue
		}
		name, value, _ := strings.Cut(entry, "=")
		name, value = strings.TrimPrefix(strings.TrimSpace(name), "ipam."), strings.TrimSpace(value)
		i := slices.IndexFunc(keys, func(k Key) bool { return strings.EqualFold(string(k), name) })
		if i < 0 || !path.IsAbs(value) || strings.Contains(value, "=/") {
			return nil, fmt.Errorf("%q is not KEY=/PATH; put commas between the entries, and use the keys %v", entry, keys)
		}
		paths = append(paths, Path{keys[i], value})
	}
	return paths, nil
}

// Section has the paths of one ipam object of Allod.
type Section struct {
	Paths      []Path
	IsEmbedded bool // it uses the embedded store
}

// network is a plugin, a list of them, or a plugin that calls others, such as Multus.
type network struct {
	Plugins, Delegates []network
	Delegate           *network
	IPAM               struct {
		Type, AgentBinary, Socket, LockFile, StateDir, ReadyFile string
		Datastore                                                struct{ Type, Path, Kubeconfig string }
	}
}

// ParseSections returns the sections of a network configuration.
func ParseSections(config []byte) []Section {
	var n network
	_ = json.Unmarshal(config, &n) // an invalid field names no path
	return n.listSections()
}

func (n network) listSections() (sections []Section) {
	if o, store := n.IPAM, n.IPAM.Datastore; o.Type == "allod" {
		paths := []Path{
			{AgentBinary, o.AgentBinary}, {Socket, o.Socket}, {LockFile, o.LockFile}, {StateDir, o.StateDir}, {ReadyFile, o.ReadyFile}, {Kubeconfig, store.Kubeconfig}, {Store, store.Path},
		}
		sections = append(sections, Section{
			Paths:      slices.DeleteFunc(paths, func(p Path) bool { return p.Value == "" }),
			IsEmbedded: store.Type == "bolt" || (store.Type == "" && store.Path != "" && store.Kubeconfig == ""),
		})
	}
	if n.Delegate != nil {
		sections = append(sections, n.Delegate.listSections()...)
	}
	for _, inner := range slices.Concat(n.Plugins, n.Delegates) {
		sections = append(sections, inner.listSections()...)
	}
	return sections
}
