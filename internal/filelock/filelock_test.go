// SPDX-License-Identifier: Apache-2.0

package filelock

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func take(t *testing.T, path string, exclusive bool) func() {
	t.Helper()
	l, err := Acquire(t.Context(), path, exclusive)
	if err != nil {
		t.Fatal(err)
	}
	return l.Release
}

func TestExclusiveKeepsOthersOut(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	release := take(t, path, true)
	waiting := make(chan *Lock)
	go func() {
		r, err := Acquire(context.WithoutCancel(t.Context()), path, false)
		if err != nil {
			t.Error(err)
		}
		waiting <- r
	}()
	select {
	case <-waiting:
		t.Fatal("a reader got a lock that is held exclusively")
	default:
	}
	release()
	r := <-waiting
	take(t, path, false)() // readers share
	r.Release()
	if i, err := os.Stat(path); err != nil || i.Mode().Perm() != 0o600 {
		t.Errorf("the lock file is %v, %v; want mode 0600", i, err)
	}
}

// The wait ends with its context. A lock that arrives later is given back.
func TestWaitEndsWithItsContext(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	release := take(t, path, true)
	ctx, cancel := context.WithCancelCause(t.Context())
	done := make(chan error)
	go func() {
		_, err := Acquire(ctx, path, true)
		done <- err
	}()
	because := errors.New("the pod is gone")
	cancel(because)
	if err := <-done; !errors.Is(err, because) || !strings.Contains(err.Error(), path) {
		t.Errorf("got %v; want the cause and the path", err)
	}
	if _, err := Acquire(ctx, path, true); !errors.Is(err, because) {
		t.Errorf("a context that has ended: %v", err)
	}
	release()
	take(t, path, true)()
}

// The error of a process that waits in vain names the process that holds the lock, and no
// waiting process.
func TestHolderIsNamed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	if got := Holder(path); got != "" {
		t.Errorf("no file is held by %q", got)
	}
	release := take(t, path, true)
	held := fmt.Sprintf("process %d (%s", os.Getpid(), os.Args[0])
	if len(held) > maxCommand {
		held = held[:maxCommand]
	}
	ctx, cancel := context.WithCancel(t.Context())
	waits := make(chan error)
	for range 2 {
		go func() {
			_, err := Acquire(ctx, path, true)
			waits <- err
		}()
	}
	for again := time.Tick(time.Millisecond); opened(t, path) < 3; {
		<-again
	}
	cancel()
	for range 2 {
		if err := <-waits; !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "wait for "+held) {
			t.Errorf("got %v; want it to name %q", err, held)
		}
	}
	if got := Holder(path); !strings.HasPrefix(got, held) || strings.Count(got, "process") != 1 {
		t.Errorf("held by %q, want %q alone", got, held)
	}
	release()
	for again := time.Tick(time.Millisecond); opened(t, path) > 0; { // a goroutine that gave up still gets the lock, and gives it back
		<-again
	}
	take(t, path, true)()
	if got := Holder(path); got != "" {
		t.Errorf("after the release it is held by %q", got)
	}
}

// opened returns how often this process has the file at path open: once for each holder, and once for
// each goroutine that waits. /proc/locks could repeat a line.
func opened(t *testing.T, path string) (n int) {
	t.Helper()
	file, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	open, _ := filepath.Glob("/proc/self/fd/*") // the pattern is valid
	for _, fd := range open {
		if info, err := os.Stat(fd); err == nil && os.SameFile(info, file) {
			n++
		}
	}
	return n
}

func TestErrorsKeepTheSystems(t *testing.T) {
	path := filepath.Join(t.TempDir(), "missing", "lock")
	if _, err := Acquire(t.Context(), path, true); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

// Anything but a regular file is refused at once: opening a pipe would hang, and the target of
// a link belongs to somebody else.
func TestNotLockable(t *testing.T) {
	dir := t.TempDir()
	target := filepath.Join(dir, "target")
	if err := os.WriteFile(target, []byte("precious"), 0o600); err != nil {
		t.Fatal(err)
	}
	link, pipe := filepath.Join(dir, "link"), filepath.Join(dir, "pipe")
	if err := errors.Join(os.Symlink(target, link), syscall.Mkfifo(pipe, 0o600)); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{link, pipe, "/dev/zero"} {
		if _, err := Acquire(t.Context(), path, true); !errors.Is(err, ErrNotLockable) {
			t.Errorf("%s: %v, want ErrNotLockable", path, err)
		}
	}
}

// If the file is removed during the wait, the lock is taken on the new file.
func TestRemovedFileIsNotTheLock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "lock")
	release := take(t, path, true)
	started, got := make(chan struct{}), make(chan *Lock)
	go func() {
		close(started)
		l, err := Acquire(context.WithoutCancel(t.Context()), path, true)
		if err != nil {
			t.Error(err)
		}
		got <- l
	}()
	<-started
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	release()
	l := <-got
	defer l.Release()
	if !l.isStillAt(path) {
		t.Error("the lock is on a file that nobody else sees")
	}
}
