// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"

	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// AssignResult are the addresses of one owner.
type AssignResult struct {
	Assigned
	// Surplus are addresses that the owner has beyond the request. They stay the owner's until
	// [Client.ReleaseIPs] releases them.
	Surplus []Release
}

// Assign gives an owner all addresses of the request, or none (INV-11). A repeated call returns the same
// addresses, and records the present Owner with them. So it also completes an earlier call that was cut
// short. Addresses are returned in the order of Addrs, or else in address order. A call that fails releases
// the addresses that it took; addresses that the owner had before stay. The errors are those of AutoAssign
// and AssignIP.
//
// If the owner has more addresses than the request asks for, the newest ones are returned, and the others
// are in [AssignResult].Surplus. To keep certain addresses, name them in Addrs. Assign releases no address
// of an earlier call. [Client.ReleaseByHandle] releases all.
//
// Two calls for one owner must not run at the same time: the caller serialises them.
func (c *Client) Assign(ctx context.Context, r AssignRequest) (AssignResult, error) {
	request := r.toRequest(r.Addrs...)
	request.Home, request.Accept = r.Home, r.Accept
	var unused surplus
	got, err := c.assignBy(ctx, request, func(ctx context.Context, a *assigner) (err error) {
		if unused, err = a.reuseAllocations(ctx, nil); err != nil {
			return err
		}
		if err := a.takeMissing(ctx); err != nil {
			return err
		}
		return a.req.JudgeResult(a.result())
	})
	if err != nil {
		return AssignResult{}, err
	}
	return AssignResult{got, unused.all()}, nil
}

// assignBy serves r by the given steps. It begins with the cached blocks of the host, if there are any. If an address
// changes between the read and the write, the request starts again: it must not take a new address instead.
func (c *Client) assignBy(ctx context.Context, r Request, steps func(context.Context, *assigner) error) (Assigned, error) {
	r, err := r.withDefaults()
	if err != nil {
		return Assigned{}, err
	}
	from := c.store.Fastest()
	if r.mayUseAnyBlock() {
		from = records.FromStore
	}
	for range records.MaxRounds {
		if got, err := c.assignOnce(ctx, r, from, steps); !errors.Is(err, errCacheOutdated) {
			return got, err
		}
		from = records.FromStore
	}
	return Assigned{}, fmt.Errorf("%w: the addresses of %s keep changing", ErrContention, r.Handle)
}

// assignOnce is one attempt of assignBy. It reads, runs the steps, and undoes them if they fail.
func (c *Client) assignOnce(ctx context.Context, r Request, from records.Source, steps func(context.Context, *assigner) error) (Assigned, error) {
	a, err := c.newAssigner(ctx, r, from, func(h *home.Home, f pool.Family) bool {
		return !r.IsStatic(f) && r.lacksRoom(h, f) && !r.hasEnoughAllocations(h, f)
	})
	if err != nil {
		return Assigned{}, err
	}
	defer a.home.HandOver()
	if err := c.expireOtherMachines(ctx, a.home); err != nil {
		return Assigned{}, err
	}
	if err := recordNamedPools(ctx, a.home, a.search.Criteria); err != nil {
		return Assigned{}, err
	}
	if err := steps(ctx, a); err != nil {
		return Assigned{}, a.rollBack(ctx, err)
	}
	return a.result(), nil
}

// AutoAssign takes addresses from the pools that may serve r, in this order: blocks of the host; a new
// block; an empty block that another host has had for a minute; and, unless strictAffinity, any other
// block. It returns all addresses of the request. If that fails, it releases the addresses that it took,
// and the error names every pool with the reason. Every call takes new addresses: a caller that does not
// know how an earlier call ended (it crashed) releases its handle first.
func (c *Client) AutoAssign(ctx context.Context, r AutoAssignRequest) (Assigned, error) {
	req, err := r.toRequest().withDefaults()
	if err != nil {
		return Assigned{}, err
	}
	a, err := c.newAssigner(ctx, req, records.FromStore, req.lacksRoom)
	if err != nil {
		return Assigned{}, err
	}
	defer a.home.HandOver()
	if err := a.takeMissing(ctx); err != nil {
		return Assigned{}, a.rollBack(ctx, err)
	}
	return a.result(), nil
}
