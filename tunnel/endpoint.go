// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Endpoint is the value of a TunnelEndpoint: it tells other nodes how to reach one node.
type Endpoint struct {
	Node, NodeUID string
	Created       time.Time      // given by the API server
	Underlay      Pair           // the addresses to which other nodes send
	Networks      []netip.Prefix // see [HostFacts.Segments]
	// The node wants its Active tunnels, or sends through them. It only receives through those on
	// Standby, and removes them when they are active on no node.
	Active, Standby Set
	Addresses       [Direct]Pair            // on its links, by encapsulation
	MAC             MAC                     // of its VXLAN link
	PublicKey       PublicKey               // of its WireGuard link
	WireGuard       datastore.WireGuardMode // see [Needs.WireGuard]
	MTU             int                     // of its smallest link; 0: unknown
	HostRoutes      []HostRoute
	Problems        []Problem // at most one for each reason, see [Endpoint.Report]
	// Claim orders the endpoints with one underlay address, without a clock. A node that takes an address
	// publishes a higher Claim than every endpoint that has the address already. Usually Claim is 0.
	Claim uint32
	// NotReady says that the Node is not Ready while another endpoint has the same underlay address. Agents
	// watch no other Nodes, so the collector sets it, by NotReadyAnnotation.
	NotReady bool
	// Private are the addresses of the node's interface that a 1:1 NAT translates to Underlay.
	Private Pair
	// Internal and FollowsPath are described at [Underlay].
	Internal    Pair
	FollowsPath bool
}

// BareEndpoint returns the endpoint of n without networks and tunnels.
func (n NodeFacts) BareEndpoint() Endpoint {
	u := n.Host.Underlay
	return Endpoint{
		Node: n.Name, NodeUID: n.UID, Underlay: u.destinationAddrs(), Private: u.Addrs.inFamiliesOf(u.Public),
		Internal: u.Internal, FollowsPath: u.FollowsPath,
	}
}

// Chosen returns the result of [NodeAddresses.ChooseUnderlay] for which e was published.
func (e Endpoint) Chosen() Underlay {
	local := e.Private.or(e.Underlay)
	return Underlay{Addrs: local, Public: e.Underlay.without(local), Internal: e.Internal}
}

// NodeAddrs returns the addresses of the node that must stay out of the tunnel.
func (e Endpoint) NodeAddrs() []netip.Addr {
	if e.Private == (Pair{}) && e.Internal == (Pair{}) {
		return e.Underlay.All()
	}
	return e.Chosen().allAddrs()
}

// Tunnels returns the types through which the node receives.
func (e Endpoint) Tunnels() Set { return e.Active | e.Standby }

// TunnelAddresses returns the addresses on the node's links, for the active tunnels and then for the others.
func (e Endpoint) TunnelAddresses() (all []netip.Addr) {
	for _, t := range slices.AppendSeq(slices.Collect(e.Active.All), e.Standby.All) {
		if a := e.Addresses[t.Encap].Of(t.Family); a.IsValid() {
			all = append(all, a)
		}
	}
	return all
}

// HostRoute asks for the packets to one address. Of two nodes that ask, the higher Seq wins (case
// T26).
type HostRoute struct {
	Addr netip.Addr
	Seq  uint64 // of the allocation
}

// Pair has at most one address of each family.
type Pair struct{ V4, V6 netip.Addr }

// PairOf returns the first address of each family that other machines can reach.
func PairOf(addrs ...netip.Addr) (p Pair) {
	for _, a := range slices.Backward(addrs) {
		switch {
		case !a.IsGlobalUnicast() || a.Is4In6() || a.Zone() != "":
		case a.Is4():
			p.V4 = a
		default:
			p.V6 = a
		}
	}
	return p
}

// Of returns the address of a family, or the zero Addr.
func (p Pair) Of(f pool.Family) netip.Addr {
	if f == pool.V4 {
		return p.V4
	}
	return p.V6
}

// First returns the IPv4 address, or else the IPv6 address. Tunnels run between the first underlay
// addresses of two nodes.
func (p Pair) First() netip.Addr {
	if p.V4.IsValid() {
		return p.V4
	}
	return p.V6
}

// All returns the addresses that exist.
func (p Pair) All() []netip.Addr {
	return slices.DeleteFunc([]netip.Addr{p.V4, p.V6}, func(a netip.Addr) bool { return !a.IsValid() })
}

// maxMessage limits the message of a condition. Every node keeps the messages of all nodes.
const maxMessage = 2000

// Report adds problems to e. Messages with the same reason are joined.
func (e *Endpoint) Report(problems ...Problem) {
	for _, p := range problems {
		i := slices.IndexFunc(e.Problems, func(q Problem) bool { return q.Reason == p.Reason })
		if i < 0 {
			i = len(e.Problems)
			e.Problems = append(e.Problems, p)
		} else {
			p.Message = e.Problems[i].Message + ". " + p.Message
		}
		if len(p.Message) > maxMessage {
			p.Message = p.Message[:maxMessage] + "…"
		}
		e.Problems[i].Message = strings.ToValidUTF8(p.Message, "")
	}
}

// Equal reports whether e and o are the same in everything that an agent publishes. It ignores
// FollowsPath, because a change of that field alone is not worth a write.
func (e Endpoint) Equal(o Endpoint) bool {
	isSameNode := e.Node == o.Node && e.NodeUID == o.NodeUID
	hasSameUnderlay := e.Underlay == o.Underlay && e.Private == o.Private && e.Internal == o.Internal &&
		e.Claim == o.Claim && slices.Equal(e.Networks, o.Networks)
	hasSameTunnels := e.Active == o.Active && e.Standby == o.Standby && e.WireGuard == o.WireGuard
	hasSameLinks := e.Addresses == o.Addresses && e.PublicKey == o.PublicKey && e.MAC == o.MAC && e.MTU == o.MTU
	return isSameNode && hasSameUnderlay && hasSameTunnels && hasSameLinks &&
		slices.Equal(e.HostRoutes, o.HostRoutes) && slices.Equal(e.Problems, o.Problems)
}
