// SPDX-License-Identifier: Apache-2.0

// Command check fails if a dependency has a licence that is unknown or not permitted. It judges the
// binaries, the tests and the release program.
//
//	check ROOT_OF_THE_REPOSITORY
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/allod/allod/install/release/licences"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: check ROOT_OF_THE_REPOSITORY")
		os.Exit(2)
	}
	if err := run(context.Background(), os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, root string) error {
	everything := []string{"-test", "./..."}
	var errs []error
	for _, c := range []struct {
		name      string
		query     licences.Query
		permitted []string
	}{
		{"the binaries for amd64", licences.Query{Dir: root, Arch: "amd64", Patterns: licences.Programs}, licences.Shipped},
		{"the binaries for arm64", licences.Query{Dir: root, Arch: "arm64", Patterns: licences.Programs}, licences.Shipped},
		{"kubectl-allod for macOS", licences.Query{Dir: root, OS: "darwin", Arch: "arm64", Patterns: licences.KubectlPlugin}, licences.Shipped},
		{"kubectl-allod for Windows", licences.Query{Dir: root, OS: "windows", Arch: "amd64", Patterns: licences.KubectlPlugin}, licences.Shipped},
		{"the reference plugins", licences.Query{Dir: filepath.Join(root, licences.PluginsDir), Arch: "amd64", Patterns: licences.Plugins}, licences.Shipped},
		{"kube-network-policies", licences.Query{Dir: filepath.Join(root, licences.EnforcerDir), Arch: "amd64", Patterns: licences.Enforcer}, licences.Shipped},
		{"the tests", licences.Query{Dir: root, Arch: "amd64", Patterns: everything}, licences.Unshipped},
		{"the release program", licences.Query{Dir: filepath.Join(root, "install", "release"), Arch: "amd64", Patterns: everything}, licences.Unshipped},
	} {
		modules, err := checkModules(ctx, c.query, c.permitted)
		if err != nil {
			errs = append(errs, fmt.Errorf("licences of %s:\n%w", c.name, err))
			continue
		}
		fmt.Printf("licences of %s: %d modules, all permitted\n", c.name, len(modules))
	}
	return errors.Join(errs...)
}

// checkModules returns the modules that q selects, and an error if one has no permitted licence.
func checkModules(ctx context.Context, q licences.Query, permitted []string) ([]licences.Module, error) {
	modules, err := licences.List(ctx, q)
	if err != nil {
		return nil, err
	}
	return modules, licences.Judge(modules, permitted)
}
