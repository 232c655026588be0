// SPDX-License-Identifier: Apache-2.0

// Package hostlink reads the links of the host to which second networks are attached. It needs no capability.
package hostlink

import (
	"errors"
	"net"

	"github.com/vishvananda/netlink"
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
