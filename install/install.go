// SPDX-License-Identifier: Apache-2.0

package install

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"syscall"

	"github.com/allod/allod/internal/hostpaths"
	"github.com/allod/allod/internal/plaintext"
)

// Options are the options of Install and Uninstall.
type Options struct {
	Dirs

	// Replace renames the network configurations that the runtime would prefer to Allod's. If
	// Replace is false, Warn reports them instead.
	Replace bool
	// HeldBack, if set, protects the network of another CNI plugin: no new Conflist is written
	// beside that plugin's configurations, and HeldBack is called with their names.
	HeldBack func(beside []string)
	// IsDue, if set, is asked before the host gets its first Conflist. If it returns false, the text goes
	// only into the record, for InstallPending.
	IsDue func() bool
	// RequirePlugins makes Install fail before it writes a file, if a new or changed Conflist calls a
	// plugin that is neither in BinDir nor among the sources.
	RequirePlugins bool
	// DryRun reports the changes without making them.
	DryRun bool
	// Say reports each change of the host. Warn reports problems that an operator should look at.
	Say, Warn func(format string, args ...any)

	// Last, if set, is the caller's own step of an Uninstall. It is called once the runtime can no
	// longer call the plugin, but before Agent is removed, so that Uninstall can run again if it fails.
	Last func() error

	isBinDirReadOnly bool // the record's copy is left to the next Install

	after      func(step) error      // for tests: called after each step; an error ends the run
	isInMemory func(dir string) bool // for tests: replaces hostpaths.IsOnTmpfs
}

// Install writes the files of sources, by name, to the host. Files without a source stay as they
// are. If a directory is not writable or has too little room, Install changes nothing. After a later
// error the finished steps stay, and the next run completes the rest. Install may run at any time,
// also while pods start and end. It does not write a file again that is up to date.
func Install(ctx context.Context, o Options, sources map[string]Source) error {
	if err := o.checkDirs(ctx, sources); err != nil {
		return err
	}
	if !o.DryRun {
		for _, dir := range o.targetDirs(sources) {
			if err := os.MkdirAll(dir, 0o755); err != nil {
				return err
			}
		}
	}
	return o.run(ctx, sources, func(s state) []step { return o.chooseSteps(s, sources[Conflist]) })
}

// chooseSteps decides whether the host gets the network configuration, which may be nil, and returns the steps
// of the installation.
func (o Options) chooseSteps(s state, network Source) []step {
	if network == nil {
		return planInstall(s, omission{})
	}
	beside := s.findBlockingConfs()
	if text, isText := network.(Text); isText && o.IsDue != nil && !s.hasConflist() && !o.IsDue() {
		return planInstall(s, omission{beside: beside, pending: string(text)})
	}
	if o.HeldBack != nil && len(beside) > 0 {
		o.HeldBack(beside)
		return planInstall(s, omission{beside: beside})
	}
	if o.Replace {
		return append(planInstall(s, omission{}), planSetAside(s)...)
	}
	o.warnOfForeignConfs(s)
	return planInstall(s, omission{})
}

// InstallPending completes an Install whose Conflist was not due, and does nothing after any other. It writes
// only to ConfDir. Like Install, it respects o.HeldBack, and the next run completes one that was killed.
func InstallPending(ctx context.Context, o Options) error {
	r, err := readRecord(o.Path(recordFile))
	if err != nil || r.Pending == "" {
		return err
	}
	o.isBinDirReadOnly = true
	network := Text(r.Pending)
	return o.run(ctx, map[string]Source{Conflist: network}, func(s state) []step { return o.chooseSteps(s, network) })
}

// targetDirs returns the directories that an installation writes to.
func (o Options) targetDirs(sources map[string]Source) []string {
	dirs := []string{o.BinDir, o.ConfDir}
	if sources[Unit] != nil {
		dirs = append(dirs, o.UnitDir)
	}
	return dirs
}

// Uninstall restores the files that Install replaced, and removes the files that Install wrote:
// first the network configuration, last the binaries. On a host without an installation it changes
// nothing.
func Uninstall(ctx context.Context, o Options) error {
	if o.Last == nil {
		o.Last = func() error { return nil }
	}
	found, err := exists(o.ConfDir)
	switch {
	case err != nil:
		return err
	case !found:
		return o.Last()
	}
	return o.run(ctx, nil, planUninstall)
}

