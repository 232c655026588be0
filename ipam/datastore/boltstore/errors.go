// SPDX-License-Identifier: Apache-2.0

package boltstore

import (
	"errors"
	"fmt"
	"io/fs"
	"syscall"

	bolterrors "go.etcd.io/bbolt/errors"
)

// The errors of a store. After each of them the file is unchanged. After any other error the
// write may have been applied.
var (
	// ErrNoStore means that the file does not exist.
	ErrNoStore = errors.New("no such store")
	// ErrExists means that Create found a file or directory at the path.
	ErrExists = errors.New("already there")
	// ErrDamaged means that the file is a store, but a page or a value has changed since it was written.
	ErrDamaged = errors.New("damaged")
	// ErrNotStore means that the file is empty or of another program.
	ErrNotStore = errors.New("not an Allod store")
	// ErrNewer means that the file was written by a later version of Allod.
	ErrNewer = errors.New("written by a newer version")
	// ErrFull means that no space is left for the write (device, quota or file size limit).
	ErrFull = errors.New("no space left")
	// ErrBusy means that a program that is not Allod has the file open.
	ErrBusy = errors.New("in use by another program")
)

// errReadOnly is returned by the writing methods of a Tx in View.
var errReadOnly = errors.New("write in a read-only transaction")

// explainError adds the path, the reason and the remedy to err.
func explainError(path string, err error) error {
	advice := ""
	switch {
	case errors.Is(err, ErrNoStore), errors.Is(err, fs.ErrNotExist):
		if !errors.Is(err, ErrNoStore) {
			err = fmt.Errorf("%w (%w)", ErrNoStore, err)
		}
		advice = fmt.Sprintf(": create it with `allod-agent apply -f FILE --datastore-path %s`, "+
			"which also records the addresses of running containers, or restore it from a backup", path)
	case errors.Is(err, ErrDamaged):
		advice = "; the file was left as it is: restore it from a backup, or move it away and apply the pools again"
	case errors.Is(err, ErrNotStore):
		advice = "; the file was left as it is: give the path of a store. If it was one, restore it from a backup, " +
			"or move it away and apply the pools again"
	case errors.Is(err, ErrNewer):
		advice = ": use that version of Allod"
	case errors.Is(err, fs.ErrPermission):
		advice = ": run as the owner of the store (root)"
	case errors.Is(err, bolterrors.ErrTimeout):
		return fmt.Errorf("store %s: %w: stop that program and try again", path, ErrBusy)
	case isFull(err):
		return fmt.Errorf("store %s: %w (%w): free some disk space and try again", path, ErrFull, err)
	}
	return fmt.Errorf("store %s: %w%s", path, err, advice)
}

func isFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EFBIG)
}

// damagedError returns an ErrDamaged that names the page.
func damagedError(page uint64, format string, args ...any) error {
	return fmt.Errorf("%w: page %d: %s", ErrDamaged, page, fmt.Sprintf(format, args...))
}
