// SPDX-License-Identifier: Apache-2.0

package plugin

import (
	"errors"
	"os"
	"syscall"
)

// openHangupPoller returns an epoll descriptor that becomes readable when the other end of the pipe
// or socket f is closed. Go's own poller could watch f only in non-blocking mode, and that
// mode would change f for every process that has f open.
func openHangupPoller(f *os.File) (*os.File, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if info.Mode()&(os.ModeNamedPipe|os.ModeSocket) == 0 {
		return nil, errors.ErrUnsupported
	}
	epoll, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	// The event mask is empty, because epoll always reports EPOLLERR and EPOLLHUP.
	out := int(f.Fd())
	err = errors.Join(
		syscall.EpollCtl(epoll, syscall.EPOLL_CTL_ADD, out, &syscall.EpollEvent{}),
		syscall.SetNonblock(epoll, true), // for Go's poller
	)
	hangup := os.NewFile(uintptr(epoll), "epoll")
	if err != nil {
		_ = hangup.Close()
		return nil, os.NewSyscallError("epoll_ctl", err)
	}
	return hangup, nil
}

// hasEvent reports whether an epoll descriptor has an event.
func hasEvent(epoll uintptr) bool {
	n, err := syscall.EpollWait(int(epoll), make([]syscall.EpollEvent, 1), 0)
	return err == nil && n > 0
}
