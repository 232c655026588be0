// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"errors"
	"io/fs"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/cni/internal/rtnl"
)

// Delete deletes the link, and with it a veth's peer and its routes. It is no error if the link or its namespace does not exist.
func (l *Link) Delete() error { return l.deleteIf(func(linkState) bool { return true }) }

// DeleteVeth is Delete for a link that is a veth. It leaves any other link alone.
func (l *Link) DeleteVeth() error {
	return l.deleteIf(func(link linkState) bool { return link.kind == "veth" })
}

// DeleteOrForestall is Delete for a veth that its main plugin may be about to create. If there is no link yet, a veth
// that leads nowhere takes the name, so that the main plugin fails.
func (l *Link) DeleteOrForestall() error {
	err := l.runInPod(func() error {
		kind, _ := netlink.MarshalAttributes([]netlink.Attribute{rtnl.Text(unix.IFLA_INFO_KIND, "veth")}) // see rtnl.Encode
		request := rtnl.Encode(unix.IfInfomsg{}, rtnl.Text(unix.IFLA_IFNAME, l.name), netlink.Attribute{Type: unix.IFLA_LINKINFO, Data: kind})
		_, err := rtnl.Request(unix.RTM_NEWLINK, netlink.Acknowledge|netlink.Create|netlink.Excl, request)
		return err
	})
	if errors.Is(err, unix.EEXIST) { // the placeholder of an earlier call stays
		return l.deleteIf(func(link linkState) bool { return link.isLowerFar })
	}
	return ignoreMissing(err)
}

func (l *Link) deleteIf(matches func(linkState) bool) error {
	if len(l.name) >= unix.IFNAMSIZ { // no link has such a name, and the kernel would refuse the question
		return nil
	}
	return ignoreMissing(l.runOnLink(func(pod routeSocket, index int) error {
		link, err := pod.readLink(index)
		if err != nil || !matches(link) {
			return err
		}
		_, err = pod.Request(unix.RTM_DELLINK, netlink.Acknowledge, rtnl.Encode(unix.IfInfomsg{Index: int32(index)}))
		return err
	}))
}

func ignoreMissing(err error) error {
	if errors.Is(err, unix.ENODEV) || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
