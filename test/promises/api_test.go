// SPDX-License-Identifier: Apache-2.0

package promises

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"

	"github.com/allod/allod/test/promises/recorded"
)

const module = "github.com/allod/allod"

// knownDifferences are messages of apidiff about changes that break no program.
var knownDifferences = map[string]string{
	"ipam/datastore/v1alpha1: MaxManifest: value changed from 1048576 to 16777216": "a limit of input was raised: every input accepted before still is",
}

// Programs written against a released library still compile.
func TestGoAPI(t *testing.T) {
	today, rest := compiled(t, root)
	seen := map[string]bool{}
	for _, r := range recorded.Releases() {
		found, err := incompatible(readTexts(t, r), today, rest)
		if err != nil {
			t.Fatalf("API of %s: %v", r.Commit, err)
		}
		for _, message := range found {
			message = strings.TrimPrefix(message, module+"/")
			seen[message] = true
			if knownDifferences[message] == "" {
				t.Errorf("a program written against the library of %s no longer compiles: %s\n"+
					"Keep exported names as they were. A type may move to an internal package if its name stays as an alias.", r.Commit, message)
			}
		}
	}
	for message := range knownDifferences {
		if !seen[message] {
			t.Errorf("knownDifferences has %q, but there is no such difference any more: remove the line", message)
		}
	}
}

// incompatible returns a message for each change of today's packages that can break a program
// written against the recorded ones.
func incompatible(released texts, today []*types.Package, rest types.Importer) ([]string, error) {
	old, err := check(released, rest)
	if err != nil {
		return nil, err
	}
	moved, fresh := movedTypes(old, today), texts{}
	for _, pkg := range today {
		if old[pkg.Path()] == nil {
			continue
		}
		if fresh[pkg.Path()], err = apiText(pkg, moved); err != nil {
			return nil, err
		}
	}
	now, err := check(fresh, rest)
	if err != nil {
		return nil, err
	}
	var found []string
	for _, path := range slices.Sorted(maps.Keys(old)) {
		if now[path] == nil {
			found = append(found, path+": removed")
			continue
		}
		for _, c := range apidiff.Changes(old[path], now[path]).Changes {
			if !c.Compatible {
				found = append(found, path+": "+c.Message)
			}
		}
	}
	return found, nil
}

// movedTypes finds the recorded types whose names are aliases now.
func movedTypes(old map[string]*types.Package, today []*types.Package) homes {
	own := func(pkg *types.Package, name string) bool {
		if pkg == nil {
			return false
		}
		o, ok := pkg.Scope().Lookup(name).(*types.TypeName)
		return ok && !o.IsAlias()
	}
	moved := homes{}
	for _, pkg := range today {
		for _, name := range pkg.Scope().Names() {
			o, ok := pkg.Scope().Lookup(name).(*types.TypeName)
			if !ok || !o.IsAlias() || !own(old[pkg.Path()], name) {
				continue
			}
			named, ok := types.Unalias(o.Type()).(*types.Named)
			if ok && named.Obj().Pkg() != nil && !own(old[named.Obj().Pkg().Path()], named.Obj().Name()) {
				moved[place(named)] = pkg.Path() + "." + name
			}
		}
	}
	return moved
}

// isPromised reports whether the exported names of a package are promised. install/release needs no
// rule, because it is another module.
func isPromised(p listedPackage) bool {
	below, ours := strings.CutPrefix(p.ImportPath, module+"/")
	path := strings.Split(below, "/")
	isImportable := p.Name != "main" && len(p.GoFiles) > 0 && !slices.Contains(path, "internal")
	return ours && isImportable && path[0] != "agent" && path[0] != "test"
}

// compiled returns the promised packages of the module in dir. The importer finds these packages and
// their dependencies.
func compiled(t *testing.T, dir string) ([]*types.Package, types.Importer) {
	t.Helper()
	var paths []string
	for _, p := range listPackages(t, dir, "-find", "./...") {
		if isPromised(p) {
			paths = append(paths, p.ImportPath)
		}
	}
	_, imports := listed(t, dir, paths...)
	var pkgs []*types.Package
	for _, path := range paths {
		pkg, err := imports.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		pkgs = append(pkgs, pkg)
	}
	return pkgs, imports
}

