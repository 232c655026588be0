// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/install"
	"github.com/allod/allod/internal/filelock"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/kernel"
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

func TestUninstallRemovesPolicyRules(t *testing.T) {
	both := kernel.PolicyState{HasOwnTable: true, HasEnforcerTable: true}
	for name, tt := range map[string]struct {
		rules              kernel.PolicyState
		readErr, removeErr error
		dryRun, removes    bool
		says               string
	}{
		"both tables":                  {rules: both, removes: true, says: "removed nftables table inet kube-network-policies\n"},
		"a dry run":                    {rules: both, dryRun: true, says: "would remove nftables table inet allod-policy\n"},
		"another installation's table": {rules: kernel.PolicyState{HasEnforcerTable: true}, says: "nothing"},
		"no privileges":                {readErr: os.ErrPermission, says: "nothing"},
		"a failure":                    {rules: both, removeErr: os.ErrInvalid, removes: true},
	} {
		r, out := runOn(t, 1500, config.Install{DryRun: tt.dryRun})
		removed := false
		r.readPolicyRules = func(kernel.PolicyTable) (kernel.PolicyState, error) { return tt.rules, tt.readErr }
		r.removePolicyRules = func() error {
			removed = true
			return tt.removeErr
		}
		err := r.uninstall(t.Context())
		if !errors.Is(err, tt.removeErr) || removed != tt.removes || !strings.Contains(out.String(), tt.says) {
			t.Errorf("%s: error %v, rules removed: %t, output:\n%s", name, err, removed, out)
		}
	}
}

// installWith installs Allod with a ready file in dir, creates the file and returns its path.
func installWith(t *testing.T, r *run, dir string) string {
	t.Helper()
	must(t, os.MkdirAll(dir, 0o700))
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
	installWith(t, r, r.settings.RunDir)
	r.clearKernel = func(bool) ([]tunnel.Change, error) { return nil, os.ErrPermission }
	if err := r.uninstall(t.Context()); !errors.Is(err, os.ErrPermission) || !exists(r.options.Path(install.Agent)) {
		t.Errorf("%v; want the kernel's error, and allod-agent in place", err)
	}
}

func TestUninstallNamesADirectoryWithoutItsPrograms(t *testing.T) {
	r, out := runOn(t, 1500, config.Install{})
	installWith(t, r, r.settings.RunDir)
	wrong := t.TempDir()
	r.settings.BinDir, r.options.BinDir = wrong, wrong
	must(t, r.uninstall(t.Context()))
	if !strings.Contains(out.String(), "warning: ") || !strings.Contains(out.String(), wrong) {
		t.Errorf("no warning names %s:\n%s", wrong, out)
	}
}

