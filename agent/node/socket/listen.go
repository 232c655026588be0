// SPDX-License-Identifier: Apache-2.0

//go:build linux

package socket

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"
)

// ErrInUse means that another process listens on the socket. If an old agent is about to
// end, Listen succeeds a moment later.
var ErrInUse = errors.New("another process listens there: is a second agent running?")

// backlog is the number of callers that may wait to be accepted. The kernel lowers it to
// net.core.somaxconn. If the backlog is full, connecting fails.
const backlog = 4096

// Listen creates the agent's socket at an absolute path. It creates the directory if necessary.
// The socket has mode 0600 from the start. Listen replaces an old socket without a listener,
// but no other file.
//
// If several agents start at once, one succeeds, and the others get ErrInUse. For that the
// listener keeps the file path.lock locked until it is closed or its process ends. The lock
// file itself stays.
func Listen(path string) (net.Listener, error) {
	l, err := makeSocket(path)
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", path, err)
	}
	return l, nil
}

// makeSocket takes the lock and creates the socket. The listener holds the lock until it is closed.
func makeSocket(path string) (_ net.Listener, err error) {
	if !filepath.IsAbs(path) {
		return nil, errors.New("not an absolute path")
	}
	if longest := len(syscall.RawSockaddrUnix{}.Path) - 1; len(path) > longest {
		return nil, fmt.Errorf("the path has %d bytes; a socket's may have %d", len(path), longest)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return nil, err
	}
	lock, err := os.OpenFile(path+".lock", os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			_ = lock.Close()
		}
	}()
	err = syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	switch {
	case errors.Is(err, syscall.EWOULDBLOCK):
		return nil, ErrInUse
	case err != nil:
		return nil, os.NewSyscallError("flock", err)
	}
	if err := removeStaleSocket(path); err != nil {
		return nil, err
	}
	l, err := bindPrivateSocket(path)
	if err != nil {
		return nil, err
	}
	file, err := os.Lstat(path)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	out := &listener{UnixListener: l, path: path, file: file, interval: watchInterval}
	out.closeOnce = sync.OnceValue(func() error {
		defer lock.Close()
		if out.hasFile() {
			_ = os.Remove(path)
		}
		return l.Close()
	})
	return out, nil
}

// removeStaleSocket removes the socket at path if nobody listens on it. It leaves any other file
// alone. Only the error "connection refused" proves that nobody listens.
func removeStaleSocket(path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode().Type() != fs.ModeSocket:
		return errors.New("the existing file is not a socket; remove the file, or choose another path")
	}
	conn, err := net.Dial("unix", path)
	switch {
	case err == nil:
		_ = conn.Close()
		return ErrInUse
	case errors.Is(err, syscall.ECONNREFUSED):
		return os.Remove(path)
	}
	return fmt.Errorf("find out whether a process listens there: %w", err)
}

// bindPrivateSocket creates the socket with mode 0600. The net package cannot do this: the mode of its
// sockets depends on the umask, which belongs to the whole process.
func bindPrivateSocket(path string) (*net.UnixListener, error) {
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK, 0)
	if err != nil {
		return nil, os.NewSyscallError("socket", err)
	}
	f := os.NewFile(uintptr(fd), path)
	defer f.Close() // the listener has a duplicate
	// On Linux, bind copies the mode of the socket to the new file (unix_bind).
	if err := syscall.Fchmod(fd, 0o600); err != nil {
		return nil, os.NewSyscallError("fchmod", err)
	}
	if err := syscall.Bind(fd, &syscall.SockaddrUnix{Name: path}); err != nil {
		return nil, os.NewSyscallError("bind", err)
	}
	if err := syscall.Listen(fd, backlog); err != nil {
		return nil, os.NewSyscallError("listen", err)
	}
	l, err := net.FileListener(f)
	if err != nil {
		return nil, err
	}
	u, ok := l.(*net.UnixListener)
	if !ok {
		return nil, errors.Join(fmt.Errorf("%T is not a unix socket", l), l.Close())
	}
	u.SetUnlinkOnClose(false) // see listener.Close
	return u, nil
}

// watchInterval is the time between two checks that the socket's file still exists.
const watchInterval = 5 * time.Second

// listener keeps its lock until the socket is removed, so that it never removes the socket
// of the next agent.
type listener struct {
	*net.UnixListener
	path      string
	file      fs.FileInfo // the socket's file; no other file is the same while the socket is open
	interval  time.Duration
	closeOnce func() error // runs once: afterwards the path belongs to the next agent
}

// hasFile reports whether path is still the file of this socket.
func (l *listener) hasFile() bool {
	now, err := os.Lstat(l.path)
	return err == nil && os.SameFile(now, l.file)
}

// watchFile returns nil when ctx ends, or an error if the socket's file has been removed or
// replaced. Callers can then no longer connect, and the listener itself gets no error.
func (l *listener) watchFile(ctx context.Context) error {
	tick := time.NewTicker(l.interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if !l.hasFile() {
			return fmt.Errorf("%s was removed or replaced, so no plugin can call this agent: start it again", l.path)
		}
	}
}

// Close removes the socket's file, unless the file now belongs to another agent. A second agent can
// start in spite of the lock if somebody has removed the lock file. Accepted connections stay open.
func (l *listener) Close() error { return l.closeOnce() }
