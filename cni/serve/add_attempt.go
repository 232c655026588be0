// SPDX-License-Identifier: Apache-2.0

package serve

import (
	"context"
	"errors"
	"net/netip"

	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// Terms are what an ADD adds to the request of its pod.
type Terms struct {
	// Abandoned and EditReservation are as in ipam.Request, and may be nil.
	Abandoned       func() error
	EditReservation func(pool.Reservation) pool.Reservation
	// Vacated are the addresses of the pods for which the ADD has waited.
	Vacated []netip.Addr
}

// Outcome is the result of Allocate.
type Outcome struct {
	Reply    agentapi.AddReply
	Assigned ipam.Assigned
	Refusal  error // of Pod.Attach
}

// Allocate gives the interface of a pod its addresses. It takes no lock,
// so "explain" can call it on a copy of the store.
func (n *Space) Allocate(ctx context.Context, pod Pod, terms Terms) (Outcome, error) {
	attempt, err := n.begin(ctx, pod.Input())
	if err != nil {
		return Outcome{}, err
	}
	attempt.vacated = terms.Vacated
	request := attempt.toLibrary
	request.Abandoned, request.EditReservation = terms.Abandoned, terms.EditReservation
	request.Accept = func(got ipam.Assigned) error { return attempt.verify(ctx, got) }
	got, oldLinks, err := pod.Attach(ctx, request)
	if err != nil {
		return Outcome{Refusal: err}, attempt.fail(ctx, err)
	}
	if len(oldLinks) > 0 {
		return Outcome{Reply: agentapi.AddReply{OldLinks: oldLinks}}, nil
	}
	reply, err := attempt.reply(ctx, got)
	return Outcome{Reply: reply, Assigned: got}, err
}

// addAttempt is the state of one call of Allocate.
type addAttempt struct {
	node      *Space
	request   AddInput
	toLibrary ipam.Request

	pools          spacePools
	uncheckedPools []pool.Pool  // see findUncheckedPools
	hadBefore      []netip.Addr // of the interface, in this or an earlier sandbox; only read for a probe
	allocated      []netip.Addr // the addresses that are new to the owner; only noted for a probe
	vacated        []netip.Addr // Terms.Vacated
}

// begin records what the plugin's probe has found, checks the address space, and builds the request for the library.
func (n *Space) begin(ctx context.Context, r AddInput) (*addAttempt, error) {
	a := &addAttempt{node: n, request: r}
	a.toLibrary = ipam.Request{Request: r.Request, NodeLabels: n.ReadLabels, Owner: OwnerOf(r.Sent.Attachment, r.Sent.Pod)}
	a.toLibrary.Node, a.toLibrary.SpareFirst = n.Self, r.SpareLast && hasLowBroadcast(kernelRelease())
	if n.HostAddrs != nil {
		var err error
		if a.toLibrary.HostAddrs, err = n.HostAddrs(); err != nil {
			return nil, err
		}
	}
	if err := a.prepareProbe(ctx); err != nil {
		return nil, err
	}
	return a, a.checkAddressSpace(ctx)
}

// verify judges the addresses that the library has written. With an error the library releases the new ones.
func (a *addAttempt) verify(ctx context.Context, got ipam.Assigned) error {
	// The address space is checked again after the write. If two nodes start the network in different spaces, one of them
	// sees the other.
	return errors.Join(a.request.Sent.CheckGateways(toReplyAddresses(got)), a.checkPermitted(ctx, got), a.checkNetworkHasNotMoved(ctx))
}

func (a *addAttempt) checkPermitted(ctx context.Context, got ipam.Assigned) error {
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
func (a *addAttempt) fail(ctx context.Context, err error) error {
	return a.checkForProxyOnExhaustion(ctx, a.explainWrongSpace(err))
}

// reply ends an attempt that has got its addresses.
func (a *addAttempt) reply(ctx context.Context, got ipam.Assigned) (agentapi.AddReply, error) {
	order, err := a.orderProbes(ctx, got)
	if err != nil {
		return agentapi.AddReply{}, err
	}
	r := a.request
	reply := agentapi.AddReply{
		Addresses: toReplyAddresses(got), Asked: r.findAsked(), AddressSpace: a.node.Name, Probe: order, AwaitsGuest: r.AwaitsGuest,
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
