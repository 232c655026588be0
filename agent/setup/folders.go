// SPDX-License-Identifier: Apache-2.0

package setup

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

	"github.com/allod/allod/cni/direct"
	"github.com/allod/allod/cni/direct/delqueue"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/ipam/datastore/boltstore"
	"github.com/allod/allod/ipam/plaintext"
	"github.com/allod/allod/tunnel"
)

// runtimeFolders are the folders of container runtimes that the DaemonSet mounts, relative to /run.
// The kubelet creates the missing ones. A folder comes before its parent.
var runtimeFolders = []string{"containerd", "crio", "k3s/containerd", "k3s"}

// readyName is the name of the ready file in the manifests.
const readyName = "network-ready"

// inRunDir returns the path in the run folder of a file with this default path.
func (r *run) inRunDir(path string) string {
	return filepath.Join(r.settings.RunDir, filepath.Base(path))
}

func (r *run) socketLock() string { return r.inRunDir(plugin.DefaultSocket) + ".lock" }

// agentRuns reports whether a node agent holds the lock of its socket. A dry run for the whole
// cluster ignores the agent, because the real run ends the agent first.
func (r *run) agentRuns() bool {
	f, err := os.Open(r.socketLock())
	if err != nil {
		return false
	}
	defer f.Close()
	held := errors.Is(syscall.Flock(int(f.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
	return held && (!r.ofCluster || !r.settings.DryRun)
}

// removeFolders removes the state folder and the run folder.
func (r *run) removeFolders(ctx context.Context) error {
	if r.agentRuns() {
		r.options.Warn("%s and %s stay, because a node agent runs. To remove them, end the agent and run the command again", r.settings.RunDir, r.settings.StateDir)
		return nil
	}
	hostLock := r.inRunDir(plugin.DefaultLockFile)
	if !r.settings.DryRun && (exists(hostLock) || r.settings.Purge && exists(r.settings.Datastore)) {
		release, err := direct.HostLock{Path: hostLock}.Exclusive(ctx) // a plugin may still serve its last request
		if err != nil {
			return err
		}
		defer release()
	}
	if err := r.removeStateDir(ctx); err != nil {
		return err
	}
	if exists(r.socketLock()) { // an agent has run since the boot
		if err := r.removeRuntimeFolders(); err != nil {
			return err
		}
	}
	markers, _ := filepath.Glob(r.inRunDir(direct.MarkerPattern)) // a bad pattern matches nothing
	return r.removeFolder(r.settings.RunDir, append(markers, r.inRunDir(plugin.DefaultSocket), r.inRunDir(readyName), r.socketLock(), hostLock), nil)
}

// removeStateDir keeps the records of addresses: the embedded store and the queued releases (INV-3).
func (r *run) removeStateDir(ctx context.Context) error {
	dir, store, queue := r.settings.StateDir, r.settings.Datastore, direct.QueueDir(r.settings.StateDir)
	var own, kept []string
	switch {
	case r.settings.Purge:
		if err := r.refuseInUse(ctx); err != nil { // again, under the host lock
			return err
		}
		for _, file := range boltstore.Files(store) {
			if err := r.removeFile(file); err != nil {
				return err
			}
		}
	case exists(store):
		kept = boltstore.Files(store)
		command := "rm"
		for _, file := range slices.DeleteFunc(slices.Clone(kept), missing) {
			command += " " + plaintext.Quote(file)
		}
		r.note("%s stays: it is the embedded store, with this host's pools and addresses. To remove it: %s", store, command)
	default:
		own = boltstore.Files(store)[1:] // only the locks: the store may be a link to a disk that is not mounted
	}
	stats, err := delqueue.New(queue, "", slog.New(slog.DiscardHandler)).Stats()
	switch releases := stats.Queued + stats.Dead; {
	case err != nil:
		return err
	case releases > 0 && (!r.ofCluster || exists(store)):
		kept = append(kept, queue)
		r.stays(queue, fmt.Sprintf("it has releases that the store has not taken (%d), and the next installation completes them", releases))
	case stats.Alien == 0:
		own = append(own, queue)
	}
	halfWritten, _ := filepath.Glob(filepath.Join(dir, "."+tunnel.KeyFileName+"[0-9]*")) // a bad pattern matches nothing
	return r.removeFolder(dir, append(own, halfWritten...), kept)
}

func missing(path string) bool { return !exists(path) }

// removeRuntimeFolders removes the empty ones among runtimeFolders. A runtime in use has its socket there.
func (r *run) removeRuntimeFolders() error {
	for _, name := range runtimeFolders {
		dir := filepath.Join(filepath.Dir(r.settings.RunDir), name)
		if left, err := r.filesIn(dir); err != nil || len(left) > 0 {
			continue
		}
		if err := r.removeFile(dir); err != nil && !errors.Is(err, syscall.EBUSY) { // a mount point is not the kubelet's work
			return err
		}
	}
	return nil
}

// filesIn returns the paths of the entries of a folder that this run has not removed.
func (r *run) filesIn(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	var paths []string
	for _, e := range entries {
		if path := filepath.Join(dir, e.Name()); !slices.Contains(r.removed, path) {
			paths = append(paths, path)
		}
	}
	return paths, err
}

// removeFolder removes the own files of a folder in their order, and the folder if it is empty then.
// The operator knows already why the kept files stay.
func (r *run) removeFolder(dir string, own, kept []string) error {
	found, err := r.filesIn(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	left := slices.DeleteFunc(slices.Clone(found), func(path string) bool { return slices.Contains(own, path) })
	for _, path := range own {
		if !slices.Contains(found, path) {
			continue
		}
		if !r.settings.DryRun {
			if err := os.RemoveAll(path); err != nil {
				return err
			}
		}
		if len(left) > 0 { // otherwise the folder's line stands for its files
			r.sayRemoved(path)
		}
	}
	for _, path := range left {
		if !slices.Contains(kept, path) {
			r.stays(path, "uninstall does not know all that it contains")
		}
	}
	if len(left) > 0 {
		return nil
	}
	return r.removeEmptied(dir)
}

// removeEmptied removes a folder without files. A link or a mount point is the operator's work.
func (r *run) removeEmptied(dir string) error {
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
