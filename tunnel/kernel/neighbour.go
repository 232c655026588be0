// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"net/netip"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/tunnel"
)

// readNeighbours returns the permanent neighbours. The kernel makes and drops the others.
func (k *Kernel) readNeighbours(size int) ([]tunnel.Neighbour, error) {
	return dumpNeighbours(k, unix.AF_UNSPEC, size, func(e neighbourEntry) (tunnel.Neighbour, bool) {
		return tunnel.Neighbour{Link: e.link, Addr: e.addr, MAC: e.mac}, e.isPermanent
	})
}

func (k *Kernel) putNeighbour(_ *tunnel.Neighbour, n tunnel.Neighbour) error {
	return k.changeNeighbourEntry(unix.RTM_NEWNEIGH, addressFamily(n.Addr), n.Link, n.Addr, n.MAC[:])
}

func (k *Kernel) removeNeighbour(n tunnel.Neighbour) error {
	return k.changeNeighbourEntry(unix.RTM_DELNEIGH, addressFamily(n.Addr), n.Link, n.Addr, nil)
}

func (k *Kernel) readFDB(size int) ([]tunnel.FDBEntry, error) {
	return dumpNeighbours(k, unix.AF_BRIDGE, size, func(e neighbourEntry) (tunnel.FDBEntry, bool) {
		return tunnel.FDBEntry{Link: e.link, MAC: e.mac, Dst: e.addr, Altered: !e.isPermanent || e.hasOwnPath}, true
	})
}

// putFDB replaces the destination of the MAC address in one step (case T8).
func (k *Kernel) putFDB(_ *tunnel.FDBEntry, e tunnel.FDBEntry) error {
	return k.changeNeighbourEntry(unix.RTM_NEWNEIGH, unix.AF_BRIDGE, e.Link, e.Dst, e.MAC[:])
}

// removeFDB removes all destinations of a MAC address, by naming the zero address. If it named a destination that
// differs in any attribute, the kernel would report success and remove nothing.
func (k *Kernel) removeFDB(e tunnel.FDBEntry) error {
	return k.changeNeighbourEntry(unix.RTM_DELNEIGH, unix.AF_BRIDGE, e.Link, netip.IPv4Unspecified(), e.MAC[:])
}

// changeNeighbourEntry writes or deletes a permanent entry on a link of Allod.
func (k *Kernel) changeNeighbourEntry(kind uint16, family int, name string, addr netip.Addr, mac []byte) error {
	index, err := k.linkIndex(name)
	if err != nil {
		return err
	}
	entry := netlink.Ndmsg{Family: uint8(family), Index: uint32(index), State: unix.NUD_PERMANENT}
	if family == unix.AF_BRIDGE {
		entry.Flags = unix.NTF_SELF
	}
	var flags uint16
	if kind == unix.RTM_NEWNEIGH {
		flags = unix.NLM_F_CREATE | unix.NLM_F_REPLACE
	}
	return k.socket.write(kind, flags, message(entry.Serialize()).with(unix.NDA_DST, addr.AsSlice()).with(unix.NDA_LLADDR, mac))
}
