// SPDX-License-Identifier: Apache-2.0

//go:build linux

package linkaddr

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"

	"go4.org/netipx"
	"golang.org/x/sys/unix"
)

const (
	// kernelTimeout limits the wait for each message of the kernel.
	kernelTimeout = 10 * time.Second
	// temporarySeconds is the lifetime of a temporary address or route.
	temporarySeconds = 60
	// temporaryMetric differs from the metrics of the kernel (256) and of "ip route add" (1024), so that the
	// temporary route neither collides with their routes nor overrides them.
	temporaryMetric = 4096
	// maxDumps limits how often a list of addresses is read again because it changed meanwhile.
	maxDumps = 20
)

func encodeUint32(v uint32) []byte { return binary.NativeEndian.AppendUint32(nil, v) }

// encodeAttribute encodes a netlink attribute. The length of value must be a multiple of four.
func encodeAttribute(kind uint16, value []byte) []byte {
	header := binary.NativeEndian.AppendUint16(nil, uint16(unix.SizeofRtAttr+len(value)))
	header = binary.NativeEndian.AppendUint16(header, kind)
	return append(header, value...)
}

// encodeAddress encodes a struct ifaddrmsg with its attributes. An IPv4 address has a broadcast address, as with
// the bridge plugin. An IPv6 address skips duplicate address detection, during which it would be unusable.
func encodeAddress(index uint32, p netip.Prefix) []byte {
	family, flags := byte(unix.AF_INET), byte(0)
	if p.Addr().Is6() {
		family, flags = unix.AF_INET6, unix.IFA_F_NODAD
	}
	body := slices.Concat(
		[]byte{family, byte(p.Bits()), flags, unix.RT_SCOPE_UNIVERSE}, encodeUint32(index),
		encodeAttribute(unix.IFA_LOCAL, p.Addr().AsSlice()),
		encodeAttribute(unix.IFA_ADDRESS, p.Addr().AsSlice()), // Without it, a deletion ignores the prefix length.
	)
	if p.Addr().Is4() && p.Bits() < 31 {
		body = append(body, encodeAttribute(unix.IFA_BROADCAST, netipx.PrefixLastIP(p).AsSlice())...)
	}
	return body
}

// encodeTemporaryAddress encodes an IPv6 address that expires, and for which the kernel adds no subnet route.
func encodeTemporaryAddress(index uint32, p netip.Prefix) []byte {
	lifetime := encodeUint32(temporarySeconds)
	return slices.Concat(
		encodeAddress(index, p),
		encodeAttribute(unix.IFA_FLAGS, encodeUint32(unix.IFA_F_NODAD|unix.IFA_F_NOPREFIXROUTE)),
		encodeAttribute(unix.IFA_CACHEINFO, slices.Concat(lifetime, lifetime, make([]byte, 8))), // preferred, valid, timestamps
	)
}

// encodeTemporaryRoute encodes a struct rtmsg with its attributes, for an IPv6 route to a link that expires.
func encodeTemporaryRoute(index uint32, subnet netip.Prefix) []byte {
	return slices.Concat(
		[]byte{unix.AF_INET6, byte(subnet.Bits()), 0, 0, unix.RT_TABLE_MAIN, unix.RTPROT_BOOT, unix.RT_SCOPE_UNIVERSE, unix.RTN_UNICAST},
		encodeUint32(0), // flags
		encodeAttribute(unix.RTA_DST, subnet.Addr().AsSlice()),
		encodeAttribute(unix.RTA_OIF, encodeUint32(index)),
		encodeAttribute(unix.RTA_PRIORITY, encodeUint32(temporaryMetric)),
		encodeAttribute(unix.RTA_EXPIRES, encodeUint32(temporarySeconds)),
	)
}

// decodeAddress returns the address in m, if m announces an address of the link with this index.
func decodeAddress(m syscall.NetlinkMessage, index uint32) (netip.Prefix, bool) {
	a, ok := decodeAssignment(m)
	if !ok || m.Header.Type != unix.RTM_NEWADDR || a.link != index {
		return netip.Prefix{}, false
	}
	return netip.PrefixFrom(a.peer, int(a.bits)), a.peer.IsValid()
}

// findLinkIndex asks for one link. net.InterfaceByName would list all, and a node has one for each pod.
func findLinkIndex(link string) (uint32, error) {
	request, err := unix.NewIfreq(link)
	if err != nil {
		return 0, fmt.Errorf("find link %q: %w", link, err)
	}
	socket, err := openSocket(0)
	if err != nil {
		return 0, err
	}
	defer socket.Close()
	if err := unix.IoctlIfreq(int(socket.Fd()), unix.SIOCGIFINDEX, request); err != nil {
		return 0, fmt.Errorf("find link %q: %w", link, err)
	}
	return request.Uint32(), nil
}

