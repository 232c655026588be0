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
	"os"
	"testing"
)

const module = "github.com/allod/allod"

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
