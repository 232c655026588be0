// SPDX-License-Identifier: Apache-2.0

package install

import (
	"os"
	"slices"
	"strings"
	"testing"
)

const flannelConf = `{"name": "cbr0", "plugins": [{"type": "flannel"}]}`

// newTalosHost returns a host whose ConfDir is in memory, with the options of a cluster's node.
func newTalosHost(t *testing.T) host {
	h := newHost(dir(t))
	h.o.isInMemory = func(string) bool { return true }
	h.o.HeldBack = func([]string) {}
	return h
}

func (h host) emptyConfDir(t *testing.T) {
	t.Helper()
	must(t, os.RemoveAll(h.o.ConfDir))
	must(t, os.Mkdir(h.o.ConfDir, 0o755))
}

func TestPodNetworkAfterConfDirIsEmptied(t *testing.T) {
	const moved = "10-flannel" + MovedSuffix
	for name, tt := range map[string]struct {
		confs        []string // at the first installation
		then         func(*testing.T, *host)
		wantConflist bool
		wantWarning  bool
	}{
		"Allod's own":    {wantConflist: true},
		"another plugin": {confs: []string{"10-flannel.conflist"}},
		"another plugin, after an upgrade from a version without the copy": {confs: []string{"10-flannel.conflist"}, then: func(t *testing.T, h *host) {
			must(t, os.Remove(h.o.Path(recordCopy)))
			must(t, Install(t.Context(), h.o, release("v1")))
		}},
		"another plugin, after an older version's uninstall": {confs: []string{"10-flannel.conflist"}, wantConflist: true, then: func(t *testing.T, h *host) {
			left, err := os.ReadFile(h.o.Path(recordCopy))
			must(t, err)
			must(t, Uninstall(t.Context(), h.o))
			h.write("bin/"+recordCopy, string(left))
		}},
		"another plugin, on a disk that the operator has cleaned": {confs: []string{"10-flannel.conflist"}, wantConflist: true, then: func(_ *testing.T, h *host) {
			h.o.isInMemory = func(string) bool { return false }
		}},
		"an unfinished migration": {confs: []string{"10-flannel.conflist", moved}, wantWarning: true},
		"a finished migration":    {confs: []string{moved}, wantConflist: true, wantWarning: true},
	} {
		t.Run(name, func(t *testing.T) {
			h := newTalosHost(t)
			for _, conf := range tt.confs {
				h.write("net.d/"+conf, flannelConf)
			}
			must(t, Install(t.Context(), h.o, release("v1")))
			if tt.then != nil {
				tt.then(t, &h)
			}
			for range 2 {
				h.emptyConfDir(t)
				must(t, Install(t.Context(), h.o, release("v1")))
				if _, got := h.tree()["net.d/"+Conflist]; got != tt.wantConflist {
					t.Errorf("%s exists: %t, want %t", Conflist, got, tt.wantConflist)
				}
			}
			if got := slices.ContainsFunc(*h.said, func(line string) bool { return strings.Contains(line, moved) }); got != tt.wantWarning {
				t.Errorf("the migration's network is named: %t, want %t: %q", got, tt.wantWarning, *h.said)
			}
		})
	}
}

// After a reboot Allod still knows its own binaries, and the file of another program that it has replaced.
func TestUpgradeAfterConfDirIsEmptied(t *testing.T) {
	for name, hasCopy := range map[string]bool{"from this version": true, "from a version without the copy": false} {
		t.Run(name, func(t *testing.T) {
			h := newTalosHost(t)
			h.write("bin/"+Plugin, "somebody else's")
			before := h.tree()
			v1, v2 := release("v1"), release("v2")
			delete(v1, Unit) // A cluster's node has none.
			delete(v2, Unit)
			must(t, Install(t.Context(), h.o, v1))
			if !hasCopy {
				must(t, os.Remove(h.o.Path(recordCopy)))
			}
			h.emptyConfDir(t)
			must(t, Install(t.Context(), h.o, v2))
			h.emptyConfDir(t)
			must(t, Uninstall(t.Context(), h.o))
			isTree(t, "uninstalled", before, h.tree())
		})
	}
}
