// SPDX-License-Identifier: Apache-2.0

package install

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// host has the directories of a host, below a directory of the test.
type host struct {
	dir  string
	said *[]string
	o    Options
}

func newHost(dir string) host {
	said := &[]string{}
	say := func(format string, args ...any) {
		*said = append(*said, strings.ReplaceAll(fmt.Sprintf(format, args...), dir, ""))
	}
	return host{dir: dir, said: said, o: Options{
		Dirs: Dirs{BinDir: filepath.Join(dir, "bin"), ConfDir: filepath.Join(dir, "net.d"), UnitDir: filepath.Join(dir, "units")}, Say: say, Warn: say,
	}}
}

// dir returns a new directory for a test, in memory if possible: the test syncs thousands of steps to
// disk.
func dir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "allod-install-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// tree is the content of the directories: paths below dir, with content, mode and link target.
type tree map[string]string

func (h host) tree() tree {
	out := tree{}
	err := filepath.WalkDir(h.dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, _ := filepath.Rel(h.dir, path)
		info, err := d.Info()
		if err != nil {
			return err
		}
		text := ""
		switch {
		case d.IsDir():
			if rel == "." || rel == "bin" || rel == "net.d" || rel == "units" { // these directories stay
				return nil
			}
		case d.Type() == fs.ModeSymlink:
			text, err = os.Readlink(path)
		default:
			var b []byte
			b, err = os.ReadFile(path)
			text = string(b)
		}
		out[rel] = fmt.Sprintf("%v %s", info.Mode(), text)
		return err
	})
	if err != nil {
		panic(err) // the test's own directory must be readable
	}
	return out
}

func (h host) write(name, text string) {
	path := filepath.Join(h.dir, name)
	err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o640))
	if err != nil {
		panic(err)
	}
}

// release returns the sources of a complete installation of a version.
func release(version string) map[string]Source {
	sources := map[string]Source{}
	for _, name := range installOrder {
		sources[name] = Text(name + " " + version)
	}
	return sources
}

var errCrash = errors.New("crash")

// crashing returns options for a run that ends after n steps, as if it was killed.
func (h host) crashing(n int) Options {
	o := h.o
	o.after = func(step) error {
		if n--; n <= 0 {
			return errCrash
		}
		return nil
	}
	return o
}

// worlds are hosts before the first installation of Allod.
var worlds = map[string]func(h host){
	"no folders": func(host) {},
	"other plugins": func(h host) {
		h.write("bin/ptp", "ptp")
		h.write("net.d/99-loopback.conf", "{}")
	},
	"all names taken": func(h host) {
		for _, name := range installOrder {
			if slices.Contains(unrecorded, name) { // a file of this name always counts as Allod's
				continue
			}
			rel, _ := filepath.Rel(h.dir, h.o.Path(name))
			h.write(rel, "somebody else's "+name)
		}
		h.write("net.d/allod.d/notes", "mine")
	},
	"a link": func(h host) {
		h.write("lib/allod", "in lib")
		h.write("bin/x", "")
		if err := os.Symlink("../lib/allod", filepath.Join(h.dir, "bin/allod")); err != nil {
			panic(err)
		}
	},
	"another network": func(h host) {
		h.write("net.d/05-other.conflist", `{"plugins":[{"type":"other"}]}`)
		h.write("net.d/00-multus.conf", `{"type":"multus-shim"}`)
		h.write("net.d/10-allod.conflist", "an older try")
	},
	heldBack: func(h host) {
		h.write("net.d/10-flannel.conflist", `{"name":"cbr0","plugins":[{"type":"flannel"}]}`)
	},
}

// heldBack is the host whose pods have the network of another CNI plugin, and keep it.
const heldBack = "another CNI plugin"

// A run may be killed after any step. The next run, an installation or an uninstallation, still has
// the same result as without the killed run.
func TestCrashAfterAnyStep(t *testing.T) {
	for name, prepare := range worlds {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			fresh := func() host {
				h := newHost(dir(t))
				prepare(h)
				if before := h.tree(); before["net.d/allod.d"] != "" { // the installation corrects its mode
					must(t, os.Chmod(h.o.Path(privateDir), 0o700))
				}
				h.o.Replace = name != heldBack
				if name == heldBack {
					h.o.HeldBack = func([]string) {}
				}
				return h
			}
			h := fresh()
			before := h.tree()
			steps := 0
			h.o.after = func(step) error { steps++; return nil }
			must(t, Install(ctx, h.o, release("v1")))
			installed := h.tree()
			h.o.after = nil
			must(t, Install(ctx, h.o, release("v2")))
			upgraded := h.tree()
			if steps < 6 {
				t.Errorf("an installation has %d steps only", steps)
			}

			for first := 1; first <= steps; first++ {
				h := fresh()
				wantCrash(t, Install(ctx, h.crashing(first), release("v1")))
				must(t, Uninstall(ctx, h.o))
				isTree(t, "uninstalled after half an installation", before, h.tree())

				h = fresh()
				wantCrash(t, Install(ctx, h.crashing(first), release("v1")))
				must(t, Install(ctx, h.o, release("v1")))
				isTree(t, "installed after a crash", installed, h.tree())
				if testing.Short() && first < steps { // The second crashes follow only one of the first.
					continue
				}

				for second := 1; ; second++ {
					err := Install(ctx, h.crashing(second), release("v2"))
					must(t, Install(ctx, h.o, release("v2")))
					isTree(t, "upgraded after a crash", upgraded, h.tree())
					if err == nil {
						break
					}
					must(t, Install(ctx, h.o, release("v1")))
				}
				for second := 1; ; second++ {
					err := Uninstall(ctx, h.crashing(second))
					if err == nil {
						break
					}
					wantCrash(t, err)
					if second%2 == 0 { // the operator installs again instead
						must(t, Install(ctx, h.o, release("v2")))
						isTree(t, "installed after half an uninstall", upgraded, h.tree())
						continue
					}
					must(t, Uninstall(ctx, h.o))
					isTree(t, "uninstalled after a crash", before, h.tree())
					must(t, Install(ctx, h.o, release("v1")))
				}
				isTree(t, "uninstalled", before, h.tree())
			}
		})
	}
}

