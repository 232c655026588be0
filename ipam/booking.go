// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"iter"
	"slices"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/booking"
	"github.com/allod/allod/ipam/pool"
)

// Booking is an address that its owner uses already, for example because another product gave it out. [booking.Booking] has the fields.
type Booking = booking.Booking

// InUseFunc returns the addresses of the pools that are in use, as their users report them. The
// Owner of each Booking has a Node. The sequence does no I/O.
type InUseFunc func(ctx context.Context, pools []pool.Pool) (iter.Seq[Booking], error)

// Book records addresses that are in use, with one write for each block. As with [AssignIPRequest].InUse,
// every pool will do and no address need have cooled down. The host acquires blocks that have no home.
//
// Book returns an error for each booking, in their order. It is nil if the address is recorded for the
// booking's Handle, Type and Owner, also by an earlier call. It is ErrAddressInUse if one of the three
// differs; use [Client.SetOwner] to change the record. The other errors are those of AssignIP. Each booking
// succeeds or fails by itself (case R14), except that bookings in one block share an error of the store.
// Nothing is undone, because the addresses are in use whether or not they are recorded.
func (c *Client) Book(ctx context.Context, host pool.Node, bookings []Booking) []error {
	return booking.Book(ctx, c.homes, block.Host(host.Name), bookings)
}

// BookVirtual is [Client.Book] for owners without a node. The virtual home with the given name acquires the
// blocks, see [AssignRequest].Home. BookVirtual reads only the blocks of the bookings.
func (c *Client) BookVirtual(ctx context.Context, home string, bookings []Booking) []error {
	return booking.Book(ctx, c.homes, block.Affinity{Type: block.VirtualAffinity, Name: home}, bookings)
}

// RecordInUse is [Client.Book] for the reported addresses of many hosts. A missing block is created for
// the host that has its affinity, or else for the host with the most bookings in it. A report can be
// late, so an address stays free if it is cooling down and the same owner has released it in the last minute.
func (c *Client) RecordInUse(ctx context.Context, bookings []Booking) []error {
	v, err := c.store.ReadView(ctx, datastore.Query{})
	if err != nil {
		return slices.Repeat([]error{err}, len(bookings))
	}
	return booking.BookReported(ctx, c.homes, v, bookings)
}
