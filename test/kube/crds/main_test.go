// SPDX-License-Identifier: Apache-2.0

//go:build integration

package crds

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// TestMain prepares these once for all tests.
var (
	server    *apiserver.Server
	manifests string // path of the directory manifests
)

func TestMain(m *testing.M) {
	os.Exit(apiserver.Main(m, func(ctx context.Context, s *apiserver.Server) error {
		root, err := fixture.ModuleRoot(ctx)
		if err != nil {
			return err
		}
		server, manifests = s, filepath.Join(root, "manifests")
		return s.ApplyFile(ctx, filepath.Join(manifests, "crds"))
	}))
}
