// SPDX-License-Identifier: Apache-2.0

package main

import (
	"crypto/sha256"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/install/release/archive"
	"github.com/allod/allod/install/release/chart"
	"github.com/allod/allod/install/release/image"
	"github.com/allod/allod/install/release/manifests"
	"github.com/allod/allod/install/release/packages"
	"github.com/allod/allod/install/release/sbom"
)

// recipe makes one file of the release.
type recipe struct {
	name string
	make func() ([]byte, error)
}

// assemble returns the files of the release. The checksums come last.
func assemble(in input) ([]archive.File, error) {
	files, err := in.kubernetesFiles()
	if err != nil {
		return nil, err
	}
	recipes := []recipe{{"allod_" + in.edition.Number() + "_image.tar", in.buildImage}}
	for _, p := range in.platforms {
		files = append(files, in.looseBinaries(p)...)
		recipes = append(recipes, in.recipes(p)...)
	}
	for _, p := range in.kubectlPlugins {
		recipes = append(recipes, in.kubectlPluginRecipes(p)...)
	}
	made := make([]archive.File, len(recipes))
	var group errgroup.Group
	group.SetLimit(runtime.GOMAXPROCS(0))
	for i, r := range recipes {
		group.Go(func() error {
			data, err := r.make()
			if err != nil {
				return fmt.Errorf("make %s: %w", r.name, err)
			}
			made[i] = archive.File{Path: r.name, Data: data}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	krew, err := in.buildKrewManifest(made)
	if err != nil {
		return nil, err
	}
	files = archive.Sorted(slices.Concat(files, made, []archive.File{krew}))
	return append(files, buildChecksumFile(files)), nil
}

// kubernetesFiles returns install.yaml, network-policy.yaml, the standalone manifests and the chart. They are made
// one after the other, because kustomize has global state.
func (in input) kubernetesFiles() ([]archive.File, error) {
	objects, err := in.manifests.Render(manifests.Overlay{Edition: in.edition})
	if err != nil {
		return nil, err
	}
	install, err := objects.AsYaml()
	if err != nil {
		return nil, fmt.Errorf("make install.yaml: %w", err)
	}
	enforcer, err := in.manifests.RenderNetworkPolicy()
	if err != nil {
		return nil, err
	}
	networkPolicy, err := enforcer.AsYaml()
	if err != nil {
		return nil, fmt.Errorf("make network-policy.yaml: %w", err)
	}
	standalone, err := in.manifests.ListStandalone()
	if err != nil {
		return nil, err
	}
	chartFiles, err := chart.Files(in.edition, in.manifests)
	if err != nil {
		return nil, fmt.Errorf("make the chart: %w", err)
	}
	packed, err := archive.TarGz(archive.Below("allod", chartFiles...), in.created)
	return append(standalone, []archive.File{
		{Path: "install.yaml", Data: install},
		{Path: "network-policy.yaml", Data: networkPolicy},
		{Path: "allod-" + in.edition.Number() + ".tgz", Data: packed},
	}...), err
}

// fileName returns a name like allod_0.1.0_linux_amd64.
func (in input) fileName(program string, p platform) string {
	return program + "_" + in.edition.Number() + "_linux_" + p.arch
}

// looseBinaries returns Allod's binaries under the names with which they are published outside any
// archive.
func (in input) looseBinaries(p platform) []archive.File {
	loose := slices.Clone(p.binaries)
	for i := range loose {
		loose[i].Path = in.fileName(loose[i].Path, p)
	}
	return loose
}

// recipes returns the recipes for one platform: both packages, the tarball, the SBOM and the licence
// text.
func (in input) recipes(p platform) []recipe {
	name, number := in.fileName("allod", p), in.edition.Number()
	content := packages.Content{
		Binaries: p.binaries, Licences: p.licences, Samples: in.samples(),
		Bash: in.bash, Zsh: in.zsh, Fish: in.fish, Kubectl: kubectlCompletion, Unit: in.unit,
	}
	pack := func(f packages.Format) func() ([]byte, error) {
		return packages.Package{Format: f, Version: number, Arch: p.arch, Content: content, Created: in.created}.Build
	}
	return []recipe{
		{"allod_" + number + "_" + p.arch + ".deb", pack(packages.Deb)},
		{"allod-" + number + "." + rpmArch[p.arch] + ".rpm", pack(packages.RPM)},
		{name + ".tar.gz", func() ([]byte, error) { return archive.TarGz(archive.Below(name, in.tarballFiles(p)...), in.created) }},
		{name + ".cdx.json", func() ([]byte, error) {
			programs := slices.Concat(in.looseBinaries(p), p.plugins, []archive.File{p.enforcer})
			return sbom.Document(in.edition.Version, programs, p.modules, in.created)
		}},
		{name + ".licenses.txt", func() ([]byte, error) {
			own, thirdParty := p.licences[0], p.licences[1]
			return slices.Concat(own.Data, []byte("\n"), thirdParty.Data), nil
		}},
	}
}

func (in input) tarballFiles(p platform) []archive.File {
	completions := []archive.File{
		{Path: "allod-agent.bash", Data: in.bash}, {Path: "_allod-agent", Data: in.zsh}, {Path: "allod-agent.fish", Data: in.fish}, kubectlCompletion,
	}
	return slices.Concat(p.binaries, p.plugins, p.licences, archive.Below("completions", completions...), archive.Below("samples", in.samples()...))
}

// samples returns the samples for one host. The other files of manifests/samples serve the tests.
func (in input) samples() []archive.File {
	var samples []archive.File
	for _, f := range in.manifests {
		if f.Path == "samples/pools.yaml" || strings.HasPrefix(f.Path, "samples/podman/") {
			samples = append(samples, archive.File{Path: strings.TrimPrefix(f.Path, "samples/"), Data: f.Data})
		}
	}
	return samples
}

func (in input) buildImage() ([]byte, error) {
	var platforms []image.Platform
	for _, p := range in.platforms {
		files := slices.Concat(p.binaries, p.plugins, []archive.File{p.enforcer}, archive.Below("licenses", p.licences...))
		platforms = append(platforms, image.Platform{Arch: p.arch, Files: files})
	}
	return image.Archive(in.edition, platforms, in.created)
}

// buildChecksumFile returns the list that `sha256sum --check` reads.
func buildChecksumFile(files []archive.File) archive.File {
	list := archive.File{Path: "SHA256SUMS"}
	for _, f := range files {
		list.Data = fmt.Appendf(list.Data, "%x  %s\n", sha256.Sum256(f.Data), f.Path)
	}
	return list
}
