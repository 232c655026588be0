// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// Peers returns the endpoints that nodes send packets to. refused has the problem of
// each other endpoint with a tunnel, by node. Of two endpoints with one address the newer counts:
// the older is of a node that was replaced (case T68). But a node that lacks its own address
// displaces nobody.
func Peers(endpoints []Endpoint) (peers []*Endpoint, refused map[string]Problem) {
	for i, e := range endpoints {
		if e.MAC != (MAC{}) {
			peers = append(peers, &endpoints[i])
		}
	}
	slices.SortFunc(peers, func(a, b *Endpoint) int {
		return cmp.Or(a.doubt()-b.doubt(), b.Created.Compare(a.Created), cmp.Compare(a.Node, b.Node))
	})
	refused = map[string]Problem{}
	byAddr, byMAC := make(map[netip.Addr]string, len(peers)), make(map[MAC]string, len(peers))
	const cutOff = "other nodes send nothing to the node: "
	twin := func(addr fmt.Stringer, node string) Problem {
		return Problemf(EndpointRefused, cutOff+"the endpoint of node %s has its address %s too; delete the Node object of the machine that no longer exists, or give each machine an address of its own", node, addr)
	}
	peers = slices.DeleteFunc(peers, func(e *Endpoint) bool {
		underlay, gateway := e.Underlay.First(), e.gateway(pool.V4)
		switch {
		case !underlay.IsValid():
			refused[e.Node] = Problemf(EndpointRefused, cutOff+"its endpoint has no usable underlay address; check the InternalIP of the Node")
		case byAddr[underlay] != "":
			refused[e.Node] = twin(underlay, byAddr[underlay])
		case gateway.IsValid() && byAddr[gateway] != "":
			refused[e.Node] = twin(gateway, byAddr[gateway])
		case byMAC[e.MAC] != "":
			refused[e.Node] = twin(e.MAC, byMAC[e.MAC])
		default:
			byAddr[underlay], byAddr[gateway], byMAC[e.MAC] = e.Node, e.Node, e.Node
			return false
		}
		return true
	})
	return peers, refused
}

// doubt is 1 if no interface of the node has its underlay address, and otherwise 0.
func (e *Endpoint) doubt() int {
	if slices.ContainsFunc(e.Problems, func(p Problem) bool { return p.Reason == NoUnderlay }) {
		return 1
	}
	return 0
}

// gateway returns the next hop of routes to e, or the zero Addr. No packet contains the gateway: it
// only selects a neighbour entry. So the gateway avoids the tunnel address, which can change and can
// be missing.
func (e *Endpoint) gateway(f pool.Family) netip.Addr {
	if f == pool.V6 {
		return e.MAC.linkLocal()
	}
	return cmp.Or(e.Underlay.V4, e.Tunnel.V4)
}

// reaches reports whether the node of e can send packets to peer. The kernel refuses a gateway that
// is an address of the node itself (case T15).
func (e *Endpoint) reaches(peer *Endpoint) bool {
	own, other, gateway := e.Underlay.First(), peer.Underlay.First(), peer.gateway(pool.V4)
	return own.Is4() == other.Is4() && own != other && e.MAC != peer.MAC && (!gateway.IsValid() || gateway != e.Tunnel.V4)
}
