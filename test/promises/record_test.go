// SPDX-License-Identifier: Apache-2.0

package promises

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/promises/recorded"
)

// root is the directory of today's module.
const root = "../.."

var record = flag.String("record", "", "record this commit, whose checkout is in $ALLOD_RELEASED; see `make record-release`")

// version is a checkout, the directory of the binaries built from it, and the release on whose
// embedded store they run.
type version struct {
	dir, bin string
	data     recorded.Release
}

var today = version{dir: root}

func forEachRelease(t *testing.T, test func(*testing.T, recorded.Release)) {
	for _, r := range recorded.Releases() {
		t.Run(r.Commit, func(t *testing.T) { test(t, r) })
	}
}

// forEachReleaseWith leaves out the releases that lack a feature.
func forEachReleaseWith(t *testing.T, f recorded.Feature, test func(*testing.T, recorded.Release)) {
	if !recorded.Newest().Has(f) {
		t.Fatalf("the newest release is recorded without %s", f)
	}
	for _, r := range recorded.Releases() {
		if r.Has(f) {
			t.Run(r.Commit, func(t *testing.T) { test(t, r) })
		}
	}
}

// build compiles today's binaries once.
var build = sync.OnceValue(func() error {
	return errors.Join(track(), fixture.Build(context.Background(), today.dir, today.bin), writeBundledPlugins(today.bin))
})

// writeBundledPlugins writes scripts in place of the reference plugins that a release has beside allod-agent.
// The install command only asks them for their version and copies them, and the real ones are slow to build.
func writeBundledPlugins(dir string) (err error) {
	for _, name := range []string{"loopback", "portmap", "ptp"} {
		script := "#!/bin/sh\necho 'CNI " + name + " plugin v1.0.0+allod'\necho 'CNI protocol versions supported: 1.0.0, 1.1.0'\n"
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(script), 0o755))
	}
	return err
}

// track opens the directories of the module. `go test` repeats a cached result until a file or directory
// changes that the test has opened. It does not notice the files that only the compilers read.
var track = sync.OnceValue(func() error {
	return filepath.WalkDir(today.dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && path != today.dir && (d.Name()[0] == '.' || d.Name() == "bin") {
			return fs.SkipDir
		}
		return err
	})
})

func TestMain(m *testing.M) {
	var err error
	if today.bin, err = os.MkdirTemp("", "allod-promises-"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := m.Run()
	_ = os.RemoveAll(today.bin)
	os.Exit(code)
}

// TestRecord records the newest release. Its resources.yaml must exist already.
func TestRecord(t *testing.T) {
	if *record == "" {
		return
	}
	checkout := os.Getenv("ALLOD_RELEASED")
	v := version{dir: checkout, bin: checkout + "/bin", data: recorded.Newest()}
	if *record != v.data.Commit {
		t.Fatalf("%s is not the newest release: append it to recorded.Releases", *record)
	}
	recordStored(t, v)
	recordNames(t, v)
	copyDir(t, v.data.Path(root, "net.d"), installOnHost(t, v)+"/net.d")
}

// copyDir replaces the directory to with a copy of from.
func copyDir(t *testing.T, to, from string) {
	t.Helper()
	if err := os.RemoveAll(to); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, path string, text []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, text, 0o644); err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) []byte {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return text
}
