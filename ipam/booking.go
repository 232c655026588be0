// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/permit"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Booking is an address that its owner uses already, for example because another product gave it out.
// Handle and Type are required, as in AutoAssignRequest.
type Booking struct {
	Addr   netip.Addr
	Handle block.HandleID
	Type   block.Type
	// Owner is recorded as it is. Set its Node if the owner runs on a node: calls for one node, such as
	// Detach, find the address by it.
	Owner block.Owner
	// New says that the owner does not use the address yet. Then its pool must hand out addresses, and only
	// its last owner gets it before the end of its cooldown. The caller has checked the pool with
	// [pool.Select].
	New bool
	// Replaces, unless 0, is the sequence of an allocation that the booking takes over. The allocation gets
	// a new sequence, so a release that was planned before does nothing (INV-8).
	Replaces uint64
	// IsUncertain says that the owner may not use this address at all: the report can be forged, or may mean the
	// same address in another address space. The collector takes no address from another owner for such a booking.
	IsUncertain bool
}

// Book records addresses that are in use, with one write for each block. As with [AssignIPRequest].InUse,
// every pool will do and no address need have cooled down. The host acquires blocks that have no home.
//
// Book returns an error for each booking, in their order. It is nil if the address is recorded for the
// booking's Handle, Type and Owner, also by an earlier call. It is ErrAddressInUse if one of the three
// differs; use [Client.SetOwner] to change the record. The other errors are those of AssignIP. Each booking
// succeeds or fails by itself (case R14), except that bookings in one block share an error of the store.
// Nothing is undone, because the addresses are in use whether or not they are recorded.
func (c *Client) Book(ctx context.Context, host pool.Node, bookings []Booking) []error {
	return c.bookAll(ctx, AssignRequest{AutoAssignRequest: AutoAssignRequest{Host: host}, Home: block.Host(host.Name)}, bookings)
}

// BookVirtual is [Client.Book] for owners without a node. The virtual home with the given name acquires the
// blocks, see [AssignRequest].Home. BookVirtual reads only the blocks of the bookings.
func (c *Client) BookVirtual(ctx context.Context, home string, bookings []Booking) []error {
	return c.bookAll(ctx, AssignRequest{Home: block.Affinity{Type: block.VirtualAffinity, Name: home}}, bookings)
}

// startBooking is startAssigner for bookings. It reads consistently, because a cached list may lack a pool
// that exists (INV-10).
func (c *Client) startBooking(ctx context.Context, r AssignRequest) (*assigner, error) {
	if r.Home.Name == "" {
		return nil, fmt.Errorf("%w: no node name; set the name of host, or of the virtual home", ErrInvalid)
	}
	if err := validateOwnerNames(block.Owner{}, r.Home.Name); err != nil {
		return nil, err
	}
	r.inUse = true
	a := &assigner{client: c, req: r, host: &hostView{home: r.Home}}
	if !a.isVirtual() { // the host's blocks count for its limit
		var err error
		if a.host, err = c.readHostBlocks(ctx, r.Home, hostBlocksOnly, useStore); err != nil {
			return nil, err
		}
	}
	if err := a.refreshView(ctx); err != nil {
		return nil, err
	}
	if a.isVirtual() { // see readVirtualAffinity
		return a, nil
	}
	return a, a.readAffinities(ctx, needsNoBlock)
}

// readVirtualAffinity reads the affinity of a virtual home for the block cidr. Such a home may have any
// number of blocks, so its other affinities do not matter.
func (a *assigner) readVirtualAffinity(ctx context.Context, cidr netip.Prefix) error {
	e, err := a.client.store.Affinities.Get(ctx, a.host.affinityKey(cidr))
	switch {
	case errors.Is(err, datastore.ErrNotFound):
		return nil
	case err != nil:
		return fmt.Errorf("read the affinity of %s: %w", a.host, err)
	}
	a.host.rememberAffinity(e)
	return nil
}

// bookAll records the bookings block by block for the home of r, and returns one error for each booking.
func (c *Client) bookAll(ctx context.Context, r AssignRequest, bookings []Booking) []error {
	a, err := c.startBooking(ctx, r)
	if err != nil {
		return slices.Repeat([]error{fmt.Errorf("book addresses: %w", err)}, len(bookings))
	}
	blocks, errs := c.groupBookings(ctx, a.view, bookings)
	for cidr, indexes := range blocks {
		if _, err := a.bookInBlock(ctx, cidr, bookings, indexes, asBooked, errs); err != nil {
			failBlock(errs, indexes, cidr, err)
		}
	}
	return errs
}

