// SPDX-License-Identifier: Apache-2.0

//go:build linux

package linkaddr

import (
	"encoding/binary"
	"errors"
	"maps"
	"net/netip"
	"os"
	"slices"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// ListHost returns the IPs of all links, sorted and without duplicates. net.InterfaceAddrs would also list the
// links, and a node has one for each pod.
func ListHost() ([]netip.Addr, error) {
	messages, _, err := dumpAddresses()
	var ips []netip.Addr
	for _, m := range messages {
		if a, ok := decodeAssignment(m); ok {
			ips = append(ips, a.local)
		}
	}
	slices.SortFunc(ips, netip.Addr.Compare)
	return slices.Compact(ips), err
}

// assignment is an address of one link. The kernel tells two addresses apart by all of these fields.
type assignment struct {
	link        uint32
	local, peer netip.Addr
	bits        uint8
}

// decodeAssignment returns the address that m announces or withdraws.
func decodeAssignment(m syscall.NetlinkMessage) (a assignment, ok bool) {
	isAddress := m.Header.Type == unix.RTM_NEWADDR || m.Header.Type == unix.RTM_DELADDR
	if !isAddress || len(m.Data) < unix.SizeofIfAddrmsg {
		return a, false
	}
	if family := m.Data[0]; family != unix.AF_INET && family != unix.AF_INET6 {
		return a, false
	}
	a.link, a.bits = binary.NativeEndian.Uint32(m.Data[4:]), m.Data[1]
	attributes, _ := syscall.ParseNetlinkRouteAttr(&m) // A malformed message has none.
	for _, attribute := range attributes {
		switch attribute.Attr.Type {
		case unix.IFA_LOCAL:
			a.local, _ = netip.AddrFromSlice(attribute.Value)
		case unix.IFA_ADDRESS:
			a.peer, _ = netip.AddrFromSlice(attribute.Value)
		}
	}
	if !a.local.IsValid() { // An IPv6 address has IFA_LOCAL only if it has a peer.
		a.local = a.peer
	}
	a.local = a.local.Unmap()
	return a, a.local.IsValid()
}

// Host knows the IPs of all links without listing them again and again. The kernel queues each change on a
// socket, and List applies the queue before it answers. So no goroutine has to keep up for an answer to be current.
//
// The zero value is ready, and methods are safe for concurrent use.
type Host struct {
	mu       sync.Mutex
	events   *os.File // nil: the next List starts again with a dump
	buffer   []byte
	assigned map[assignment]bool
	users    map[netip.Addr]int // the number of assignments of each IP; with ptp every pod's link has the gateway
}

// List is [ListHost] without IPv6 link-local addresses. Each pod's link has one, and no pool may contain them.
func (h *Host) List() ([]netip.Addr, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.events != nil && h.applyEvents() != nil { // The queue has overflowed.
		h.closeSocket()
	}
	if h.events == nil {
		if err := h.subscribeAndDump(); err != nil {
			return nil, err
		}
	}
	return slices.SortedFunc(maps.Keys(h.users), netip.Addr.Compare), nil
}

// Close releases the socket. A later List opens another.
func (h *Host) Close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closeSocket()
}

func (h *Host) closeSocket() {
	if h.events != nil {
		_ = h.events.Close()
		h.events = nil
	}
}

// subscribeAndDump subscribes first, so that no change is missed. An event that the dump includes does no harm,
// because the last event of each address decides.
func (h *Host) subscribeAndDump() (err error) {
	if h.events, err = openSocket(unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV6_IFADDR); err != nil {
		return err
	}
	messages, isComplete, err := dumpAddresses()
	if !isComplete {
		h.closeSocket() // This dump is good for one answer at most.
	}
	h.buffer = make([]byte, os.Getpagesize())
	h.assigned, h.users = map[assignment]bool{}, map[netip.Addr]int{}
	h.applyMessages(messages)
	return err
}

// applyEvents applies the queued changes. It does not wait for more.
func (h *Host) applyEvents() error {
	for {
		n, _, err := unix.Recvfrom(int(h.events.Fd()), h.buffer, unix.MSG_DONTWAIT)
		if errors.Is(err, unix.EAGAIN) {
			return nil
		}
		if err != nil {
			return err
		}
		messages, err := syscall.ParseNetlinkMessage(h.buffer[:n])
		if err != nil {
			return err
		}
		h.applyMessages(messages)
	}
}

func (h *Host) applyMessages(messages []syscall.NetlinkMessage) {
	for _, m := range messages {
		a, ok := decodeAssignment(m)
		if !ok || (a.local.Is6() && a.local.IsLinkLocalUnicast()) {
			continue
		}
		isAdded := m.Header.Type == unix.RTM_NEWADDR
		switch {
		case isAdded && !h.assigned[a]:
			h.assigned[a] = true
			h.users[a.local]++
		case !isAdded && h.assigned[a]:
			delete(h.assigned, a)
			h.users[a.local]--
			if h.users[a.local] == 0 {
				delete(h.users, a.local)
			}
		}
	}
}