// After any sequence of installations, upgrades, killed runs and uninstallations, the host is the
// same as without Allod. Files that other owners have written in the meantime stay.
func TestHistories(t *testing.T) {
	dirs := 0
	root := dir(t)
	rapid.Check(t, func(t *rapid.T) {
		dirs++
		h, without := newHost(filepath.Join(root, fmt.Sprint(dirs))), newHost(filepath.Join(root, fmt.Sprint(dirs, "-without")))
		world := worlds[rapid.SampledFrom(slices.Sorted(maps.Keys(worlds))).Draw(t, "world")]
		for _, h := range []host{h, without} {
			must(t, os.MkdirAll(h.dir, 0o755))
			world(h)
		}
		if _, there := h.tree()["net.d/allod.d"]; there {
			must(t, errors.Join(os.Chmod(h.o.Path(privateDir), 0o700), os.Chmod(without.o.Path(privateDir), 0o700)))
		}
		ctx := context.Background()
		edits, edited := 0, map[string]string{} // the last edit of each file
		isKept := func(t *rapid.T) {
			for name, edit := range edited {
				now, _ := os.ReadFile(h.o.Path(name)) // one of them may not exist
				kept, _ := os.ReadFile(h.o.Path(name) + editedSuffix)
				if string(now) != edit && string(kept) != edit {
					t.Errorf("the edit %q of %s is lost: the file has %q, its copy %q", edit, name, now, kept)
				}
			}
		}
		t.Repeat(map[string]func(*rapid.T){
			"install": func(t *rapid.T) {
				o := h.crashing(rapid.IntRange(1, 20).Draw(t, "steps"))
				o.Replace = rapid.Bool().Draw(t, "replace")
				sources := release(rapid.SampledFrom([]string{"v1", "v2"}).Draw(t, "version"))
				without := rapid.SampledFrom([][]string{nil, {Unit}, {Unit, Token, Kubeconfig}, {Agent, Plugin, Token, Kubeconfig, Conflist}}).Draw(t, "without")
				maps.DeleteFunc(sources, func(name string, _ Source) bool { return slices.Contains(without, name) })
				if !o.Replace {
					o.HeldBack = func([]string) { delete(sources, Conflist) } // the check below must not expect it
				}
				err := Install(ctx, o, sources)
				isKept(t)
				if err != nil {
					wantCrash(t, err)
					return
				}
				for name, src := range sources {
					if same, err := src.Same(ctx, h.o.Path(name)); !same || err != nil {
						t.Errorf("%s is not installed (%v)", name, err)
					}
				}
			},
			"uninstall": func(t *rapid.T) {
				if err := Uninstall(ctx, h.crashing(rapid.IntRange(1, 20).Draw(t, "steps"))); err != nil {
					wantCrash(t, err)
				}
				isKept(t)
			},
			"the operator edits": func(t *rapid.T) {
				name := rapid.SampledFrom(editable).Draw(t, "name")
				text, _ := os.ReadFile(h.o.Path(name)) // it may not exist
				if !strings.HasPrefix(string(text), name+" v") && !strings.HasPrefix(string(text), "edit ") {
					t.Skip("there is nothing of ours")
				}
				edits++
				edited[name] = fmt.Sprint("edit ", edits)
				must(t, os.WriteFile(h.o.Path(name), []byte(edited[name]), 0o600))
			},
			"another installer starts": func(t *rapid.T) {
				text := rapid.SampledFrom([]string{"a", "b"}).Draw(t, "text")
				h.write("net.d/05-other.conflist", text)
				without.write("net.d/05-other.conflist", text)
			},
		})
		must(t, Uninstall(ctx, h.o))
		isKept(t)
		left := h.tree()
		for name := range edited {
			rel, err := filepath.Rel(h.dir, h.o.Path(name)+editedSuffix)
			must(t, err)
			delete(left, rel)
		}
		if diff := cmp.Diff(without.tree(), left); diff != "" {
			t.Errorf("after the last uninstall (-without us +got):\n%s", diff)
		}
	})
}

type tb interface {
	Helper()
	Fatal(...any)
	Errorf(string, ...any)
}

func must(t tb, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantCrash(t tb, err error) {
	t.Helper()
	if !errors.Is(err, errCrash) {
		t.Errorf("%v; want the crash", err)
	}
}

func isTree(t tb, what string, want, got tree) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}
