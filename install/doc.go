// SPDX-License-Identifier: Apache-2.0

// Package install installs Allod on a host, and uninstalls it: both binaries, the credential
// of direct mode and, last, the network configuration. A node becomes ready as soon as the
// network configuration exists.
//
// A run reads the state of the host, and derives a list of steps from it. Every step is atomic.
// After any step the next run can derive the remaining steps. So the next [Install] or
// [Uninstall] completes a run that was killed. The state is in two places: the record
// allod.d/installed.json lists the files that Allod has installed, and a file with the suffix
// .allod-saved is an older file of another program, whose name Allod needed.
//
//	file with an .allod-saved copy     Uninstall restores the copy
//	other file in the record           Uninstall removes the file
//	any other file                     stays as it is
//
// The record also has the digests of the installed network configuration and unit. If somebody
// has edited such a file, a run copies it to the suffix .allod-edited before it replaces or
// removes the file. There is one such copy, of the last edit. It is never removed.
//
// If the pods of a host have the network of another CNI plugin, no new network configuration is
// written, because the runtime might prefer it. The record stores this decision for the next runs.
//
// The caller can also say that a first network configuration is not due yet. Its text then waits in the
// record, and [InstallPending] installs it later, unless another CNI plugin has come meanwhile.
//
// Talos keeps Dirs.ConfDir in memory, so every reboot deletes the record. A copy in Dirs.BinDir then
// takes its place. The copy is written on every host, because an upgrade of the host can move the
// directory into memory. It is not read on other hosts, where deleting the record means a new start.
//
// [Unit] is installed only on request. The operator runs "systemctl enable" and "disable".
// Uninstall removes the link of "systemctl enable".
//
// The package does not know clusters. The content of each file comes from a [Source].
package install

import (
	"path/filepath"
	"slices"

	"github.com/allod/allod/internal/hostpaths"
)

// The files of an installation: binaries by their name in Dirs.BinDir, the others by
// their path below Dirs.ConfDir, the unit by its name in Dirs.UnitDir.
const (
	Agent      = "allod-agent"
	Plugin     = "allod"
	Token      = privateDir + "/token"
	Kubeconfig = privateDir + "/kubeconfig"
	Conflist   = "10-allod.conflist"
	Unit       = "allod-release.service"

	// KubeconfigPath lies in Dirs.BinDir, and contains the path of Kubeconfig. The plugin is not
	// told the runtime's directory of network configurations, so it learns the path from this file.
	KubeconfigPath = "allod.kubeconfig-path"
)

const (
	privateDir = "allod.d" // a directory, which runtimes ignore
	recordFile = privateDir + "/installed.json"
	recordCopy = "allod.installed" // in Dirs.BinDir

	// The runtime and systemd ignore files with these suffixes.
	savedSuffix  = ".allod-saved"
	editedSuffix = ".allod-edited"
)

// installOrder is the order of installation. A file comes after the files that it needs: the plugin and
// the unit execute the agent, and the kubeconfig names the token.
var installOrder = []string{Agent, hostpaths.File, Plugin, Unit, Token, Kubeconfig, KubeconfigPath, Conflist}

// unrecorded are the files that the stored record never lists. No other program writes a file of such a name,
// so it is always Allod's.
var unrecorded = []string{KubeconfigPath, hostpaths.File}

// editable are the files that people edit.
var editable = []string{Conflist, Unit}

// Dirs has the directories of an installation. The paths must be valid for the processes of the host,
// not only for this one.
type Dirs struct {
	BinDir  string // the runtime's directory of CNI plugins
	ConfDir string // the runtime's directory of network configurations
	UnitDir string // systemd's directory for units of this host
}

// Path returns the path of the file called name.
func (h Dirs) Path(name string) string {
	switch {
	case name == Agent, name == Plugin, name == recordCopy, slices.Contains(unrecorded, name), slices.Contains(ReferencePlugins(), name):
		return filepath.Join(h.BinDir, name)
	case name == Unit:
		return filepath.Join(h.UnitDir, name)
	}
	return filepath.Join(h.ConfDir, name)
}

func (h Dirs) savedPath(name string) string { return h.Path(name) + savedSuffix }

func isOurs(name string) bool { return slices.Contains(installOrder, name) }
