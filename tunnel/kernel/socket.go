// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"net/netip"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// socket is a netlink socket for the objects whose number grows with the cluster. It reuses one buffer, whereas the
// library allocates some hundred bytes for each object that it reads. The library also knows no nexthop objects.
type socket struct {
	fd       int
	sequence uint32 // of the last request
	buffer   []byte
}

// maxDatagram is twice the size up to which the kernel packs the messages of a dump into one datagram.
const maxDatagram = 64 << 10

func openSocket(protocol int) (*socket, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, protocol)
	if err != nil {
		return nil, fmt.Errorf("open a netlink socket: %w", err)
	}
	_ = unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, new(unix.NsecToTimeval(int64(socketTimeout))))
	// Linux before 4.20 lacks this option and ignores the filters of dumps, so callers filter too.
	_ = unix.SetsockoptInt(fd, unix.SOL_NETLINK, unix.NETLINK_GET_STRICT_CHK, 1)
	return &socket{fd: fd, buffer: make([]byte, maxDatagram)}, nil
}

func (s *socket) close() {
	_ = unix.Close(s.fd)
	s.fd = -1 // the number may soon belong to another file
}

// write sends a request, and returns the kernel's verdict.
func (s *socket) write(kind, flags uint16, body message) error {
	s.sequence++
	return s.exchange(kind, flags|unix.NLM_F_ACK, s.sequence, body, func(message) {})
}

// dump calls visit for each object. The message is only valid during that call. If a change has interrupted the
// dump, the error is [netlink.ErrDumpInterrupted].
func (s *socket) dump(kind uint16, body message, visit func(message)) error {
	s.sequence++
	return s.exchange(kind, unix.NLM_F_DUMP, s.sequence, body, visit)
}

// exchange sends a request, and passes the answers to visit until the kernel ends them.
func (s *socket) exchange(kind, flags uint16, sequence uint32, body message, visit func(message)) error {
	// struct nlmsghdr: length, type, flags, sequence number, port
	request := native.AppendUint32(s.buffer[:0], uint32(unix.SizeofNlMsghdr+len(body)))
	request = native.AppendUint16(native.AppendUint16(request, kind), flags|unix.NLM_F_REQUEST)
	request = native.AppendUint32(native.AppendUint32(request, sequence), 0)
	if _, err := unix.Write(s.fd, append(request, body...)); err != nil {
		return err
	}
	var interrupted error
	for {
		n, err := unix.Read(s.fd, s.buffer)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil {
			return err
		}
		for rest := s.buffer[:n]; len(rest) >= unix.SizeofNlMsghdr; {
			length := int(native.Uint32(rest))
			if length < unix.SizeofNlMsghdr || length > len(rest) {
				return unix.EMSGSIZE
			}
			header, answer := rest, message(rest[unix.SizeofNlMsghdr:length])
			rest = rest[min(align(length), len(rest)):]
			if native.Uint32(header[8:]) != sequence { // the answer to a request that has timed out
				continue
			}
			if native.Uint16(header[6:])&unix.NLM_F_DUMP_INTR != 0 {
				interrupted = netlink.ErrDumpInterrupted
			}
			if kind := native.Uint16(header[4:]); kind != unix.NLMSG_DONE && kind != unix.NLMSG_ERROR {
				visit(answer)
				continue
			}
			if code := int32(answer.uint32()); code < 0 {
				return unix.Errno(-code)
			}
			return interrupted
		}
	}
}

var native = binary.NativeEndian

// align rounds a length up to the boundary at which the next message or attribute starts.
func align(length int) int { return (length + 3) &^ 3 }

// message is the body of a netlink message, or the value of an attribute.
type message []byte

// attributes yields the type and the value of each attribute that follows a fixed header of the given size.
func (m message) attributes(headerSize int) iter.Seq2[uint16, message] {
	return func(yield func(uint16, message) bool) {
		for rest := m[min(headerSize, len(m)):]; len(rest) >= unix.SizeofRtAttr; {
			length, kind := int(native.Uint16(rest)), native.Uint16(rest[2:])&^unix.NLA_F_NESTED
			if length < unix.SizeofRtAttr || length > len(rest) || !yield(kind, rest[unix.SizeofRtAttr:length]) {
				return
			}
			rest = rest[min(align(length), len(rest)):]
		}
	}
}

// uint32 returns the number at the start of m, or 0 if m is too short.
func (m message) uint32() uint32 {
	if len(m) < 4 {
		return 0
	}
	return native.Uint32(m)
}

// addr returns the zero Addr if m is no IP address.
func (m message) addr() netip.Addr {
	a, _ := netip.AddrFromSlice(m)
	return a
}

// with appends an attribute, unless the value is empty.
func (m message) with(kind uint16, value []byte) message {
	if len(value) == 0 {
		return m
	}
	m = native.AppendUint16(native.AppendUint16(m, uint16(unix.SizeofRtAttr+len(value))), kind)
	var padding [3]byte
	return append(append(m, value...), padding[:align(len(value))-len(value)]...)
}

// withNumber appends an attribute, unless the value is 0.
func (m message) withNumber(kind uint16, value uint32) message {
	if value == 0 {
		return m
	}
	return m.with(kind, native.AppendUint32(make([]byte, 0, 4), value))
}