// groupBookings returns the indexes of the bookings in each block, and an error for each booking.
func (c *Client) groupBookings(ctx context.Context, v *view, bookings []Booking) (map[netip.Prefix][]int, []error) {
	errs := make([]error, len(bookings))
	blocks := make(map[netip.Prefix][]int)
	find := &blockFinder{client: c, view: v}
	for i, b := range bookings {
		_, cidr, err := find.blockOf(ctx, b.Addr)
		if err = errors.Join(b.validate(), err); err != nil {
			errs[i] = fmt.Errorf("book %s: %w", b.Addr, err)
			continue
		}
		blocks[cidr] = append(blocks[cidr], i)
	}
	return blocks, errs
}

// failBlock stores err as the error of all bookings of one block.
func failBlock(errs []error, indexes []int, cidr netip.Prefix, err error) {
	for _, i := range indexes {
		errs[i] = fmt.Errorf("record addresses of block %s: %w", cidr, err)
	}
}

func (b Booking) validate() error {
	return errors.Join(validateHandleAndType(b.Handle, b.Type), validateOwnerNames(b.Owner, b.Owner.Node))
}

// action is what becomes of one booking.
type action uint8

const (
	record  action = iota // the address is recorded, unless it has another owner
	replace               // the present record is replaced
	skip                  // nothing is written, and that is no error
)

// rule decides about a booking, given the record that its address has. It is pure.
type rule func(Booking, block.Slot) action

// asBooked is the rule that follows Booking.Replaces.
func asBooked(b Booking, s block.Slot) action {
	if s.State == block.Allocated && b.Replaces != 0 && b.Replaces == s.Seq {
		return replace
	}
	return record
}

// bookInBlock records the bookings with the given indexes, which are all in the block cidr, and returns the block as it
// is afterwards. It stores the error of each booking in errs. The error that it returns applies to all of them.
func (a *assigner) bookInBlock(ctx context.Context, cidr netip.Prefix, bookings []Booking, indexes []int, decide rule, errs []error) (blockEntry, error) {
	if a.isVirtual() {
		if err := a.readVirtualAffinity(ctx, cidr); err != nil {
			return blockEntry{}, err
		}
	}
	for range maxRounds {
		s, p, err := a.newSearchForAddr(ctx, bookings[indexes[0]].Addr)
		if err != nil {
			return blockEntry{}, err
		}
		written, err := s.writeBookings(ctx, p, cidr, bookings, indexes, decide, errs)
		switch {
		case errors.Is(err, errPoolClosed):
			if err := a.refreshView(ctx); err != nil {
				return blockEntry{}, err
			}
		case !isBlockChanged(err):
			return written, err
		}
		a.host.forgetBlock(cidr)
	}
	return blockEntry{}, fmt.Errorf("%w: the block or its pool keeps changing", ErrContention)
}

// writeBookings is one attempt of bookInBlock: it obtains the block and records the bookings in one write.
func (s *search) writeBookings(ctx context.Context, p pool.Pool, cidr netip.Prefix, bookings []Booking, indexes []int, decide rule, errs []error) (blockEntry, error) {
	seen, err := s.obtainBlock(ctx, p, cidr)
	if err != nil {
		return seen, err
	}
	written, err := s.client.changeBlock(ctx, cidr, &seen, func(e blockEntry) (block.Block, bool, error) {
		if err := e.Value.CanAllocate(); err != nil || e.UID != seen.UID {
			return e.Value, false, errors.Join(err, errOtherHome)
		}
		b, _ := e.Value.Collect(s.client.clock.Now(), s.view.config.IPCooldown)
		if b.Affinity == s.host.home {
			b, _ = s.client.reserveHostOrdinals(b, s.req.hostReservedOf(p.Family()), s.host.name())
		}
		next := b
		for _, i := range indexes {
			found, _ := e.Value.Slot(bookings[i].Addr)
			do := decide(bookings[i], found)
			if slot, _ := next.Slot(bookings[i].Addr); do == replace && slot.Seq != found.Seq {
				do = record // an earlier booking has replaced it
			}
			next, errs[i] = s.applyBooking(p, next, bookings[i], do)
		}
		changed := next.Seq != b.Seq
		return s.view.withLabels(next, p), changed, nil
	})
	if err == nil {
		s.observeBlock(ctx, written)
	}
	return written, err
}

