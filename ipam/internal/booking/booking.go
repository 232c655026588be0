// SPDX-License-Identifier: Apache-2.0

// Package booking records addresses that are in use already. It searches for nothing and undoes nothing.
package booking

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/failure"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/internal/take"
	"github.com/allod/allod/ipam/pool"
)

// Booking is an address that its owner uses already, for example because another product gave it out.
// Handle and Type are required, as in ipam.AutoAssignRequest.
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
	// same address in another address space. A pool's activation does not open a lost block for such a booking.
	IsUncertain bool
}

func (b Booking) validate() error {
	return errors.Join(records.ValidateHandleAndType(b.Handle, b.Type), records.ValidateOwnerNames(b.Owner, b.Owner.Node))
}

// Action is what becomes of one booking.
type Action uint8

// The actions.
const (
	Record  Action = iota // the address is recorded, unless it has another owner
	Replace               // the present record is replaced
	Skip                  // nothing is written, and that is no error
)

// Rule decides about a booking, given the record that its address has. It is pure.
type Rule func(Booking, block.Slot) Action

// asBooked is the Rule that follows Booking.Replaces.
func asBooked(b Booking, s block.Slot) Action {
	if s.State == block.Allocated && b.Replaces != 0 && b.Replaces == s.Seq {
		return Replace
	}
	return Record
}

// Book records the bookings block by block for one home, and returns an error for each. It reads consistently,
// because a cached list may lack a pool that exists (INV-10).
func Book(ctx context.Context, homes home.Homes, key block.Affinity, bookings []Booking) []error {
	h, err := readHome(ctx, homes, key)
	if err != nil {
		return slices.Repeat([]error{fmt.Errorf("book addresses: %w", err)}, len(bookings))
	}
	defer h.HandOver()
	return bookByBlock(ctx, homes.Store.NewBlockFinder(h.View), bookings, asBooked, func(b batch) (*home.Home, error) {
		if h.IsVirtual() {
			return h, h.ReadAffinity(ctx, b.cidr)
		}
		return h, nil
	})
}

// readHome reads what Book needs to know of a home. The blocks of a node count for its limit. A virtual home has none.
func readHome(ctx context.Context, homes home.Homes, key block.Affinity) (*home.Home, error) {
	if key.Name == "" {
		return nil, fmt.Errorf("%w: no node name; set the name of host, or of the virtual home", failure.ErrInvalid)
	}
	if err := records.ValidateOwnerNames(block.Owner{}, key.Name); err != nil {
		return nil, err
	}
	v, err := homes.Store.ReadView(ctx, datastore.Query{})
	if err != nil {
		return nil, err
	}
	h := homes.Open(key, home.Terms{}, v)
	if h.IsVirtual() {
		return h, nil
	}
	return h, h.Reread(ctx, records.FromStore, homes.Store.Fastest())
}

// BookOne records one address in the block cidr, and returns the block as it is afterwards. With mustBorrow the home
// does not acquire the block.
func BookOne(ctx context.Context, h *home.Home, cidr netip.Prefix, b Booking, decide Rule, mustBorrow bool) (records.BlockEntry, error) {
	var refusal error
	e, err := batch{cidr, []entry{{b, &refusal}}, mustBorrow}.book(ctx, h, decide)
	return e, cmp.Or(err, refusal)
}

// batch has the bookings of one block.
type batch struct {
	cidr       netip.Prefix
	entries    []entry
	mustBorrow bool
}

// entry is a booking, and the place for its error.
type entry struct {
	Booking
	err *error
}

// bookByBlock records each block's bookings for the home that homeFor returns, and returns an error for each booking.
func bookByBlock(ctx context.Context, find *records.BlockFinder, bookings []Booking, decide Rule, homeFor func(batch) (*home.Home, error)) []error {
	errs := make([]error, len(bookings))
	byBlock := make(map[netip.Prefix][]entry)
	for i, b := range bookings {
		_, cidr, err := find.BlockOf(ctx, b.Addr)
		if err = errors.Join(b.validate(), err); err != nil {
			errs[i] = fmt.Errorf("book %s: %w", b.Addr, err)
			continue
		}
		byBlock[cidr] = append(byBlock[cidr], entry{b, &errs[i]})
	}
	for _, cidr := range slices.SortedFunc(maps.Keys(byBlock), netip.Prefix.Compare) {
		b := batch{cidr: cidr, entries: byBlock[cidr]}
		h, err := homeFor(b)
		if err == nil {
			_, err = b.book(ctx, h, decide)
		}
		if err != nil {
			for _, e := range b.entries {
				*e.err = fmt.Errorf("record addresses of block %s: %w", cidr, err)
			}
		}
	}
	return errs
}

