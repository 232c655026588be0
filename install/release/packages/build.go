// SPDX-License-Identifier: Apache-2.0

package packages

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb" // registers the format
	"github.com/goreleaser/nfpm/v2/files"
	_ "github.com/goreleaser/nfpm/v2/rpm" // registers the format
)

// Package describes one package.
type Package struct {
	Format  Format
	Version string // semantic
	Arch    string // as GOARCH
	Content Content
	Created time.Time
}

const description = `IP addresses for containers: a CNI IPAM plugin
The plugin allod gives containers their addresses under podman, containerd and
other runtimes. The command allod-agent manages pools and addresses, on one
host or on a Kubernetes cluster.`

// Build returns the package file.
func (p Package) Build() ([]byte, error) {
	dir, err := os.MkdirTemp("", "allod-package-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	contents, err := p.contents(dir)
	if err != nil {
		return nil, err
	}
	packager, err := nfpm.Get(p.Format.Name)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	err = packager.Package(nfpm.WithDefaults(&nfpm.Info{
		Name: "allod", Version: p.Version, Arch: p.Arch, MTime: p.Created, DisableGlobbing: true,
		Section: "net", Priority: "optional", Maintainer: "The Allod authors", License: "Apache-2.0", Description: description,
		Overridables: nfpm.Overridables{
			Contents: contents,
			// A workstation needs only the command.
			Suggests: []string{"containernetworking-plugins"},
			RPM:      nfpm.RPM{BuildHost: "localhost"}, // the default is the name of this machine
		},
	}), &out)
	if err != nil {
		return nil, fmt.Errorf("nfpm: %w", err)
	}
	return out.Bytes(), nil
}

// contents returns the entries of the package. It writes the files into dir, because nfpm reads only from disk.
func (p Package) contents(dir string) (files.Contents, error) {
	var all files.Contents
	add := func(kind, source, destination string, mode os.FileMode) {
		all = append(all, &files.Content{
			Type: kind, Source: source, Destination: "/" + destination,
			FileInfo: &files.ContentFileInfo{Owner: "root", Group: "root", Mode: mode, MTime: p.Created},
		})
	}
	regular := p.Format.files(p.Content)
	for i, f := range regular {
		source := filepath.Join(dir, strconv.Itoa(i))
		if err := os.WriteFile(source, f.Data, 0o600); err != nil {
			return nil, err
		}
		add(files.TypeFile, source, f.Path, f.Mode())
	}
	for _, folder := range ownFolders(regular) {
		add(files.TypeDir, "", folder, 0o755)
	}
	for link, target := range p.Format.links(p.Content) {
		add(files.TypeSymlink, target, link, 0o777)
	}
	return all, nil
}
