// SPDX-License-Identifier: Apache-2.0

package network

import (
	"net"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
)

// LinkAddresses returns the addresses on the node's tunnel links, each with its type. They stay there
// when the agent ends or the store loses them.
func LinkAddresses() map[netip.Addr]tunnel.Type {
	found := map[netip.Addr]tunnel.Type{}
	for _, name := range []string{tunnel.WireGuardLink, tunnel.IPIPLink, tunnel.VXLANV6Link, tunnel.VXLANLink} {
		link, err := net.InterfaceByName(name)
		if err != nil {
			continue
		}
		addrs, _ := link.Addrs() // the link may have been removed meanwhile
		for _, a := range addrs {
			prefix, _ := netip.ParsePrefix(a.String())
			t := tunnel.Type{Encap: tunnel.EncapOf(name), Family: pool.FamilyOf(prefix.Addr())}
			if prefix.IsSingleIP() && t.AddressType() != "" {
				found[prefix.Addr()] = t
			}
		}
	}
	return found
}

// HasPeerAddressIn reports whether the TunnelEndpoint of another node has a tunnel address in the range.
func (n *Network) HasPeerAddressIn(cidr netip.Prefix) bool {
	return slices.ContainsFunc(n.sources.endpoints.Objects.All(), func(e *tunnel.Endpoint) bool {
		return e.Node != n.agent.Node && slices.ContainsFunc(e.TunnelAddresses(), cidr.Contains)
	})
}
