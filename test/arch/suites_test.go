// SPDX-License-Identifier: Apache-2.0

//go:build integration

package arch

import (
	"go/ast"
	"go/build/constraint"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// isBuiltWith reports whether Go compiles the file on Linux with these tags.
func (s source) isBuiltWith(tags ...string) bool {
	for _, group := range s.file.Comments {
		for _, c := range group.List {
			if expr, err := constraint.Parse(c.Text); err == nil && c.Pos() < s.file.Package {
				return expr.Eval(func(tag string) bool { return tag == "linux" || tag == "unix" || slices.Contains(tags, tag) })
			}
		}
	}
	return true
}

// needsHost reports whether the file is among the cluster tests, or has Ginkgo specs, which own namespaces.
func (s source) needsHost() bool {
	return strings.HasPrefix(s.path, "test/kube/") ||
		slices.ContainsFunc(s.file.Imports, func(i *ast.ImportSpec) bool { return i.Path.Value == `"`+module+`/test/fixture/suite"` })
}

// judgeSuites returns the test files that nothing runs, or that lack their tag.
// `make test` and `make test-source` run those of the main module that need
// no tag. The suites run the packages that match the patterns, with the tag "integration".
func judgeSuites(all []source, patterns []string, isInMainModule func(dir string) bool) (found []string) {
	for _, s := range all {
		switch {
		case !s.isTest():
		case s.isBuiltWith() && s.needsHost():
			found = append(found, s.path+" needs root or another program: start it with //go:build integration")
		case s.isBuiltWith() && isInMainModule(s.dir()):
		case !s.isBuiltWith("integration"):
			found = append(found, s.path+" has a build constraint that no suite meets: use the tag integration, or none")
		case !matchesAny(patterns, "./"+s.dir()):
			found = append(found, s.path+" belongs to no suite: add its package to a list in test/suites.mk")
		}
	}
	return found
}

func isInMainModule(dir string) bool {
	for ; dir != "."; dir = path.Dir(dir) {
		if _, err := os.Stat(filepath.Join(root, dir, "go.mod")); err == nil {
			return false
		}
	}
	return true
}

func TestEveryTestHasASuite(t *testing.T) {
	for _, found := range judgeSuites(sources(t), strings.Fields(runMake(t, "list-packages")), isInMainModule) {
		t.Error(found)
	}
}

func TestSuitesCanFail(t *testing.T) {
	for _, c := range []struct {
		file, tags string
		isRun      bool
	}{
		{"ipam/new/a_test.go", "linux", true},
		{"test/kube/node/a_test.go", "linux", false},
		{"test/kube/new/a_test.go", "integration", false},
		{"test/kube/node/a_test.go", "linux && integration", true},
		{"test/kube/node/below/a_test.go", "integration", false},
		{"test/kube/node/a_test.go", "slow", false},
		{"install/enforcer/a_test.go", "linux", false},
		{"install/release/chart/a_test.go", "linux", true},
	} {
		s, err := parse(c.file, "//go:build "+c.tags+"\n\npackage a\n")
		if err != nil {
			t.Fatal(err)
		}
		if found := judgeSuites([]source{s}, []string{"./test/kube/node", "./install/release/..."}, isInMainModule); (len(found) == 0) != c.isRun {
			t.Errorf("%s with %q: found %q", c.file, c.tags, found)
		}
	}
}