// applyBooking returns b, a block of p, with one booking. After an error it returns b unchanged.
func (s *search) applyBooking(p pool.Pool, b block.Block, booking Booking, do action) (block.Block, error) {
	now := s.client.clock.Now()
	slot, _ := b.Slot(booking.Addr)
	var err error
	switch {
	case do == skip:
	case do == replace:
		b, _, err = b.SetOwner(booking.Addr, block.OwnerUpdate{Handle: &booking.Handle, Type: &booking.Type, Active: &booking.Owner}, block.OwnerPrecondition{}, now)
	case slot.State == block.Allocated && slot.Handle == booking.Handle && slot.Type == booking.Type && slot.Active == booking.Owner:
		// An earlier call has recorded it.
	case booking.New && (!isAdmitted(p) || p.Deleting || p.Spec.Disabled):
		err = fmt.Errorf("%w: IP pool %s is not active; see its condition Allocatable", ErrNoPool, p.Name)
	default:
		b, _, err = b.Assign(booking.Addr, block.Request{Handle: booking.Handle, Type: booking.Type, Owner: booking.Owner, Now: now, InUse: !booking.New})
	}
	if err != nil {
		return b, fmt.Errorf("book %s: %w", booking.Addr, s.explainRefusal(b, booking.Addr, err))
	}
	return b, nil
}

// recordAddr is AssignIP for an address in use. It books the address, also if the configuration is faulty (INV-1).
func (c *Client) recordAddr(ctx context.Context, r AssignRequest) (Assignment, error) {
	r, err := r.withDefaults()
	if err != nil {
		return Assignment{}, err
	}
	r.inUse = true
	a, err := c.startAssigner(ctx, r, c.hasCache(), needsNoBlock)
	if err != nil {
		return Assignment{}, err
	}
	if err := a.recordNamedPools(ctx); err != nil {
		return Assignment{}, err
	}
	got, err := a.bookAddr(ctx, r.Addrs[0])
	if err != nil {
		return Assignment{}, a.rollBack(ctx, fmt.Errorf("assign %s: %w", r.Addrs[0], err))
	}
	return got, nil
}

func (a *assigner) bookAddr(ctx context.Context, addr netip.Addr) (Assignment, error) {
	_, err := a.familyRequestForAddr(addr)
	if err != nil {
		if err = a.refreshView(ctx); err == nil {
			_, err = a.familyRequestForAddr(addr)
		}
	}
	if err != nil {
		return Assignment{}, err
	}
	finder := blockFinder{client: a.client, view: a.view}
	p, cidr, err := finder.blockOf(ctx, addr) // its block may be older than the pool's blockSize
	if err != nil {
		return Assignment{}, err
	}
	seen, _ := a.host.block(cidr)
	slot, _ := seen.Value.Slot(addr)
	judged := p
	judged.Spec.BlockSize = cidr.Bits()
	if verdict := a.judge(judged, addr, permit.InUse); verdict.Outcome != permit.Granted && slot.State != block.Allocated {
		return Assignment{}, fmt.Errorf("%w: %s", ErrReserved, verdict.Reason)
	}
	if slot.State == block.Allocated && a.fromCache { // no write would notice that the cached record is outdated
		if seen, err = a.client.store.Blocks.Get(ctx, cidr); errors.Is(err, datastore.ErrNotFound) {
			a.host.forgetBlock(cidr)
		} else if err != nil {
			return Assignment{}, fmt.Errorf("read block %s: %w", cidr, err)
		} else {
			a.host.rememberBlock(seen)
		}
	}
	errs := make([]error, 1)
	e, err := a.bookInBlock(ctx, cidr, []Booking{{Addr: addr, Handle: a.req.Handle, Type: a.req.Type, Owner: a.req.Owner}}, []int{0}, a.req.decideOwn, errs)
	slot, _ = e.Value.Slot(addr)
	return Assignment{Addr: addr, Block: cidr, BlockUID: e.UID, Seq: slot.Seq, Pool: p}, cmp.Or(err, errs[0])
}

// decideOwn is the rule of recordAddr. An earlier record of the owner is brought up to date, unless the owner is a pod:
// the record may then be that of a later pod or sandbox, and only the caller can tell.
func (r AssignRequest) decideOwn(_ Booking, s block.Slot) action {
	switch isOwn := s.State == block.Allocated && !s.Unknown() && s.Type == r.Type && r.isSameOwner(s); {
	case isOwn && s.Active == r.Owner:
		return skip
	case isOwn && r.Owner.PodUID == "":
		return replace
	}
	return record
}
