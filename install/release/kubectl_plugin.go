// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/allod/allod/install/release/archive"
	"github.com/allod/allod/install/release/licences"
	"github.com/allod/allod/install/release/sbom"
)

// kubectlPlugin has the parts of kubectl-allod for one system.
type kubectlPlugin struct {
	goos, arch string
	binary     archive.File
	modules    []licences.Module
	licences   []archive.File
}

// readKubectlPlugin reads the binary and the licences of kubectl-allod for a system such as darwin/arm64.
func readKubectlPlugin(ctx context.Context, r request, system string) (p kubectlPlugin, err error) {
	p.goos, p.arch, _ = strings.Cut(system, "/")
	name := "kubectl-allod"
	if p.goos == "windows" {
		name += ".exe"
	}
	if p.binary, err = readBinary(filepath.Join(r.binaries, system, name), p.goos, p.arch, r.edition.Version); err != nil {
		return p, err
	}
	if p.modules, err = licences.List(ctx, licences.Query{Dir: r.root, OS: p.goos, Arch: p.arch, Patterns: licences.KubectlPlugin}); err != nil {
		return p, err
	}
	p.licences, err = readLicences(r.root, p.modules)
	return p, err
}

// fileName returns a name like kubectl-allod_0.1.0_darwin_arm64.
func (p kubectlPlugin) fileName(number string) string {
	return "kubectl-allod_" + number + "_" + p.goos + "_" + p.arch
}

// archiveName returns the name of the archive, in the usual format of the system.
func (p kubectlPlugin) archiveName(number string) string {
	if p.goos == "windows" {
		return p.fileName(number) + ".zip"
	}
	return p.fileName(number) + ".tar.gz"
}

// kubectlPluginRecipes returns the recipes for the archive and the SBOM of p. The archive has no directory, so krew
// needs no list of files.
func (in input) kubectlPluginRecipes(p kubectlPlugin) []recipe {
	number := in.edition.Number()
	files := append([]archive.File{p.binary}, p.licences...)
	return []recipe{
		{p.archiveName(number), func() ([]byte, error) {
			if p.goos == "windows" {
				return archive.Zip(files, in.created)
			}
			return archive.TarGz(append(files, kubectlCompletion), in.created)
		}},
		{p.fileName(number) + ".cdx.json", func() ([]byte, error) {
			return sbom.Document(in.edition.Version, []archive.File{p.binary}, p.modules, in.created)
		}},
	}
}

// chooseDownloadURL returns the URL from which krew downloads the archives, without a final slash.
func chooseDownloadURL(given, homepage, version string) (string, error) {
	if given == "" && homepage == "" {
		return ".", nil // krew needs its flag --archive
	}
	chosen := cmp.Or(given, homepage+"/releases/download/"+version)
	u, err := url.Parse(chosen)
	if err != nil || u.Host == "" || !slices.Contains([]string{"http", "https"}, u.Scheme) {
		return "", fmt.Errorf("DOWNLOAD_URL %q is not an HTTP URL; write it like DOWNLOAD_URL=https://example.com/allod/%s", given, version)
	}
	return strings.TrimRight(chosen, "/"), nil
}

// buildKrewManifest returns the manifest with which krew installs the archives among made. krew requires the file to
// be named like the plugin.
func (in input) buildKrewManifest(made []archive.File) (archive.File, error) {
	type object = map[string]any
	var platforms []object
	for _, p := range in.kubectlPlugins {
		name := p.archiveName(in.edition.Number())
		packed := made[slices.IndexFunc(made, func(f archive.File) bool { return f.Path == name })]
		platforms = append(platforms, object{
			"selector": object{"matchLabels": object{"os": p.goos, "arch": p.arch}},
			"uri":      in.downloadURL + "/" + name,
			"sha256":   fmt.Sprintf("%x", sha256.Sum256(packed.Data)),
			"bin":      p.binary.Path,
		})
	}
	text, err := yaml.Marshal(object{
		"apiVersion": "krew.googlecontainertools.github.com/v1alpha2",
		"kind":       "Plugin",
		"metadata":   object{"name": "allod"},
		"spec": object{
			"version":          in.edition.Version,
			"homepage":         in.homepage,
			"shortDescription": "Inspect and troubleshoot Allod IPAM",
			"description":      "Shows the health, IP pools and IP addresses of a cluster that uses Allod for\nIP address management, and explains why a pod or Service has no IP address.\n",
			"platforms":        platforms,
		},
	})
	if err != nil {
		return archive.File{}, fmt.Errorf("make the krew manifest: %w", err)
	}
	return archive.File{Path: "allod.yaml", Data: text}, nil
}
