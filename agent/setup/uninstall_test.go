// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/install"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// Case T57, with 5,000 other nodes.
func TestUninstallSummary(t *testing.T) {
	changes := append(slices.Repeat([]tunnel.Change{{Old: tunnel.Route{}}, {Old: tunnel.Neighbour{}}, {Old: tunnel.FDBEntry{}}, {Old: tunnel.Peer{}}}, 5000),
		tunnel.Change{Old: tunnel.Table{Family: pool.V4}}, tunnel.Change{Old: tunnel.Link{Name: tunnel.VXLANLink}},
		tunnel.Change{Old: tunnel.Link{Name: tunnel.WireGuardLink}})
	for dry, verb := range map[bool]string{false: "removed", true: "would remove"} {
		r, out := runOn(t, 1500, config.Install{DryRun: dry})
		r.clearKernel = func(dryRun bool) ([]tunnel.Change, error) {
			if dryRun != dry {
				t.Errorf("--dry-run=%t reached the kernel as %t", dry, dryRun)
			}
			return changes, nil
		}
		must(t, r.uninstall(t.Context()))
		want := fmt.Sprintf("%s nftables table allod for IPv4\n%[1]s link allod-vxlan\n%[1]s link allod-wireguard\n%[1]s routes of protocol 108: 5000\n", verb)
		want += "warning: an agent that still runs builds the network again, and other nodes send packets here until you delete the Node or its TunnelEndpoint\n"
		if out.String() != want {
			t.Errorf("got\n%swant\n%s", out, want)
		}
	}
}

// installWith installs Allod with a ready file in dir, creates the file and returns its path.
func installWith(t *testing.T, r *run, dir string) string {
	t.Helper()
	ready := filepath.Join(dir, "ready")
	text, err := install.Network{ReadyFile: ready}.Render()
	must(t, errors.Join(err, os.WriteFile(ready, nil, 0o600)))
	options := r.options
	options.DryRun = false
	must(t, install.Install(t.Context(), options, map[string]install.Source{
		install.Agent: install.Text([]byte("agent")), install.Plugin: install.Text([]byte("plugin")), install.Conflist: install.Text(text),
	}))
	return ready
}

func TestUninstallKeepsItsProgramAfterAnError(t *testing.T) {
	r, _ := runOn(t, 1500, config.Install{})
	installWith(t, r, r.runDir)
	r.clearKernel = func(bool) ([]tunnel.Change, error) { return nil, os.ErrPermission }
	if err := r.uninstall(t.Context()); !errors.Is(err, os.ErrPermission) || !exists(r.options.Path(install.Agent)) {
		t.Errorf("%v; want the kernel's error, and allod-agent in place", err)
	}
}

func TestUninstallRemovesOnlyItsOwnReadyFile(t *testing.T) {
	for _, tt := range []struct{ dry, foreign, stays bool }{{}, {dry: true, stays: true}, {foreign: true, stays: true}} {
		r, _ := runOn(t, 1500, config.Install{DryRun: tt.dry})
		dir := r.runDir
		if tt.foreign {
			dir = t.TempDir()
		}
		ready := installWith(t, r, dir)
		must(t, r.uninstall(t.Context()))
		if exists(ready) != tt.stays {
			t.Errorf("%+v: the file exists: %t", tt, !tt.stays)
		}
	}
}
