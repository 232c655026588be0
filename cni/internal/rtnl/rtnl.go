// SPDX-License-Identifier: Apache-2.0

//go:build linux

// Package rtnl is the plugin's access to the kernel's routing socket.
package rtnl

import (
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// kernelTimeout limits the wait for each answer of the kernel.
const kernelTimeout = 10 * time.Second

// Conn is a routing socket. It stays in the network namespace of the thread that has opened it.
type Conn struct{ conn *netlink.Conn }

// Dial opens a routing socket that receives the events of these multicast groups.
func Dial(groups uint32) (*Conn, error) {
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, &netlink.Config{Groups: groups})
	if err != nil {
		return nil, fmt.Errorf("open a netlink socket: %w", err)
	}
	return &Conn{conn}, nil
}

// Close closes the socket.
func (c *Conn) Close() error { return c.conn.Close() }

// Request sends a request, and returns the body of its only answer. A change needs the flag netlink.Acknowledge.
// The kernel's refusal is returned as a unix.Errno.
func (c *Conn) Request(kind netlink.HeaderType, flags netlink.HeaderFlags, body []byte) ([]byte, error) {
	if err := c.conn.SetDeadline(time.Now().Add(kernelTimeout)); err != nil {
		return nil, err
	}
	answers, err := c.conn.Execute(netlink.Message{Header: netlink.Header{Type: kind, Flags: netlink.Request | flags}, Data: body})
	if refusal, ok := errors.AsType[unix.Errno](err); ok {
		return nil, refusal
	}
	if err != nil {
		return nil, err
	}
	if len(answers) == 0 {
		return nil, errors.New("the kernel's answer is empty")
	}
	return answers[0].Data, nil
}

// Request is [Conn.Request] on a socket of its own.
func Request(kind netlink.HeaderType, flags netlink.HeaderFlags, body []byte) ([]byte, error) {
	c, err := Dial(0)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.Request(kind, flags, body)
}

// Await reads events until one is wanted.
func (c *Conn) Await(isWanted func(netlink.Message) bool) error {
	if err := c.conn.SetDeadline(time.Now().Add(kernelTimeout)); err != nil {
		return err
	}
	for {
		if events, err := c.conn.Receive(); err != nil || slices.ContainsFunc(events, isWanted) {
			return err
		}
	}
}

// ReadQueued returns the events that the kernel has queued, and waits for no more. It fails if the queue has overflowed.
func (c *Conn) ReadQueued() (all []netlink.Message, err error) {
	raw, err := c.conn.SyscallConn()
	if err != nil {
		return nil, err
	}
	for {
		var errPeek error
		if err := raw.Control(func(fd uintptr) { _, _, errPeek = unix.Recvfrom(int(fd), nil, unix.MSG_PEEK|unix.MSG_DONTWAIT) }); err != nil {
			return nil, err
		}
		if errors.Is(errPeek, unix.EAGAIN) {
			return all, nil
		}
		if errPeek != nil {
			return nil, errPeek
		}
		events, err := c.conn.Receive()
		if err != nil {
			return nil, err
		}
		all = append(all, events...)
	}
}

// Dump returns all links (RTM_GETLINK), addresses (RTM_GETADDR) or routes (RTM_GETROUTE). It repeats a dump that the kernel
// marks as interrupted, because that may lack objects. If all tries are, it returns their messages together,
// and false.
func Dump(kind, tries int) (messages []netlink.Message, isComplete bool, err error) {
	for range tries {
		// A Conn would hide the last message, which may be the only one with the mark.
		raw, err := syscall.NetlinkRIB(kind, unix.AF_UNSPEC)
		if err != nil {
			return nil, false, err
		}
		latest, isComplete, err := parseDump(raw)
		if err != nil || isComplete {
			return latest, isComplete, err
		}
		messages = append(messages, latest...)
	}
	return messages, false, nil
}

func parseDump(raw []byte) (messages []netlink.Message, isComplete bool, err error) {
	parsed, err := syscall.ParseNetlinkMessage(raw)
	isComplete = err == nil
	for _, m := range parsed {
		isComplete = isComplete && m.Header.Flags&unix.NLM_F_DUMP_INTR == 0
		if m.Header.Type != unix.NLMSG_DONE {
			messages = append(messages, netlink.Message{Header: netlink.Header{Type: netlink.HeaderType(m.Header.Type)}, Data: m.Data})
		}
	}
	return messages, isComplete, err
}
