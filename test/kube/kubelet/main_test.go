// SPDX-License-Identifier: Apache-2.0

//go:build integration

package kubelet

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/allod/allod/test/fixture"
)

// TestMain prepares these once for all tests.
var (
	programs      fixture.Programs
	kubeletBinary string
	containerdBin string // directory of containerd 2, which calls STATUS
	workspace     *fixture.Workspace
	release       releaseFiles
)

// releaseFiles are the files that "make release-native" has built, and the program for the chart.
type releaseFiles struct {
	dir, archive, chart, helm string
	image                     string // name of the image in archive
}

func findRelease(dir string) (releaseFiles, error) {
	r := releaseFiles{dir: dir, image: os.Getenv("ALLOD_RELEASE_IMAGE"), helm: os.Getenv("HELM")}
	archives, _ := filepath.Glob(filepath.Join(r.dir, "allod_*_image.tar")) // a bad pattern matches nothing
	charts, _ := filepath.Glob(filepath.Join(r.dir, "allod-*.tgz"))
	if len(archives) != 1 || len(charts) != 1 || r.image == "" {
		return r, fmt.Errorf("%q is no release with one image and one chart, or ALLOD_RELEASE_IMAGE is not set: run `make test-kubelet`", dir)
	}
	r.archive, r.chart = archives[0], charts[0]
	if _, err := os.Stat(r.helm); err != nil {
		return r, fmt.Errorf("HELM is no built helm: run `make test-kubelet`: %w", err)
	}
	return r, nil
}

// mainPlugins are the other plugins that the networks of the tests and the runtime need.
var mainPlugins = []string{"ptp", "portmap", "loopback", "host-local", "macvlan"}

func TestMain(m *testing.M) {
	code, err := run(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, "test/kube/kubelet:", err)
		os.Exit(1)
	}
	os.Exit(code)
}

func run(m *testing.M) (code int, err error) {
	var remove func()
	programs, remove, err = fixture.FindPrograms(context.Background(), "test-kubelet", mainPlugins...)
	defer remove()
	if err != nil {
		return 0, err
	}
	kubeletBinary = os.Getenv("KUBELET")
	if _, err := os.Stat(kubeletBinary); err != nil {
		return 0, fmt.Errorf("KUBELET is no built kubelet: run `make test-kubelet`: %w", err)
	}
	containerdBin = os.Getenv("CONTAINERD_BIN")
	if err := fixture.NeedFiles(containerdBin, "make containerd", "containerd", "containerd-shim-runc-v2", "ctr"); err != nil {
		return 0, err
	}
	if release, err = findRelease(os.Getenv("ALLOD_RELEASE")); err != nil {
		return 0, err
	}
	if workspace, err = fixture.OpenWorkspace(); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, workspace.Close()) }()
	return m.Run(), nil
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// patience is the longest wait for an event that must occur, on a busy machine.
const patience = 3 * time.Minute

// await waits until is returns nil.
func await(t testing.TB, what string, is func() error) {
	t.Helper()
	for end := time.Now().Add(patience); ; {
		err := is()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("not so after %v: %s: %v", patience, what, err)
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-t.Context().Done():
		}
	}
}
