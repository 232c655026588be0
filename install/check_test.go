// SPDX-License-Identifier: Apache-2.0

package install

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// A dry run and a real run report their changes to the operator.
func TestWhatIsSaid(t *testing.T) {
	h := newHost(dir(t))
	worlds["another network"](h)
	h.write("bin/allod", "older")
	sources := map[string]Source{Agent: Text("a"), Plugin: Text("p"), Conflist: Text("c")}
	said := func(run func() error, want ...string) {
		t.Helper()
		*h.said = nil
		must(t, run())
		if diff := cmp.Diff(want, *h.said); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
	install := func() error { return Install(t.Context(), h.o, sources) }
	uninstall := func() error { return Uninstall(t.Context(), h.o) }

	before := h.tree()
	h.o.DryRun = true
	said(install,
		"/net.d/05-other.conflist sorts before 10-allod.conflist: the runtime uses it, not Allod",
		"would keep /bin/allod, which somebody else installed, as /bin/allod.allod-saved",
		"would keep /net.d/10-allod.conflist, which somebody else installed, as /net.d/10-allod.conflist.allod-saved",
		"would write /bin/allod-agent", "would write /bin/allod", "would write /net.d/10-allod.conflist")
	isTree(t, "after a dry run", before, h.tree())
	h.o.DryRun, h.o.Replace = false, true
	said(install,
		"kept /bin/allod, which somebody else installed, as /bin/allod.allod-saved",
		"kept /net.d/10-allod.conflist, which somebody else installed, as /net.d/10-allod.conflist.allod-saved",
		"wrote /bin/allod-agent", "wrote /bin/allod", "wrote /net.d/10-allod.conflist",
		"renamed /net.d/05-other.conflist to /net.d/05-other.conflist.allod-saved")
	said(install)
	h.write("net.d/05-other.conflist", "anew")
	h.o.DryRun = true
	said(uninstall,
		"would remove /net.d/05-other.conflist.allod-saved, because a new 05-other.conflist exists",
		"would put back /net.d/10-allod.conflist", "would put back /bin/allod", "would remove /bin/allod-agent")
}

// On a host without the directories, a dry run creates none.
func TestDryRunMakesNoDir(t *testing.T) {
	h := newHost(dir(t))
	h.o.DryRun = true
	must(t, Install(t.Context(), h.o, release("v1")))
	must(t, Uninstall(t.Context(), h.o))
	if entries, err := os.ReadDir(h.dir); len(entries) != 0 || err != nil {
		t.Errorf("%v, %v", entries, err)
	}
}

// If an installation would fail, it is refused before any change. The error names the remedy.
func TestRefusals(t *testing.T) {
	from := filepath.Join(t.TempDir(), Agent)
	for name, tt := range map[string]struct {
		prepare func(t *testing.T, h *host)
		want    string
	}{
		"no room": {func(t *testing.T, h *host) {
			must(t, os.Truncate(from, 1<<42)) // a sparse file needs no space
		}, "MB are needed"},
		"the folder is a file":  {func(_ *testing.T, h *host) { h.write("bin", "") }, "is not a directory"},
		"a folder has our name": {func(_ *testing.T, h *host) { h.write("bin/allod/x", "") }, "bin/allod is a directory: move it away"},
		"the record is broken":  {func(_ *testing.T, h *host) { h.write("net.d/allod.d/installed.json", "{") }, "installed.json: "},
		"the record names others": {func(_ *testing.T, h *host) {
			h.write("net.d/allod.d/installed.json", `{"files":["../../etc/passwd"]}`)
		}, "remove the record"},
		"another run": {func(t *testing.T, h *host) {
			h.write("net.d/x", "")
			unlock, err := h.o.Lock()
			must(t, err)
			t.Cleanup(unlock)
		}, "another install, uninstall or migration is running"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t.TempDir())
			must(t, os.WriteFile(from, []byte("agent"), 0o755))
			tt.prepare(t, &h)
			before := names(h.tree())
			err := Install(t.Context(), h.o, map[string]Source{Agent: Binary(from), Conflist: Text("c")})
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("%v; want %q", err, tt.want)
			}
			if diff := cmp.Diff(before, names(h.tree())); diff != "" {
				t.Errorf("changed (-before +after):\n%s", diff)
			}
		})
	}
}

