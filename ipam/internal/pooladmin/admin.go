// SPDX-License-Identifier: Apache-2.0

// Package pooladmin activates, edits and splits pools, and keeps the labels of their blocks up to date.
package pooladmin

import (
	"context"
	"iter"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/booking"
	"github.com/allod/allod/ipam/internal/home"
	"github.com/allod/allod/ipam/pool"
)

type poolEntry = datastore.Entry[string, pool.Pool]

// Admin changes the pools of one store. Its methods are safe for concurrent use.
type Admin struct {
	home.Homes
	// InUse is that of ipam.Options, and may be nil.
	InUse func(context.Context, []pool.Pool) (iter.Seq[booking.Booking], error)
	// NodeTypes are the types of the addresses that belong to a node itself.
	NodeTypes []block.Type
}
