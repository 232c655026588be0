// SPDX-License-Identifier: Apache-2.0

package arch

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

// systemPackages have different contents on each operating system.
var systemPackages = []string{"syscall", "golang.org/x/sys/unix", "golang.org/x/sys/windows"}

// linuxLibraries do not compile for all systems, or do nothing there.
var linuxLibraries = []string{
	"github.com/google/nftables/...", "github.com/google/renameio/...", "github.com/mdlayher/...", "github.com/vishvananda/...",
	"golang.zx2c4.com/...", "go.etcd.io/bbolt/...",
}

// kubectl-allod must compile for macOS and Windows. Compiling client-go for another system takes minutes, so only
// `make release` does that. This test checks the types of Allod's own packages, with the files and the system calls
// of that system. For all other libraries it uses what was compiled for Linux.
func TestKubectlPluginIsPortable(t *testing.T) {
	for _, system := range []string{"darwin", "windows"} {
		for _, found := range checkTypesFor(t, system, "./agent/kubectl-allod") {
			t.Errorf("%s: %s; a file that only a node needs gets the line //go:build linux", system, found)
		}
	}
	if found := checkTypesFor(t, "windows", "./internal/filelock"); len(found) == 0 {
		t.Error("the check accepts a package that calls flock")
	}
}

// listedFiles has the fields of `go list -json` that checkTypesFor uses.
type listedFiles struct {
	ImportPath, Dir, Export string
	GoFiles                 []string
	Error                   *struct{ Err string }
}

// listFilesFor returns a package and its dependencies on a system, each after those that it imports.
func listFilesFor(t *testing.T, system string, args ...string) []listedFiles {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "go", append([]string{"list", "-e", "-deps", "-json=ImportPath,Dir,Export,GoFiles,Error"}, args...)...)
	cmd.Dir = root
	cmd.Env = append(os.Environ(), "GOOS="+system) // other settings would compile every library again
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list %q: %v", args, err)
	}
	var all []listedFiles
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p listedFiles
		if err := d.Decode(&p); err != nil {
			t.Fatal(err)
		}
		all = append(all, p)
	}
	return all
}

type importerFunc func(path string) (*types.Package, error)

func (f importerFunc) Import(path string) (*types.Package, error) { return f(path) }

// checkTypesFor returns what would keep the package pkg from compiling for a system.
func checkTypesFor(t *testing.T, system, pkg string) (found []string) {
	t.Helper()
	exports := map[string]string{}
	for _, p := range listFilesFor(t, "linux", "-export", pkg) {
		exports[p.ImportPath] = p.Export
	}
	fset := token.NewFileSet()
	compiled := importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	checked := map[string]*types.Package{}
	imports := importerFunc(func(path string) (*types.Package, error) {
		if p, ok := checked[path]; ok {
			return p, nil
		}
		return compiled.Import(path)
	})
	for _, p := range listFilesFor(t, system, pkg) {
		_, isOwn := own(p.ImportPath)
		switch {
		case p.Error != nil:
			found = append(found, p.Error.Err)
			continue
		case matchesAny(linuxLibraries, p.ImportPath):
			found = append(found, fmt.Sprintf("%s is imported", p.ImportPath))
			continue
		case !isOwn && !slices.Contains(systemPackages, p.ImportPath):
			continue
		}
		var files []*ast.File
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, file)
		}
		config := types.Config{Importer: imports, IgnoreFuncBodies: !isOwn, Error: func(err error) {
			// A system's package imports internal packages that Linux lacks. Its declarations are right anyway.
			if isOwn {
				found = append(found, err.Error())
			}
		}}
		checked[p.ImportPath], _ = config.Check(p.ImportPath, fset, files, nil) // Error has seen every error.
	}
	return found
}
