// SPDX-License-Identifier: Apache-2.0

package delqueue

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/allod/allod/internal/filelock"
)

// The queue's directory has this layout:
//
//	<hash>.json             the DEL of one attachment
//	dead/<hash>.json        a dead letter: a DEL that the store refuses
//	dead/<name>.<why>.<n>   a damaged entry, or an entry of another node
//	tmp/                    new files before they are complete, and the files of entry locks
//
// There are three kinds of lock, and all work across processes:
//
//   - The directory lock is held only briefly. Adding, moving or removing an entry needs it
//     exclusively. Looking for an entry in both the directory and dead/ needs it shared, so that an
//     entry is not missed while it moves between the two.
//   - An entry lock is held while the DEL of that entry runs (see lockEntry).
//   - The lock of tmp/ is held shared by every process that has files there. So a process that gets
//     it exclusively knows that the files in tmp/ were left by processes that have ended.

func (q *Queue) entryPath(name string) string { return filepath.Join(q.dir, name) }
func (q *Queue) deadPath(name string) string  { return filepath.Join(q.dir, "dead", name) }
func (q *Queue) tmpDir() string               { return filepath.Join(q.dir, "tmp") }

// makeDirs creates the missing directories, and syncs them to disk.
func (q *Queue) makeDirs() error {
	for _, dir := range []string{q.dir, q.deadPath(""), q.tmpDir()} {
		if err := makeDir(dir); err != nil {
			return err
		}
	}
	return nil
}

// makeDir is os.MkdirAll, except that it syncs the parent of each directory that it creates.
func makeDir(dir string) error {
	err := os.Mkdir(dir, 0o700)
	if errors.Is(err, fs.ErrNotExist) {
		if err := makeDir(filepath.Dir(dir)); err != nil {
			return err
		}
		err = os.Mkdir(dir, 0o700)
	}
	switch {
	case errors.Is(err, fs.ErrExist):
		return nil
	case err != nil:
		return err
	}
	return syncDir(filepath.Dir(dir))
}

// checkWritable returns an error if no file can be created in dir, or dir itself cannot be created.
func checkWritable(dir string) error {
	err := unix.Access(dir+"/.", unix.W_OK|unix.X_OK)
	parent := filepath.Dir(dir)
	if errors.Is(err, fs.ErrNotExist) && parent != dir {
		return checkWritable(parent)
	}
	if err != nil {
		return &fs.PathError{Op: "write to", Path: dir, Err: err}
	}
	return nil
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// lockDir locks the directory itself (flock(2)). This needs no lock file, and so also works on a full
// or read-only disk.
func lockDir(dir string, how int) (release func(), err error) {
	d, err := os.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	for {
		if err = unix.Flock(int(d.Fd()), how); !errors.Is(err, unix.EINTR) {
			break
		}
	}
	if err != nil {
		_ = d.Close()
		return nil, fmt.Errorf("lock %s: %w", dir, err)
	}
	return func() { _ = d.Close() }, nil
}

// withDirLock runs fn with the exclusive lock of the directory.
func (q *Queue) withDirLock(fn func() error) error {
	release, err := lockDir(q.dir, unix.LOCK_EX)
	if err != nil {
		return err
	}
	defer release()
	return fn()
}

// lockEntry takes the entry lock of name, so that only one caller on this host runs that DEL at a time.
// Other callers wait.
func (q *Queue) lockEntry(ctx context.Context, name string) (release func(), err error) {
	if err := q.makeDirs(); err != nil {
		return nil, err
	}
	unlockTmp, err := lockDir(q.tmpDir(), unix.LOCK_SH)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(q.tmpDir(), name+entryLockSuffix)
	const exclusive = true
	lock, err := filelock.Acquire(ctx, path, exclusive)
	if err != nil {
		unlockTmp()
		return nil, err
	}
	return func() {
		_ = os.Remove(path) // waiting callers notice this, and lock a new file
		lock.Release()
		unlockTmp()
	}, nil
}

// removeLeftoverFiles removes the files of dead processes from tmp.
func (q *Queue) removeLeftoverFiles() error {
	release, err := lockDir(q.tmpDir(), unix.LOCK_EX|unix.LOCK_NB)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, unix.EWOULDBLOCK):
		return nil // tmp does not exist, or another process has files there
	case err != nil:
		return err
	}
	defer release()
	left, _, err := q.listTmp()
	for _, name := range left {
		err = errors.Join(err, os.Remove(filepath.Join(q.tmpDir(), name)))
	}
	return err
}

// listTmp returns the names of the queue's files in tmp, and of the other files there.
func (q *Queue) listTmp() (own, foreign []string, err error) {
	files, err := os.ReadDir(q.tmpDir())
	for _, f := range files {
		if isTemporary(f.Name()) {
			own = append(own, f.Name())
		} else {
			foreign = append(foreign, f.Name())
		}
	}
	return own, foreign, err
}

