// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"net/netip"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/internal/rules/permit"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/internal/booking"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/home"
)

// AssignIPRequest asks for one given address. The embedded request's counts are
// ignored; its pool lists restrict where the address may be from. For a virtual
// home use [Client.Assign] with Addrs.
type AssignIPRequest struct {
	AutoAssignRequest
	Addr netip.Addr
	// InUse says that the owner uses the address already, and it is only to be recorded. So every pool will
	// do, even a disabled one. The address need not have cooled down. Despite strictAffinity it may be in a
	// block of another host.
	InUse bool
}

// AssignIP takes one given address for r. Other addresses of the owner stay. The same pools may serve it as
// for AutoAssign. Naming an address lifts a pool's assignmentMode Manual, as naming the pool does. A
// reserved address is given out, a gateway never. An address that is cooling down is given only to its last
// owner. If the owner has the address already, AssignIP returns it.
//
// It refuses with ErrNotInPool, ErrNoPool, ErrReserved, ErrAddressInUse, ErrAddressCooling,
// ErrStrictAffinity, ErrBlockLimit or ErrInvalid.
func (c *Client) AssignIP(ctx context.Context, r AssignIPRequest) (Assignment, error) {
	if r.InUse {
		return c.recordAddr(ctx, r.toRequest(r.Addr))
	}
	got, err := c.Assign(ctx, AssignRequest{AutoAssignRequest: r.AutoAssignRequest, Addrs: []netip.Addr{r.Addr}})
	if err != nil {
		return Assignment{}, err
	}
	return got.All()[0], nil
}

// recordAddr is AssignIP for an address in use. It books the address, also if the configuration is faulty (INV-1).
func (c *Client) recordAddr(ctx context.Context, r Request) (Assignment, error) {
	asked := r.Owner
	r, err := r.withDefaults()
	if err != nil {
		return Assignment{}, err
	}
	if r.Type == block.VM && !asked.HasPod() { // such an address is on no node
		r.Owner = asked
	}
	h, err := c.homes.Read(ctx, r.Home, r.Terms, c.store.Fastest(), nil)
	if err != nil {
		return Assignment{}, err
	}
	defer h.HandOver()
	if err := recordNamedPools(ctx, h, r.criteria()); err != nil {
		return Assignment{}, err
	}
	got, err := c.bookAddr(ctx, h, r, r.Fixed[0].Addr)
	if err != nil {
		return Assignment{}, failure.AboutAddress(r.Fixed[0].Addr, err)
	}
	return got, nil
}

func (c *Client) bookAddr(ctx context.Context, h *home.Home, r Request, addr netip.Addr) (Assignment, error) {
	s := c.newSearcher(h, r.criteria(), r.Guard)
	_, err := s.WantAddr(addr)
	if err != nil { // the cached pools may be out of date (INV-10)
		if err = h.RefreshView(ctx); err == nil {
			_, err = s.WantAddr(addr)
		}
	}
	if err != nil {
		return Assignment{}, err
	}
	p, cidr, err := c.store.NewBlockFinder(h.View).BlockOf(ctx, addr) // its block may be older than the pool's blockSize
	if err != nil {
		return Assignment{}, err
	}
	seen, _ := h.Block(cidr)
	slot, _ := seen.Value.Slot(addr)
	judged := p
	judged.Spec.BlockSize = cidr.Bits()
	if verdict := s.Judge(judged, addr, permit.InUse); verdict.Outcome != permit.Granted && slot.State != block.Allocated {
		return Assignment{}, problem.Errorf("%w: %s", ErrReserved, verdict.Reason)
	}
	if slot.State == block.Allocated && c.store.HasCache { // no write would notice that the cached record is outdated
		if err := h.RereadBlock(ctx, cidr); err != nil {
			return Assignment{}, err
		}
	}
	mustBorrow, err := s.HasLostHome(ctx, cidr) // a new home would open a lost block to new addresses
	if err != nil {
		return Assignment{}, err
	}
	e, err := booking.BookOne(ctx, h, cidr, Booking{Addr: addr, Handle: r.Handle, Type: r.Type, Owner: r.Owner}, r.decideOwn, mustBorrow)
	slot, _ = e.Value.Slot(addr)
	return Assignment{Addr: addr, Block: cidr, BlockUID: e.UID, Seq: slot.Seq, Pool: p, Source: choice.Named}, err
}

// decideOwn is the rule of recordAddr. An earlier record of the owner is brought up to date, unless the owner is a pod:
// the record may then be that of a later pod or sandbox, and only the caller can tell.
func (r Request) decideOwn(_ Booking, s block.Slot) booking.Action {
	switch isOwn := s.State == block.Allocated && !s.Unknown() && s.Type == r.Type && r.isSameOwner(s); {
	case isOwn && s.Active == r.Owner:
		return booking.Skip
	case isOwn && r.Owner.PodUID == "":
		return booking.Replace
	}
	return booking.Record
}
