// SPDX-License-Identifier: Apache-2.0

package kernel

import (
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
)

const discardPort = 9

// AnnounceGateway tells the local pod with address a the MAC address of its gateway. It does nothing
// unless the gateway is on the pod's veth, as with ptp.
//
// The kernel is made to ask for the pod's MAC address on behalf of the gateway, and the pod learns from
// the question. That works for both families, and needs no raw socket.
func (k *Kernel) AnnounceGateway(a netip.Addr) error {
	link, err := k.podLink(a)
	if link == nil {
		return err
	}
	addrs, err := k.dumpAddresses()
	if err != nil {
		return fmt.Errorf("read addresses: %w", err)
	}
	i := slices.IndexFunc(addrs, func(on netlink.Addr) bool {
		return on.LinkIndex == link.Attrs().Index && on.IP.IsGlobalUnicast() && addrOf(on.IP).Is4() == a.Is4()
	})
	if i < 0 {
		return nil
	}
	conn, err := net.DialUDP("udp", &net.UDPAddr{IP: addrs[i].IP}, &net.UDPAddr{IP: a.AsSlice(), Port: discardPort})
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := ignoreMissing(k.nl.NeighDel(&netlink.Neigh{LinkIndex: link.Attrs().Index, IP: a.AsSlice()})); err != nil {
		return fmt.Errorf("remove the neighbour entry on %s: %w", link.Attrs().Name, err)
	}
	_, err = conn.Write(nil)
	return err
}
