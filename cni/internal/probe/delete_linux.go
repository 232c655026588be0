// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"errors"
	"io/fs"

	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"

	"github.com/allod/allod/cni/internal/rtnl"
)

// DeleteVeth deletes the link if it is a veth, and with it the peer and its routes. It is no error if the link or its
// namespace does not exist.
func (l *Link) DeleteVeth() error {
	if len(l.name) >= unix.IFNAMSIZ { // no link has such a name, and the kernel would refuse the question
		return nil
	}
	err := l.runOnLink(func(pod routeSocket, index int) error {
		link, err := pod.readLink(index)
		if err != nil || link.kind != "veth" {
			return err
		}
		_, err = pod.Request(unix.RTM_DELLINK, netlink.Acknowledge, rtnl.Encode(unix.IfInfomsg{Index: int32(index)}))
		return err
	})
	if errors.Is(err, unix.ENODEV) || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
