// SPDX-License-Identifier: Apache-2.0

// Package licences finds the licences of the modules that a program is linked from, judges them,
// and writes the notices that must go with the program. It must not guess: a licence that it does
// not recognise is a fault.
package licences

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/allod/allod/install/release/archive"
)

// Standard is the path of the Module that stands for Go's standard library.
const Standard = "std"

// Module is a dependency.
type Module struct {
	Path, Version string
	// Files are the licences and notices in the directories of the used packages, and in the directories above them.
	Files []archive.File
}

// Query selects packages.
type Query struct {
	Dir      string   // the directory of a go.mod
	OS       string   // as GOOS; "": linux
	Arch     string   // as GOARCH
	Patterns []string // arguments of go list, also -test
}

// Programs has the patterns of the packages of Allod's binaries.
var Programs = []string{"./cni/allod", "./agent/allod-agent"}

// KubectlPlugin has the pattern of the package of kubectl-allod.
var KubectlPlugin = []string{"./agent/kubectl-allod"}

// PluginsDir is the directory of the module that pins the reference CNI plugins, below the repository's root.
const PluginsDir = "test/tools/cniplugins"

// Plugins has the packages of the reference CNI plugins that a release has.
var Plugins = []string{
	"github.com/containernetworking/plugins/plugins/main/loopback",
	"github.com/containernetworking/plugins/plugins/meta/portmap",
	"github.com/containernetworking/plugins/plugins/main/ptp",
}

// EnforcerDir is the directory of the module of kube-network-policies, below the repository's root.
const EnforcerDir = "install/enforcer"

// Enforcer has the package of kube-network-policies, which the image has.
var Enforcer = []string{"."}

var legalFile = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying|notice|patents)([-._][\w.-]*)?$`)

// otherSuffixes mark source code, and the licence of a module's documents, which no program contains.
var otherSuffixes = []string{".go", ".docs"}

// List returns the dependencies of the selected packages and the standard library, sorted by path.
func List(ctx context.Context, q Query) ([]Module, error) {
	out, err := q.runGo(ctx, append([]string{"list", "-deps", "-json=Dir,Module"}, q.Patterns...)...)
	if err != nil {
		return nil, err
	}
	type origin struct {
		Path, Version, Dir string
		Main               bool
	}
	folders := map[origin][]string{} // by module: the directories of its used packages, and those above them
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var p struct {
			Dir    string
			Module *origin
		}
		if err := d.Decode(&p); err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		if p.Module == nil || p.Module.Main {
			continue
		}
		for dir := p.Dir; strings.HasPrefix(dir, p.Module.Dir); dir = filepath.Dir(dir) {
			folders[*p.Module] = append(folders[*p.Module], dir)
		}
	}
	env, err := q.runGo(ctx, "env", "GOVERSION", "GOROOT")
	if err != nil {
		return nil, err
	}
	version, root, _ := strings.Cut(strings.TrimSpace(string(env)), "\n")
	folders[origin{Path: Standard, Version: version, Dir: root}] = []string{root}

	var modules []Module
	for _, o := range slices.SortedFunc(maps.Keys(folders), func(a, b origin) int { return strings.Compare(a.Path, b.Path) }) {
		files, err := readLegalFiles(o.Dir, folders[o])
		if err != nil {
			return nil, fmt.Errorf("read the licence of %s: %w", o.Path, err)
		}
		modules = append(modules, Module{Path: o.Path, Version: o.Version, Files: files})
	}
	return modules, nil
}

func (q Query) runGo(ctx context.Context, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = q.Dir
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0", "GOOS="+cmp.Or(q.OS, "linux"), "GOARCH="+q.Arch)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s in %s: %w\n%s", strings.Join(args, " "), q.Dir, err, &stderr)
	}
	return out, nil
}

// readLegalFiles reads the licences and notices in the directories. Their paths are relative to root.
func readLegalFiles(root string, folders []string) ([]archive.File, error) {
	var files []archive.File
	for _, dir := range slices.Compact(slices.Sorted(slices.Values(folders))) {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			isLegal := legalFile.MatchString(e.Name()) && !slices.Contains(otherSuffixes, filepath.Ext(e.Name()))
			if e.IsDir() || !isLegal {
				continue
			}
			name := filepath.Join(dir, e.Name())
			data, err := os.ReadFile(name)
			if err != nil {
				return nil, err
			}
			files = append(files, archive.File{Path: strings.TrimPrefix(name, root+"/"), Data: data})
		}
	}
	return files, nil
}
