// SPDX-License-Identifier: Apache-2.0

//go:build integration

package cri

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/fixture/containerd"
)

// victimEnv makes the test binary a process that has a pod and waits to be killed.
const victimEnv = "ALLOD_TEST_VICTIM"

var (
	workspace *fixture.Workspace
	plugins   string // directory of the reference plugins
)

func TestMain(m *testing.M) {
	code, err := run(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, "test/cri:", err)
		os.Exit(1)
	}
	os.Exit(code)
}

func run(m *testing.M) (code int, err error) {
	if os.Geteuid() != 0 {
		return 0, errors.New("containerd needs root: run `make test-netns` as root")
	}
	if plugins = os.Getenv("CNI_PATH"); plugins == "" {
		return 0, errors.New("CNI_PATH is not set to the reference plugins: run `make test-netns`")
	}
	if err := fixture.NeedFiles(plugins, "make cni-plugins", "ptp", "host-local", "loopback"); err != nil {
		return 0, err
	}
	if workspace, err = fixture.OpenWorkspace(); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, workspace.Close()) }()
	if os.Getenv(victimEnv) != "" {
		return 0, victim(context.Background())
	}
	return m.Run(), nil
}

// victim prints the path of its workspace when its pod runs.
func victim(ctx context.Context) error {
	s, err := containerd.Start(ctx, workspace, containerd.Config{})
	if err != nil {
		return err
	}
	if _, err := s.RunPod(ctx, containerd.Pod{Namespace: "shop", Name: "victim", UID: "u"}); err != nil {
		return err
	}
	fmt.Println(workspace.Dir)
	select {}
}
