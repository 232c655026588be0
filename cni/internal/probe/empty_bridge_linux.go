// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"errors"
	"fmt"
	"slices"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/cni/internal/rtnl"
)

// maxDumps limits how often a list is read again because it changed meanwhile.
const maxDumps = 20

// FindEmptyBridge returns the name of the host's bridge to which the link leads, if that bridge has neither an address
// nor a port that leads anywhere else. Otherwise it returns "".
func (l *Link) FindEmptyBridge() (string, error) {
	if err := l.open(); err != nil {
		return "", err
	}
	port, isOnHost := l.findHostPeer()
	if !isOnHost || port.bridge == 0 {
		return "", nil
	}
	hasAddress, err := isInDump(unix.RTM_GETADDR, func(m netlink.Message) bool {
		a, ok := rtnl.DecodeAddress(m)
		return ok && int(a.Link) == port.bridge && !a.Local.IsLinkLocalUnicast() // The kernel gives every bridge one of those.
	})
	if err != nil || hasAddress {
		return "", err
	}
	hasWayOut, err := isInDump(unix.RTM_GETLINK, func(m netlink.Message) bool { return decodeLink(m.Data).isWayOutFor(port) })
	if err != nil || hasWayOut {
		return "", err
	}
	bridge, err := l.host.readLink(port.bridge)
	return bridge.name, err
}

// isWayOutFor reports whether the frames of a pod's port can leave its bridge through l. The pod's own veths do not count.
// Nor does a veth without a carrier, because the bridge plugin leaves it so until its ADD has succeeded. Otherwise two
// pods that start together, or two sandboxes of one pod, would each take the other for the way out.
func (l linkState) isWayOutFor(port linkState) bool {
	if l.bridge != port.bridge {
		return false
	}
	if l.kind != "veth" || !l.isLowerFar {
		return true
	}
	return l.lowerNetns != port.lowerNetns && l.flags&unix.IFF_LOWER_UP != 0
}

// isInDump reports whether one of the host's links or addresses matches; see [rtnl.Dump].
func isInDump(kind int, matches func(netlink.Message) bool) (bool, error) {
	messages, isComplete, err := rtnl.Dump(kind, maxDumps)
	switch {
	case err != nil:
		return false, fmt.Errorf("list the host's links and addresses: %w", err)
	case slices.ContainsFunc(messages, matches):
		return true, nil
	case !isComplete:
		return false, errors.New("the host's links and addresses keep changing")
	}
	return false, nil
}