// A node may restart with a full disk. Files that are up to date need no room, so the installation
// succeeds.
func TestNoRoomForWhatIsThere(t *testing.T) {
	h := newHost(t.TempDir())
	from := filepath.Join(t.TempDir(), Agent)
	must(t, os.WriteFile(from, []byte("agent"), 0o755))
	sources := map[string]Source{Agent: Binary(from), Plugin: Binary(from)}
	must(t, Install(t.Context(), h.o, sources))
	for _, path := range []string{from, h.o.Path(Agent)} {
		must(t, os.Truncate(path, 1<<20))
	}
	need, err := h.o.measureSpaceNeeded(t.Context(), sources)
	must(t, err)
	if want := int64(1 << 20); need[h.o.BinDir] != want {
		t.Errorf("%d bytes are asked for, want the %d of the plugin alone", need[h.o.BinDir], want)
	}
}

// names returns the names of the files in a tree, without the private directory.
func names(t tree) tree {
	out := tree{}
	for name := range t {
		if name != "net.d/allod.d" {
			out[name] = ""
		}
	}
	return out
}

func TestCheckVersion(t *testing.T) {
	dir := t.TempDir()
	script := func(name, text string) string {
		path := filepath.Join(dir, name)
		must(t, os.WriteFile(path, []byte(text), 0o755))
		return path
	}
	for name, tt := range map[string]struct{ path, want string }{
		"the same":        {script("same", "#!/bin/sh\necho allod v1\n"), ""},
		"older":           {script("older", "#!/bin/sh\necho allod v0\n"), "is version v0, and this is v1: use allod-agent and allod of one release"},
		"another program": {script("other", "#!/bin/sh\necho CNI ptp plugin v1\n"), "is not allod"},
		"silent":          {script("silent", "#!/bin/sh\n"), "is not allod"},
		"it fails":        {script("fails", "#!/bin/sh\nexit 1\n"), "exit status 1"},
		"no program":      {script("garbage", "\x7fELF garbage"), "another architecture"},
		"missing":         {filepath.Join(dir, "none"), "--from"},
	} {
		t.Run(name, func(t *testing.T) {
			err := CheckVersion(t.Context(), tt.path, Plugin, "v1")
			if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("%v; want %q", err, tt.want)
			}
		})
	}
}

// Temporary files of a killed run are removed. Files with similar names stay.
func TestTemporaryFiles(t *testing.T) {
	h := newHost(dir(t))
	for _, name := range []string{"bin/.allod123", "bin/.allod-agent9", "net.d/.10-allod.conflist7", "net.d/allod.d/.installed.json5", "net.d/allod.d/.token8"} {
		h.write(name, "half")
	}
	h.write("net.d/allod.d/.token7", "half, of yesterday")
	yesterday := time.Now().Add(-24 * time.Hour)
	must(t, os.Chtimes(filepath.Join(h.dir, "net.d/allod.d/.token7"), yesterday, yesterday))
	h.write("bin/.allod", "mine")
	h.write("bin/.allod-1x", "mine")
	must(t, Install(t.Context(), h.o, release("v1")))
	left := h.tree()
	for name, want := range map[string]bool{"net.d/allod.d/.token8": true, "net.d/allod.d/.token7": false, "bin/.allod123": false} {
		if _, there := left[name]; there != want {
			t.Errorf("%s is there: %v, want %v", name, there, want)
		}
	}
	must(t, Uninstall(t.Context(), h.o))
	if diff := cmp.Diff(tree{"bin/.allod": "", "bin/.allod-1x": ""}, names(h.tree())); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// Uninstall also removes the temporary files of an installation that was killed before it wrote the
// record.
func TestOnlyTemporaryFiles(t *testing.T) {
	h := newHost(dir(t))
	h.write("net.d/allod.d/.installed.json5", "half")
	must(t, Uninstall(t.Context(), h.o))
	if diff := cmp.Diff(tree{}, h.tree()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestMissingPlugins(t *testing.T) {
	h := newHost(t.TempDir())
	h.write("bin/ptp", "")
	conf, err := Network{Families: []string{"IPv4"}}.Render()
	must(t, err)
	if diff := cmp.Diff([]string{"portmap"}, h.o.MissingPlugins(conf)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
