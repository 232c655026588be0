// SPDX-License-Identifier: Apache-2.0

package pool

import "net/netip"

// Requester says who asks for addresses, and where they are to be used. Every rule about pools and addresses gets all of it.
type Requester struct {
	Use       Use
	Node      Node
	Namespace Namespace
	// OwnerName and OwnerLabels are those of the pod or the Service, for the selectors of ranges. Nil labels are unknown ones, as for Node.
	OwnerName   string
	OwnerLabels map[string]string
	Network     string // or ""
	// AddressSpace is the space of the network. A request in a space needs not name its Manual pools.
	AddressSpace string
	// HostAddrs are addresses of the node itself, which nobody on it gets. A sandbox that has such an address already keeps it.
	HostAddrs []netip.Addr
	Link
}

// Link describes the interface that gets the addresses. It is zero for an owner without one.
type Link struct {
	MAC         string // as in [MACReservation], or ""
	NeedGateway bool   // the main plugin cannot work without a gateway
	BlockMask   bool   // addresses are given with the mask of their block, so the gateway must be inside each block
	// Segment says that the interface is on a layer-2 segment, whose prefix is the pool's, or with BlockMask the block's.
	// Nobody gets the first and the last address of it, as far as they have a [Role].
	Segment bool
	// SpareLast holds back the last IPv4 address of that prefix, unless the request names the address.
	// The other pods of a routed prefix take it for the broadcast address, and cannot reach it.
	SpareLast bool
	// SpareFirst does the same for the first IPv4 address, which is a broadcast address before Linux 5.14.
	SpareFirst bool
	// Routers are the gateways of the interface's routes. The request gets one only if it names it, or has it already.
	Routers []netip.Addr
	Routing Routing
}

// Node is the node of a request; empty for a virtual home. Nil labels are unknown: only the empty
// selector matches them, "!x" does not.
type Node struct {
	Name   string
	Labels map[string]string
}

// Namespace is the namespace of the owner; empty for owners without one. Nil
// labels are unknown ones, as for Node.
type Namespace struct {
	Name   string
	Labels map[string]string
}

// Placement returns where the addresses of r are to be used.
func (r Requester) Placement(strictAffinity bool) Placement {
	return Placement{
		Node: r.Node, Namespace: &r.Namespace,
		NeedGateway: r.NeedGateway, BlockMask: r.BlockMask, Segment: r.Segment, StrictAffinity: strictAffinity,
	}
}