// listedPackage is a package in the output of `go list`.
type listedPackage struct {
	ImportPath, Name, Dir, Export string
	GoFiles                       []string
}

func listPackages(t *testing.T, dir string, args ...string) []listedPackage {
	t.Helper()
	if err := track(); err != nil {
		t.Fatal(err)
	}
	cmd := goCommand(t, dir, "list", append([]string{"-json=ImportPath,Name,Dir,Export,GoFiles"}, args...)...)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, cmd.Stderr)
	}
	var all []listedPackage
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p listedPackage
		if err := d.Decode(&p); err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}

// listed compiles packages of the module in dir. It returns these packages and all their
// dependencies.
func listed(t *testing.T, dir string, patterns ...string) ([]listedPackage, types.Importer) {
	t.Helper()
	all := listPackages(t, dir, append([]string{"-deps", "-export"}, patterns...)...)
	files := map[string]string{}
	for _, p := range all {
		files[p.ImportPath] = p.Export
	}
	return all, importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) {
		if files[path] == "" {
			return nil, fmt.Errorf("%s is not compiled", path)
		}
		return os.Open(files[path])
	})
}

func readTexts(t *testing.T, r recorded.Release) texts {
	t.Helper()
	all, apiDir := texts{}, r.Path(root, "api")
	err := filepath.WalkDir(apiDir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		name, _ := filepath.Rel(apiDir, strings.TrimSuffix(path, ".txt"))
		all[module+"/"+filepath.ToSlash(name)] = string(text)
		return err
	})
	if err != nil || len(all) == 0 {
		t.Fatalf("recorded API: %d packages, %v", len(all), err)
	}
	return all
}

func recordAPI(t *testing.T, v version) {
	for path, text := range describeAPI(t, v.dir) {
		write(t, v.data.Path(root, "api"+strings.TrimPrefix(path, module)+".txt"), []byte(text))
	}
}

// describeAPI returns the API of the promised packages of the module in dir.
func describeAPI(t *testing.T, dir string) texts {
	t.Helper()
	pkgs, _ := compiled(t, dir)
	all, aliased := texts{}, findInternalAliases(pkgs)
	for _, pkg := range pkgs {
		text, err := apiText(pkg, aliased)
		if err != nil {
			t.Fatal(err)
		}
		all[pkg.Path()] = text
	}
	return all
}

// findInternalAliases makes the first exported alias of each internal type its home. The fields and
// methods of such a type are promised, but the internal package is not recorded.
func findInternalAliases(pkgs []*types.Package) homes {
	aliased := homes{}
	for _, pkg := range pkgs {
		for _, name := range pkg.Scope().Names() {
			o, ok := pkg.Scope().Lookup(name).(*types.TypeName)
			if !ok || !o.Exported() {
				continue
			}
			named, ok := types.Unalias(o.Type()).(*types.Named)
			if ok && isInternal(named.Obj().Pkg()) && aliased[place(named)] == "" {
				aliased[place(named)] = pkg.Path() + "." + name
			}
		}
	}
	return aliased
}

func isInternal(pkg *types.Package) bool {
	return isInModule(pkg) && strings.Contains(pkg.Path()+"/", "/internal/")
}

// The recorder leaves out internal packages, but not the types that an alias exports from them.
func TestInternalPackagesAreNotRecorded(t *testing.T) {
	dir := t.TempDir()
	for file, text := range map[string]string{
		"go.mod":                  "module " + module + "\n",
		"internal/top.go":         "package internal; func Top() {}",
		"internal/shared/a.go":    "package shared; type Entry struct{ Key string }; func Helper() {}",
		"ipam/internal/deep/a.go": "package deep; func Deep() {}",
		"ipam/a.go":               `package ipam; import "` + module + `/internal/shared"; type Entry = shared.Entry`,
	} {
		write(t, filepath.Join(dir, file), []byte(text))
	}
	want := texts{module + "/ipam": "package ipam\n\ntype Entry struct{ Key string }\n"}
	if got := describeAPI(t, dir); !maps.Equal(got, want) {
		t.Errorf("recorded %q, want %q", got, want)
	}
}
