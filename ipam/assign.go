// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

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

// AssignResult are the addresses of one owner.
type AssignResult struct {
	Assigned
	// Surplus are addresses that the owner has beyond the request. They stay the owner's until
	// [Client.ReleaseIPs] releases them.
	Surplus []Release
}

// withDefaults validates r, and returns it with its Home, and with counts that match Addrs.
func (r AssignRequest) withDefaults() (AssignRequest, error) {
	if r.isStatic(pool.V4) {
		r.Num4 = 0
	}
	if r.isStatic(pool.V6) {
		r.Num6 = 0
	}
	for i, a := range r.Addrs {
		if err := records.ValidateAddr(a); err != nil { // before any address is taken
			return r, fmt.Errorf("assign %s: %w", a, err)
		}
		if slices.Contains(r.Addrs[:i], a) {
			return r, fmt.Errorf("%w: address %s is asked for twice", ErrInvalid, a)
		}
		if pool.FamilyOf(a) == pool.V4 {
			r.Num4++
		} else {
			r.Num6++
		}
	}
	checked := r.AutoAssignRequest // a copy for validation, in which a virtual home stands in for a missing host
	switch {
	case r.Home == block.Affinity{}:
		r.Home = block.Host(r.Host.Name)
	case r.Home.Name == "":
		return r, fmt.Errorf("%w: the owner of the blocks has no name; set Home.Name", ErrInvalid)
	case r.Home.Type == "":
		r.Home.Type = block.HostAffinity
	case r.Home.Type != block.HostAffinity && r.Home.Type != block.VirtualAffinity:
		return r, fmt.Errorf("%w: the type of Home is %q; set it to block.HostAffinity or block.VirtualAffinity", ErrInvalid, r.Home.Type)
	}
	if r.Home.Type == block.VirtualAffinity {
		checked.Host.Name = cmp.Or(checked.Host.Name, r.Home.Name)
	}
	r.Owner.Node = cmp.Or(r.Owner.Node, r.Host.Name) // the list of a host's blocks goes by this field
	return r, errors.Join(checked.validate(), records.ValidateOwnerNames(block.Owner{}, r.Home.Name))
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
	var unused surplus
	got, err := c.assignBy(ctx, r, func(a *assigner) (err error) {
		if unused, err = a.reuseAllocations(ctx, nil); err != nil {
			return err
		}
		if err := a.takeMissing(ctx, false /* willProbe */); err != nil || r.Accept == nil {
			return err
		}
		return r.Accept(a.result())
	})
	if err != nil {
		return AssignResult{}, err
	}
	return AssignResult{got, unused.all()}, nil
}

// assignBy serves r by the given steps. It begins with the cached blocks of the host, if there are any. If an address
// changes between the read and the write, the request starts again: it must not take a new address instead.
func (c *Client) assignBy(ctx context.Context, r AssignRequest, steps func(*assigner) error) (Assigned, error) {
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
func (c *Client) assignOnce(ctx context.Context, r AssignRequest, from records.Source, steps func(*assigner) error) (Assigned, error) {
	a, err := c.newAssigner(ctx, r, from, func(h *home.Home, f pool.Family) bool {
		return !r.isStatic(f) && r.lacksRoom(h, f) && !r.hasEnoughAllocations(h, f)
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
	if err := steps(a); err != nil {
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
	req, err := AssignRequest{AutoAssignRequest: r}.withDefaults()
	if err != nil {
		return Assigned{}, err
	}
	a, err := c.newAssigner(ctx, req, records.FromStore, r.lacksRoom)
	if err != nil {
		return Assigned{}, err
	}
	defer a.home.HandOver()
	if err := a.takeMissing(ctx, false /* willProbe */); err != nil {
		return Assigned{}, a.rollBack(ctx, err)
	}
	return a.result(), nil
}
