// SPDX-License-Identifier: Apache-2.0

package arch

import (
	"encoding/json"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "rewrite docs/design/dependencies/*.txt")

// binaries has the packages of the binaries, with their names in the Makefile.
var binaries = map[string]string{"cni/allod": "allod", "agent/allod-agent": "allod-agent", "agent/kubectl-allod": "kubectl-allod"}

// TestDependencyLists compares the modules in each binary with the committed lists, so that
// growth shows in review.
func TestDependencyLists(t *testing.T) {
	for main, name := range binaries {
		got := moduleList(name, goList(t, "-deps", "./"+main))
		file := filepath.Join(root, "docs", "design", "dependencies", name+".txt")
		if *update {
			if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		want, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(string(want), got); diff != "" {
			t.Errorf("%s is linked from other modules than its list says; `make generate` rewrites it (-list +linked):\n%s", name, diff)
		}
	}
}

// moduleList returns the text of a list: the module paths in order. The versions are in go.mod.
func moduleList(binary string, deps []listed) string {
	var paths []string
	for _, d := range deps {
		if d.Module != nil && d.Module.Path != module {
			paths = append(paths, d.Module.Path)
		}
	}
	slices.Sort(paths)
	paths = slices.Compact(paths)
	return "# Modules that " + binary + " is linked from. Written by `make generate`.\n" + strings.Join(append(paths, ""), "\n")
}

func TestModuleList(t *testing.T) {
	var deps []listed
	data := `[{"ImportPath":"fmt"},{"Module":{"Path":"b.org/b"}},{"Module":{"Path":"a.org/a"}},{"Module":{"Path":"b.org/b"}},{"Module":{"Path":"github.com/allod/allod"}}]`
	if err := json.Unmarshal([]byte(data), &deps); err != nil {
		t.Fatal(err)
	}
	const want = "# Modules that allod is linked from. Written by `make generate`.\na.org/a\nb.org/b\n"
	if got := moduleList("allod", deps); got != want {
		t.Errorf("list %q, want %q", got, want)
	}
}

// A row of the table in docs/design/dependencies.md: | `module` | reason | ...
var reasonRow = regexp.MustCompile("(?m)^\\| `([^`]+)` \\| ([^|]+) \\|")

// judgeReasons compares the direct requirements of go.mod with the table of reasons.
func judgeReasons(direct []string, table string) []string {
	reasons := map[string]bool{}
	var found []string
	for _, row := range reasonRow.FindAllStringSubmatch(table, -1) {
		if reasons[row[1]] {
			found = append(found, row[1]+" has two rows")
		}
		reasons[row[1]] = true
		if !slices.Contains(direct, row[1]) {
			found = append(found, row[1]+" has a row but go.mod does not require it directly")
		}
	}
	for _, path := range direct {
		if !reasons[path] {
			found = append(found, path+" is required directly and has no reason")
		}
	}
	return found
}

// directRequirements returns the modules that the go.mod in dir requires directly.
func directRequirements(t *testing.T, dir string) []string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", "mod", "edit", "-json")
	cmd.Dir = filepath.Join(root, dir)
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	var mod struct {
		Require []struct {
			Path     string
			Indirect bool
		}
	}
	if err := json.Unmarshal(out, &mod); err != nil {
		t.Fatal(err)
	}
	var direct []string
	for _, r := range mod.Require {
		if !r.Indirect {
			direct = append(direct, r.Path)
		}
	}
	return direct
}

func TestDependencyReasons(t *testing.T) {
	page, err := os.ReadFile(filepath.Join(root, "docs", "design", "dependencies.md"))
	if err != nil {
		t.Fatal(err)
	}
	main, release, _ := strings.Cut(string(page), "\n## The release program\n")
	for dir, table := range map[string]string{".": main, "install/release": release} {
		for _, found := range judgeReasons(directRequirements(t, dir), table) {
			t.Errorf("docs/design/dependencies.md, table of %s/go.mod: %s", dir, found)
		}
	}

	const bad = "| module | why |\n|---|---|\n| `a.org/a` | it is fast | x |\n| `a.org/a` | again |\n| `gone.org/g` | old |\n| `empty.org/e` ||\n"
	if found := judgeReasons([]string{"a.org/a", "empty.org/e"}, bad); len(found) != 3 {
		t.Errorf("the rule finds %q, want a double, a stale and a missing row", found)
	}
}
