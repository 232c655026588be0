// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"slices"
	"syscall"

	"github.com/mdlayher/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/tunnel"
)

// Event names a link or an address that was created, changed or deleted, or one of these that was deleted: a route
// of Allod or of a pod, or a neighbour or FDB entry on a tunnel's link. The zero Event says that events were lost
// (case T63), or that another program has deleted or replaced a nexthop object of Allod. The kernel sends no events
// for the routes that it deletes with a nexthop.
type Event struct {
	Link  string
	Addr  netip.Addr
	Route netip.Prefix // the destination; Allod itself may have deleted the route
	Pod   PodRoute
	// Neighbour and FDB are the keys of deleted entries. Allod itself may have deleted them.
	Neighbour netip.Addr
	FDB       tunnel.MAC
	// Replaced is the destination of a route that another program has written over an earlier one. The kernel does
	// not say whose the earlier one was.
	Replaced netip.Prefix
}

// IsDeletion reports whether e is about a deleted route of Allod, neighbour or FDB entry.
func (e Event) IsDeletion() bool {
	return e.Route.IsValid() || e.Neighbour.IsValid() || e.FDB != tunnel.MAC{}
}

// DeletionOf returns the Event that the deletion of o causes, and false if o is of a kind without such events.
func DeletionOf(o tunnel.Object) (Event, bool) {
	switch o := o.(type) {
	case tunnel.Route:
		return Event{Route: o.Dst}, true
	case tunnel.Neighbour:
		return Event{Neighbour: o.Addr}, true
	case tunnel.FDBEntry:
		return Event{FDB: o.MAC}, true
	}
	return Event{}, false
}

// Concerns reports whether e may have outdated h, or a link or a route of Allod.
func (e Event) Concerns(h tunnel.HostFacts) bool {
	if e.Pod.Addr.IsValid() || e.Replaced.IsValid() {
		return false
	}
	if e.Addr.IsValid() {
		return slices.Contains(h.Addrs.All(), e.Addr)
	}
	switch e.Link {
	case "", h.NIC, h.Path.NIC: // an event without a link is about a deletion, or says that events were lost
		return true
	}
	isTunnel := tunnel.EncapOf(e.Link) != tunnel.Direct
	return isTunnel || slices.ContainsFunc(h.Segments, func(s tunnel.Segment) bool { return s.NIC == e.Link })
}

// Watch calls changed for each event, until ctx ends.
func Watch(ctx context.Context, changed func(Event)) error {
	const groups = unix.RTMGRP_LINK | unix.RTMGRP_IPV4_IFADDR | unix.RTMGRP_IPV6_IFADDR | unix.RTMGRP_NEIGH |
		unix.RTMGRP_IPV4_ROUTE | unix.RTMGRP_IPV6_ROUTE
	conn, err := netlink.Dial(unix.NETLINK_ROUTE, &netlink.Config{Groups: groups})
	if err != nil {
		return fmt.Errorf("watch links: %w", err)
	}
	defer conn.Close()
	_ = conn.JoinGroup(unix.RTNLGRP_NEXTHOP) // Linux before 5.3 has no nexthop objects
	dropAdditions(conn)
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	for {
		messages, err := conn.Receive()
		switch {
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, unix.ENOBUFS):
			changed(Event{})
		case err != nil:
			return fmt.Errorf("watch links: %w", err)
		}
		for _, m := range messages {
			switch m.Header.Type {
			case unix.RTM_NEWROUTE:
				if e, matters := replacedRouteOf(m); matters {
					changed(e)
				}
			case unix.RTM_NEWNEIGH: // of any neighbour that changes its state
			case unix.RTM_DELNEIGH:
				if e, matters := deletedEntryOf(conn, m.Data); matters {
					changed(e)
				}
			case unix.RTM_DELROUTE:
				if e, matters := deletedRouteOf(m); matters {
					changed(e)
				}
			case unix.RTM_NEWNEXTHOP, unix.RTM_DELNEXTHOP:
				if isNexthopDrift(m) {
					changed(Event{})
				}
			default:
				changed(eventOf(m))
			}
		}
	}
}

// dropAdditions makes the kernel drop the events for new neighbours, and for routes and nexthops that replace no
// other. A first sync causes tens of thousands, which would overflow the socket. If the filter cannot be set, Watch
// ignores those events itself.
func dropAdditions(conn *netlink.Conn) {
	const typeOffset, flagsOffset = 4, 6 // in struct nlmsghdr
	const load, jump = unix.BPF_LD | unix.BPF_H | unix.BPF_ABS, unix.BPF_JMP | unix.BPF_K
	asLoaded := func(v uint16) uint32 { return uint32(binary.BigEndian.Uint16(native.AppendUint16(nil, v))) }
	program := []unix.SockFilter{ // Jt and Jf are the numbers of instructions to skip
		{Code: load, K: typeOffset},
		{Code: jump | unix.BPF_JEQ, K: asLoaded(unix.RTM_NEWNEIGH), Jt: 4},
		{Code: jump | unix.BPF_JEQ, K: asLoaded(unix.RTM_NEWROUTE), Jt: 1},
		{Code: jump | unix.BPF_JEQ, K: asLoaded(unix.RTM_NEWNEXTHOP), Jf: 3},
		{Code: load, K: flagsOffset},
		{Code: jump | unix.BPF_JSET, K: asLoaded(unix.NLM_F_REPLACE), Jt: 1},
		{Code: unix.BPF_RET, K: 0},              // drop
		{Code: unix.BPF_RET, K: math.MaxUint32}, // keep
	}
	if raw, err := conn.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]})
		})
	}
}

