// SPDX-License-Identifier: Apache-2.0

package probe

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// Silence keeps the pod's kernel from announcing the link's addresses, and from answering requests for them. Nothing
// has to undo that, because it does not affect the frames that the link forwards as the port of a bridge.
func (l *Link) Silence() error {
	return l.runOnLink(func(pod routeSocket, index int) error {
		// The flag also stops neighbour discovery, and the reports of its multicast groups.
		if err := pod.setFlag(index, unix.IFF_NOARP, true); err != nil {
			return fmt.Errorf("turn ARP off: %w", err)
		}
		// A link that forwards would report the multicast group of all routers. With MLDv2 it would report that it has left.
		for _, s := range []struct{ name, value string }{{"router_solicitations", "0"}, {"force_mld_version", "1"}, {"forwarding", "0"}} {
			err := os.WriteFile(l.ipv6Sysctl(s.name), []byte(s.value), 0)
			if err != nil && !errors.Is(err, fs.ErrNotExist) { // the kernel may have no IPv6
				return err
			}
		}
		return nil
	})
}
