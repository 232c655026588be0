// SPDX-License-Identifier: Apache-2.0

//go:build integration

package node

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// TestMain prepares these once for all tests.
var (
	workspace  *fixture.Workspace
	moduleRoot string
	binDir     string // allod and allod-agent
	cniDir     string // the reference plugins
	shared     *apiserver.Server
)

// servers are for the tests that kill or restore their API server, or run in parallel.
var servers = &apiserver.Pool{Prepare: install}

func TestMain(m *testing.M) {
	// The parallel tests mostly wait, so more of them run than there are cores. The suite cannot pass this flag, because Ginkgo refuses it.
	if err := flag.Set("test.parallel", "6"); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code, err := prepare(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, "test/kube/node:", err)
		os.Exit(1)
	}
	os.Exit(code)
}

func prepare(m *testing.M) (code int, err error) {
	programs, remove, err := fixture.FindPrograms(context.Background(), "test-kube", "ptp")
	defer remove()
	if err != nil {
		return 0, err
	}
	moduleRoot, binDir, cniDir = programs.Root, programs.Bin, programs.Plugins
	if workspace, err = fixture.OpenWorkspace(); err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, workspace.Close()) }()
	defer servers.Close()
	return apiserver.Main(m, func(ctx context.Context, s *apiserver.Server) error {
		shared = s
		return install(ctx, s)
	}), nil
}

// install applies the objects of a cluster with Allod: the kinds, the nodes' accounts and their fence.
func install(ctx context.Context, s *apiserver.Server) error {
	manifests := filepath.Join(moduleRoot, "manifests")
	return s.ApplyFile(ctx, filepath.Join(manifests, "crds"), rbacFile(), agentRBACFile(), filepath.Join(manifests, "rbac", "fence.yaml"))
}

func agentRBACFile() string { return filepath.Join(moduleRoot, "manifests", "rbac", "agent.yaml") }

func rbacFile() string { return filepath.Join(moduleRoot, "manifests", "rbac", "node.yaml") }
