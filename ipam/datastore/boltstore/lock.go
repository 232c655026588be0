// SPDX-License-Identifier: Apache-2.0

package boltstore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"

	"github.com/allod/allod/internal/filelock"
)

// The lock files. They are never removed, see the package comment.
const (
	lockSuffix = ".lock"
	turnSuffix = ".turn"
)

// The values for the parameter exclusive of the functions that take a lock.
const sharedLock, exclusiveLock = false, true

// Files returns the files that a store at path consists of, the store first.
func Files(path string) []string { return []string{path, path + lockSuffix, path + turnSuffix} }

// lockStore takes the lock of the store at path, exclusive or shared, and returns a function
// that releases it. A reader on a read-only file system needs no lock.
func lockStore(ctx context.Context, path string, exclusive bool) (func(), error) {
	if err := refuseForeignFile(path); err != nil {
		return nil, err
	}
	lock, err := acquireInTurn(ctx, path, exclusive)
	if errors.Is(err, syscall.EROFS) && !exclusive {
		return func() {}, nil // nobody can write here, and no process that locked earlier could
	}
	if err != nil {
		return nil, err
	}
	return lock.Release, nil
}

// acquireInTurn takes the store's lock, and holds the turn file exclusively while it waits.
//
// The kernel lets new readers pass a waiting writer. With eight processes that read all the time, a
// write took a second. Because a waiting writer holds the turn, no new reader can start, and the writer
// waits only for the present ones.
func acquireInTurn(ctx context.Context, path string, exclusive bool) (*filelock.Lock, error) {
	turn, err := filelock.Acquire(ctx, path+turnSuffix, exclusiveLock)
	if err != nil {
		if ctx.Err() != nil { // the holder of the turn waits too, so name the holder of the lock
			if holder := filelock.Holder(path + lockSuffix); holder != "" {
				err = fmt.Errorf("%w; %s is held by %s", err, path+lockSuffix, holder)
			}
		}
		return nil, err
	}
	defer turn.Release()
	return filelock.Acquire(ctx, path+lockSuffix, exclusive)
}

// refuseForeignFile returns ErrNotStore for a file that was never locked and is not a bbolt file,
// so that no lock file appears beside another program's file. The file is verified later, under
// the lock.
func refuseForeignFile(path string) error {
	if _, err := os.Lstat(path + lockSuffix); err == nil {
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil // the file does not exist, or the lock returns a better error
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	_, err = findPageSize(f, uint64(max(info.Size(), 0)))
	return err
}
