// SPDX-License-Identifier: Apache-2.0

package hostpaths

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/allod/allod/internal/plaintext"
)

// File lies beside the plugin on a node of a cluster, and has an Installation as JSON.
const File = "allod.paths"

// Installation has the paths that root has named on a node.
type Installation struct {
	ConfDir string `json:"cniConfDir"`
	Own     []Path `json:"own"`               // from the settings of the installation and the agent
	Allowed []Path `json:"allowed,omitempty"` // from Setting

	ofFiles []Section // see ReadConfDir
}

// Find returns the installation of the first of the programs that has one. A damaged file counts, and allows nothing.
func Find(programs []string) (in Installation, ok bool) {
	for _, program := range programs {
		program, err := filepath.EvalSymlinks(program)
		if err != nil || !filepath.IsAbs(program) {
			continue
		}
		if text, err := plaintext.ReadFile(filepath.Join(filepath.Dir(program), File)); !errors.Is(err, fs.ErrNotExist) {
			_ = json.Unmarshal(text, &in)
			return in, true
		}
	}
	return in, false
}

// ReadConfDir adds the paths that the network configurations in the CNI directory name. An unreadable file names none.
func (in *Installation) ReadConfDir() {
	_ = fs.WalkDir(os.DirFS(in.ConfDir), ".", func(name string, _ fs.DirEntry, _ error) error {
		if slices.Contains([]string{".conf", ".conflist", ".json"}, filepath.Ext(name)) {
			text, _ := plaintext.ReadFile(filepath.Join(in.ConfDir, name))
			in.ofFiles = append(in.ofFiles, ParseSections(text)...)
		}
		return nil
	})
}

// Allows reports whether a pod's network may name p.
func (in *Installation) Allows(p Path) bool {
	// A migration's network names its own file as readyFile, so that it fails once that file is gone.
	isOwnFile := p.Is(Path{ReadyFile, filepath.Join(in.ConfDir, filepath.Base(p.Value))})
	isInFile := slices.ContainsFunc(in.ofFiles, func(s Section) bool { return slices.ContainsFunc(s.Paths, p.Is) })
	return p.IsDefault() || isOwnFile || isInFile || slices.ContainsFunc(slices.Concat(in.Own, in.Allowed), p.Is)
}

// FindOwn returns the installation's path for a key, or "". If the settings have none, a network in the CNI directory may
// know where the agent's container has its files on the host.
func (in *Installation) FindOwn(k Key) string {
	sections := []Section{{Paths: in.Own}}
	if k == Socket || k == LockFile || k == StateDir {
		sections = append(sections, in.ofFiles...)
	}
	for _, s := range sections {
		if i := slices.IndexFunc(s.Paths, func(p Path) bool { return p.Key == k }); i >= 0 && !s.IsEmbedded {
			return s.Paths[i].Value
		}
	}
	return ""
}
