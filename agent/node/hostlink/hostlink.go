// SPDX-License-Identifier: Apache-2.0

// Package hostlink reads the links of the host to which secondary networks are attached. It needs no capability.
package hostlink

import (
	"errors"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"go4.org/netipx"
	"golang.org/x/sys/unix"
)

// State says whether a link carries packets.
type State uint8

// The states.
const (
	Unknown State = iota
	Up
	Down
	Gone
)

// FindIndex returns the index of the link with this name or alternative name, or 0.
func FindIndex(name string) int {
	link, err := netlink.LinkByName(name)
	if err != nil {
		return 0
	}
	return link.Attrs().Index
}

// FindDefault returns the name of the link that macvlan and ipvlan take without a master, or "". That is the link of the
// first default route in the main table, of either family.
func FindDefault() string {
	routes, err := netlink.RouteList(nil, unix.AF_UNSPEC)
	i := slices.IndexFunc(routes, isDefault)
	if err != nil || i < 0 {
		return ""
	}
	link, err := netlink.LinkByIndex(routes[i].LinkIndex)
	if err != nil {
		return ""
	}
	return link.Attrs().Name
}

func isDefault(r netlink.Route) bool {
	if r.Dst == nil {
		return true
	}
	bits, _ := r.Dst.Mask.Size()
	return bits == 0
}

// ReadState returns the state of the link with this index. The carrier of a bridge only says whether it has a port.
func ReadState(index int) State {
	link, err := netlink.LinkByIndex(index)
	switch {
	case errors.As(err, new(netlink.LinkNotFoundError)):
		return Gone
	case err != nil:
		return Unknown
	case link.Attrs().Flags&net.FlagUp == 0:
		return Down
	}
	if state := link.Attrs().OperState; state != netlink.OperUp && state != netlink.OperUnknown && link.Type() != "bridge" {
		return Down
	}
	return Up
}

// ListSubnets returns the host's own addresses on a link, each with the length of its subnet. It leaves out the single
// addresses that announcers add, and temporary IPv6 addresses.
func ListSubnets(index int) (subnets []netip.Prefix) {
	addrs, err := netlink.AddrList(&netlink.Device{LinkAttrs: netlink.LinkAttrs{Index: index}}, unix.AF_UNSPEC)
	if err != nil { // also for a part of the list; the next check asks again
		return nil
	}
	for _, a := range addrs {
		p, ok := netipx.FromStdIPNet(a.IPNet)
		isTemporary := p.Addr().Is6() && a.Flags&unix.IFA_F_TEMPORARY != 0 // For IPv4, this bit marks a subnet's further addresses.
		if ok && p.Addr().IsGlobalUnicast() && !p.IsSingleIP() && !isTemporary {
			subnets = append(subnets, p)
		}
	}
	return subnets
}