func TestUninstallRemovesOnlyItsOwnReadyFile(t *testing.T) {
	for _, tt := range []struct{ dry, foreign, stays bool }{{}, {dry: true, stays: true}, {foreign: true, stays: true}} {
		r, _ := runOn(t, 1500, config.Install{DryRun: tt.dry})
		dir := r.settings.RunDir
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

// lived gives the host of r an installation, and the files that an agent leaves. It returns the
// directory above the run directory.
func lived(t *testing.T, r *run) string {
	t.Helper()
	run, state := r.settings.RunDir, r.settings.StateDir
	for _, dir := range []string{run + "/host.lock.ledger", run + "/../crio", run + "/../netns", run + "/../nri", run + "/../k3s/containerd", run + "/../containerd", state + "/del/dead", state + "/del/tmp", state + "/history"} {
		must(t, os.MkdirAll(dir, 0o700))
	}
	for _, file := range []string{
		run + "/agent.sock", run + "/agent.sock.lock", run + "/host.lock", run + "/network-ready", run + "/../containerd/containerd.sock",
		run + "/host.lock.ledger/entry.json", run + "/history-incomplete", state + "/history/changes-000001.jsonl",
		state + "/wireguard.key", state + "/.wireguard.key123", state + "/del/tmp/." + strings.Repeat("a", 64) + ".json123",
	} {
		must(t, os.WriteFile(file, nil, 0o600))
	}
	installWith(t, r, run)
	return filepath.Dir(run)
}

func TestUninstallRemovesItsDirs(t *testing.T) {
	r, out := runOn(t, 1500, config.Install{})
	above := lived(t, r)
	out.Reset()
	dry, planned := runOn(t, 1500, config.Install{})
	dry.settings, dry.options.Dirs = r.settings, r.options.Dirs
	dry.settings.DryRun, dry.options.DryRun = true, true
	must(t, dry.uninstall(t.Context()))
	must(t, r.uninstall(t.Context()))

	if want := strings.ReplaceAll(planned.String(), "would remove ", "removed "); out.String() != want || strings.Contains(want, "stay") {
		t.Errorf("the dry run says\n%sand the run\n%s", planned, out)
	}
	left, err := filepath.Glob(above + "/*")
	must(t, err)
	if !slices.Equal(left, []string{above + "/containerd"}) || exists(r.settings.StateDir) {
		t.Errorf("left: %q, the state folder: %t; want only the folder of the runtime in use", left, exists(r.settings.StateDir))
	}
}

// A queued release is the only record that its address is free (INV-3). It is void only if no
// store is left that could have the address.
func TestUninstallKeepsQueuedReleases(t *testing.T) {
	for _, tt := range []struct{ purge, isClusterWide, store, stays bool }{
		{stays: true}, {purge: true, stays: true}, {isClusterWide: true, store: true, stays: true}, {isClusterWide: true},
	} {
		r, out := runOn(t, 1500, config.Install{Purge: tt.purge})
		r.isClusterWide = tt.isClusterWide
		lived(t, r)
		if tt.store {
			must(t, os.WriteFile(r.settings.Datastore, []byte("records"), 0o600))
		}
		dir := serve.QueueDir(r.settings.StateDir)
		queue := delqueue.New(dir, "", slog.New(slog.DiscardHandler))
		del := agentapi.DelRequest{Attachment: agentapi.Attachment{Network: "net", ContainerID: "c1", IfName: "eth0"}}
		must(t, queue.Put(del, nil))
		must(t, r.uninstall(t.Context()))
		queued, err := queue.Has(del.Attachment)
		must(t, err)
		if named := strings.Contains(out.String(), "rm -r "+dir); queued != tt.stays || named != tt.stays || exists(r.settings.Datastore) != tt.store {
			t.Errorf("%+v: the release is queued: %t\n%s", tt, queued, out)
		}
	}
}

func TestUninstallNamesWhatStays(t *testing.T) {
	r, out := runOn(t, 1500, config.Install{})
	lived(t, r)
	files := map[string]string{
		r.settings.StateDir + "/backup.db":   "",
		r.settings.RunDir + "/other.sock":    "",
		r.settings.ConfDir + "/lan.conflist": `{"name":"lan","plugins":[{"type":"macvlan","ipam":{"type":"allod"}}]}`,
	}
	for path, text := range files {
		must(t, os.WriteFile(path, []byte(text), 0o600))
	}
	must(t, r.uninstall(t.Context()))
	for path := range files {
		if !exists(path) || !strings.Contains(out.String(), "To remove it: rm -r "+path+"\n") {
			t.Errorf("%s exists: %t\n%s", path, exists(path), out)
		}
	}
}

// Somebody may have given the wrong --state-dir.
func TestUninstallKeepsADirThatResemblesTheQueue(t *testing.T) {
	for _, name := range []string{"del/tmp/notes", "del/tmp", "del/notes"} {
		r, out := runOn(t, 1500, config.Install{})
		path := filepath.Join(r.settings.StateDir, name)
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, nil, 0o600))
		must(t, r.uninstall(t.Context()))
		if !exists(path) || !strings.Contains(out.String(), serve.QueueDir(r.settings.StateDir)+" stays") {
			t.Errorf("%s exists: %t\n%s", name, exists(path), out)
		}
	}
}

