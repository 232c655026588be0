// SPDX-License-Identifier: Apache-2.0

//go:build linux

package linkaddr

import (
	"errors"
	"fmt"
	"net/netip"

	"github.com/mdlayher/netlink"
	"go4.org/netipx"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/cni/internal/rtnl"
)

const (
	// temporarySeconds is the lifetime of a temporary address or route.
	temporarySeconds = 60
	// temporaryMetric differs from the metrics of the kernel (256) and of "ip route add" (1024), so that the
	// temporary route neither collides with their routes nor overrides them.
	temporaryMetric = 4096
	// maxDumps limits how often a list of addresses is read again because it changed meanwhile.
	maxDumps = 20
)

// encodeAddress encodes a struct ifaddrmsg with its attributes. An IPv4 address has a broadcast address, as with
// the bridge plugin. An IPv6 address skips duplicate address detection, during which it would be unusable.
func encodeAddress(index uint32, p netip.Prefix, more ...netlink.Attribute) []byte {
	header := unix.IfAddrmsg{Family: unix.AF_INET, Prefixlen: uint8(p.Bits()), Scope: unix.RT_SCOPE_UNIVERSE, Index: index}
	if p.Addr().Is6() {
		header.Family, header.Flags = unix.AF_INET6, unix.IFA_F_NODAD
	}
	attributes := []netlink.Attribute{
		rtnl.Addr(unix.IFA_LOCAL, p.Addr()),
		rtnl.Addr(unix.IFA_ADDRESS, p.Addr()), // Without it, a deletion ignores the prefix length.
	}
	if p.Addr().Is4() && p.Bits() < 31 {
		attributes = append(attributes, rtnl.Addr(unix.IFA_BROADCAST, netipx.PrefixLastIP(p)))
	}
	return rtnl.Encode(header, append(attributes, more...)...)
}

// encodeTemporaryAddress encodes an IPv6 address that expires, and for which the kernel adds no subnet route.
func encodeTemporaryAddress(index uint32, p netip.Prefix) []byte {
	return encodeAddress(index, p,
		rtnl.Uint32(unix.IFA_FLAGS, unix.IFA_F_NODAD|unix.IFA_F_NOPREFIXROUTE),
		rtnl.Uint32(unix.IFA_CACHEINFO, temporarySeconds, temporarySeconds, 0, 0), // preferred, valid, timestamps
	)
}

// encodeTemporaryRoute encodes a struct rtmsg with its attributes, for an IPv6 route to a link that expires.
func encodeTemporaryRoute(index uint32, subnet netip.Prefix) []byte {
	header := unix.RtMsg{
		Family: unix.AF_INET6, Dst_len: uint8(subnet.Bits()),
		Table: unix.RT_TABLE_MAIN, Protocol: unix.RTPROT_BOOT, Scope: unix.RT_SCOPE_UNIVERSE, Type: unix.RTN_UNICAST,
	}
	return rtnl.Encode(header,
		rtnl.Addr(unix.RTA_DST, subnet.Addr()), rtnl.Uint32(unix.RTA_OIF, index),
		rtnl.Uint32(unix.RTA_PRIORITY, temporaryMetric), rtnl.Uint32(unix.RTA_EXPIRES, temporarySeconds),
	)
}

// decodeAddress returns the address in m, if m announces an address of the link with this index.
func decodeAddress(m netlink.Message, index uint32) (netip.Prefix, bool) {
	a, ok := rtnl.DecodeAddress(m)
	if !ok || m.Header.Type != unix.RTM_NEWADDR || a.Link != index {
		return netip.Prefix{}, false
	}
	return netip.PrefixFrom(a.Peer, int(a.Bits)), a.Peer.IsValid()
}

func findLinkIndex(link string) (uint32, error) {
	c, err := rtnl.Dial(0)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	found, err := c.FindLink(link)
	if err != nil {
		return 0, fmt.Errorf("find link %q: %w", link, err)
	}
	return found.Index, nil
}

// dumpAddresses returns the addresses of all links; see [rtnl.Dump].
func dumpAddresses() (messages []netlink.Message, isComplete bool, err error) {
	if messages, isComplete, err = rtnl.Dump(unix.RTM_GETADDR, maxDumps); err != nil {
		err = fmt.Errorf("list addresses: %w", err)
	}
	return messages, isComplete, err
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
	events, err := rtnl.Dial(unix.RTMGRP_IPV6_IFADDR)
	if err != nil {
		return err
	}
	defer events.Close()
	if err := addObject(unix.RTM_NEWADDR, body); err != nil {
		return err
	}
	return events.Await(func(m netlink.Message) bool {
		a, ok := decodeAddress(m, index)
		return ok && a == p
	})
}

// addObject adds an address or a route. If it exists, the error is EEXIST.
func addObject(kind netlink.HeaderType, body []byte) error {
	_, err := rtnl.Request(kind, netlink.Acknowledge|netlink.Create|netlink.Excl, body)
	return err
}

// deleteObject deletes an address or a route.
func deleteObject(kind netlink.HeaderType, body []byte) error {
	_, err := rtnl.Request(kind, netlink.Acknowledge, body)
	return err
}
