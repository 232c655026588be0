// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"time"

	"github.com/allod/allod/install/release/archive"
	"github.com/allod/allod/install/release/edition"
	"github.com/allod/allod/install/release/licences"
	"github.com/allod/allod/install/release/manifests"
)

// request says where the parts of a release are.
type request struct {
	edition        edition.Edition
	created        time.Time
	root, binaries string
	arches         []string
	pluginSystems  []string // OS/ARCH
	homepage       string   // "": none
	downloadURL    string   // "": the release at the homepage
}

// input has everything that a release is made of.
type input struct {
	edition   edition.Edition
	created   time.Time
	manifests manifests.Folder
	platforms []platform
	agentTexts

	kubectlPlugins []kubectlPlugin
	homepage       string
	downloadURL    string
}

// platform has the parts of a release that differ between architectures.
type platform struct {
	arch     string
	binaries []archive.File
	plugins  []archive.File // the reference CNI plugins
	enforcer archive.File   // kube-network-policies, which only the image has
	modules  []licences.Module
	licences []archive.File // Allod's licence, and the notices of the modules
}

// rpmArch has the supported architectures, with their names in RPM.
var rpmArch = map[string]string{"amd64": "x86_64", "arm64": "aarch64"}

func readInput(ctx context.Context, r request) (input, error) {
	in := input{edition: r.edition, created: r.created, homepage: r.homepage}
	if !slices.Contains(r.arches, runtime.GOARCH) {
		return in, fmt.Errorf("the architectures %q lack this machine's: add %s, because allod-agent must run to print its completion scripts", r.arches, runtime.GOARCH)
	}
	var err error
	if in.downloadURL, err = chooseDownloadURL(r.downloadURL, r.homepage, r.edition.Version); err != nil {
		return in, err
	}
	if in.manifests, err = archive.Read(os.DirFS(filepath.Join(r.root, "manifests"))); err != nil {
		return in, fmt.Errorf("read the manifests in %s: %w", r.root, err)
	}
	if r.homepage != "" {
		in.manifests = in.manifests.LinkRunbooks(r.homepage + "/blob/" + r.edition.Version)
	}
	for _, arch := range slices.Compact(slices.Sorted(slices.Values(r.arches))) {
		p, err := readPlatform(ctx, r, arch)
		if err != nil {
			return in, fmt.Errorf("architecture %s: %w", arch, err)
		}
		in.platforms = append(in.platforms, p)
	}
	for _, system := range slices.Compact(slices.Sorted(slices.Values(r.pluginSystems))) {
		p, err := readKubectlPlugin(ctx, r, system)
		if err != nil {
			return in, fmt.Errorf("kubectl-allod for %s: %w", system, err)
		}
		in.kubectlPlugins = append(in.kubectlPlugins, p)
	}
	in.agentTexts, err = generateAgentTexts(ctx, filepath.Join(r.binaries, runtime.GOARCH, "allod-agent"))
	return in, err
}

// readPlatform reads the binaries, reference plugins, enforcer and licences of one architecture. It fails
// if a binary was built for another release, or a module's licence is not permitted.
func readPlatform(ctx context.Context, r request, arch string) (platform, error) {
	p := platform{arch: arch}
	if rpmArch[arch] == "" {
		return p, errors.New("it is not supported; use amd64 or arm64")
	}
	for _, name := range []string{"allod", "allod-agent"} {
		binary, err := readBinary(filepath.Join(r.binaries, arch, name), "linux", arch, r.edition.Version)
		if err != nil {
			return p, err
		}
		p.binaries = append(p.binaries, binary)
	}
	const pluginVersionSuffix = "+allod" // ends the version of the reference plugins that a release builds
	for _, pkg := range licences.Plugins {
		plugin, err := readBinary(filepath.Join(r.binaries, arch, path.Base(pkg)), "linux", arch, pluginVersionSuffix)
		if err != nil {
			return p, err
		}
		p.plugins = append(p.plugins, plugin)
	}
	var err error
	// The enforcer has no version of its own. The SBOM compares its modules with the source.
	if p.enforcer, err = readBinary(filepath.Join(r.binaries, arch, "kube-network-policies"), "linux", arch, anyVersion); err != nil {
		return p, err
	}
	if p.modules, err = listShippedModules(ctx, r.root, arch); err != nil {
		return p, err
	}
	p.licences, err = readLicences(r.root, p.modules)
	return p, err
}

// readLicences returns Allod's licence and the notices of the modules. It fails if a module's licence is not
// permitted.
func readLicences(root string, modules []licences.Module) ([]archive.File, error) {
	own, err := os.ReadFile(filepath.Join(root, "LICENSE"))
	if err != nil {
		return nil, err
	}
	files := []archive.File{{Path: "LICENSE", Data: own}, {Path: "THIRD-PARTY-NOTICES", Data: licences.Notices(modules)}}
	return files, licences.Judge(modules, licences.Shipped)
}

// listShippedModules returns the modules of Allod's binaries, followed by those that only the reference plugins or
// the enforcer use.
func listShippedModules(ctx context.Context, root, arch string) ([]licences.Module, error) {
	var modules []licences.Module
	for _, query := range []licences.Query{
		{Dir: root, Arch: arch, Patterns: licences.Programs},
		{Dir: filepath.Join(root, licences.PluginsDir), Arch: arch, Patterns: licences.Plugins},
		{Dir: filepath.Join(root, licences.EnforcerDir), Arch: arch, Patterns: licences.Enforcer},
	} {
		used, err := licences.List(ctx, query)
		if err != nil {
			return nil, err
		}
		for _, m := range used {
			if !slices.ContainsFunc(modules, func(listed licences.Module) bool { return reflect.DeepEqual(listed, m) }) {
				modules = append(modules, m)
			}
		}
	}
	return modules, nil
}

// anyVersion turns off the check of a binary's version.
const anyVersion = ""

func readBinary(file, goos, arch, version string) (archive.File, error) {
	explain := func(err error) error {
		return fmt.Errorf("binary %s: %w; `make release` builds the right one", file, err)
	}
	data, err := os.ReadFile(file)
	if err != nil {
		return archive.File{}, explain(err)
	}
	if err := checkBinary(data, goos, arch, version); err != nil {
		return archive.File{}, explain(err)
	}
	return archive.File{Path: filepath.Base(file), Data: data, Executable: true}, nil
}

// checkBinary refuses a binary that is not static, or has another platform or version.
func checkBinary(data []byte, goos, arch, version string) error {
	info, err := buildinfo.Read(bytes.NewReader(data))
	if err != nil {
		return err
	}
	for _, want := range []debug.BuildSetting{{Key: "GOOS", Value: goos}, {Key: "GOARCH", Value: arch}, {Key: "CGO_ENABLED", Value: "0"}} {
		if !slices.Contains(info.Settings, want) {
			return fmt.Errorf("it was not built with %s=%s", want.Key, want.Value)
		}
	}
	// The linker ends the text of -X with a zero byte.
	if version != anyVersion && !bytes.Contains(data, []byte(version+"\x00")) {
		return fmt.Errorf("it does not have the version %s", version)
	}
	return nil
}
