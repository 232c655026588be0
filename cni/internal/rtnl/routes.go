// SPDX-License-Identifier: Apache-2.0

//go:build linux

package rtnl

import (
	"encoding/binary"
	"net/netip"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// DefaultRoute is a route of the main table that takes the packets to all destinations of a family.
type DefaultRoute struct {
	Dst          netip.Prefix // 0.0.0.0/0 or ::/0
	Link         int          // the index; 0 if the route has several next hops
	IsAdvertised bool         // the kernel has learnt it from a router
}

// ListDefaultRoutes returns those of the calling thread's network namespace.
func ListDefaultRoutes() (routes []DefaultRoute, _ error) {
	const tries = 3 // together, even interrupted dumps have the routes that stay
	messages, _, err := Dump(unix.RTM_GETROUTE, tries)
	for _, m := range messages {
		if r, ok := decodeDefaultRoute(m); ok {
			routes = append(routes, r)
		}
	}
	return routes, err
}

func decodeDefaultRoute(m netlink.Message) (r DefaultRoute, ok bool) {
	var header unix.RtMsg
	size, err := binary.Decode(m.Data, binary.NativeEndian, &header)
	isDefault := err == nil && header.Dst_len == 0 && header.Src_len == 0
	if !isDefault || header.Table != unix.RT_TABLE_MAIN || header.Type != unix.RTN_UNICAST {
		return r, false
	}
	switch header.Family {
	case unix.AF_INET:
		r.Dst = netip.PrefixFrom(netip.IPv4Unspecified(), 0)
	case unix.AF_INET6:
		r.Dst = netip.PrefixFrom(netip.IPv6Unspecified(), 0)
	default:
		return r, false
	}
	link, _ := DecodeAttributes(m.Data[size:]).Int32(unix.RTA_OIF)
	r.Link, r.IsAdvertised = int(link), header.Protocol == unix.RTPROT_RA
	return r, true
}