// book records the bookings, stores the error of each, and returns the block as it is afterwards. The error that it
// returns applies to all of them. Any pool will do, even one that could not serve a new request.
func (b batch) book(ctx context.Context, h *home.Home, decide Rule) (records.BlockEntry, error) {
	addr := b.entries[0].Addr
	for range records.MaxRounds {
		p, ok := h.View.PoolOf("", netip.PrefixFrom(addr, addr.BitLen()))
		if !ok {
			return records.BlockEntry{}, fmt.Errorf("%w: create an IPPool that contains it", failure.ErrNotInPool)
		}
		written, err := b.write(ctx, h, p, decide)
		switch {
		case errors.Is(err, home.ErrPoolClosed):
			if err := h.RefreshView(ctx); err != nil {
				return records.BlockEntry{}, err
			}
		case !home.IsBlockChanged(err):
			return written, err
		}
		h.ForgetBlock(b.cidr)
	}
	return records.BlockEntry{}, fmt.Errorf("%w: the block or its pool keeps changing", failure.ErrContention)
}

// write is one attempt of book: it obtains the block and records the bookings in one write.
func (b batch) write(ctx context.Context, h *home.Home, p pool.Pool, decide Rule) (records.BlockEntry, error) {
	seen, err := h.Obtain(ctx, home.Target{Pool: p, CIDR: b.cidr, Counted: []pool.Pool{p}}, home.Fallback{MayBorrow: true, MustBorrow: b.mustBorrow})
	if err != nil {
		return seen, err
	}
	written, err := h.Store.ChangeBlock(ctx, b.cidr, &seen, func(e records.BlockEntry) (block.Block, bool, error) {
		if err := e.Value.CanAllocate(); err != nil || e.UID != seen.UID {
			return e.Value, false, errors.Join(err, home.ErrOtherHome)
		}
		before, _ := h.Reserve(h.Collect(e.Value))
		next := before
		for _, booking := range b.entries {
			found, _ := e.Value.Slot(booking.Addr)
			do := decide(booking.Booking, found)
			if slot, _ := next.Slot(booking.Addr); do == Replace && slot.Seq != found.Seq {
				do = Record // an earlier booking has replaced it
			}
			next, *booking.err = booking.apply(h, p, next, do)
		}
		return h.View.WithLabels(next, p), next.Seq != before.Seq, nil
	})
	if err == nil {
		h.ObserveBlock(ctx, written)
	}
	return written, err
}

// apply returns in, a block of p, with the booking. After an error it returns the block unchanged.
func (b Booking) apply(h *home.Home, p pool.Pool, in block.Block, do Action) (block.Block, error) {
	now, record := h.Store.Clock.Now(), take.Record{Handle: b.Handle, Type: b.Type, Owner: b.Owner}
	slot, _ := in.Slot(b.Addr)
	var err error
	switch {
	case do == Skip:
	case do == Replace:
		in, _, err = in.SetOwner(b.Addr, block.OwnerUpdate{Handle: &b.Handle, Type: &b.Type, Active: &b.Owner}, block.OwnerPrecondition{}, now)
	case slot.State == block.Allocated && slot.Handle == b.Handle && slot.Type == b.Type && slot.Active == b.Owner:
		// An earlier call has recorded it.
	case b.New && (!records.IsActive(p) || p.Deleting || p.Spec.Disabled):
		err = fmt.Errorf("%w: IP pool %s is not active; see its condition Allocatable", failure.ErrNoPool, p.Name)
	default:
		r := record.Request(now)
		r.InUse = !b.New
		in, _, err = in.Assign(b.Addr, r)
	}
	if err != nil {
		return in, fmt.Errorf("book %s: %w", b.Addr, record.ExplainRefusal(h, in, b.Addr, err))
	}
	return in, nil
}
