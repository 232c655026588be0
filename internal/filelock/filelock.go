// SPDX-License-Identifier: Apache-2.0

// Package filelock waits for an advisory lock on a file (flock(2)) without polling, and no
// longer than its context. It never removes the lock file: a process that waits on a removed
// file would get a lock that no other process sees.
package filelock

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"
)

// ErrNotLockable means that the path is not a regular file. Opening it could hang, or the lock could be
// on another file.
var ErrNotLockable = errors.New("not a regular file")

// Lock is a held lock. Release gives it back. The kernel also gives it back when the process
// ends.
type Lock struct{ f *os.File }

// File returns the locked file, so that the holder can read and write it.
func (l *Lock) File() *os.File { return l.f }

// Release gives the lock back. It may be called once.
func (l *Lock) Release() { _ = l.f.Close() }

// Acquire takes an exclusive or a shared lock on the file at path, and creates the file if it
// does not exist. The wait is one blocking system call that ctx cannot interrupt. If ctx ends
// first, Acquire returns its error at once, with the process that holds the lock (see
// [Holder]); the waiting goroutine gives the lock back as soon as it gets it. System errors
// stay in the error chain. A symbolic link, pipe or device is ErrNotLockable.
func Acquire(ctx context.Context, path string, exclusive bool) (*Lock, error) {
	for {
		l, err := openAndLock(ctx, path, exclusive)
		if err != nil {
			return nil, fmt.Errorf("lock %s: %w", path, err)
		}
		if l.isStillAt(path) {
			return l, nil
		}
		l.Release() // the file was removed during the wait, and other processes lock the new file
	}
}

// openAndLock first tries to lock the file without waiting. If the lock is taken, a goroutine makes the
// blocking call, so that the caller can return when ctx ends.
func openAndLock(ctx context.Context, path string, exclusive bool) (*Lock, error) {
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	access, how := os.O_RDONLY, unix.LOCK_SH
	if exclusive {
		access, how = os.O_RDWR, unix.LOCK_EX
	}
	f, err := openRegularFile(path, access)
	if err != nil {
		return nil, err
	}
	err = flock(f, how|unix.LOCK_NB)
	if err == nil {
		return &Lock{f}, nil
	}
	if !errors.Is(err, unix.EWOULDBLOCK) {
		_ = f.Close()
		return nil, err
	}
	got := make(chan error)
	go func() {
		err := flock(f, how)
		select {
		case got <- err:
		case <-ctx.Done():
			_ = f.Close() // The caller has given up, so release the lock again.
		}
	}()
	select {
	case err := <-got:
		if err != nil {
			_ = f.Close()
			return nil, err
		}
		return &Lock{f}, nil
	case <-ctx.Done():
		holder := Holder(path)
		if holder == "" {
			holder = "another process"
		}
		return nil, fmt.Errorf("wait for %s to finish: %w", holder, context.Cause(ctx))
	}
}

// openRegularFile opens a regular file, and creates it if it does not exist. It never waits, as opening a
// pipe without a reader would, and follows no link, because the target can be another program's
// file.
func openRegularFile(path string, access int) (*os.File, error) {
	f, err := os.OpenFile(path, access|os.O_CREATE|unix.O_NONBLOCK|unix.O_NOFOLLOW, 0o600)
	switch {
	case errors.Is(err, unix.ELOOP):
		return nil, fmt.Errorf("%w: it is a symbolic link", ErrNotLockable)
	case err != nil:
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		_ = f.Close()
		return nil, err
	}
	if !info.Mode().IsRegular() {
		_ = f.Close()
		return nil, fmt.Errorf("%w (%s)", ErrNotLockable, info.Mode().Type())
	}
	return f, nil
}

// flock calls flock(2), and repeats the call if a signal interrupts it.
func flock(f *os.File, how int) error {
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var flockErr error
	err = raw.Control(func(fd uintptr) {
		for {
			if flockErr = unix.Flock(int(fd), how); !errors.Is(flockErr, syscall.EINTR) {
				return
			}
		}
	})
	return errors.Join(err, flockErr)
}

// isStillAt reports whether the locked file is still the file at path.
func (l *Lock) isStillAt(path string) bool {
	held, err := l.f.Stat()
	if err != nil {
		return false
	}
	there, err := os.Lstat(path)
	return err == nil && os.SameFile(held, there)
}
