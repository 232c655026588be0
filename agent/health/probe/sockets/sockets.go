// SPDX-License-Identifier: Apache-2.0

// Package sockets sends the packets of package probe on Linux.
package sockets

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/vishvananda/netlink"
	"go4.org/netipx"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/tunnel"
)

const (
	// attempts is the number of times that a probe is sent before it counts as lost.
	attempts = 3
	// discardPort is closed on nearly all machines, so the kernel refuses a connection and no program sees it.
	discardPort = 9
)

// Wire implements probe.Wire for the network namespace of the process. Each probe has a socket of its own, so
// nothing listens between the probes.
type Wire struct{}

// LookUpRoute implements probe.Wire.
func (Wire) LookUpRoute(from, to netip.Addr) (probe.Route, error) {
	// FIBMatch returns the route as it was written, without a path MTU that the kernel has learnt.
	routes, err := netlink.RouteGetWithOptions(to.AsSlice(), &netlink.RouteGetOptions{SrcAddr: from.AsSlice(), FIBMatch: true})
	// These errors stand for no route, and for the route types unreachable, blackhole and prohibit.
	if isAny(err, unix.ENETUNREACH, unix.EHOSTUNREACH, unix.EINVAL, unix.EACCES) {
		return probe.Route{}, checkSource(from)
	}
	if err != nil {
		return probe.Route{}, fmt.Errorf("look up the route to %s: %w", to, err)
	}
	if len(routes) == 0 {
		return probe.Route{}, nil
	}
	r := routes[0]
	if len(r.MultiPath) > 0 {
		r.LinkIndex, r.Gw = r.MultiPath[0].LinkIndex, r.MultiPath[0].Gw
	}
	if r.LinkIndex == 0 { // if nexthop_compat_mode is 0, only the path of a packet shows what a nexthop object contains
		if paths, _ := netlink.RouteGetWithOptions(to.AsSlice(), &netlink.RouteGetOptions{SrcAddr: from.AsSlice()}); len(paths) > 0 {
			r.LinkIndex, r.Gw = paths[0].LinkIndex, paths[0].Gw
		}
	}
	link, err := readLinkName(r.LinkIndex)
	if err != nil {
		return probe.Route{}, fmt.Errorf("read the interface of the route to %s: %w", to, err)
	}
	route := probe.Route{Link: link, MTU: r.MTU, IsAllods: r.Protocol == tunnel.Protocol}
	route.Gateway, _ = netipx.FromStdIP(r.Gw)
	route.Source, _ = netipx.FromStdIP(r.Src)
	if r.Table != unix.RT_TABLE_MAIN && r.Table != unix.RT_TABLE_LOCAL {
		route.Table, route.Rule = r.Table, findRule(to, r.Table)
	}
	if r.Dst != nil {
		route.Prefix, _ = netipx.FromStdIPNet(r.Dst)
	}
	return route, nil
}

// findRule returns the priority of the first rule that leads to a table and may match a packet to an IP, or 0.
func findRule(to netip.Addr, table int) int {
	rules, _ := netlink.RuleList(familyOf(to).domain) //nolint:forbidigo // They come in their order, and the advice works without a priority
	for _, rule := range rules {
		if rule.Table == table && (rule.Dst == nil || rule.Dst.Contains(to.AsSlice()) != rule.Invert) {
			return rule.Priority
		}
	}
	return 0
}

// readLinkName is much cheaper than netlink.LinkByIndex, which reads all settings and counters of the link.
func readLinkName(index int) (string, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|socketFlags, 0)
	if err != nil {
		return "", err
	}
	defer func() { _ = unix.Close(fd) }()
	var request unix.Ifreq
	request.SetUint32(uint32(index))
	err = unix.IoctlIfreq(fd, unix.SIOCGIFNAME, &request)
	return request.Name(), err
}

// LookUpPathMTU implements probe.Wire.
func (Wire) LookUpPathMTU(from, to netip.Addr) int {
	routes, err := netlink.RouteGetWithOptions(to.AsSlice(), &netlink.RouteGetOptions{SrcAddr: from.AsSlice()})
	if err != nil || len(routes) == 0 {
		return 0
	}
	return routes[0].MTU
}

