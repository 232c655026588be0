// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/allod/allod/install"
)

// test/kube/install runs the real plugins. These scripts print the same text with other versions.
func TestReferencePluginsAreCopiedIfNeeded(t *testing.T) {
	script := func(version, cniVersions string) string {
		return fmt.Sprintf("#!/bin/sh\necho 'CNI ptp plugin %s' >&2\necho 'CNI protocol versions supported: %s' >&2\n", version, cniVersions)
	}
	const (
		current   = "0.4.0, 1.0.0, 1.1.0"
		network10 = `{"cniVersion": "1.0.0", "plugins": [{"type": "ptp"}]}`
		network11 = `{"cniVersion": "1.0.0", "cniVersions": ["1.0.0", "1.1.0", "9.0.0"], "plugins": [{"type": "ptp"}]}`
		bridge    = `{"cniVersion": "1.0.0", "plugins": [{"type": "bridge"}]}`
	)
	bundled := script("v1.10.0+allod", current)
	for name, tt := range map[string]struct {
		source, installed, network string
		mode                       fs.FileMode // 0: no file is installed
		isCopied                   bool
	}{
		"missing":                      {bundled, "", "", 0, true},
		"empty":                        {bundled, "", "", 0o755, true},
		"not executable":               {bundled, bundled, "", 0o644, true},
		"our older build":              {bundled, script("v1.9.0+allod", current), "", 0o755, true},
		"our newer build":              {bundled, script("v1.11.0+allod", current), network11, 0o755, false},
		"a newer build":                {bundled, script("v1.11.0", current), network11, 0o755, false},
		"an older build that works":    {bundled, script("version unknown", "0.4.0, 1.0.0"), network10, 0o755, false},
		"too old for the runtime":      {bundled, script("v1.1.1", "0.4.0, 1.0.0"), network11, 0o755, true},
		"too old for any runtime":      {bundled, script("v0.9.1", "0.4.0"), network10, 0o755, true},
		"too old, and not used":        {bundled, script("v0.9.1", "0.4.0"), bridge, 0o755, false},
		"does not run here":            {bundled, "#!/no/such/loader", network11, 0o755, false},
		"a link into the host":         {bundled, "/var/lib/none/cni", network11, fs.ModeSymlink, false},
		"a link to itself":             {bundled, "ptp", network11, fs.ModeSymlink, true},
		"a link into a removed folder": {bundled, "v1/ptp", network11, fs.ModeSymlink, true},
		"a link to a removed file":     {bundled, "./ptp-v1.1.1", network11, fs.ModeSymlink, true},
		"the source is not from Allod": {script("v1.1.1", current), "", network10, 0, false},
	} {
		from := t.TempDir()
		r := &run{options: install.Options{Dirs: install.Dirs{BinDir: t.TempDir()}}}
		hasWarned := false
		r.options.Warn = func(string, ...any) { hasWarned = true }
		err := os.WriteFile(filepath.Join(from, "ptp"), []byte(tt.source), 0o755)
		if err != nil {
			t.Fatal(err)
		}
		if tt.mode == fs.ModeSymlink {
			err = os.Symlink(tt.installed, r.options.Path("ptp"))
		} else if tt.mode != 0 {
			err = os.WriteFile(r.options.Path("ptp"), []byte(tt.installed), tt.mode)
		}
		if err != nil {
			t.Fatal(err)
		}
		sources := map[string]install.Source{}
		r.addReferencePlugins(t.Context(), sources, from, []byte(tt.network))
		if isCopied := sources["ptp"] != nil; isCopied != tt.isCopied {
			t.Errorf("%s: ptp is copied: %t", name, isCopied)
		}
		if keepsLink := tt.mode == fs.ModeSymlink && !tt.isCopied; hasWarned != keepsLink {
			t.Errorf("%s: warned: %t", name, hasWarned)
		}
	}
}
