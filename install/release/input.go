// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"os"
	"path/filepath"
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
}

// input has everything that a release is made of.
type input struct {
	edition   edition.Edition
	created   time.Time
	manifests manifests.Folder
	platforms []platform
	agentTexts
}

// platform has the parts of a release that differ between architectures.
type platform struct {
	arch     string
	binaries []archive.File
	modules  []licences.Module
	licences []archive.File // Allod's licence, and the notices of the modules
}

// rpmArch has the supported architectures, with their names in RPM.
var rpmArch = map[string]string{"amd64": "x86_64", "arm64": "aarch64"}

func read(ctx context.Context, r request) (input, error) {
	in := input{edition: r.edition, created: r.created}
	if !slices.Contains(r.arches, runtime.GOARCH) {
		return in, fmt.Errorf("the architectures %q lack this machine's: add %s, because allod-agent must run to print its completion scripts", r.arches, runtime.GOARCH)
	}
	var err error
	if in.manifests, err = archive.Read(os.DirFS(filepath.Join(r.root, "manifests"))); err != nil {
		return in, fmt.Errorf("read the manifests in %s: %w", r.root, err)
	}
	for _, arch := range slices.Compact(slices.Sorted(slices.Values(r.arches))) {
		p, err := readPlatform(ctx, r, arch)
		if err != nil {
			return in, fmt.Errorf("architecture %s: %w", arch, err)
		}
		in.platforms = append(in.platforms, p)
	}
	in.agentTexts, err = askAgent(ctx, filepath.Join(r.binaries, runtime.GOARCH, "allod-agent"))
	return in, err
}

func readPlatform(ctx context.Context, r request, arch string) (platform, error) {
	p := platform{arch: arch}
	if rpmArch[arch] == "" {
		return p, errors.New("it is not supported; use amd64 or arm64")
	}
	for _, name := range []string{"allod", "allod-agent"} {
		file := filepath.Join(r.binaries, arch, name)
		data, err := os.ReadFile(file)
		if err == nil {
			err = checkBinary(data, arch, r.edition.Version)
		}
		if err != nil {
			return p, fmt.Errorf("binary %s: %w; `make release` builds the right one", file, err)
		}
		p.binaries = append(p.binaries, archive.File{Path: name, Data: data, Executable: true})
	}
	own, err := os.ReadFile(filepath.Join(r.root, "LICENSE"))
	if err != nil {
		return p, err
	}
	if p.modules, err = licences.List(ctx, licences.Query{Dir: r.root, Arch: arch, Patterns: licences.Programs}); err != nil {
		return p, err
	}
	p.licences = []archive.File{{Path: "LICENSE", Data: own}, {Path: "THIRD-PARTY-NOTICES", Data: licences.Notices(p.modules)}}
	return p, licences.Judge(p.modules, licences.Shipped)
}

// checkBinary refuses a binary that is not static, or has another platform or version.
func checkBinary(data []byte, arch, version string) error {
	info, err := buildinfo.Read(bytes.NewReader(data))
	if err != nil {
		return err
	}
	for _, want := range []debug.BuildSetting{{Key: "GOOS", Value: "linux"}, {Key: "GOARCH", Value: arch}, {Key: "CGO_ENABLED", Value: "0"}} {
		if !slices.Contains(info.Settings, want) {
			return fmt.Errorf("it was not built with %s=%s", want.Key, want.Value)
		}
	}
	// The linker ends the text of -X with a zero byte.
	if !bytes.Contains(data, []byte(version+"\x00")) {
		return fmt.Errorf("it does not have the version %s", version)
	}
	return nil
}
