// SPDX-License-Identifier: Apache-2.0

//go:build integration

package arch

import (
	"bytes"
	"debug/elf"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// maxPlugin is the largest size of bin/allod in bytes. It is executed for every pod.
const maxPlugin = 8 << 20

// tryMake runs make without the variables of the make that runs this test, and adds env.
func tryMake(t *testing.T, env []string, args ...string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "make", append([]string{"--no-print-directory"}, args...)...)
	cmd.Dir = root
	isForGo := regexp.MustCompile(`^(PATH|HOME|TMPDIR|XDG_CACHE_HOME|GO[A-Z0-9]*|(?i:https?_proxy|no_proxy)|SSL_CERT_[A-Z]+)=`).MatchString
	cmd.Env = append(slices.DeleteFunc(os.Environ(), func(e string) bool { return !isForGo(e) }), env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func runMake(t *testing.T, args ...string) string {
	t.Helper()
	out, err := tryMake(t, nil, args...)
	if err != nil {
		t.Fatalf("make %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// The binaries are built by the Makefile's own rule.
func TestBinariesAsBuilt(t *testing.T) {
	const version = "v0.0.0-arch-test"
	dir := t.TempDir()
	runMake(t, "build", "kubectl-allod", "BIN="+dir, "VERSION="+version)
	for _, name := range binaries {
		file := filepath.Join(dir, name)
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("%s: %.1f MB", name, float64(len(data))/(1<<20))
		if name == "allod" && len(data) > maxPlugin {
			t.Errorf("%s has %d bytes, at most %d", name, len(data), maxPlugin)
		}
		if !bytes.Contains(data, []byte(version)) {
			t.Errorf("%s does not carry the version: is main.version still a string variable?", name)
		}
		f, err := elf.NewFile(bytes.NewReader(data))
		if err != nil {
			t.Fatal(err)
		}
		if slices.ContainsFunc(f.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP }) {
			t.Errorf("%s is not static", name)
		}
		if bytes.Contains(data, []byte(cwd(t))) {
			t.Errorf("%s names the folder it was built in", name)
		}
	}
}

func cwd(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs(root)
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestRepositoryInEachBuild(t *testing.T) {
	for given, isValid := range map[string]bool{
		"Acme/ip.am": true, "Acme/ip.am ": true, "GitHub.com/Acme/ip.am": true, "https://github.com/Acme/ip.am/": true, "git@github.com:Acme/ip.am.git": true,
		"allod": false, "github.com/allod": false, "https://gitlab.com/a/b": false, "a/b/c": false, "a/..": false, "a/b c": false, "a/b'; true": false,
	} {
		for _, target := range []string{"build", "kubectl-allod"} {
			out, err := tryMake(t, nil, "--dry-run", target, "REPOSITORY="+given)
			if (err == nil) != isValid || strings.Contains(out, `homepage=https://github.com/Acme/ip.am"`) != isValid {
				t.Errorf("make %s with %q: %v\n%s", target, given, err, out)
			}
		}
	}
	if out := runMake(t, "--dry-run", "build"); strings.Contains(out, "homepage") {
		t.Errorf("a build without a repository has a link:\n%s", out)
	}
}

func TestUsersGoFlagsAreAdded(t *testing.T) {
	file := filepath.Join(t.TempDir(), "env")
	if err := os.WriteFile(file, []byte("GOFLAGS=-race\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, given := range []struct{ env, args []string }{
		{env: []string{"GOFLAGS=-race"}}, {args: []string{"GOFLAGS=-race"}}, {env: []string{"GOFLAGS=", "GOENV=" + file}},
	} {
		out, err := tryMake(t, given.env, append(given.args, "test", "TIER=go env CGO_ENABLED GOFLAGS; :", "PKG=.")...)
		if err != nil || !strings.HasPrefix(out, "1\n") || !strings.HasSuffix(out, " -race\n") || !strings.Contains(out, "-trimpath") {
			t.Errorf("%+v: %v\n%s", given, err, out)
		}
	}
}

// The image has no C library, so a program with the race detector would not start there.
func TestBuildRefusesTheRaceDetector(t *testing.T) {
	if out, err := tryMake(t, nil, "plugin", "GOFLAGS=-race -n", "BIN="+t.TempDir()); err == nil || !strings.Contains(out, "requires cgo") {
		t.Errorf("%v\n%.500s", err, out)
	}
}

// A failure that make loses would let CI pass.
func TestFailureInAnyLaneFailsTheRun(t *testing.T) {
	const rules = "include Makefile\nlanes: ; $(call run-all,one,two three,four)\none two three four: ; @echo ran $@; [ $@ != $(FAILING) ]\n"
	file := filepath.Join(t.TempDir(), "lanes.mk")
	if err := os.WriteFile(file, []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, failing := range []string{"none", "one", "two", "four"} {
		out, err := tryMake(t, nil, "-f", file, "lanes", "MAKE=make -f "+file, "FAILING="+failing)
		if (err == nil) != (failing == "none") || strings.Count(out, "ran ") != 4 {
			t.Errorf("%s fails: %v\n%s", failing, err, out)
		}
	}
}
