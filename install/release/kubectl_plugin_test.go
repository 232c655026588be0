// SPDX-License-Identifier: Apache-2.0

//go:build integration

package main

import (
	"archive/zip"
	"bytes"
	"io/fs"
	"os"
	"path"
	"runtime"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/allod/allod/install/release/archive"
	"github.com/allod/allod/install/release/edition"
)

// The test follows the manifest as krew does, and runs the plugin through the real kubectl.
func TestKrewManifestLeadsToAWorkingPlugin(t *testing.T) {
	var manifest struct {
		Metadata struct{ Name string }
		Spec     struct {
			Version   string
			Platforms []struct {
				URI, SHA256, Bin string
				Selector         struct{ MatchLabels map[string]string }
			}
		}
	}
	if err := yaml.Unmarshal(must[[]byte](t)(os.ReadFile(released(t, "allod.yaml"))), &manifest); err != nil {
		t.Fatal(err)
	}
	if manifest.Metadata.Name != "allod" || manifest.Spec.Version != "v0.0.0-test" || len(manifest.Spec.Platforms) != 1 {
		t.Fatalf("the manifest is %+v", manifest)
	}
	p := manifest.Spec.Platforms[0]
	if labels := p.Selector.MatchLabels; labels["os"] != "linux" || labels["arch"] != runtime.GOARCH {
		t.Errorf("the selector is %v", labels)
	}
	out := sh(t, t.TempDir(), `echo "$2  $1" | sha256sum --check; tar -xzf "$1"
		test -x "$3"; test -s LICENSE; grep -q k8s.io/client-go THIRD-PARTY-NOTICES; grep -q k8s.io/client-go "$4"
		export PATH=$PWD:$PATH HOME=$PWD
		"$KUBECTL" allod version; "$KUBECTL" __complete allod who
		ln -sf "$3" kubectl_complete-allod; "$KUBECTL" __complete allod prefl
		"$KUBECTL" allod show --datastore bolt || echo "exit code $?"`,
		released(t, path.Base(p.URI)), p.SHA256, p.Bin, released(t, "kubectl-allod_*.cdx.json"))
	for _, want := range []string{"kubectl-allod v0.0.0-test", "who-has", "preflight", "run allod-agent on that host", "exit code 2"} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
}

func TestWindowsGetsAZipArchive(t *testing.T) {
	in := input{edition: edition.Edition{Version: "v1.2.3"}, created: time.Unix(1_700_000_000, 0).UTC()}
	p := kubectlPlugin{goos: "windows", arch: "amd64", binary: archive.File{Path: "kubectl-allod.exe", Data: []byte("MZ")}}
	r := in.kubectlPluginRecipes(p)[0]
	data := must[[]byte](t)(r.make())
	files := must[*zip.Reader](t)(zip.NewReader(bytes.NewReader(data), int64(len(data))))
	if got := must[[]byte](t)(fs.ReadFile(files, "kubectl-allod.exe")); r.name != "kubectl-allod_1.2.3_windows_amd64.zip" || string(got) != "MZ" {
		t.Errorf("%s has %q", r.name, got)
	}
	if got := files.File[0].Modified; !got.Equal(in.created) {
		t.Errorf("the file has the time %v, so the archive is not reproducible", got)
	}
}

func TestDownloadURL(t *testing.T) {
	if got, err := chooseDownloadURL("", "", "v1.2.3"); got != "." || err != nil {
		t.Errorf("without a repository: %q, %v", got, err)
	}
	for given, want := range map[string]string{
		"":                       homepage + "/releases/download/v1.2.3",
		"https://example.com/a/": "https://example.com/a",
		"example.com/a":          "",
	} {
		if got, err := chooseDownloadURL(given, homepage, "v1.2.3"); got != want || (err != nil) != (want == "") {
			t.Errorf("%q gives %q, %v; want %q", given, got, err, want)
		}
	}
}
