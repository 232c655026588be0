// SPDX-License-Identifier: Apache-2.0

// Package packages makes the Debian and RPM packages. A package must have no scripts and must not
// change the host's networks. It therefore installs without systemctl, and removing it leaves no file behind.
package packages

import (
	"path"
	"slices"
	"strings"

	"github.com/allod/allod/install/release/archive"
)

// Format is a package format, with the directories that its distributions use. The directories are relative to /.
type Format struct {
	Name     string
	plugins  string // not /opt/cni/bin, which belongs to `allod-agent install` and the DaemonSet
	licences string
	zsh      string
}

// The formats.
var (
	Deb = Format{Name: "deb", plugins: "usr/lib/cni", licences: "usr/share/doc/allod", zsh: "usr/share/zsh/vendor-completions"}
	RPM = Format{Name: "rpm", plugins: "usr/libexec/cni", licences: "usr/share/licenses/allod", zsh: "usr/share/zsh/site-functions"}
)

// CommandDir is the directory in which both formats have the command allod-agent.
const CommandDir = "/usr/bin"

// Content has the files of a package.
type Content struct {
	Binaries        []archive.File
	Licences        []archive.File
	Samples         []archive.File
	Bash, Zsh, Fish []byte       // completion scripts of allod-agent
	Kubectl         archive.File // completes `kubectl allod`
	Unit            archive.File // releases addresses at boot
}

const units = "usr/lib/systemd/system"

// files returns the regular files of a package at their places.
func (f Format) files(c Content) []archive.File {
	return slices.Concat(
		archive.Below(f.plugins, c.Binaries...),
		archive.Below(f.licences, c.Licences...),
		archive.Below("usr/share/allod", c.Samples...),
		archive.Below(CommandDir[1:], c.Kubectl),
		archive.Below(units, c.Unit),
		[]archive.File{
			{Path: "usr/share/bash-completion/completions/allod-agent", Data: c.Bash},
			{Path: f.zsh + "/_allod-agent", Data: c.Zsh},
			{Path: "usr/share/fish/vendor_completions.d/allod-agent.fish", Data: c.Fish},
		},
	)
}

// links returns the targets of the symbolic links, by the links' paths.
func (f Format) links(c Content) map[string]string {
	agent := path.Join("..", strings.TrimPrefix(f.plugins, "usr/"), "allod-agent")
	return map[string]string{
		CommandDir[1:] + "/allod-agent":   agent,
		CommandDir[1:] + "/kubectl-allod": agent,
		// This link enables the unit without systemctl.
		units + "/basic.target.wants/" + c.Unit.Path: "../" + c.Unit.Path,
	}
}

// ownFolders returns the directories that only Allod uses: those named allod, and their subfolders. A
// package must list them, because rpm removes only listed directories.
func ownFolders(files []archive.File) []string {
	return slices.DeleteFunc(archive.Folders(files), func(dir string) bool { return !slices.Contains(strings.Split(dir, "/"), "allod") })
}