func TestUninstallNamesALinkedDir(t *testing.T) {
	r, out := runOn(t, 1500, config.Install{})
	lived(t, r)
	link, target := filepath.Join(t.TempDir(), "link"), r.settings.StateDir
	must(t, os.Symlink(target, link))
	r.settings.StateDir = link
	must(t, r.uninstall(t.Context()))
	if !exists(link) || !strings.Contains(out.String(), "rm "+link+" && rmdir "+target+"\n") {
		t.Errorf("the link exists: %t\n%s", exists(link), out)
	}
	must(t, os.Remove(target)) // it is empty
}

func TestAdviceIsOneShellWord(t *testing.T) {
	r, out := runOn(t, 1500, config.Install{})
	lived(t, r)
	must(t, os.WriteFile(r.settings.StateDir+"/it's mine", nil, 0o600))
	must(t, r.uninstall(t.Context()))
	if want := "rm -r '" + r.settings.StateDir + `/it'\''s mine'` + "\n"; !strings.Contains(out.String(), want) {
		t.Errorf("want %s in\n%s", want, out)
	}
}

func TestPurgeRefusesTwoStores(t *testing.T) {
	r, _ := runOn(t, 1500, config.Install{})
	lived(t, r)
	r.settings.Purge, r.settings.Datastore = true, t.TempDir()+"/ipam.db"
	must(t, os.WriteFile(r.settings.StateDir+"/ipam.db", nil, 0o600))
	if err := r.uninstall(t.Context()); err == nil || !strings.Contains(err.Error(), "ALLOD_DATASTORE_PATH") || !exists(r.options.Path(install.Agent)) {
		t.Errorf("%v; want a refusal and no change", err)
	}
}

func TestBinariesWithoutARecordAreNamed(t *testing.T) {
	r, out := runOn(t, 1500, config.Install{})
	lived(t, r)
	must(t, os.RemoveAll(r.settings.ConfDir))
	must(t, r.uninstall(t.Context()))
	if !strings.Contains(out.String(), r.options.Path(install.Plugin)+" stays") {
		t.Errorf("the plugin is not named:\n%s", out)
	}
}

// Without its lock files a second agent could start beside the first.
func TestUninstallBesideAnAgent(t *testing.T) {
	r, out := runOn(t, 1500, config.Install{})
	lived(t, r)
	lock, err := filelock.Acquire(t.Context(), r.socketLockPath(), true)
	must(t, err)
	defer lock.Release()

	r.isClusterWide = true
	if err := r.uninstall(t.Context()); err == nil || !exists(r.options.Path(install.Conflist)) || !exists(r.keyFile()) {
		t.Errorf("for a cluster: %v; want an error and no change", err)
	}
	r.isClusterWide, r.settings.Purge = false, true
	if err := r.uninstall(t.Context()); err == nil || !exists(r.options.Path(install.Agent)) {
		t.Errorf("with --purge: %v; want an error and no change", err)
	}
	r.settings.Purge = false
	must(t, r.uninstall(t.Context()))
	if !exists(r.socketLockPath()) || !strings.Contains(out.String(), "because a node agent runs") {
		t.Errorf("the socket's lock exists: %t\n%s", exists(r.socketLockPath()), out)
	}
}

func TestUninstallKeepsItsProgramForTheDirs(t *testing.T) {
	r, _ := runOn(t, 1500, config.Install{})
	lived(t, r)
	lock := r.settings.RunDir + "/host.lock"
	must(t, os.WriteFile(lock, []byte("damaged"), 0o600))
	if err := r.uninstall(t.Context()); err == nil || exists(r.options.Path(install.Plugin)) || !exists(r.options.Path(install.Agent)) {
		t.Fatalf("%v; want an error after the plugin's removal, and allod-agent in place", err)
	}
	must(t, os.Remove(lock))
	must(t, r.uninstall(t.Context()))
	if exists(r.settings.RunDir) || exists(r.settings.StateDir) || exists(r.options.Path(install.Agent)) {
		t.Error("the second run has not completed the first")
	}
}