// checkSource returns an error if the node does not have the address. The kernel finds no route from such an address.
func checkSource(from netip.Addr) error {
	if !from.IsValid() {
		return nil
	}
	routes, err := netlink.RouteGet(from.AsSlice())
	if err != nil || len(routes) == 0 || routes[0].Type != unix.RTN_LOCAL {
		return fmt.Errorf("%w %s", probe.ErrNoTunnelIP, from)
	}
	return nil
}

// AnswersTCP implements probe.Wire.
func (Wire) AnswersTCP(ctx context.Context, from, to netip.Addr, patience time.Duration) bool {
	dialer := net.Dialer{Timeout: patience, LocalAddr: &net.TCPAddr{IP: from.AsSlice()}}
	conn, err := dialer.DialContext(ctx, "tcp", netip.AddrPortFrom(to, discardPort).String())
	if err != nil {
		return errors.Is(err, unix.ECONNREFUSED)
	}
	defer conn.Close()
	return true
}

// Connect implements probe.Wire. It holds back the last packet of the handshake, and resets the connection instead. So
// the server never sees it, and counts no failed TLS handshake.
func (Wire) Connect(ctx context.Context, to netip.AddrPort, patience time.Duration) probe.Answer {
	dialer := net.Dialer{Timeout: patience, KeepAlive: -1, Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) { // without the options the probe is an ordinary connection
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 0)
			_ = unix.SetsockoptLinger(int(fd), unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
		})
	}}
	conn, err := dialer.DialContext(ctx, "tcp", to.String())
	switch {
	case err == nil:
		_ = conn.Close()
		return probe.Echoed
	case errors.Is(err, unix.ECONNREFUSED):
		return probe.Refused
	case isAny(err, unix.ENETUNREACH, unix.EHOSTUNREACH):
		return probe.Unreachable
	}
	return probe.Silent
}

// AnswersARP implements probe.Wire. The request has no sender IP, like a check for a duplicate address, so the
// other machine learns nothing from it.
func (Wire) AnswersARP(ctx context.Context, linkName string, mac tunnel.MAC, ip netip.Addr, patience time.Duration) bool {
	link, err := netlink.LinkByName(linkName)
	if err != nil {
		return false
	}
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_DGRAM|socketFlags, 0)
	if err != nil {
		return false
	}
	socket := os.NewFile(uintptr(fd), "arp")
	defer socket.Close()
	peer := &unix.SockaddrLinklayer{Protocol: arpProtocol(), Ifindex: link.Attrs().Index, Halen: uint8(len(mac))}
	copy(peer.Addr[:], mac[:])
	if unix.Bind(fd, peer) != nil {
		return false
	}
	header := []byte{0, 1, 8, 0, 6, 4, 0} // Ethernet, IPv4, their address lengths, and the high byte of the operation
	const request, reply = 1, 2
	question := slices.Concat(header, []byte{request}, link.Attrs().HardwareAddr, make([]byte, 4), make([]byte, 6), ip.AsSlice())
	answer := slices.Concat(header, []byte{reply}, mac[:], ip.AsSlice())
	send := func() error { return unix.Sendto(fd, question, 0, peer) }
	isAnswer := func(packet []byte) bool { return bytes.HasPrefix(packet, answer) }
	return exchange(ctx, socket, send, isAnswer, len(question), patience) == nil
}

// arpProtocol returns the Ethernet type of ARP in network byte order.
func arpProtocol() uint16 {
	return binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ARP))
}

const socketFlags = unix.SOCK_NONBLOCK | unix.SOCK_CLOEXEC

// exchange sends a request several times, until an answer of at most size bytes arrives or patience has passed.
func exchange(ctx context.Context, socket *os.File, send func() error, isAnswer func([]byte) bool, size int, patience time.Duration) error {
	packet := make([]byte, size)
	for range attempts {
		if err := errors.Join(ctx.Err(), socket.SetReadDeadline(time.Now().Add(patience/attempts))); err != nil {
			return err
		}
		if err := send(); err != nil {
			return err
		}
		for {
			n, err := socket.Read(packet)
			if errors.Is(err, os.ErrDeadlineExceeded) {
				break
			}
			if err != nil || isAnswer(packet[:n]) {
				return err
			}
		}
	}
	return os.ErrDeadlineExceeded
}

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}
