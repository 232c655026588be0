// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"fmt"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/cni/internal/rtnl"
)

// portForwarding is BR_STATE_FORWARDING of the kernel.
const portForwarding = 3

// linkState is what the kernel says about a link.
type linkState struct {
	index      int
	name       string
	flags      uint32
	mac        MAC
	isEthernet bool
	kind       string // "veth", "ipvlan" and so on
	lower      int    // the index of the parent or of the veth's peer
	isLowerFar bool   // that link is in another network namespace
	lowerNetns int32  // the ID of that namespace
	bridge     int    // the index of the bridge whose port the link is, or 0
	isBlocked  bool   // the link is a port of a bridge, and does not forward
}

// routeSocket is a netlink socket. It stays in the network namespace in which it was opened.
type routeSocket struct{ *rtnl.Conn }

func openRouteSocket() (routeSocket, error) {
	c, err := rtnl.Dial(0)
	return routeSocket{c}, err
}

func (s routeSocket) findIndex(name string) (int, error) {
	link, err := s.FindLink(name)
	if err != nil {
		return 0, fmt.Errorf("the main plugin has not created it: %w", err)
	}
	return int(link.Index), nil
}

func (s routeSocket) readLink(index int) (linkState, error) {
	body, err := s.Request(unix.RTM_GETLINK, 0, rtnl.Encode(unix.IfInfomsg{Index: int32(index)}))
	return decodeLink(body), err
}

// setFlag sets or clears a flag of a link.
func (s routeSocket) setFlag(index int, flag uint32, isSet bool) error {
	link := unix.IfInfomsg{Index: int32(index), Change: flag}
	if isSet {
		link.Flags = flag
	}
	_, err := s.Request(unix.RTM_SETLINK, netlink.Acknowledge, rtnl.Encode(link))
	return err
}

// decodeLink decodes a struct ifinfomsg with its attributes.
func decodeLink(body []byte) linkState {
	link := rtnl.DecodeLink(body)
	l := linkState{index: int(link.Index), name: link.Text(unix.IFLA_IFNAME), flags: link.Flags}
	if mac := link.Attributes[unix.IFLA_ADDRESS]; len(mac) == len(l.mac) {
		l.mac, l.isEthernet = MAC(mac), link.Type == unix.ARPHRD_ETHER
	}
	lower, _ := link.Int32(unix.IFLA_LINK)
	l.lower = int(lower)
	l.lowerNetns, l.isLowerFar = link.Int32(unix.IFLA_LINK_NETNSID)
	info := rtnl.DecodeAttributes(link.Attributes[unix.IFLA_LINKINFO])
	l.kind = info.Text(unix.IFLA_INFO_KIND)
	if info.Text(unix.IFLA_INFO_SLAVE_KIND) == "bridge" {
		master, _ := link.Int32(unix.IFLA_MASTER)
		l.bridge = int(master)
		state := rtnl.DecodeAttributes(info[unix.IFLA_INFO_SLAVE_DATA])[unix.IFLA_BRPORT_STATE]
		l.isBlocked = len(state) == 1 && state[0] != portForwarding
	}
	return l
}
