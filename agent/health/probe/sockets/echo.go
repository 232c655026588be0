// SPDX-License-Identifier: Apache-2.0

package sockets

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"time"

	"golang.org/x/net/icmp"
	"golang.org/x/net/ipv4"
	"golang.org/x/net/ipv6"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/agent/health/probe"
)

const (
	icmpHeaderLen = 8
	tokenLen      = 16
)

// family has the numbers in which ICMP differs between IPv4 and IPv6.
type family struct {
	domain, protocol, headerLen int
	request, reply              icmp.Type
	level                       int
	// options forbid fragments, ignore a path MTU that the kernel remembers, and ask for ICMP errors.
	options map[int]int
}

func familyOf(a netip.Addr) family {
	if a.Is4() {
		return family{
			domain: unix.AF_INET, protocol: unix.IPPROTO_ICMP, headerLen: ipv4.HeaderLen,
			request: ipv4.ICMPTypeEcho, reply: ipv4.ICMPTypeEchoReply, level: unix.IPPROTO_IP,
			options: map[int]int{unix.IP_MTU_DISCOVER: unix.IP_PMTUDISC_PROBE, unix.IP_RECVERR: 1},
		}
	}
	return family{
		domain: unix.AF_INET6, protocol: unix.IPPROTO_ICMPV6, headerLen: ipv6.HeaderLen,
		request: ipv6.ICMPTypeEchoRequest, reply: ipv6.ICMPTypeEchoReply, level: unix.IPPROTO_IPV6,
		options: map[int]int{unix.IPV6_MTU_DISCOVER: unix.IPV6_PMTUDISC_PROBE, unix.IPV6_DONTFRAG: 1, unix.IPV6_RECVERR: 1},
	}
}

// Echo implements probe.Wire.
func (Wire) Echo(ctx context.Context, from, to netip.Addr, size int, patience time.Duration) (probe.Answer, error) {
	if !to.IsValid() {
		return "", errors.New("the other node has no IP of this family")
	}
	f := familyOf(to)
	fd, isRaw, err := openICMP(f)
	if err != nil {
		return "", err
	}
	socket := os.NewFile(uintptr(fd), "icmp")
	defer socket.Close()
	for option, value := range f.options {
		if err := unix.SetsockoptInt(fd, f.level, option, value); err != nil {
			return "", fmt.Errorf("set an option of the ICMP socket: %w", err)
		}
	}
	if from.IsValid() {
		if err := unix.Bind(fd, socketAddress(from)); err != nil {
			return "", fmt.Errorf("send from %s: %w", from, err)
		}
	}
	if unix.Connect(fd, socketAddress(to)) != nil { // it only looks up the route
		return probe.Unreachable, nil
	}

	// A raw socket gets the replies to all probes of the peer, and a ping socket replaces the ID. So a token in the
	// data identifies the reply.
	data := make([]byte, max(size-f.headerLen-icmpHeaderLen, tokenLen))
	_, _ = rand.Read(data[:tokenLen]) // it never fails
	message := icmp.Message{Type: f.request, Body: &icmp.Echo{ID: int(binary.BigEndian.Uint16(data)), Data: data}}
	request, err := message.Marshal(nil)
	if err != nil {
		return "", err
	}
	send := func() error {
		_, err := unix.Write(fd, request)
		return err
	}
	isReply := func(packet []byte) bool {
		if isRaw && to.Is4() && len(packet) > 0 { // only this kind of socket delivers the IP header
			packet = packet[min(int(packet[0]&0x0f)*4, len(packet)):]
		}
		m, err := icmp.ParseMessage(f.protocol, packet)
		if err != nil || m.Type != f.reply {
			return false
		}
		echo, isEcho := m.Body.(*icmp.Echo)
		return isEcho && bytes.HasPrefix(echo.Data, data[:tokenLen])
	}
	err = exchange(ctx, socket, send, isReply, probe.SmallSize, patience)
	switch {
	case err == nil:
		return probe.Echoed, nil
	case errors.Is(err, unix.EPERM):
		return probe.Forbidden, nil
	}
	return readICMPError(fd, to, size), nil
}

// openICMP returns a raw socket. Without NET_RAW it returns a ping socket, if the host allows those.
func openICMP(f family) (fd int, isRaw bool, err error) {
	fd, err = unix.Socket(f.domain, unix.SOCK_RAW|socketFlags, f.protocol)
	if errors.Is(err, unix.EPERM) {
		fd, err = unix.Socket(f.domain, unix.SOCK_DGRAM|socketFlags, f.protocol)
		if err != nil {
			return 0, false, fmt.Errorf("the agent lacks the capability NET_RAW, and net.ipv4.ping_group_range allows no ping socket (%w)", err)
		}
		return fd, false, nil
	}
	if err != nil {
		return 0, false, fmt.Errorf("open an ICMP socket: %w", err)
	}
	return fd, true, nil
}

func socketAddress(a netip.Addr) unix.Sockaddr {
	if a.Is4() {
		return &unix.SockaddrInet4{Addr: a.As4()}
	}
	return &unix.SockaddrInet6{Addr: a.As16()}
}

// readICMPError returns the meaning of the error that a router, the destination or the own kernel has left in the
// socket's error queue. It returns Silent if there is none.
func readICMPError(fd int, to netip.Addr, size int) probe.Answer {
	control := make([]byte, 512)
	_, n, _, _, err := unix.Recvmsg(fd, make([]byte, 1), control, unix.MSG_ERRQUEUE)
	if err != nil {
		return probe.Silent
	}
	_, data, _, err := unix.ParseOneSocketControlMessage(control[:n])
	if err != nil {
		return probe.Silent
	}
	var e unix.SockExtendedErr
	n, err = binary.Decode(data, binary.NativeEndian, &e)
	if err != nil {
		return probe.Silent
	}
	const netUnreachable, hostUnreachable, addressUnreachable6 = 0, 1, 3 // the other codes come from firewalls
	isUnreachable4 := e.Origin == unix.SO_EE_ORIGIN_ICMP && e.Type == uint8(ipv4.ICMPTypeDestinationUnreachable) &&
		(e.Code == netUnreachable || e.Code == hostUnreachable)
	isUnreachable6 := e.Origin == unix.SO_EE_ORIGIN_ICMP6 && e.Type == uint8(ipv6.ICMPTypeDestinationUnreachable) &&
		(e.Code == netUnreachable || e.Code == addressUnreachable6)
	sender := data[n:] // a sockaddr
	switch {
	case unix.Errno(e.Errno) == unix.EMSGSIZE && size > probe.SmallSize:
		return probe.TooBig
	case bytes.Contains(sender, to.AsSlice()):
		return probe.Filtered
	case isUnreachable4 || isUnreachable6:
		return probe.Unreachable
	}
	return probe.Silent
}
