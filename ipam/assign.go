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

	inUse          bool             // see AssignIPRequest.InUse
	releaseSurplus bool             // set by Attach
	sticky         *Sticky          // set by Attach for a sticky pod
	willProbe      func(netip.Addr) // see AttachRequest.WillProbe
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
	if len(r.Addrs) > 0 {
		r.Num4, r.Num6 = 0, 0
	}
	for i, a := range r.Addrs {
		if err := validateAddr(a); err != nil { // before any address is taken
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
	return r, errors.Join(checked.validate(), validateOwnerNames(block.Owner{}, r.Home.Name))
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
	r, err := r.withDefaults()
	if err != nil {
		return AssignResult{}, err
	}
	for round := range maxRounds {
		fromCache := round == 0 && c.hasCache() && !r.mayUseAnyBlock()
		if got, err := c.assignOnce(ctx, r, fromCache); !errors.Is(err, errCacheOutdated) {
			return got, err
		}
	}
	return AssignResult{}, fmt.Errorf("%w: the addresses of %s keep changing", ErrContention, r.Handle)
}

// assignOnce is one attempt of Assign. With fromCache it decides on the cached blocks of the host, and returns
// errCacheOutdated if they turn out to be wrong.
func (c *Client) assignOnce(ctx context.Context, r AssignRequest, fromCache bool) (AssignResult, error) {
	a, err := c.startAssigner(ctx, r, fromCache, (*assigner).isLikelyServed)
	if err != nil {
		return AssignResult{}, err
	}
	if err := a.checkConfig(ctx); err != nil {
		return AssignResult{}, err
	}
	if err := a.expireStrangers(ctx); err != nil {
		return AssignResult{}, err
	}
	if err := a.recordNamedPools(ctx); err != nil {
		return AssignResult{}, err
	}
	if err := a.prepareSticky(ctx); err != nil {
		return AssignResult{}, err
	}
	surplus, err := a.serveRequest(ctx)
	if err != nil {
		return AssignResult{}, a.rollBack(ctx, err)
	}
	a.announceNewAddresses()
	return AssignResult{a.result(), surplus}, nil
}

// serveRequest gives the owner its addresses, and returns those that it has beyond the request. After an
// error the caller must roll the request back.
func (a *assigner) serveRequest(ctx context.Context) ([]Release, error) {
	// First use the addresses that the owner has, or that its pod had in an older sandbox.
	unused, err := a.reuseHoldings(ctx)
	if err != nil {
		return nil, err
	}
	if err := a.verifyKept(ctx); err != nil {
		return nil, err
	}

	// Then take new ones. If none is left, the dead sandboxes of this pod may hold the last addresses.
	err = a.takeMissing(ctx)
	if errors.Is(err, ErrExhausted) && a.req.releaseSurplus && len(unused.stale) > 0 {
		if err := a.releaseSurplus(ctx, unused.stale); err != nil {
			return nil, err
		}
		unused.stale = nil
		err = a.takeMissing(ctx)
	}
	if err != nil {
		return nil, err
	}

	if err := a.checkNoRivalClaim(ctx); err != nil {
		return nil, err
	}
	if a.req.Accept != nil {
		if err := a.req.Accept(a.result()); err != nil {
			return nil, err
		}
	}

	// The surplus is released last, so that a failed request leaves addresses in use alone (INV-2).
	surplus := slices.Concat(unused.own, unused.stale, unused.disputed)
	if a.req.releaseSurplus {
		if err := a.releaseSurplus(ctx, surplus); err != nil {
			return nil, err
		}
	}
	return surplus, nil
}

// takeMissing takes the addresses that the owner still lacks: those that the request names, or else new ones
// up to the count of each family.
func (a *assigner) takeMissing(ctx context.Context) error {
	have := a.result()
	for _, addr := range a.req.Addrs {
		if slices.ContainsFunc(have.All(), func(h Assignment) bool { return h.Addr == addr }) {
			continue
		}
		if err := a.takeGiven(ctx, addr); err != nil {
			return err
		}
	}
	if len(a.req.Addrs) > 0 {
		return nil
	}
	for _, w := range a.req.familyRequests() {
		if w.family == pool.V4 {
			w.n -= len(have.V4)
		} else {
			w.n -= len(have.V6)
		}
		if err := a.takeNewInOrder(ctx, w); err != nil {
			return err
		}
	}
	return nil
}

// AutoAssign takes addresses from the pools that may serve r, in this order: blocks of the host; a new
// block; an empty block that another host has had for a minute; and, unless strictAffinity, any other
// block. It returns all addresses of the request. If that fails, it releases the addresses that it took,
// and the error names every pool with the reason. Every call takes new addresses: a caller that does not
// know how an earlier call ended (it crashed) releases its handle first.
func (c *Client) AutoAssign(ctx context.Context, r AutoAssignRequest) (Assigned, error) {
	if err := r.validate(); err != nil {
		return Assigned{}, err
	}
	a, err := c.newAssigner(ctx, r, (*assigner).hasRoomFor)
	if err != nil {
		return Assigned{}, err
	}
	if err := a.checkConfig(ctx); err != nil {
		return Assigned{}, err
	}
	if err := a.takeMissing(ctx); err != nil {
		return Assigned{}, a.rollBack(ctx, err)
	}
	return a.result(), nil
}
