// SPDX-License-Identifier: Apache-2.0

//go:build integration

package chart

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/kustomize/kyaml/kio"

	"github.com/allod/allod/install/release/archive"
	"github.com/allod/allod/install/release/edition"
	"github.com/allod/allod/install/release/manifests"
)

var testEdition = edition.Edition{Version: "v1.2.3", Repository: "registry.example.com/allod", Tag: "v1.2.3"}

// objects has decoded objects by "Kind/name".
type objects map[string]map[string]any

func must[T any](t *testing.T) func(T, error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func realManifests(t *testing.T) manifests.Folder {
	t.Helper()
	return must[[]archive.File](t)(archive.Read(os.DirFS("../../../manifests")))
}

func writeFiles(t *testing.T, files ...archive.File) string {
	t.Helper()
	dir := t.TempDir()
	for _, f := range files {
		name := filepath.Join(dir, f.Path)
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, f.Data, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// pack returns the path of the packed chart of the manifests.
func pack(t *testing.T, folder manifests.Folder) string {
	t.Helper()
	files := must[[]archive.File](t)(Files(testEdition, folder))
	data := must[[]byte](t)(archive.TarGz(archive.Below("allod", files...), time.Unix(1, 0)))
	return filepath.Join(writeFiles(t, archive.File{Path: "allod.tgz", Data: data}), "allod.tgz")
}

// tool runs the program that the variable names, without the user's configuration and cluster.
func tool(t *testing.T, variable string, args ...string) ([]byte, error) {
	t.Helper()
	if os.Getenv(variable) == "" {
		t.Fatalf("%s is not set: run `make test-chart`", variable)
	}
	cmd := exec.CommandContext(t.Context(), os.Getenv(variable), args...)
	cmd.Env = []string{"HOME=" + t.TempDir()}
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s %q: %w\n%s%s", variable, args, err, out, &stderr)
	}
	return out, nil
}

func helmTemplate(t *testing.T, chart, namespace, values string, flags ...string) ([]byte, error) {
	t.Helper()
	dir := writeFiles(t, archive.File{Path: "values.yaml", Data: []byte(values)})
	args := []string{"template", "any-name", chart, "--namespace", namespace, "--values", filepath.Join(dir, "values.yaml")}
	return tool(t, "HELM", append(args, flags...)...)
}

// render returns the objects of an installation, without those of "helm test".
func render(t *testing.T, chart, namespace, values string, flags ...string) objects {
	t.Helper()
	return decode(t, must[[]byte](t)(helmTemplate(t, chart, namespace, values, append(flags, "--skip-tests")...)))
}

// kustomize returns the objects of `kubectl kustomize` for the manifests with these lines of an overlay.
// The namespace is replaced as text, because kubectl's kustomize also gives one to admission policies.
func kustomize(t *testing.T, folder manifests.Folder, namespace string, lines ...string) objects {
	t.Helper()
	if !slices.ContainsFunc(lines, func(line string) bool { return strings.HasPrefix(line, "resources:") }) {
		lines = append(lines, "resources: [../manifests]")
	}
	lines = append(lines, "images: [{name: allod, newName: registry.example.com/allod, newTag: v1.2.3}]")
	overlay := archive.File{Path: "overlay/kustomization.yaml", Data: []byte(strings.Join(lines, "\n"))}
	dir := writeFiles(t, append(archive.Below("manifests", folder...), overlay)...)
	text := must[[]byte](t)(tool(t, "KUBECTL", "kustomize", filepath.Join(dir, "overlay")))
	return decode(t, bytes.ReplaceAll(text, []byte("kube-system"), fmt.Appendf(nil, "%q", namespace)))
}

func decode(t *testing.T, text []byte) objects {
	t.Helper()
	nodes, err := kio.FromBytes(text)
	if err != nil || len(nodes) == 0 {
		t.Fatalf("no objects (error: %v) in:\n%s", err, text)
	}
	all := objects{}
	for _, n := range nodes {
		key := n.GetKind() + "/" + n.GetName()
		if all[key] != nil {
			t.Fatalf("%s is rendered twice", key)
		}
		all[key] = must[map[string]any](t)(n.Map())
	}
	return all
}

// at follows keys of maps and indexes of lists. It returns nil for a missing key.
func at(value any, path ...any) any {
	for _, step := range path {
		switch step := step.(type) {
		case string:
			m, _ := value.(map[string]any)
			value = m[step]
		case int:
			value = value.([]any)[step]
		}
	}
	return value
}
