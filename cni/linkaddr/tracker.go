// SPDX-License-Identifier: Apache-2.0

//go:build linux

package linkaddr

import (
	"maps"
	"net/netip"
	"slices"
	"sync"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/cni/internal/rtnl"
)

// ListHost returns the IPs of all links, sorted and without duplicates. net.InterfaceAddrs would also list the
// links, and a node has one for each pod.
func ListHost() ([]netip.Addr, error) {
	messages, _, err := dumpAddresses()
	var ips []netip.Addr
	for _, m := range messages {
		if a, ok := rtnl.DecodeAddress(m); ok {
			ips = append(ips, a.Local)
		}
	}
	slices.SortFunc(ips, netip.Addr.Compare)
	return slices.Compact(ips), err
}

// Tracker knows the IPs of all links without listing them again and again. The kernel queues each change on a
// socket, and List applies the queue before it answers. So no goroutine has to keep up for an answer to be current.
//
// The zero value is ready, and methods are safe for concurrent use.
type Tracker struct {
	mu       sync.Mutex
	events   *rtnl.Conn // nil: the next List starts again with a dump
	assigned map[rtnl.Address]bool
	users    map[netip.Addr]int // the number of assignments of each IP; with ptp every pod's link has the gateway
}

// List is [ListHost] without IPv6 link-local addresses. Each pod's link has one, and no pool may contain them.
func (t *Tracker) List() ([]netip.Addr, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.events != nil && t.applyEvents() != nil { // The queue has overflowed.
		t.closeSocket()
	}
	if t.events == nil {
		if err := t.subscribeAndDump(); err != nil {
			return nil, err
		}
	}
	return slices.SortedFunc(maps.Keys(t.users), netip.Addr.Compare), nil
}

// Close releases the socket. A later List opens another.
func (t *Tracker) Close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closeSocket()
}

func (t *Tracker) closeSocket() {
	if t.events != nil {
		_ = t.events.Close()
		t.events = nil
	}
}

// subscribeAndDump subscribes first, so that no change is missed. An event that the dump includes does no harm,
// because the last event of each address decides.
func (t *Tracker) subscribeAndDump() (err error) {
	if t.events, err = rtnl.Dial(unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV6_IFADDR); err != nil {
		return err
	}
	messages, isComplete, err := dumpAddresses()
	if !isComplete {
		t.closeSocket() // This dump is good for one answer at most.
	}
	t.assigned, t.users = map[rtnl.Address]bool{}, map[netip.Addr]int{}
	t.applyMessages(messages)
	return err
}

// applyEvents applies the queued changes. It does not wait for more.
func (t *Tracker) applyEvents() error {
	events, err := t.events.ReadQueued()
	t.applyMessages(events)
	return err
}

func (t *Tracker) applyMessages(messages []netlink.Message) {
	for _, m := range messages {
		a, ok := rtnl.DecodeAddress(m)
		if !ok || (a.Local.Is6() && a.Local.IsLinkLocalUnicast()) {
			continue
		}
		isAdded := m.Header.Type == unix.RTM_NEWADDR
		switch {
		case isAdded && !t.assigned[a]:
			t.assigned[a] = true
			t.users[a.Local]++
		case !isAdded && t.assigned[a]:
			delete(t.assigned, a)
			t.users[a.Local]--
			if t.users[a.Local] == 0 {
				delete(t.users, a.Local)
			}
		}
	}
}
