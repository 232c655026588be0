// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/ipam/pool"
)

// AddInput is an ADD with what the cluster knows about its pod.
type AddInput struct {
	// Sent is the request of the plugin. Its pod may have got a UID since.
	Sent agentapi.AddRequest
	// Request is what the interface asks for, by its network, its annotations and its MAC reservation. [Space.Allocate] adds the node.
	choice.Request
	By string // what chose the pools or addresses, for messages; "" for the network's configuration
	// AwaitsGuest, IsNotFirst and DefaultRouters are as in agentapi.AddReply.
	AwaitsGuest, IsNotFirst bool
	DefaultRouters          []netip.Addr
	// IsSticky says that the addresses outlive the pod, and never have two sandboxes as those of a migrating VM do.
	IsSticky bool
	// SkipsProbe says that whoever answers for the addresses is the pod's own guest.
	SkipsProbe bool
}

// NewAddInput returns an ADD of which only the plugin's request is known.
func NewAddInput(sent agentapi.AddRequest) AddInput {
	return AddInput{Sent: sent, Request: RequestOf(sent)}
}

// RequestOf returns what a message of the plugin asks for. The node and all labels are unknown.
func RequestOf(sent agentapi.AddRequest) choice.Request {
	return choice.Request{
		Requester: pool.Requester{
			Use: pool.UseWorkload, Namespace: pool.Namespace{Name: sent.Pod.Namespace}, OwnerName: sent.Pod.Name,
			Network: sent.Network, AddressSpace: sent.AddressSpace,
			Link: pool.Link{
				NeedGateway: sent.NeedGateway, BlockMask: sent.BlockMask, Segment: sent.Segment, SpareLast: !sent.HostMask,
				Routers: sent.Routers, Routing: RoutingOf(sent),
			},
		},
		V4: choice.FamilyRequest{Count: sent.Num4, Pools: sent.Pools4},
		V6: choice.FamilyRequest{Count: sent.Num6, Pools: sent.Pools6},
	}.WithNamed(sent.Addrs)
}

// RoutingOf says whether the node routes the interface of a request: with ptp, a bridge with isGateway, or ipvlan in the modes
// l3 and l3s, which have no segment. A request without an interface stands for the pod network.
func RoutingOf(sent agentapi.AddRequest) pool.Routing {
	isRoutedIPVLAN := sent.MainPlugin == "ipvlan" && !sent.Segment
	isSecondary := sent.IfName != "" && sent.IfName != "eth0" // every runtime gives the first interface this name
	return pool.Routing{ByNode: sent.NeedGateway || isRoutedIPVLAN, IsSecondary: isSecondary, Named: sent.ListPools()}
}

// findAsked returns agentapi.AddReply.Asked. It lists no reserved address, because the plugin would require exactly
// these, and a migrating guest or the other family can have others.
func (r AddInput) findAsked() *agentapi.Asked {
	asked := agentapi.Asked{Num4: r.V4.Count, Num6: r.V6.Count}
	if r.Has(choice.Named) {
		asked.Addrs = r.ListFixed()
	}
	if asked.Num4 == r.Sent.Num4 && asked.Num6 == r.Sent.Num6 && slices.Equal(asked.Addrs, r.Sent.Addrs) {
		return nil
	}
	return &asked
}
