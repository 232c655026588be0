// SPDX-License-Identifier: Apache-2.0

//go:build integration

package arch

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

// putProgram writes a program that is older than every file of the clone.
func putProgram(t *testing.T, path, script string) {
	t.Helper()
	err := errors.Join(
		os.MkdirAll(filepath.Dir(path), 0o755),
		os.WriteFile(path, []byte("#!/bin/sh\n"+script), 0o755),
		os.Chtimes(path, time.Time{}, time.Unix(1, 0)))
	if err != nil {
		t.Fatal(err)
	}
}

// builtPaths returns the programs that a dry run of make would build from source.
func builtPaths(dryRun string) (paths []string) {
	for _, found := range regexp.MustCompile(`mv "\$tmp" (\S+)`).FindAllStringSubmatch(dryRun, -1) {
		paths = append(paths, found[1])
	}
	// KubeVirt's scripts fill a directory, for which make looks at one file.
	for script, file := range map[string]string{"programs": "bin/virtctl", "layers": "guest.tar"} {
		for _, found := range regexp.MustCompile(`kubevirt/`+script+`\.sh .*?(\S+)\n`).FindAllStringSubmatch(dryRun, -1) {
			paths = append(paths, filepath.Join(found[1], file))
		}
	}
	return paths
}

// A new clone has newer files than the cache. That must not build a tool again, and a program that was built
// is not replaced by one from conda-forge.
func TestToolsAreBuiltOnce(t *testing.T) {
	cache := t.TempDir()
	args := strings.Fields("-n cni-plugins etcd kube-apiserver kubectl kubelet containerd helm golangci-lint promrules kubevirt dranet-client")
	args = append(args, "TOOLS="+cache)
	built := builtPaths(runMake(t, append(args, "MICROMAMBA=")...))
	if len(built) < 15 {
		t.Fatalf("make builds only %q", built)
	}
	for _, path := range built {
		if !strings.HasPrefix(path, cache) {
			t.Fatalf("%s is outside the cache", path)
		}
		putProgram(t, path, "")
	}
	if out := runMake(t, append(args, "MICROMAMBA=micromamba")...); strings.Contains(out, "(once") {
		t.Errorf("fetched or built again:\n%s", out)
	}
}

// The order is the variable, the cache, conda-forge, the source.
func TestWhereAProgramComesFrom(t *testing.T) {
	dir := t.TempDir()
	cache, micromamba, own := "XDG_CACHE_HOME="+dir, dir+"/micromamba", dir+"/own/kube-apiserver"
	putProgram(t, own, "")
	putProgram(t, micromamba, `while [ "$1" != --prefix ]; do shift; done; mkdir -p "$2/bin" && cp "$0" "$2/bin/kube-apiserver"`)
	fromConda, fromSource := dir+"/allod/conda-kubernetes-", dir+"/allod/kubernetes-v"

	// Each step starts with the cache that the earlier steps have left.
	for _, step := range []struct {
		name, env, args, path string
		fails                 bool
	}{
		{name: "without micromamba", env: "MICROMAMBA=", args: "-n", path: fromSource},
		{name: "the installation fails", env: "MICROMAMBA=false", path: "MICROMAMBA=", fails: true},
		{name: "with micromamba", env: "MICROMAMBA=" + micromamba, path: fromConda},
		{name: "the cache needs no micromamba", env: "MICROMAMBA=", path: fromConda},
		{name: "the pinned version", env: "KUBERNETES=pinned", args: "-n", path: fromSource},
		{name: "the variable", env: "KUBE_APISERVER=" + own, path: own},
		{name: "the variable on the command line", args: "KUBE_APISERVER=" + own, path: own},
		{name: "a name in PATH", env: "PATH=" + dir + "/own:" + os.Getenv("PATH"), args: "KUBE_APISERVER=kube-apiserver", path: own},
		{name: "a space in the cache's path", env: "XDG_CACHE_HOME=" + dir + "/a b", path: "XDG_CACHE_HOME", fails: true},
		{name: "a release that can move", args: "RELEASED=HEAD", path: "RELEASED=HEAD", fails: true},
		{name: "the variable names a directory", env: "KUBE_APISERVER=" + dir + "/own", path: dir + "/own", fails: true},
		{name: "the variable names nothing", env: "KUBE_APISERVER=" + own + "-old", path: own + "-old", fails: true},
	} {
		out, err := tryMake(t, []string{cache, step.env}, append(strings.Fields(step.args), "kube-apiserver")...)
		if (err != nil) != step.fails || !strings.Contains(out, step.path) {
			t.Errorf("%s: error %v, want %s in:\n%s", step.name, err, step.path, out)
		}
	}
}

// The demonstration is the first command of a newcomer. The agent alone would take minutes to compile.
func TestDemoBuildsLittle(t *testing.T) {
	out := runMake(t, "-n", "demo", "TOOLS="+t.TempDir())
	if n := strings.Count(out, "go build"); n != 2 {
		t.Errorf("make demo builds %d programs, want the plugin and ptp:\n%s", n, out)
	}
	for _, p := range goList(t, "-deps", "./test/demo") {
		if matchesAny([]string{"k8s.io/client-go/...", "k8s.io/apimachinery/..."}, p.ImportPath) {
			t.Fatalf("test/demo needs %s", p.ImportPath)
		}
	}
}
