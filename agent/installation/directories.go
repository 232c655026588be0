// SPDX-License-Identifier: Apache-2.0

package installation

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/allod/allod/agent/kube/dra"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/internal/plaintext"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/tunnel"
)

// runtimeDirs are the directories of container runtimes that the DaemonSets mount, relative to /run.
// The kubelet creates the missing ones. Each directory is listed before its parent.
var runtimeDirs = []string{"containerd", "crio", "k3s/containerd", "k3s", "netns", "nri"}

// readyFileName is the name of the ready file in the manifests.
const readyFileName = "network-ready"

// inRunDir returns the path that a file has in the configured run directory, given its default path.
func (r *run) inRunDir(path string) string {
	return filepath.Join(r.settings.RunDir, filepath.Base(path))
}

func (r *run) socketLockPath() string { return r.inRunDir(hostpaths.DefaultSocket) + ".lock" }

// isAgentRunning reports whether a node agent holds the lock of its socket. A dry run for the whole
// cluster ignores the agent, because the real run ends the agent first.
func (r *run) isAgentRunning() bool {
	f, err := os.Open(r.socketLockPath())
	if err != nil {
		return false
	}
	defer f.Close()
	isLocked := errors.Is(syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
	isClusterDryRun := r.isClusterWide && r.settings.DryRun
	return isLocked && !isClusterDryRun
}

// removeStateAndRunDirs removes Allod's files from the state directory and the run directory, and then both
// directories if they are empty. It also removes the empty directories that the kubelet created for the
// agent's mounts. While a node agent runs, it only warns.
func (r *run) removeStateAndRunDirs(ctx context.Context) error {
	if r.isAgentRunning() {
		r.options.Warn("%s and %s stay, because a node agent runs. To remove them, end the agent and run the command again", r.settings.RunDir, r.settings.StateDir)
		return nil
	}
	hostLock := r.inRunDir(hostpaths.DefaultLockFile)
	purgesStore := r.settings.Purge && exists(r.settings.Datastore)
	needsLock := exists(hostLock) || purgesStore
	if needsLock && !r.settings.DryRun {
		release, err := serve.HostLock{Path: hostLock}.Exclusive(ctx) // a plugin may still serve its last request
		if err != nil {
			return err
		}
		defer release()
	}
	if err := r.removeStateDir(ctx); err != nil {
		return err
	}
	if exists(r.socketLockPath()) { // an agent has run since the boot
		if err := r.removeRuntimeDirs(); err != nil {
			return err
		}
	}
	markers, _ := filepath.Glob(r.inRunDir(direct.MarkerPattern)) // a bad pattern matches nothing
	own := slices.Concat(markers, []string{r.inRunDir(hostpaths.DefaultSocket), r.inRunDir(readyFileName), r.inRunDir(journal.MarkerName), r.socketLockPath(), hostLock})
	probes, _ := filepath.Glob(hostLock + plugin.ProbeMarkerInfix + "*")
	own = append(append(own, probes...), hostLock+plugin.BridgeLockSuffix, ledger.Dir(hostLock))
	return r.removeDir(r.settings.RunDir, own, nil)
}

// removeStateDir removes the state directory, except for the records of IP addresses (INV-3). The embedded
// store stays unless --purge is set. Queued releases stay, unless the whole cluster is uninstalled and the
// host has no embedded store.
func (r *run) removeStateDir(ctx context.Context) error {
	dir, store, queue := r.settings.StateDir, r.settings.Datastore, serve.QueueDir(r.settings.StateDir)
	storeHistory := journal.OfStore(store).Dir
	var own []string  // files to remove
	var kept []string // files that stay, and that a note has explained
	switch {
	case r.settings.Purge:
		if err := r.checkNothingInUse(ctx); err != nil { // check again, now that the host lock is held
			return err
		}
		for _, file := range boltstore.Files(store) {
			if err := r.removeFile(file); err != nil {
				return err
			}
		}
		if err := r.removeStoreHistory(storeHistory); err != nil {
			return err
		}
	case exists(store):
		kept = append(boltstore.Files(store), storeHistory)
		command := "rm"
		if exists(storeHistory) {
			command = "rm -r"
		}
		for _, file := range kept {
			if exists(file) {
				command += " " + plaintext.Quote(file)
			}
		}
		r.note("%s stays: it is the embedded store, with this host's pools and addresses. To remove it: %s", store, command)
	default:
		// Remove only the lock files, because the store may be a link to a disk that is not mounted.
		own = append(boltstore.Files(store)[1:], storeHistory)
	}
	own = append(own, journal.OfNode(dir, "").Dir, ledger.GuestIPDir(dir), dra.QueueDir(dir)) // the collector makes up for the releases of devices
	stats, err := delqueue.New(queue, "", slog.New(slog.DiscardHandler)).Stats()
	if err != nil {
		return err
	}
	releases := stats.Queued + stats.Dead
	storeRemains := !r.isClusterWide || exists(store)
	switch {
	case releases > 0 && storeRemains:
		kept = append(kept, queue)
		r.noteKept(queue, fmt.Sprintf("it has releases that the store has not taken (%d), and the next installation completes them", releases))
	case stats.Alien == 0: // the queue has no files that this version does not know
		own = append(own, queue)
	}
	halfWritten, _ := filepath.Glob(filepath.Join(dir, "."+tunnel.KeyFileName+"[0-9]*")) // a bad pattern matches nothing
	return r.removeDir(dir, append(own, halfWritten...), kept)
}

// removeStoreHistory removes the journal of an embedded store, which may lie outside the state directory.
func (r *run) removeStoreHistory(dir string) error {
	if !r.settings.DryRun {
		files, _ := r.listRemainingFiles(dir) // If they cannot be listed, removing the directory fails below.
		for _, file := range files {
			if err := os.Remove(file); err != nil {
				return err
			}
		}
	}
	return r.removeFile(dir)
}

// removeRuntimeDirs removes those runtimeDirs that are empty. The directory of a runtime
// that is in use contains its socket, and therefore stays.
func (r *run) removeRuntimeDirs() error {
	for _, name := range runtimeDirs {
		dir := filepath.Join(filepath.Dir(r.settings.RunDir), name)
		if left, err := r.listRemainingFiles(dir); err != nil || len(left) > 0 {
			continue
		}
		// EBUSY means that the directory is a mount point, which the kubelet did not create.
		if err := r.removeAs(dir, dir+", an empty directory that only the agent's pod has needed"); err != nil && !errors.Is(err, syscall.EBUSY) {
			return err
		}
	}
	return nil
}

// listRemainingFiles returns the paths of the entries of a directory that this run has not removed.
func (r *run) listRemainingFiles(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	var paths []string
	for _, e := range entries {
		if path := filepath.Join(dir, e.Name()); !slices.Contains(r.removed, path) {
			paths = append(paths, path)
		}
	}
	return paths, err
}

// removeDir removes the files in own, in their order, and then dir if it is empty. It prints a note
// for each remaining file, except for those in kept, which the caller has explained already.
func (r *run) removeDir(dir string, own, kept []string) error {
	found, err := r.listRemainingFiles(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	remaining := slices.DeleteFunc(slices.Clone(found), func(path string) bool { return slices.Contains(own, path) })
	for _, path := range own {
		if !slices.Contains(found, path) {
			continue
		}
		if !r.settings.DryRun {
			if err := os.RemoveAll(path); err != nil {
				return err
			}
		}
		if len(remaining) > 0 { // otherwise one line reports the whole directory
			r.sayRemoved(path)
		}
	}
	for _, path := range remaining {
		if !slices.Contains(kept, path) {
			r.noteKept(path, "uninstall does not know all that it contains")
		}
	}
	if len(remaining) > 0 {
		return nil
	}
	return r.removeEmptyDir(dir)
}

// removeEmptyDir removes an empty directory. A link or a mount point stays, because the operator created it.
func (r *run) removeEmptyDir(dir string) error {
	if _, err := os.Readlink(dir); err == nil {
		target, err := filepath.EvalSymlinks(dir)
		r.note("%s stays, empty: it is a link. To remove it: rm %s && rmdir %s", dir, plaintext.Quote(dir), plaintext.Quote(target))
		return err
	}
	err := r.removeFile(dir)
	if errors.Is(err, syscall.EBUSY) {
		r.note("%s stays, empty: it is a mount point. To remove it: umount %[2]s && rmdir %[2]s", dir, plaintext.Quote(dir))
		return nil
	}
	return err
}
