// SPDX-License-Identifier: Apache-2.0

package install

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// CheckVersion runs binary with --version. It returns an error if the output has another name or
// version.
func CheckVersion(ctx context.Context, binary, name, want string) error {
	out, err := exec.CommandContext(ctx, binary, "--version").Output()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s does not exist: %s and %s of one release must be in one directory, or name their directory with --from", binary, Agent, Plugin)
	case errors.Is(err, syscall.ENOEXEC):
		return fmt.Errorf("%s does not run here: it was built for another architecture", binary)
	case err != nil:
		return fmt.Errorf("ask %s for its version: %w", binary, err)
	}
	got := strings.Fields(string(out))
	if len(got) < 2 || got[0] != name {
		return fmt.Errorf("%s is not %s: its --version answers %.80q", binary, name, out)
	}
	if got[1] != want {
		return fmt.Errorf("%s is version %s, and this is %s: use %s and %s of one release", binary, got[1], want, Agent, Plugin)
	}
	return nil
}

// checkDirs returns an error if a directory is not writable or lacks space, so that the installation
// does not fail halfway.
func (o Options) checkDirs(ctx context.Context, sources map[string]Source) error {
	need, err := o.measureSpaceNeeded(ctx, sources)
	if err != nil {
		return err
	}
	var errs []error
	for _, dir := range o.targetDirs(sources) {
		errs = append(errs, checkDirWritable(dir, need[dir]))
	}
	return errors.Join(errs...)
}

// measureSpaceNeeded returns the bytes that each directory needs, for the binaries that are not yet up to date.
func (o Options) measureSpaceNeeded(ctx context.Context, sources map[string]Source) (map[string]int64, error) {
	need := map[string]int64{}
	for name, src := range sources {
		b, ok := src.(Binary)
		if !ok {
			continue
		}
		info, err := os.Stat(string(b))
		if err != nil {
			return nil, err
		}
		if same, _ := b.Same(ctx, o.Path(name)); !same { // checkDirWritable reports the error
			need[filepath.Dir(o.Path(name))] += info.Size()
		}
	}
	return need, nil
}

// checkDirWritable returns an error if need bytes cannot be written to dir. If dir does not exist, its
// nearest existing parent counts.
func checkDirWritable(dir string, need int64) error {
	nearest := dir
	for {
		info, err := os.Stat(nearest)
		if err == nil {
			if !info.IsDir() {
				return fmt.Errorf("%s: %s is not a directory", dir, nearest)
			}
			break
		}
		if !errors.Is(err, fs.ErrNotExist) || nearest == filepath.Dir(nearest) {
			return err
		}
		nearest = filepath.Dir(nearest)
	}
	const writeAndSearch = 2 | 1
	switch err := syscall.Access(nearest, writeAndSearch); {
	case errors.Is(err, syscall.EROFS):
		return fmt.Errorf("%s can't be written: the file system is read-only; mount it writable, or name the directory that the runtime reads", dir)
	case err != nil:
		return fmt.Errorf("%s can't be written: %w; run this as root", dir, err)
	}
	var fsys syscall.Statfs_t
	if err := syscall.Statfs(nearest, &fsys); err != nil {
		return fmt.Errorf("free space of %s: %w", dir, err)
	}
	if free := int64(fsys.Bavail) * int64(fsys.Bsize); free < need {
		const mb = 1e6
		return fmt.Errorf("%s has %.1f MB of free space, and %.1f MB are needed", dir, float64(free)/mb, float64(need)/mb)
	}
	return nil
}

// Lock prevents two runs at the same time. It locks h.ConfDir itself: a lock file could be removed.
func (h Dirs) Lock() (unlock func(), err error) {
	f, err := os.Open(h.ConfDir)
	if err != nil {
		return nil, err
	}
	err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if err != nil {
		_ = f.Close()
		if errors.Is(err, syscall.EWOULDBLOCK) {
			return nil, fmt.Errorf("%s: another install, uninstall or migration is running: run this again when it has ended", h.ConfDir)
		}
		return nil, fmt.Errorf("lock %s: %w", h.ConfDir, err)
	}
	return func() { _ = f.Close() }, nil
}

func syncDir(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
