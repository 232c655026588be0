// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/take"
)

// AttachRequest is the request of a CNI ADD. Owner must name network, container ID and interface. Attach
// sets Handle and Type, and with Addrs the counts.
type AttachRequest struct {
	AutoAssignRequest
	Addrs []netip.Addr // given addresses; they replace the counts
	// Abandoned, unless nil, is called once the request is served. With its error, which says that the
	// caller has gone, the request fails, and the addresses that it took are released.
	Abandoned func() error
	// Accept, unless nil, judges the addresses. With its error the request fails. Addresses that the
	// request took are released, and addresses that the attachment had before stay.
	Accept func(Assigned) error
	// Sticky, unless nil, makes the addresses outlive the pod.
	Sticky *Sticky
	// WillProbe, unless nil, says that the caller probes the addresses before anybody uses them. Addrs may then
	// name the address of another machine. WillProbe is called with each address that the owner did not have before.
	WillProbe func(netip.Addr)
	// ListGuestAddrs, unless nil, returns the addresses in the request's pools that the source of a VM's migration reports
	// for this interface. Only package vmipam calls it, and only if the records lack an address of that guest.
	ListGuestAddrs func(context.Context) ([]netip.Addr, error)
}

// Attach is [Client.Assign] for an interface of a sandbox (network, container ID, interface name), and
// releases the surplus: addresses that do not satisfy the request any more, and addresses of older
// sandboxes of the pod. If the pod's UID is known, an address that the same pod interface had on the same
// node under an older container ID is taken over (case R3).
//
// Two calls for one attachment must not run at the same time: the caller serialises them.
func (c *Client) Attach(ctx context.Context, r AttachRequest) (Assigned, error) {
	key := r.Owner.Attachment()
	if key.Network == "" || key.ContainerID == "" || key.IfName == "" {
		return Assigned{}, fmt.Errorf("%w: an attachment needs network, container ID and interface name, have %+v", ErrInvalid, key)
	}
	r.Owner.Node = r.Host.Name
	r.Handle, r.Type = SandboxHandle(key.Network, key.ContainerID), block.Workload
	if r.Sticky != nil {
		o := r.Owner
		if o.Keeper == "" || o.Namespace == "" || o.Pod == "" || o.PodUID == "" {
			return Assigned{}, fmt.Errorf("%w: a sticky address needs a keeper, and a pod with namespace and UID", ErrInvalid)
		}
		r.Handle, r.Type = o.StickyHandle(), block.Sticky
	}
	return c.assignBy(ctx, AssignRequest{AutoAssignRequest: r.AutoAssignRequest, Addrs: r.Addrs}, func(a *assigner) error {
		return r.serve(ctx, a)
	})
}

// serve has the steps of an ADD. After an error the caller rolls them back.
func (r AttachRequest) serve(ctx context.Context, a *assigner) (err error) {
	var listed []Allocation
	if r.Sticky != nil {
		if listed, err = a.prepareSticky(ctx, *r.Sticky); err != nil {
			return err
		}
	}
	// First use the addresses that the sandbox has, or that its pod had in an older one.
	unused, err := a.reuseAllocations(ctx, listed)
	if err != nil {
		return err
	}
	// Then take new ones. If none is left, the dead sandboxes of this pod may hold the last addresses.
	err = a.takeMissing(ctx, r.WillProbe != nil)
	if errors.Is(err, ErrExhausted) && len(unused.stale) > 0 {
		if err := a.releaseSurplus(ctx, unused.stale); err != nil {
			return err
		}
		unused.stale = nil
		err = a.takeMissing(ctx, r.WillProbe != nil)
	}
	if err != nil {
		return err
	}
	if err := a.checkNoRivalClaim(ctx, listed); err != nil {
		return err
	}
	if err := r.judgeResult(a.result()); err != nil {
		return err
	}
	// The surplus is released last, so that a failed request leaves addresses in use alone (INV-2).
	if err := a.releaseSurplus(ctx, unused.all()); err != nil {
		return err
	}
	r.announceNewAddresses(a.taker)
	return nil
}

// judgeResult calls r.Accept and r.Abandoned.
func (r AttachRequest) judgeResult(got Assigned) error {
	if r.Accept != nil {
		if err := r.Accept(got); err != nil {
			return err
		}
	}
	if r.Abandoned != nil {
		return r.Abandoned()
	}
	return nil
}

// announceNewAddresses calls r.WillProbe.
func (r AttachRequest) announceNewAddresses(t *take.Taker) {
	for _, w := range t.ListMade() {
		if isTakeOver := w.Restore != nil; isTakeOver || r.WillProbe == nil {
			continue
		}
		for _, allocation := range w.Got {
			r.WillProbe(allocation.Addr)
		}
	}
}
