// SPDX-License-Identifier: Apache-2.0

//go:build linux

// Package linkaddr reads the IP addresses of links, and changes the prefix length of one while it is in use.
// It knows no pools, and takes no lock.
package linkaddr

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"golang.org/x/sys/unix"
)

// List returns the addresses of a link. A link that does not exist has none.
func List(link string) ([]netip.Prefix, error) {
	index, err := findLinkIndex(link)
	if errors.Is(err, unix.ENODEV) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return listAddresses(index)
}

// Resize gives the address old of a link the prefix length bits. The host has the IP throughout, and keeps the
// routes that use it.
//
// Resize refuses an IPv4 address on a link that has other IPv4 addresses. Unless promote_secondaries is set,
// the kernel would delete those of the same subnet together with old.
func Resize(link string, old netip.Prefix, bits int) error {
	index, err := findLinkIndex(link)
	if err != nil {
		return err
	}
	next := netip.PrefixFrom(old.Addr(), bits)
	if old.Addr().Is4() {
		err = resizeIPv4(index, old, next)
	} else {
		err = resizeIPv6(index, old, next)
	}
	if err != nil {
		return fmt.Errorf("change %s to %s on %s: %w", old, next, link, err)
	}
	return nil
}

// resizeIPv4 relies on the kernel's accepting one IP with two prefix lengths. The new address exists already
// if an earlier process was killed between the two steps.
func resizeIPv4(index uint32, old, next netip.Prefix) error {
	addrs, err := listAddresses(index)
	if err != nil {
		return err
	}
	isOther := func(a netip.Prefix) bool { return a.Addr().Is4() && a.Addr() != old.Addr() }
	if i := slices.IndexFunc(addrs, isOther); i >= 0 {
		return fmt.Errorf("the link also has the address %s", addrs[i])
	}
	if err := addObject(unix.RTM_NEWADDR, encodeAddress(index, next)); err != nil && !errors.Is(err, unix.EEXIST) {
		return err
	}
	return deleteObject(unix.RTM_DELADDR, encodeAddress(index, old))
}

// loopbackIndex is the index of lo in every network namespace.
const loopbackIndex = 1

// resizeIPv6 has to delete the old address first: a link can have an IPv6 address only once, and the kernel
// never changes its prefix length. Two temporary objects cover the gap. A copy of the IP on lo keeps it local, and
// a route keeps the subnet reachable. Both expire by themselves if the process is killed. A neighbour solicitation
// in the gap gets no answer, but its sender queues the packets and asks again.
func resizeIPv6(index uint32, old, next netip.Prefix) error {
	ip := netip.PrefixFrom(old.Addr(), old.Addr().BitLen())
	switch err := addIPv6AndWait(loopbackIndex, ip, encodeTemporaryAddress(loopbackIndex, ip)); {
	case errors.Is(err, unix.EEXIST): // It serves as well, but is not ours to delete.
	case err != nil:
		return err
	default:
		defer func() { _ = deleteObject(unix.RTM_DELADDR, encodeAddress(loopbackIndex, ip)) }()
	}
	route := encodeTemporaryRoute(index, next.Masked())
	switch err := addObject(unix.RTM_NEWROUTE, route); {
	case errors.Is(err, unix.EEXIST):
	case err != nil:
		return err
	default:
		defer func() { _ = deleteObject(unix.RTM_DELROUTE, route) }()
	}
	if err := deleteObject(unix.RTM_DELADDR, encodeAddress(index, old)); err != nil {
		return err
	}
	return addIPv6AndWait(index, next, encodeAddress(index, next))
}