// makePrivateDir creates the directory for secret files, with access for root only. If the directory exists,
// its mode is corrected.
func (o Options) makePrivateDir() error {
	dir := o.Path(privateDir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return os.Chmod(dir, 0o700)
}

// warnOfForeignConfs warns of each configuration that the runtime prefers to Allod's. If HeldBack is
// set, it also warns of another CNI plugin's pod network that Allod's network overrides.
func (o Options) warnOfForeignConfs(s state) {
	for _, f := range s.others {
		switch {
		case f.exists && f.sortsFirst:
			o.Warn("%s sorts before %s: the runtime uses it, not Allod", o.Path(f.name), Conflist)
		case f.exists && f.isPodNetwork && o.HeldBack != nil: // written after Allod's, or left by a former plugin
			o.Warn("%[1]s is the network of another CNI plugin, but new pods get Allod's. If that is right, remove %[1]s. If not, set ALLOD_CONFLIST=none (--conflist none) and remove %[2]s",
				o.Path(f.name), o.Path(Conflist))
		}
	}
}

// run locks the host, reads its state, and executes the steps that plan derives from that state. sources
// is nil for an Uninstall. A dry run only reports the steps, except that it does call Options.Last.
func (o Options) run(ctx context.Context, sources map[string]Source, plan func(state) []step) error {
	if !o.DryRun {
		unlock, err := o.Lock()
		if err != nil {
			return err
		}
		defer unlock()
		if sources != nil {
			if err := o.makePrivateDir(); err != nil {
				return err
			}
		}
	}
	if o.isInMemory == nil {
		o.isInMemory = hostpaths.IsOnTmpfs
	}
	s, err := readState(ctx, o.Dirs, sources, o.isInMemory(o.ConfDir))
	if err != nil {
		return err
	}
	for _, name := range s.lostMigrations {
		o.Warn("a reboot has deleted %s, the network of this node's migration, because the directory is in memory; see docs/distributions.md", o.Path(name))
	}
	steps := plan(s)
	if err := o.checkPlugins(steps, sources); err != nil {
		return err
	}
	for _, st := range steps {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if !o.DryRun || st.op == opCallLast {
			if err := o.applyStep(ctx, st, sources); err != nil {
				return err
			}
		}
		o.reportStep(st)
		if o.after != nil {
			if err := o.after(st); err != nil {
				return err
			}
		}
	}
	return nil
}

// applyStep executes one step. The change is synced to disk before it returns. So a power cut cannot undo
// a step and keep a later one.
func (o Options) applyStep(ctx context.Context, st step, sources map[string]Source) error {
	path, saved := o.Path(st.name), o.savedPath(st.name)
	var err error
	switch st.op {
	case opRemoveTemporary:
		path = st.name
		err = os.Remove(path)
	case opSave:
		err = os.Link(path, saved)
		if errors.Is(err, errors.ErrUnsupported) || errors.Is(err, fs.ErrPermission) {
			// This file system has no hard links. With a rename, the path is missing until opPut.
			err = os.Rename(path, saved)
		}
	case opWriteRecord:
		path = o.Path(recordFile)
		err = o.writeRecord(st.record)
	case opCopyEdit:
		err = saveEditedCopy(ctx, path)
	case opPut:
		err = sources[st.name].Write(ctx, path)
	case opSetAside:
		err = os.Rename(path, saved)
	case opRestore:
		err = restoreSaved(saved, path)
	case opRemoveSaved:
		err = os.Remove(saved)
	case opRemove:
		err = o.removeFile(st.name)
	case opRemoveRecord:
		return o.removeRecord()
	case opCallLast:
		return o.Last()
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return syncDir(filepath.Dir(path))
}

// saveEditedCopy copies the file at path to the same name with editedSuffix.
func saveEditedCopy(ctx context.Context, path string) error {
	text, err := plaintext.ReadFile(path)
	if err != nil {
		return err
	}
	return Text(text).Write(ctx, path+editedSuffix)
}

// removeFile removes an installed file. The systemd unit is disabled first.
func (o Options) removeFile(name string) error {
	if name == Unit {
		if err := o.disableUnit(); err != nil {
			return err
		}
	}
	return os.Remove(o.Path(name))
}

// restoreSaved renames the saved file to its original name. If a run was killed right after it had
// linked the two names, they are the same file, and a rename would leave both. In that case the saved
// name is removed instead.
func restoreSaved(saved, path string) error {
	kept, err := os.Lstat(saved)
	if err != nil {
		return err
	}
	if current, err := os.Lstat(path); err == nil && os.SameFile(kept, current) {
		return os.Remove(saved)
	}
	return os.Rename(saved, path)
}

var privateTemporary = regexp.MustCompile(`^\.(token|kubeconfig|installed\.json)[0-9]+$`)

// removeRecord removes the record, its copy, its temporary files and its directory. If the directory has
// files of other programs, it stays.
func (o Options) removeRecord() error {
	dir := o.Path(privateDir)
	entries, err := readDir(dir)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if privateTemporary.MatchString(e.Name()) {
			if err := os.Remove(filepath.Join(dir, e.Name())); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	for _, name := range []string{recordCopy, recordFile} {
		if err := os.Remove(o.Path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	err = os.Remove(dir)
	if errors.Is(err, syscall.ENOTEMPTY) {
		o.Warn("%s stays, because it has files that no installation wrote", dir)
		return syncDir(dir)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return syncDir(o.ConfDir)
}

// reportStep reports a step to the operator.
func (o Options) reportStep(st step) {
	path, saved := o.Path(st.name), o.savedPath(st.name)
	say := func(done, would, format string, args ...any) {
		verb := done
		if o.DryRun {
			verb = "would " + would
		}
		o.Say(verb+" "+format, args...)
	}
	switch st.op {
	case opSave:
		say("kept", "keep", "%s, which somebody else installed, as %s", path, saved)
	case opCopyEdit:
		say("kept", "keep", "%s, which somebody edited after the installation, as %s", path, path+editedSuffix)
	case opPut:
		say("wrote", "write", "%s", path)
	case opSetAside:
		say("renamed", "rename", "%s to %s", path, saved)
	case opRestore:
		say("put back", "put back", "%s", path)
	case opRemoveSaved:
		say("removed", "remove", "%s, because a new %s exists", saved, st.name)
	case opRemove:
		say("removed", "remove", "%s", path)
	case opRemoveTemporary, opWriteRecord, opRemoveRecord, opCallLast: // of no interest to an operator
	}
}
