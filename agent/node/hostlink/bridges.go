// SPDX-License-Identifier: Apache-2.0

package hostlink

import (
	"fmt"
	"regexp"

	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// containerPort matches the names that the bridge plugin and Docker give to the host's end of a container's veth.
// The kind of a port tells nothing, because the card of a node that is itself a container is a veth too.
var containerPort = regexp.MustCompile(`^veth[0-9a-f]{7,8}$`)

// ListBridgesWithUplink returns, by index, the names of the bridges with a port that is no container's. It lists only the
// ports of bridges, and not all links.
func ListBridgesWithUplink() (map[int]string, error) {
	request := nl.NewNetlinkRequest(unix.RTM_GETLINK, unix.NLM_F_DUMP)
	request.AddData(nl.NewIfInfomsg(unix.AF_BRIDGE))
	messages, err := request.Execute(unix.NETLINK_ROUTE, unix.RTM_NEWLINK)
	if err != nil {
		return nil, fmt.Errorf("list the ports of the bridges: %w", err)
	}
	names := map[int]string{}
	for _, m := range messages {
		link, err := netlink.LinkDeserialize(nil, m)
		if err != nil {
			return nil, fmt.Errorf("decode the port of a bridge: %w", err)
		}
		port := link.Attrs()
		isPort := port.MasterIndex != 0 && port.MasterIndex != port.Index // The list also has some bridges and cards themselves.
		if !isPort || containerPort.MatchString(port.Name) || names[port.MasterIndex] != "" {
			continue
		}
		bridge, err := netlink.LinkByIndex(port.MasterIndex)
		if err != nil {
			return nil, fmt.Errorf("find the bridge of port %s: %w", port.Name, err)
		}
		names[port.MasterIndex] = bridge.Attrs().Name
	}
	return names, nil
}
