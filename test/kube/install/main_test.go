// SPDX-License-Identifier: Apache-2.0

//go:build integration

package install

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// TestMain prepares these once for all tests.
var (
	moduleRoot string
	binDir     string // allod and allod-agent
	server     *apiserver.Server
)

func TestMain(m *testing.M) {
	if spec := os.Getenv(containerVariable); spec != "" {
		fmt.Fprintln(os.Stderr, "container:", becomeContainer(spec)) // it returns only with an error
		os.Exit(125)
	}
	code, err := prepare(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, "test/kube/install:", err)
		os.Exit(1)
	}
	os.Exit(code)
}

func prepare(m *testing.M) (code int, err error) {
	programs, remove, err := fixture.FindPrograms(context.Background(), "test-kube")
	defer remove()
	if err != nil {
		return 0, err
	}
	moduleRoot, binDir = programs.Root, programs.Bin
	return apiserver.Main(m, func(ctx context.Context, s *apiserver.Server) error {
		server = s
		files, err := resources()
		if err != nil {
			return err
		}
		return s.ApplyFile(ctx, files...)
	}), nil
}

func manifest(name string) string { return filepath.Join(moduleRoot, "manifests", name) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
