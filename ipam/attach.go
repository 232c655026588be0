// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/take"
)

// Attach is [Client.Assign] for an interface of a sandbox (network, container ID, interface name), and
// releases the surplus: addresses that do not satisfy the request any more, and addresses of older
// sandboxes of the pod. If the pod's UID is known, an address that the same pod interface had on the same
// node under an older container ID is taken over (case R3).
//
// Two calls for one attachment must not run at the same time: the caller serialises them.
func (c *Client) Attach(ctx context.Context, r AttachRequest) (Assigned, error) {
	return c.AttachInterface(ctx, r.ToRequest())
}

// AttachInterface is [Client.Attach] for a [Request]. It sets the request's Handle and Type.
func (c *Client) AttachInterface(ctx context.Context, r Request) (Assigned, error) {
	key := r.Owner.Attachment()
	if key.Network == "" || key.ContainerID == "" || key.IfName == "" {
		return Assigned{}, fmt.Errorf("%w: an attachment needs network, container ID and interface name, have %+v", ErrInvalid, key)
	}
	r.Owner.Node = r.Node.Name
	r.Handle, r.Type = SandboxHandle(key.Network, key.ContainerID), block.Workload
	if r.Sticky != nil {
		o := r.Owner
		if o.Keeper == "" || o.Namespace == "" || o.Pod == "" || o.PodUID == "" {
			return Assigned{}, fmt.Errorf("%w: a sticky address needs a keeper, and a pod with namespace and UID", ErrInvalid)
		}
		r.Handle, r.Type = o.StickyHandle(), block.Sticky
	}
	return c.assignBy(ctx, r, attach)
}

// attach has the steps of an ADD. After an error the caller rolls them back.
func attach(ctx context.Context, a *assigner) (err error) {
	var listed []Allocation
	if a.req.Sticky != nil {
		if listed, err = a.prepareSticky(ctx, *a.req.Sticky); err != nil {
			return err
		}
	}
	// First use the addresses that the sandbox has, or that its pod had in an older one.
	unused, err := a.reuseAllocations(ctx, listed)
	if err != nil {
		return err
	}
	// Then take new ones. If none is left, the dead sandboxes of this pod may hold the last addresses.
	err = a.takeMissing(ctx)
	if errors.Is(err, ErrExhausted) && len(unused.stale) > 0 {
		if err := a.releaseSurplus(ctx, unused.stale); err != nil {
			return err
		}
		unused.stale = nil
		err = a.takeMissing(ctx)
	}
	if err != nil {
		return err
	}
	if err := a.checkNoRivalClaim(ctx, listed); err != nil {
		return err
	}
	if err := a.req.JudgeResult(a.result()); err != nil {
		return err
	}
	// The surplus is released last, so that a failed request leaves addresses in use alone (INV-2).
	if err := a.releaseSurplus(ctx, unused.all()); err != nil {
		return err
	}
	a.req.announceNewAddresses(a.taker)
	return nil
}

// announceNewAddresses calls r.WillProbe.
func (r Request) announceNewAddresses(t *take.Taker) {
	for _, w := range t.ListMade() {
		if isTakeOver := w.Restore != nil; isTakeOver || r.WillProbe == nil {
			continue
		}
		for _, allocation := range w.Got {
			r.WillProbe(allocation.Addr)
		}
	}
}