// isNexthopDrift reports whether another program has deleted or replaced a nexthop of Allod. An event has the flags
// and the sequence number of its request. Allod never replaces a nexthop, and marks its deletions, see removeNexthop.
func isNexthopDrift(m netlink.Message) bool {
	n, isOwn := nexthopOf(m.Data)
	if m.Header.Type == unix.RTM_DELNEXTHOP {
		return isOwn && m.Header.Sequence != n.id
	}
	return m.Header.Flags&unix.NLM_F_REPLACE != 0 && isInNexthopIDRange(n.id) // the protocol is already the new one
}

// deletedEntryOf returns the event for a neighbour or FDB entry on a tunnel's link.
func deletedEntryOf(conn *netlink.Conn, m message) (e Event, matters bool) {
	const indexOffset = 4 // in struct ndmsg, which begins with the family
	if len(m) < unix.SizeofNdMsg {
		return e, false
	}
	entry := neighbourEntryOf(lookUpLinkName(conn, m[indexOffset:].uint32()), m)
	if m[0] == unix.AF_BRIDGE {
		e.FDB = entry.mac
	} else {
		e.Neighbour = entry.addr
	}
	return e, e.IsDeletion() && tunnel.EncapOf(entry.link) != tunnel.Direct
}

// lookUpLinkName returns the name of a link in the network namespace of conn, or "" if the link does not exist.
func lookUpLinkName(conn *netlink.Conn, index uint32) (name string) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return ""
	}
	_ = raw.Control(func(fd uintptr) { // fails only for a closed socket
		var request unix.Ifreq
		request.SetUint32(index)
		if unix.IoctlIfreq(int(fd), unix.SIOCGIFNAME, &request) == nil {
			name = request.Name()
		}
	})
	return name
}

// parseRouteEvent returns the destination and the attributes of a route. The destination is invalid for a default
// route, and for a message that cannot be parsed.
func parseRouteEvent(m netlink.Message) (dst netip.Prefix, attrs map[uint16]syscall.NetlinkRouteAttr) {
	if len(m.Data) < unix.SizeofRtMsg {
		return dst, nil
	}
	attrs, _ = nl.ParseRouteAttrAsMap(m.Data[unix.SizeofRtMsg:])
	return netip.PrefixFrom(addrOf(attrs[unix.RTA_DST].Value), int(m.Data[routeDstBits])), attrs
}

// replacedRouteOf returns the event for a route of another protocol that may have taken the place of one of Allod.
func replacedRouteOf(m netlink.Message) (e Event, matters bool) {
	dst, _ := parseRouteEvent(m)
	isReplacement := dst.IsValid() && m.Header.Flags&unix.NLM_F_REPLACE != 0
	return Event{Replaced: dst}, isReplacement && m.Data[routeProtocol] != tunnel.Protocol
}

// deletedRouteOf returns the event for a route that has Allod's protocol, or looks like that of a pod.
func deletedRouteOf(m netlink.Message) (e Event, matters bool) {
	dst, attrs := parseRouteEvent(m)
	if !dst.IsValid() {
		return e, false
	}
	if m.Data[routeProtocol] == tunnel.Protocol {
		return Event{Route: dst}, true
	}
	link, gateway := attrs[unix.RTA_OIF].Value, attrs[unix.RTA_GATEWAY].Value
	isOfMainPlugin := m.Data[routeProtocol] == unix.RTPROT_BOOT && m.Data[routeTable] == unix.RT_TABLE_MAIN
	isToNeighbour := dst.IsSingleIP() && link != nil && gateway == nil
	if !isOfMainPlugin || !isToNeighbour {
		return e, false
	}
	return Event{Pod: PodRoute{Addr: dst.Addr(), linkIndex: int(binary.NativeEndian.Uint32(link))}}, true
}

// eventOf returns the event for a message about a link or an address, or the zero Event if it cannot be parsed.
func eventOf(m netlink.Message) (e Event) {
	isLink := m.Header.Type == unix.RTM_NEWLINK || m.Header.Type == unix.RTM_DELLINK
	header := unix.SizeofIfAddrmsg
	if isLink {
		header = unix.SizeofIfInfomsg
	}
	attrs, err := netlink.NewAttributeDecoder(m.Data[min(len(m.Data), header):])
	if err != nil {
		return e
	}
	for attrs.Next() {
		switch kind := attrs.Type(); {
		case isLink && kind == unix.IFLA_IFNAME:
			return Event{Link: attrs.String()}
		case isLink:
		case kind == unix.IFA_LOCAL: // beside it IFA_ADDRESS is the other end of the link
			return Event{Addr: addrOf(attrs.Bytes())}
		case kind == unix.IFA_ADDRESS:
			e.Addr = addrOf(attrs.Bytes())
		}
	}
	return e
}