// list returns the names of the entries, and of files that do not belong to the queue.
func (q *Queue) list() (names, foreign []string, err error) {
	files, err := os.ReadDir(q.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, err
	}
	for _, f := range files {
		switch name := f.Name(); {
		case isEntry(name):
			names = append(names, name)
		case !slices.Contains([]string{q.deadPath(""), q.tmpDir()}, q.entryPath(name)):
			foreign = append(foreign, name)
		}
	}
	return names, foreign, nil
}

// hasEntry reports whether an entry for this store exists, in the queue or in dead/. A file that is
// unfit for replay counts too. hasEntry returns an error if the disk cannot be read.
func (q *Queue) hasEntry(name string) (bool, error) {
	release, err := lockDir(q.dir, unix.LOCK_SH)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("%w%s", err, diskAdvice(err))
	}
	defer release()
	for _, path := range []string{q.entryPath(name), q.deadPath(name)} {
		switch f, _, err := q.openEntry(path); {
		case err == nil:
			return true, f.Close()
		case isUnfit(err):
			return true, nil
		case !errors.Is(err, fs.ErrNotExist):
			return false, err
		}
	}
	return false, nil
}

// unfitError is the reason why this node must not replay a file: the file is damaged, or the DEL
// belongs to another node.
type unfitError struct {
	kind string // part of the file's new name in dead
	error
}

func unreadableError(format string, args ...any) error {
	return &unfitError{"unreadable", fmt.Errorf(format, args...)}
}

func isUnfit(err error) bool {
	_, ok := errors.AsType[*unfitError](err)
	return ok
}

// openEntry opens and decodes the entry at path. The caller must close the file. While the file is
// open, its inode cannot be reused, so os.SameFile tells reliably whether the entry was replaced.
//
// The error is fs.ErrNotExist, an *unfitError, or an error of the disk. An entry of another store
// counts as one that does not exist.
func (q *Queue) openEntry(path string) (*os.File, entry, error) {
	return q.openFile(path, filepath.Base(path), q.node)
}

// openDead is openEntry for a file in dead/, which may belong to any node, and have the suffix of setAside.
func (q *Queue) openDead(path string) (*os.File, entry, error) {
	sum, _, _ := strings.Cut(filepath.Base(path), ".")
	return q.openFile(path, sum+".json", "")
}

// openFile opens the entry with this name at path, if it is one of the node.
func (q *Queue) openFile(path, name, node string) (*os.File, entry, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	switch {
	case errors.Is(err, unix.ELOOP), errors.Is(err, unix.ENXIO):
		return nil, entry{}, unreadableError("it is a link or a socket")
	case err != nil:
		return nil, entry{}, err
	}
	e, err := q.readFile(f, name, node)
	if err != nil {
		_ = f.Close()
		return nil, entry{}, err
	}
	return f, e, nil
}

// readFile decodes an open entry, and checks that it belongs to this store and to the node.
func (q *Queue) readFile(f *os.File, name, node string) (entry, error) {
	info, err := f.Stat()
	switch {
	case err != nil:
		return entry{}, err
	case !info.Mode().IsRegular():
		return entry{}, unreadableError("it is not a regular file (%s)", info.Mode().Type())
	}
	data, err := io.ReadAll(io.LimitReader(f, maxEntry+1))
	if err != nil {
		return entry{}, err
	}
	e, err := decodeEntry(name, data)
	switch {
	case err != nil:
		return entry{}, unreadableError("%w", err)
	case q.isForOtherStore(e):
		return entry{}, errOtherStore
	case e.Node != "" && node != "" && e.Node != node: // An unknown name matches any node (case D4).
		return entry{}, &unfitError{"other-node", fmt.Errorf("it was queued on node %s, and this is %s", e.Node, node)}
	}
	return e, nil
}

// setAside moves the file at path unchanged to the directory "dead", if the file is damaged or belongs to another
// node. It reads the file itself, because a new DEL may have replaced the one that the caller saw. The caller holds
// the directory lock.
func (q *Queue) setAside(path string) error {
	f, _, err := q.openEntry(path)
	if err == nil {
		return f.Close()
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	unfit, ok := errors.AsType[*unfitError](err)
	if !ok {
		return err
	}
	for n := 1; ; n++ {
		to := q.deadPath(fmt.Sprintf("%s.%s.%d", filepath.Base(path), unfit.kind, n))
		if _, err := os.Lstat(to); err == nil {
			continue // This name is taken.
		}
		if err := os.Rename(path, to); err != nil {
			return err
		}
		q.log.Warn("a file in the DEL queue is damaged or belongs to another node; it was moved and is never replayed: if it stays, look at the file and delete it",
			"file", to, "node", q.node, "err", unfit)
		return nil
	}
}

// removeIfUnchanged removes the entry at path if it is still the file f. If a newer DEL has replaced the
// entry, the newer DEL stays. The caller holds the directory lock.
func removeIfUnchanged(path string, f *os.File) error {
	ours, err := f.Stat()
	if err != nil {
		return err
	}
	current, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case !os.SameFile(ours, current):
		return nil
	}
	// The removal is not synced. After a power cut the DEL may run again. That is harmless: no old
	// sandbox runs then, and a new ADD first completes the queued DEL.
	return os.Remove(path)
}
