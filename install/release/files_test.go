// SPDX-License-Identifier: Apache-2.0

//go:build integration

package main

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	cdx "github.com/CycloneDX/cyclonedx-go"
	"github.com/google/go-cmp/cmp"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
)

// These tests read the files of `make release-native` with the programs of a user.

const (
	root     = "../.."
	homepage = "https://github.com/example/allod"
)

func must[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// released returns the path of the one file of the release that matches the pattern.
func released(t *testing.T, pattern string) string {
	t.Helper()
	found, _ := filepath.Glob(filepath.Join(os.Getenv("ALLOD_RELEASE"), pattern))
	if os.Getenv("ALLOD_RELEASE") == "" || len(found) != 1 {
		t.Fatalf("$ALLOD_RELEASE/%s matches %q: run `make test-chart`", pattern, found)
	}
	return found[0]
}

func binary(t *testing.T, name string) string {
	t.Helper()
	return released(t, name+"_*_linux_"+runtime.GOARCH)
}

// sh runs a script in dir, and returns its output.
func sh(t *testing.T, dir, script string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "bash", append([]string{"-euo", "pipefail", "-c", script, "script"}, args...)...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

func TestChecksumsCoverEveryFile(t *testing.T) {
	dir := filepath.Dir(released(t, "SHA256SUMS"))
	checked := strings.Count(sh(t, dir, "sha256sum --check --strict SHA256SUMS"), ": OK\n")
	if files := len(must[[]os.DirEntry](t)(os.ReadDir(dir))); checked != files-1 {
		t.Errorf("%d checksums for %d other files", checked, files-1)
	}
}

func TestInstallYAMLIsTheKustomization(t *testing.T) {
	for file, dir := range map[string]string{"install.yaml": "manifests", "network-policy.yaml": "manifests/network-policy"} {
		want := sh(t, root, `"$KUBECTL" kustomize "$1" | sed "s|image: allod$|image: $ALLOD_RELEASE_IMAGE|"`, dir)
		if diff := cmp.Diff(want, string(must[[]byte](t)(os.ReadFile(released(t, file))))); diff != "" {
			t.Errorf("-kubectl kustomize +%s:\n%s", file, diff)
		}
	}
	for _, file := range []string{"default-pool.yaml", "vm-endpoints.yaml"} {
		sh(t, root, `cmp "manifests/$1" "$2"`, file, released(t, file))
	}
	sh(t, root, `HOME=$2 "$HELM" template allod "$1" | grep -F "image: $ALLOD_RELEASE_IMAGE"`, released(t, "allod-*.tgz"), t.TempDir())
}

func TestImageIsThatOfTheDockerfile(t *testing.T) {
	dir := t.TempDir()
	sh(t, dir, `tar -xf "$1"`, released(t, "allod_*_image.tar"))
	top := must[v1.ImageIndex](t)(layout.ImageIndexFromPath(dir))
	named := must[*v1.IndexManifest](t)(top.IndexManifest()).Manifests
	if len(named) != 1 || named[0].Annotations["io.containerd.image.name"] != os.Getenv("ALLOD_RELEASE_IMAGE") {
		t.Fatalf("index.json has %+v, want one entry with the image's name", named)
	}
	index := must[v1.ImageIndex](t)(top.ImageIndex(named[0].Digest))
	entry := must[*v1.IndexManifest](t)(index.IndexManifest()).Manifests[0]
	if entry.ArtifactType != "" {
		t.Errorf("the image has the artifactType %s, with which skopeo 1.9 cannot push it", entry.ArtifactType)
	}
	image := must[v1.Image](t)(index.Image(entry.Digest))
	config := must[*v1.ConfigFile](t)(image.ConfigFile())
	if want := "linux/" + runtime.GOARCH; entry.Platform.String() != want || config.Platform().String() != want {
		t.Errorf("the index says %s and the image %s, want %s", entry.Platform, config.Platform(), want)
	}

	layer := must[*v1.Manifest](t)(image.Manifest()).Layers[0].Digest.Hex
	built, entrypoint := followDockerfile(t, map[string]string{"TARGETARCH": runtime.GOARCH, "VERSION": "v0.0.0-test", "REPOSITORY": homepage + ".git"})
	sh(t, dir, `mkdir root; tar -xzf blobs/sha256/$1 -C root; cd root
		cmp allod "$2"; cmp allod-agent "$3"; test -s licenses/LICENSE; test -s licenses/THIRD-PARTY-NOTICES
		diff -r . "$4"; diff <(find . -type f -perm 755 | sort) <(cd "$4"; find . -type f -executable | sort)`,
		layer, binary(t, "allod"), binary(t, "allod-agent"), built)
	if want := string(must[[]byte](t)(json.Marshal(config.Config.Entrypoint))); entrypoint != want {
		t.Errorf("the Dockerfile has the entrypoint %s, and the image %s", entrypoint, want)
	}
}

// followDockerfile runs the Dockerfile's steps without an engine, with this machine's Go. It returns the directory with the
// files of the last stage.
func followDockerfile(t *testing.T, args map[string]string) (stage, entrypoint string) {
	t.Helper()
	builder := "--platform=$BUILDPLATFORM golang:" + strings.TrimSpace(sh(t, root, "sed -n 's/^go //p' go.mod")) + " AS build"
	var previous, workdir string
	var env []string
	for line := range strings.Lines(sh(t, root, "grep '^[^#]' Dockerfile")) {
		switch word, rest, _ := strings.Cut(strings.TrimSpace(line), " "); {
		case word == "FROM" && (rest == builder || rest == "scratch"):
			previous, stage = stage, t.TempDir()
		case word == "ARG":
			name, _, _ := strings.Cut(rest, "=")
			env = append(env, name+"="+args[name])
		case word == "WORKDIR":
			workdir = filepath.Join(stage, rest)
		case word == "COPY" && rest == ". .":
			sh(t, root, `mkdir -p "$1"; tar -c --anchored --exclude-from <(sed 's,^,./,' .dockerignore) . | tar -x -C "$1"`, workdir)
		case word == "RUN":
			sh(t, workdir, `env -u MAKEFLAGS -u GOFLAGS "$@"`, slices.Concat(env, []string{"sh", "-c", rest})...)
		case word == "COPY" && strings.HasPrefix(rest, "--from=build "):
			paths := strings.Fields(rest)
			sh(t, root, `cp -aT "$1" "$2"`, previous+paths[1], stage+paths[2])
		case word == "ENTRYPOINT":
			entrypoint = rest
		default:
			t.Fatalf("Dockerfile: unknown step, or a Go other than that of go.mod: %s", line)
		}
	}
	return stage, entrypoint
}

func TestLinksFollowTheRepository(t *testing.T) {
	out := sh(t, t.TempDir(), `"$1" apply --datastore bolt --datastore-path "$PWD/ipam.db" -f "$4"
		"$1" bugreport --datastore bolt --datastore-path "$PWD/ipam.db"
		cat "$2"; HOME=$PWD "$HELM" template allod "$3" --set monitoring.enabled=true --api-versions monitoring.coreos.com/v1`,
		binary(t, "allod-agent"), released(t, "allod.yaml"), released(t, "allod-*.tgz"), must[string](t)(filepath.Abs(root+"/manifests/samples/podman/pools.yaml")))
	for _, path := range []string{"/issues/new", "/security/advisories", "/releases/download/v0.0.0-test/", "/blob/v0.0.0-test/docs/alerts.md#"} {
		if !strings.Contains(out, homepage+path) {
			t.Errorf("nothing links to %s", homepage+path)
		}
	}
	if strings.Contains(out, "https://github.com/allod") {
		t.Error("a link follows the module's path")
	}
}

func TestTarballRuns(t *testing.T) {
	out := sh(t, t.TempDir(), `tar -xzf "$1" --strip-components 1
		cmp allod "$2"; test -s LICENSE; grep -q 'go.etcd.io/bbolt' THIRD-PARTY-NOTICES
		./allod-agent install --cni-bin-dir "$PWD/bin" --cni-conf-dir "$PWD/net.d"; cmp ptp bin/ptp
		./allod-agent apply --datastore bolt --datastore-path "$PWD/ipam.db" -f samples/podman/pools.yaml
		source completions/allod-agent.bash; complete -p allod-agent
		ln -s allod-agent kubectl-allod; PATH=$PWD completions/kubectl_complete-allod who`, released(t, "allod_*.tar.gz"), binary(t, "allod"))
	if !strings.Contains(out, "who-has") {
		t.Errorf("the completion for kubectl does not offer who-has:\n%s", out)
	}
}

func TestDebianPackage(t *testing.T) {
	dir, deb := t.TempDir(), released(t, "*.deb")
	want := "Version: 0.0.0~test\nArchitecture: " + runtime.GOARCH + "\n"
	if got := sh(t, dir, `dpkg-deb --field "$1" Version Architecture`, deb); got != want {
		t.Errorf("fields %q, want %q", got, want)
	}
	sh(t, dir, `dpkg-deb --raw-extract "$1" .
		cmp usr/lib/cni/allod "$2"; cmp usr/bin/allod-agent "$3"; cmp usr/bin/kubectl-allod "$3"; usr/bin/allod-agent version
		test -s usr/share/doc/allod/THIRD-PARTY-NOTICES
		grep '^ExecStart=/usr/bin/allod-agent release --stopped' usr/lib/systemd/system/basic.target.wants/allod-release.service`,
		deb, binary(t, "allod"), binary(t, "allod-agent"))
	if scripts := sh(t, dir, `find DEBIAN -name 'p*inst' -o -name 'p*rm'`); scripts != "" {
		t.Errorf("the package has scripts:\n%s", scripts)
	}
}

func TestSBOMAndNoticesListTheLinkedModules(t *testing.T) {
	var bom cdx.BOM
	text := must[[]byte](t)(os.ReadFile(released(t, "allod_*.cdx.json")))
	if err := cdx.NewBOMDecoder(bytes.NewReader(text), cdx.BOMFileFormatJSON).Decode(&bom); err != nil {
		t.Fatal(err)
	}
	notices := must[[]byte](t)(os.ReadFile(released(t, "*.licenses.txt")))
	components := map[string]cdx.Component{}
	for _, c := range *bom.Components {
		components[c.BOMRef] = c
	}
	for program, module := range map[string]string{
		"ptp":                   "github.com/containernetworking/plugins",
		"kube-network-policies": "sigs.k8s.io/kube-network-policies",
	} {
		linked := *(*bom.Dependencies)[slices.IndexFunc(*bom.Dependencies, func(d cdx.Dependency) bool { return d.Ref == program })].Dependencies
		i := slices.IndexFunc(linked, func(ref string) bool { return components[ref].Name == module })
		if i < 0 || components[linked[i]].Licenses == nil || !bytes.Contains(notices, []byte(module+" "+components[linked[i]].Version+": ")) {
			t.Errorf("the module %s of %s has no licence in the SBOM, or no notice", module, program)
		}
	}
	for _, name := range []string{"allod", "allod-agent"} {
		file := binary(t, name)
		if sum := sh(t, ".", `sha256sum <"$1"`, file); (*components[filepath.Base(file)].Hashes)[0].Value != sum[:64] {
			t.Errorf("the SBOM lacks the checksum of %s", name)
		}
		i := slices.IndexFunc(*bom.Dependencies, func(d cdx.Dependency) bool { return d.Ref == filepath.Base(file) })
		var got []string
		for _, ref := range *(*bom.Dependencies)[i].Dependencies {
			c := components[ref]
			got = append(got, c.Name)
			if c.Licenses == nil || !bytes.Contains(notices, []byte(c.Name+" "+c.Version+": ")) {
				t.Errorf("%s has no licence in the SBOM, or no notice", ref)
			}
		}
		list := must[[]byte](t)(os.ReadFile(root + "/docs/design/dependencies/" + name + ".txt"))
		want := append(regexp.MustCompile(`(?m)^[a-z].*$`).FindAllString(string(list), -1), "std")
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("modules of %s (-list +SBOM):\n%s", name, diff)
		}
	}
}

func TestWrongBinariesAreRefused(t *testing.T) {
	plugin := must[[]byte](t)(os.ReadFile(binary(t, "allod")))
	other := map[string]string{"amd64": "arm64", "arm64": "amd64"}[runtime.GOARCH]
	for _, tt := range []struct {
		data                 []byte
		arch, version, cause string
	}{
		{plugin, other, "v0.0.0-test", "GOARCH=" + other},
		{plugin, runtime.GOARCH, "v0.0.0-other", "does not have the version"},
		{[]byte(strings.Repeat("#!/bin/sh\n", 10)), runtime.GOARCH, "v0.0.0-test", "unrecognized file format"},
	} {
		if err := checkBinary(tt.data, "linux", tt.arch, tt.version); err == nil || !strings.Contains(err.Error(), tt.cause) {
			t.Errorf("got %v, want an error with %q", err, tt.cause)
		}
	}
}
