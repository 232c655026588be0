// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

const (
	suitePackage  = "github.com/allod/allod/test/fixture/suite"
	ginkgoPackage = "github.com/onsi/ginkgo/v2"
)

// runAll runs the commands and adds up the results. It returns the first error of go test.
func runAll(ctx context.Context, runs []invocation, out io.Writer) (total Tally, first error) {
	for _, one := range runs {
		for round := range one.rounds {
			t, err := goTest(ctx, one.selection, out)
			if round > 0 {
				t.Packages = 0 // counted in the first round
			}
			total = total.plus(t)
			// The summary must show a run that failed without a failed test or package.
			if err != nil && len(t.Failures)+len(t.Broken) == 0 {
				total.Broken = append(total.Broken, fmt.Sprintf("%s (%v)", strings.Join(one.packages, " "), err))
			}
			if first == nil {
				first = err
			}
		}
	}
	return total, first
}

// invocation is a go test command and its number of runs.
type invocation struct {
	selection
	rounds int
}

// plan returns the commands for a selection. With -run or -count each Ginkgo suite needs its
// own command: Ginkgo refuses -count, and other test binaries refuse -ginkgo.focus.
func plan(ctx context.Context, s selection) ([]invocation, error) {
	if s.run == "" && s.count <= 1 {
		return []invocation{{s, 1}}, nil
	}
	packages, err := listPackages(ctx, s.packages)
	if err != nil {
		return nil, err
	}
	var runs []invocation
	plain := s
	plain.packages = nil
	for _, p := range packages {
		test, err := p.suiteTest()
		if err != nil {
			return nil, err
		}
		if test == "" {
			plain.packages = append(plain.packages, p.ImportPath)
			continue
		}
		one, err := s.ofSuite(ctx, p.ImportPath, test)
		if err != nil {
			return nil, err
		}
		runs = append(runs, invocation{one, max(s.count, 1)})
	}
	if len(plain.packages) > 0 {
		runs = append(runs, invocation{plain, 1})
	}
	return runs, nil
}

// ofSuite returns the selection for one run of a package with a suite. The pattern of -run
// selects specs by name, or all specs if it matches the suite's Go test.
func (s selection) ofSuite(ctx context.Context, pkg, test string) (selection, error) {
	s.packages, s.count = []string{pkg}, 1
	wanted, err := regexp.Compile(s.run)
	if err != nil {
		return s, fmt.Errorf("-run: %w", err)
	}
	if wanted.MatchString(test) {
		return s, nil
	}
	dry := s.only(pkg, test)
	dry.flags, dry.list = append(slices.Clone(s.flags), "-ginkgo.dry-run"), false
	var output strings.Builder
	all, err := goTest(ctx, dry, &output)
	if err != nil {
		return s, fmt.Errorf("list the specs of %s: %w\n%s", pkg, err, &output)
	}
	if s.focus = focus(all.Specs, func(o Spec) bool { return wanted.MatchString(o.Name) }); len(s.focus) > 0 {
		s.run += "|" + dry.run
	} else {
		// go test would start the whole suite for a pattern such as "/subtest".
		s.skip = strings.TrimPrefix(s.skip+"|"+dry.run, "|")
	}
	return s, nil
}

// listed is a package in the output of `go list -json`.
type listed struct {
	ImportPath, Dir           string
	TestGoFiles, XTestGoFiles []string
	TestImports, XTestImports []string
}

func listPackages(ctx context.Context, patterns []string) (all []listed, err error) {
	args := []string{"list", "-e", "-json=ImportPath,Dir,TestGoFiles,XTestGoFiles,TestImports,XTestImports"}
	cmd := exec.CommandContext(ctx, "go", append(args, patterns...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	for d := json.NewDecoder(bytes.NewReader(out)); err == nil && d.More(); {
		var p listed
		err = d.Decode(&p)
		all = append(all, p)
	}
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	return all, nil
}

// suiteTest returns the name of the test that calls suite.Run, "" if the package has no suite.
func (p listed) suiteTest() (string, error) {
	imports := slices.Concat(p.TestImports, p.XTestImports)
	if !slices.Contains(imports, suitePackage) || !slices.Contains(imports, ginkgoPackage) { // Plain tests use the helpers of suite too.
		return "", nil
	}
	for _, name := range slices.Concat(p.TestGoFiles, p.XTestGoFiles) {
		file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return "", err
		}
		for _, d := range file.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && strings.HasPrefix(f.Name.Name, "Test") && callsSuite(f) {
				return f.Name.Name, nil
			}
		}
	}
	return "", errors.New(p.ImportPath + " imports package suite: call suite.Run in the body of a test")
}

func callsSuite(f *ast.FuncDecl) bool {
	for n := range ast.Preorder(f) {
		if s, ok := n.(*ast.SelectorExpr); ok && s.Sel.Name == "Run" {
			if pkg, ok := s.X.(*ast.Ident); ok && pkg.Name == "suite" {
				return true
			}
		}
	}
	return false
}
