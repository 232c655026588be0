// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"context"
	"net/netip"

	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// This file has the requests for other programs. Each of them becomes a [Request].

// AutoAssignRequest asks for addresses wherever there are some.
type AutoAssignRequest struct {
	Num4, Num6 int // how many of each family: all of both, or nothing (INV-11)
	// Handle is a name for the owner that nobody else uses, for example "service.shop.web".
	// ReleaseByHandle and IPsByHandle find the addresses by it.
	Handle block.HandleID
	// Type is the kind of owner, for example block.LoadBalancer. The collector on a cluster goes by it.
	Type  block.Type
	Owner block.Owner // for people, and to find the addresses again; see Assign
	Host  pool.Node   // where they are used; its name must not be empty
	// Namespace is the owner's. The namespaceSelector of a pool goes by it.
	Namespace pool.Namespace
	// OwnerLabels are the labels of the pod or the Service, for the selectors of ranges; nil if unknown.
	OwnerLabels map[string]string
	Use         pool.Use // which pools may serve, by their allowedUses; default: UseWorkload
	// HostLabels and NamespaceLabels, unless nil, look up the labels that Host and
	// Namespace do not carry. Each is called at most once for a request, and only if a
	// pool that could otherwise serve it has a selector. An error fails the request.
	HostLabels, NamespaceLabels func(context.Context) (map[string]string, error)
	// Pools4 and Pools6 name the pools to use, by name, by CIDR or as "pool/range"; empty means every
	// automatic pool. Selectors apply all the same.
	Pools4, Pools6 []string
	// MaxBlocksPerHost, unless 0, is the block limit for this request. It can only lower a configured
	// limit. If the configuration has 0, it replaces the default, and may be higher.
	MaxBlocksPerHost int
	// These fields describe the interface, as in [pool.Link].
	MAC                                                    string
	NeedGateway, BlockMask, Segment, SpareLast, SpareFirst bool
	Routers                                                []netip.Addr
	Routing                                                pool.Routing
	// HostAddrs are addresses of the host itself: nobody on this host gets one.
	HostAddrs []netip.Addr
	// Reserved4 and Reserved6 are the ordinals that the host keeps for itself in each
	// of its blocks (Windows). They force strictAffinity; pools whose blocks are too
	// small are skipped.
	Reserved4, Reserved6 block.HostReserved
	// Guard, unless nil, replaces [Options.Guard] for this request.
	Guard *Guard
	// EditReservation, unless nil, returns the reservation that this request obeys in place of a stored one. It must
	// not change its argument.
	EditReservation func(pool.Reservation) pool.Reservation
}

// toRequest returns r for the given addresses, which replace its counts.
func (r AutoAssignRequest) toRequest(addrs ...netip.Addr) Request {
	asked := choice.Request{
		Requester: pool.Requester{
			Use: cmp.Or(r.Use, pool.UseWorkload), Node: r.Host, Namespace: r.Namespace, OwnerName: cmp.Or(r.Owner.Pod, r.Owner.Service), OwnerLabels: r.OwnerLabels,
			Network: r.Owner.Network, HostAddrs: r.HostAddrs,
			Link: pool.Link{
				MAC: r.MAC, NeedGateway: r.NeedGateway, BlockMask: r.BlockMask, Segment: r.Segment, SpareLast: r.SpareLast, SpareFirst: r.SpareFirst,
				Routers: r.Routers, Routing: r.Routing,
			},
		},
		V4: choice.FamilyRequest{Count: r.Num4, Pools: r.Pools4},
		V6: choice.FamilyRequest{Count: r.Num6, Pools: r.Pools6},
	}
	return Request{
		Request: asked.WithNamed(addrs), Handle: r.Handle, Type: r.Type, Owner: r.Owner,
		NodeLabels: r.HostLabels, NamespaceLabels: r.NamespaceLabels, Guard: r.Guard,
		Terms: Terms{MaxBlocks: r.MaxBlocksPerHost, Reserved4: r.Reserved4, Reserved6: r.Reserved6, EditReservation: r.EditReservation},
	}
}

// AssignRequest asks for the addresses of one owner. The owner is known by Type, Handle, Owner.Network and
// Owner.IfName. If a sandbox has the address (Type is block.Workload and Owner has a ContainerID), the
// owner is known by Type, Owner.Network, Owner.ContainerID and Owner.IfName.
type AssignRequest struct {
	AutoAssignRequest
	Addrs []netip.Addr // given addresses; they replace the counts
	// Home has the blocks that the request uses and acquires. The default is the host. A virtual home,
	// for example block.Affinity{Type: block.VirtualAffinity, Name: "load-balancer"}, needs no host. It has
	// no block limit, and strictAffinity and autoAllocateBlocks do not apply to it.
	Home block.Affinity
	// Accept, unless nil, judges the addresses. With its error the request fails, and releases those that it took.
	Accept func(Assigned) error
}

// AttachRequest asks for the addresses of an interface. Owner must name network, container ID and interface. Attach
// sets Handle and Type.
type AttachRequest struct {
	AutoAssignRequest
	Addrs []netip.Addr // given addresses; they replace the counts
	// The other fields are as in [Request].
	Abandoned func() error
	Accept    func(Assigned) error
	Sticky    *Sticky
	WillProbe func(netip.Addr)
}

// ToRequest returns r for [Client.AttachInterface].
func (r AttachRequest) ToRequest() Request {
	out := r.toRequest(r.Addrs...)
	out.Abandoned, out.Accept, out.Sticky, out.WillProbe = r.Abandoned, r.Accept, r.Sticky, r.WillProbe
	return out
}
