// SPDX-License-Identifier: Apache-2.0

//go:build integration

package bench

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"k8s.io/client-go/dynamic"

	"github.com/allod/allod/test/fixture"
	"github.com/allod/allod/test/kube/apiserver"
)

// The length of the measurements; `make bench` sets all of them.
var (
	long   = flag.Bool("long", false, "measure at the sizes that the design names, with etcd's fsync")
	rounds = flag.Int("rounds", 3, "rounds, in each of which everything is measured in turn")
	writes = flag.Int("writes", 50, "writes of one round")
	before = flag.String("before", "", "the directory with the programs of another version, which TestNode and TestCrowd measure too")
	host   = flag.Bool("host", false, "start no API server: for -run TestOneHost")
)

// These are prepared once for all tests.
var (
	programs fixture.Programs
	server   *apiserver.Server
	audit    *apiserver.Audit
	api      dynamic.Interface
)

func TestMain(m *testing.M) {
	code, err := prepare(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, "test/bench:", err)
		code = 1
	}
	os.Exit(code)
}

func prepare(m *testing.M) (code int, err error) {
	var remove func()
	programs, remove, err = fixture.FindPrograms(context.Background(), "bench", "host-local")
	defer remove()
	if err != nil {
		return 0, err
	}
	flag.Parse()
	if *host {
		return m.Run(), nil
	}
	return apiserver.Main(m, func(ctx context.Context, s *apiserver.Server) error {
		server = s
		if *long { // An ADD waits for etcd's write, so the figures must include the disk.
			if err := s.SyncWrites(ctx); err != nil {
				return err
			}
		}
		var errs [3]error
		audit, errs[0] = s.Audit(ctx)
		api, errs[1] = dynamic.NewForConfig(s.Config())
		errs[2] = install(ctx)
		return errors.Join(errs[:]...)
	}), nil
}

// install prepares the shared server. It adds a CRD of blocks in other forms that only this package uses.
func install(ctx context.Context) error {
	if err := server.ApplyFile(ctx, filepath.Join(programs.Root, "manifests", "crds"), filepath.Join(programs.Root, "manifests", "rbac")); err != nil {
		return err
	}
	path := filepath.Join(programs.Root, "manifests", "crds", "ipam.allod.io_ipamblocks.yaml")
	manifest, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	nested, err := nestedCRD(manifest)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return server.Apply(ctx, nested)
}