// dumpAddresses returns the addresses of all links. It repeats a dump that the kernel marks as interrupted, because
// it may lack addresses. If all are interrupted, it returns their messages together, and isComplete is false.
func dumpAddresses() (messages []syscall.NetlinkMessage, isComplete bool, err error) {
	isInterrupted := func(m syscall.NetlinkMessage) bool { return m.Header.Flags&unix.NLM_F_DUMP_INTR != 0 }
	for range maxDumps {
		dump, err := syscall.NetlinkRIB(unix.RTM_GETADDR, unix.AF_UNSPEC)
		if err != nil {
			return nil, false, fmt.Errorf("list addresses: %w", err)
		}
		latest, err := syscall.ParseNetlinkMessage(dump)
		if err != nil {
			return nil, false, fmt.Errorf("list addresses: %w", err)
		}
		if !slices.ContainsFunc(latest, isInterrupted) {
			return latest, true, nil
		}
		messages = append(messages, latest...)
	}
	return messages, false, nil
}

// listAddresses returns the addresses of one link.
func listAddresses(index uint32) ([]netip.Prefix, error) {
	messages, isComplete, err := dumpAddresses()
	if err != nil {
		return nil, err
	}
	if !isComplete {
		return nil, errors.New("list addresses: they keep changing")
	}
	var addrs []netip.Prefix
	for _, m := range messages {
		if a, ok := decodeAddress(m, index); ok {
			addrs = append(addrs, a)
		}
	}
	return addrs, nil
}

// addIPv6AndWait adds the address p, which body encodes, and waits until the kernel announces it. The kernel
// acknowledges the request earlier, before it delivers packets to the address.
func addIPv6AndWait(index uint32, p netip.Prefix, body []byte) error {
	events, err := openSocket(unix.RTMGRP_IPV6_IFADDR)
	if err != nil {
		return err
	}
	defer events.Close()
	if err := addObject(unix.RTM_NEWADDR, body); err != nil {
		return err
	}
	_, err = awaitMessage(events, func(m syscall.NetlinkMessage) bool {
		a, ok := decodeAddress(m, index)
		return ok && a == p
	})
	return err
}

// addObject adds an address or a route. If it exists, the error is EEXIST.
func addObject(kind uint16, body []byte) error {
	return sendRequest(kind, unix.NLM_F_CREATE|unix.NLM_F_EXCL, body)
}

// sendRequest sends one request, and returns the kernel's verdict.
func sendRequest(kind, flags uint16, body []byte) error {
	socket, err := openSocket(0)
	if err != nil {
		return err
	}
	defer socket.Close()
	header := encodeUint32(uint32(unix.SizeofNlMsghdr + len(body)))
	header = binary.NativeEndian.AppendUint16(header, kind)
	header = binary.NativeEndian.AppendUint16(header, flags|unix.NLM_F_REQUEST|unix.NLM_F_ACK)
	sequenceAndPort := make([]byte, 8)
	if _, err := socket.Write(slices.Concat(header, sequenceAndPort, body)); err != nil {
		return err
	}
	ack, err := awaitMessage(socket, func(m syscall.NetlinkMessage) bool { return m.Header.Type == unix.NLMSG_ERROR })
	if err != nil {
		return err
	}
	if code := int32(binary.NativeEndian.Uint32(ack.Data)); code != 0 {
		return unix.Errno(-code)
	}
	return nil
}

// openSocket opens a routing socket that receives the events of these multicast groups.
func openSocket(groups uint32) (*os.File, error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_ROUTE)
	if err != nil {
		return nil, fmt.Errorf("open netlink socket: %w", err)
	}
	if err := unix.Bind(fd, &unix.SockaddrNetlink{Family: unix.AF_NETLINK, Groups: groups}); err != nil {
		_ = unix.Close(fd)
		return nil, fmt.Errorf("bind netlink socket: %w", err)
	}
	return os.NewFile(uintptr(fd), "netlink socket"), nil
}

// awaitMessage reads messages until one is wanted.
func awaitMessage(socket *os.File, isWanted func(syscall.NetlinkMessage) bool) (syscall.NetlinkMessage, error) {
	if err := socket.SetReadDeadline(time.Now().Add(kernelTimeout)); err != nil {
		return syscall.NetlinkMessage{}, err
	}
	buffer := make([]byte, os.Getpagesize())
	for {
		n, err := socket.Read(buffer)
		if err != nil {
			return syscall.NetlinkMessage{}, err
		}
		messages, err := syscall.ParseNetlinkMessage(buffer[:n])
		if err != nil {
			return syscall.NetlinkMessage{}, fmt.Errorf("decode netlink message: %w", err)
		}
		if i := slices.IndexFunc(messages, isWanted); i >= 0 {
			return messages[i], nil
		}
	}
}
