// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// AddInput is an ADD with what the cluster knows about its pod. Without Kubernetes it has only the request and the
// namespace's name.
type AddInput struct {
	agentapi.AddRequest
	Routing          pool.Routing      // [RoutingOf] the request as the plugin has sent it, which annotations cannot change
	Namespace        pool.Namespace    // of the pod; with labels if they are known
	PodLabels        map[string]string // for the podSelector of ranges; nil if they are unknown
	By               string            // what chose the pools or addresses, for messages; "" for the network's configuration
	AwaitsGuest      bool              // see agentapi.AddReply
	IsNotFirst       bool              // see agentapi.AddReply
	MAC              string            // as in ipam.AutoAssignRequest
	IsReservedForMAC bool              // as in ipam.AutoAssignRequest
	// DefaultRouters is as in agentapi.AddReply.
	DefaultRouters []netip.Addr
	// ForOtherInterfaces is as in ipam.AutoAssignRequest.
	ForOtherInterfaces []netip.Prefix
	// IsSticky says that the addresses outlive the pod, and never have two sandboxes as those of a migrating VM do.
	IsSticky bool
	// SkipsProbe says that whoever answers for the addresses is the pod's own guest.
	SkipsProbe bool
}

// RoutingOf says whether the node routes the interface of a request: with ptp, a bridge with isGateway, or ipvlan in the modes
// l3 and l3s, which have no segment. A request without an interface stands for the pod network.
func RoutingOf(sent agentapi.AddRequest) pool.Routing {
	isRoutedIPVLAN := sent.MainPlugin == "ipvlan" && !sent.Segment
	isSecondary := sent.IfName != "" && sent.IfName != "eth0" // every runtime gives the first interface this name
	return pool.Routing{ByNode: sent.NeedGateway || isRoutedIPVLAN, IsSecondary: isSecondary, Named: slices.Concat(sent.Pools4, sent.Pools6)}
}

// Terms are what an ADD adds to the request of its pod. Both fields are as in ipam.AttachRequest, and may be nil.
type Terms struct {
	Abandoned       func() error
	EditReservation func(pool.Reservation) pool.Reservation
}

// Outcome is the result of Allocate.
type Outcome struct {
	Reply    agentapi.AddReply
	Assigned ipam.Assigned
	Refusal  error // of Pod.Attach
}

// Allocate gives the interface of a pod its addresses. sent is the request as the plugin has sent it. Allocate takes no
// lock, so "explain" can call it on a copy of the store.
func (n *Space) Allocate(ctx context.Context, sent agentapi.AddRequest, pod Pod, terms Terms) (Outcome, error) {
	attempt, err := n.begin(ctx, pod.Input())
	if err != nil {
		return Outcome{}, err
	}
	request := attempt.ToLibrary
	request.Abandoned, request.EditReservation = terms.Abandoned, terms.EditReservation
	request.Accept = func(got ipam.Assigned) error { return attempt.verify(ctx, got) }
	got, oldLinks, err := pod.Attach(ctx, request)
	if err != nil {
		return Outcome{Refusal: err}, attempt.fail(ctx, err)
	}
	if len(oldLinks) > 0 {
		return Outcome{Reply: agentapi.AddReply{OldLinks: oldLinks}}, nil
	}
	reply, err := attempt.reply(ctx, sent, got)
	return Outcome{Reply: reply, Assigned: got}, err
}

// AddAttempt is the state of one call of Allocate.
type AddAttempt struct {
	ToLibrary ipam.AttachRequest

	node    *Space
	request AddInput

	pools          spacePools
	uncheckedPools []pool.Pool  // see findUncheckedPools
	hadBefore      []netip.Addr // of the interface, in this or an earlier sandbox; only read for a probe
	allocated      []netip.Addr // the addresses that are new to the owner; only noted for a probe
}

