// SPDX-License-Identifier: Apache-2.0

//go:build linux

package socket

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"syscall"
)

// maxConns is the number of requests served at once. Further callers wait to be accepted,
// and are not refused: a starting node has hundreds of callers at the same moment.
const maxConns = 1024

// limitedListener accepts connections only from permitted users, and only a limited number
// at a time. One goroutine may call Accept.
type limitedListener struct {
	net.Listener
	self       uint32        // the user who may call, besides root
	slots      chan struct{} // has one entry for each open connection
	closed     chan struct{}
	closeOnce  func() // closes closed
	fullLogged bool   // true after the warning that callers wait, until a slot is free without waiting
	log        *slog.Logger
}

func limitCallers(l net.Listener, slots int, log *slog.Logger) *limitedListener {
	closed := make(chan struct{})
	return &limitedListener{
		Listener: l, self: uint32(os.Geteuid()), log: log,
		slots: make(chan struct{}, slots), closed: closed, closeOnce: sync.OnceFunc(func() { close(closed) }),
	}
}

// Accept implements net.Listener.
func (l *limitedListener) Accept() (net.Conn, error) {
	if err := l.takeSlot(); err != nil {
		return nil, err
	}
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			<-l.slots
			return nil, err
		}
		if err := l.checkCaller(conn); err != nil {
			l.log.Warn("refuse a caller", "err", err)
			_ = conn.Close()
			continue
		}
		return &limitedConn{Conn: conn, release: sync.OnceFunc(func() { <-l.slots })}, nil
	}
}

// takeSlot waits until fewer connections than the limit are open, or the listener is closed.
func (l *limitedListener) takeSlot() error {
	select {
	case l.slots <- struct{}{}:
		l.fullLogged = false
		return nil
	default:
	}
	if !l.fullLogged {
		l.fullLogged = true
		l.log.Warn("the limit of concurrent requests is reached, and further requests wait", "limit", cap(l.slots))
	}
	select {
	case l.slots <- struct{}{}:
		return nil
	case <-l.closed:
		return net.ErrClosed
	}
}

// checkCaller returns an error unless the process at the other end runs as root or as the
// agent's own user. Normally the mode of the socket keeps other users out. checkCaller also
// does so after somebody has changed the mode.
func (l *limitedListener) checkCaller(conn net.Conn) error {
	who, err := callerOf(conn)
	if err != nil {
		return fmt.Errorf("find out the caller's user: %w", err)
	}
	if who.Uid != 0 && who.Uid != l.self {
		return fmt.Errorf("process %d runs as user %d: only root may call the agent", who.Pid, who.Uid)
	}
	return nil
}

// callerOf returns the process and user that opened the connection. The kernel recorded them
// at that moment.
func callerOf(conn net.Conn) (*syscall.Ucred, error) {
	c, ok := conn.(syscall.Conn)
	if !ok {
		return nil, errors.New("the connection has no file descriptor")
	}
	raw, err := c.SyscallConn()
	if err != nil {
		return nil, err
	}
	var (
		who    *syscall.Ucred
		failed error
	)
	err = raw.Control(func(fd uintptr) {
		who, failed = syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
	})
	return who, errors.Join(err, os.NewSyscallError("getsockopt", failed))
}

// Close implements net.Listener. Accepted connections stay open.
func (l *limitedListener) Close() error {
	l.closeOnce()
	return l.Listener.Close()
}

// limitedConn is a connection that occupies a slot until it is closed.
type limitedConn struct {
	net.Conn
	release func()
}

// Close implements net.Conn.
func (c *limitedConn) Close() error {
	defer c.release()
	return c.Conn.Close()
}
