// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"go4.org/netipx"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/tunnel"
)

// maxDumps limits the attempts of a dump. Each pod that starts or ends can interrupt one.
const maxDumps = 20

// retryInterruptedDump repeats a dump that a change has interrupted. It never returns a partial dump (INV-14). The
// package netlinksafe of the CNI plugins is not used, because it returns a partial dump after its last attempt.
func retryInterruptedDump[T any](dump func() ([]T, error)) ([]T, error) {
	for attempt := 1; ; attempt++ {
		all, err := dump()
		switch {
		case err == nil:
			return all, nil
		case !errors.Is(err, netlink.ErrDumpInterrupted) || attempt == maxDumps:
			return nil, err
		}
	}
}

func (k *Kernel) dumpLinks() ([]netlink.Link, error) { return retryInterruptedDump(k.nl.LinkList) }

// linkByName returns nil if the link does not exist.
func (k *Kernel) linkByName(name string) (netlink.Link, error) {
	l, err := k.nl.LinkByName(name)
	if _, missing := errors.AsType[netlink.LinkNotFoundError](err); err != nil && !missing {
		return nil, fmt.Errorf("read link %s: %w", name, err)
	}
	return l, nil
}

// anyLink stands for the index of every link.
const anyLink = 0

func (k *Kernel) dumpAddresses() ([]netlink.Addr, error) {
	return k.dumpAddressesOf(anyLink, func(netip.Prefix) bool { return true })
}

// dumpAddressesOf returns those addresses of a link for which matters is true. The others cost no memory.
func (k *Kernel) dumpAddressesOf(link int, matters func(netip.Prefix) bool) ([]netlink.Addr, error) {
	// struct ifaddrmsg: family, length of the prefix, flags, scope, index of the link
	filter := native.AppendUint32(make([]byte, 4), uint32(link))
	return retryInterruptedDump(func() (all []netlink.Addr, err error) {
		err = k.socket.dump(unix.RTM_GETADDR, filter, func(m message) {
			a := netlink.Addr{Flags: int(m[2]), Scope: int(m[3]), LinkIndex: int(m[4:].uint32())}
			var prefix, peer netip.Prefix
			var local netip.Addr
			for kind, value := range m.attributes(unix.SizeofIfAddrmsg) {
				switch kind {
				case unix.IFA_ADDRESS:
					prefix = netip.PrefixFrom(value.addr(), int(m[1]))
				case unix.IFA_LOCAL:
					local = value.addr()
				case unix.IFA_FLAGS:
					a.Flags = int(value.uint32())
				}
			}
			if local.IsValid() && local != prefix.Addr() { // then IFA_ADDRESS is the other end of the link
				prefix, peer = netip.PrefixFrom(local, local.BitLen()), prefix
			}
			isOnLink := link == anyLink || link == a.LinkIndex
			if !isOnLink || !prefix.IsValid() || !matters(prefix) {
				return
			}
			a.IPNet = netipx.PrefixIPNet(prefix)
			if peer.IsValid() {
				a.Peer = netipx.PrefixIPNet(peer)
			}
			all = append(all, a)
		})
		return all, ignoreDeletedLink(err)
	})
}

// ignoreDeletedLink lets the dump of a link that has just been deleted be empty.
func ignoreDeletedLink(err error) error {
	if errors.Is(err, unix.ENODEV) {
		return nil
	}
	return err
}

func (k *Kernel) dumpRoutingRules() ([]netlink.Rule, error) {
	return retryInterruptedDump(func() ([]netlink.Rule, error) { return k.nl.RuleList(netlink.FAMILY_ALL) })
}

// dumpRoutes returns the routes of the main table and of Allod's table with the protocol and the link
// of filter, each converted. A zero field matches all.
func dumpRoutes[T any](k *Kernel, family int, filter netlink.Route, convert func(*netlink.Route) T) ([]T, error) {
	mask := netlink.RT_FILTER_TABLE // without a table in filter: all tables
	if filter.Protocol != 0 {
		mask |= netlink.RT_FILTER_PROTOCOL
	}
	if filter.LinkIndex != 0 {
		mask |= netlink.RT_FILTER_OIF
	}
	return retryInterruptedDump(func() (all []T, err error) {
		var r netlink.Route // one variable, so that one route escapes to the heap and not each
		err = k.strict.RouteListFilteredIter(family, &filter, mask, func(next netlink.Route) bool {
			r = next
			if r.Table == unix.RT_TABLE_MAIN || r.Table == tunnel.DetourTable {
				all = append(all, convert(&r))
			}
			return true
		})
		return all, err
	})
}

// neighbourEntry is a neighbour or an FDB entry.
type neighbourEntry struct {
	link        string
	addr        netip.Addr
	mac         tunnel.MAC
	isPermanent bool
	hasOwnPath  bool // an FDB entry has a port, a VNI or an interface of its own
}

// dumpNeighbours calls convert for the entries on Allod's links, of which there are about size. The library's own dump
// drops the port and the interface of an FDB entry.
func dumpNeighbours[T any](k *Kernel, family uint8, size int, convert func(neighbourEntry) (T, bool)) (entries []T, err error) {
	entries = slices.Grow(entries, size)
	for _, index := range k.ownLinkIndexes() {
		// struct ndmsg: family, padding, index of the link, state, flags, type
		filter := make(message, unix.SizeofNdMsg)
		filter[0] = family
		if family == unix.AF_BRIDGE {
			native.PutUint32(filter[4:], uint32(index))
		} else {
			filter = filter.withNumber(unix.NDA_IFINDEX, uint32(index))
		}
		before, link := entries, k.names[index]
		entries, err = retryInterruptedDump(func() ([]T, error) {
			all := before
			err := k.socket.dump(unix.RTM_GETNEIGH, filter, func(m message) {
				isOfBridge := family == unix.AF_BRIDGE && m[10]&unix.NTF_SELF == 0
				if int(m[4:].uint32()) != index || isOfBridge {
					return
				}
				if entry, ok := convert(neighbourEntryOf(link, m)); ok {
					all = append(all, entry)
				}
			})
			return all, ignoreDeletedLink(err)
		})
		if err != nil {
			return nil, err
		}
	}
	return entries, nil
}

func neighbourEntryOf(link string, m message) neighbourEntry {
	e := neighbourEntry{link: link, isPermanent: native.Uint16(m[8:])&unix.NUD_PERMANENT != 0}
	for kind, value := range m.attributes(unix.SizeofNdMsg) {
		switch kind {
		case unix.NDA_DST:
			e.addr = value.addr().Unmap()
		case unix.NDA_LLADDR:
			e.mac = tunnel.MACFrom(value)
		case unix.NDA_PORT, unix.NDA_VNI, unix.NDA_IFINDEX:
			e.hasOwnPath = true
		}
	}
	return e
}