// begin records what the plugin's probe has found, checks the address space, and builds the request for the library.
func (n *Space) begin(ctx context.Context, r AddInput) (*AddAttempt, error) {
	a := &AddAttempt{node: n, request: r}
	a.ToLibrary = ipam.AttachRequest{
		AutoAssignRequest: ipam.AutoAssignRequest{
			Num4: r.Num4, Num6: r.Num6,
			Owner: OwnerOf(r.Attachment, r.Pod), Host: n.Self, HostLabels: n.ReadLabels,
			Namespace: r.Namespace, OwnerLabels: r.PodLabels, Use: pool.UseWorkload,
			Pools4: r.Pools4, Pools6: r.Pools6, MAC: r.MAC, IsReservedForMAC: r.IsReservedForMAC, ForOtherInterfaces: r.ForOtherInterfaces,
			NeedGateway: r.NeedGateway, BlockMask: r.BlockMask, Segment: r.Segment, Routers: r.Routers, Routing: r.Routing,
			SpareLast: !r.HostMask, SpareFirst: !r.HostMask && hasLowBroadcast(kernelRelease()),
		},
		Addrs: r.Addrs,
	}
	if n.HostAddrs != nil {
		var err error
		if a.ToLibrary.HostAddrs, err = n.HostAddrs(); err != nil {
			return nil, err
		}
	}
	if err := a.prepareProbe(ctx); err != nil {
		return nil, err
	}
	return a, a.checkAddressSpace(ctx)
}

// verify judges the addresses that the library has written. With an error the library releases the new ones.
func (a *AddAttempt) verify(ctx context.Context, got ipam.Assigned) error {
	// The address space is checked again after the write. If two nodes start the network in different spaces, one of them
	// sees the other.
	return errors.Join(a.request.CheckGateways(toReplyAddresses(got)), a.checkPermitted(ctx, got), a.checkNetworkHasNotMoved(ctx))
}

func (a *AddAttempt) checkPermitted(ctx context.Context, got ipam.Assigned) error {
	if a.node.Permits == nil {
		return nil
	}
	for _, assigned := range got.All() {
		if err := a.node.Permits(ctx, assigned); err != nil {
			return err
		}
	}
	return nil
}

// fail ends an attempt that the library has refused with err. It returns err with what the attempt knows about the cause.
func (a *AddAttempt) fail(ctx context.Context, err error) error {
	return a.checkForProxyOnExhaustion(ctx, a.explainWrongSpace(err))
}

// reply ends an attempt that has got its addresses. asSent is the request as the plugin has sent it.
func (a *AddAttempt) reply(ctx context.Context, asSent agentapi.AddRequest, got ipam.Assigned) (agentapi.AddReply, error) {
	order, err := a.orderProbes(ctx, got)
	if err != nil {
		return agentapi.AddReply{}, err
	}
	r := a.request
	if r.IsReservedForMAC {
		r.Addrs = nil // The plugin would require exactly these, and a migrating guest or the other family can have others.
	}
	reply := agentapi.AddReply{
		Addresses: toReplyAddresses(got), Asked: r.Differs(asSent), AddressSpace: a.node.Name, Probe: order, AwaitsGuest: r.AwaitsGuest,
		IsNotFirst: r.IsNotFirst, DefaultRouters: r.DefaultRouters,
	}
	for _, assigned := range got.All() {
		reply.SetFormerCIDRs(assigned.Pool.Spec.CIDR, assigned.Pool.FormerCIDRs)
	}
	return reply, nil
}

// toReplyAddresses converts the library's result to addresses for the plugin.
func toReplyAddresses(got ipam.Assigned) []agentapi.Address {
	var out []agentapi.Address
	for _, a := range got.All() {
		out = append(out, agentapi.Address{
			Addr: a.Addr, Block: a.Block, Pool: a.Pool.Spec.CIDR, Gateway: a.Pool.GatewayOf(a.Block),
		})
	}
	return out
}

// OwnerOf returns the owner that the store records for an interface of a pod.
func OwnerOf(a agentapi.Attachment, p agentapi.Pod) block.Owner {
	return block.Owner{
		Network: a.Network, ContainerID: a.ContainerID, IfName: a.IfName,
		Namespace: p.Namespace, Pod: p.Name, PodUID: p.UID,
	}
}
