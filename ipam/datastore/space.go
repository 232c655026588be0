// SPDX-License-Identifier: Apache-2.0

package datastore

import (
	"context"
	"iter"
	"slices"

	"github.com/allod/allod/ipam/pool"
)

// Spaces leads from the Store of one address space to the others. Each space is a Store of its own, with
// its own blocks, affinities and handles, and with lists of only its pools and reservations. So code that
// works on a Store needs to know nothing about spaces. The configuration is common to all.
type Spaces struct {
	// Name is the space of the Store, "" for the default space.
	Name string
	// Open returns the Store of a space, without any cache or wrapper of this one. It does no I/O. A space
	// exists as soon as something is stored in it.
	Open func(name string) Store
	// Pools and Reservations list and watch the objects of all spaces. A name is unique among all spaces,
	// so the Store of any space can get and write any of them.
	Pools        Table[string, pool.Pool]
	Reservations Table[string, pool.Reservation]
	// WithBlocks returns the sorted names of the spaces that have a block of this node, or any block if node
	// is "". The default space is not among them. The list is consistent.
	WithBlocks func(ctx context.Context, node string) ([]string, error)
}

// PoolsIn returns the table whose lists and watches have only those pools of all that are in the space.
func PoolsIn(all Table[string, pool.Pool], space string) Table[string, pool.Pool] {
	return filtered[pool.Pool]{all, func(p pool.Pool) bool { return p.Spec.AddressSpace == space }}
}

// ReservationsIn is [PoolsIn] for reservations.
func ReservationsIn(all Table[string, pool.Reservation], space string) Table[string, pool.Reservation] {
	return filtered[pool.Reservation]{all, func(r pool.Reservation) bool { return r.AddressSpace == space }}
}

// filtered is a table whose lists and watches leave some values out.
type filtered[V any] struct {
	Table[string, V]
	isShown func(V) bool
}

// List implements Table.
func (t filtered[V]) List(ctx context.Context, q Query) ([]Entry[string, V], error) {
	entries, err := t.Table.List(ctx, q)
	return slices.DeleteFunc(entries, func(e Entry[string, V]) bool { return !t.isShown(e.Value) }), err
}

// Watch implements Table. An object that stops being shown counts as deleted. That happens when a rollback
// of the CRDs removes its address space.
func (t filtered[V]) Watch(ctx context.Context) iter.Seq2[Change[string, V], error] {
	return func(yield func(Change[string, V], error) bool) {
		shown := map[string]bool{}
		for c, err := range t.Table.Watch(ctx) {
			key := c.Entry.Key
			switch {
			case err != nil, c.Kind == Synced:
			case c.Kind == Put && t.isShown(c.Entry.Value):
				shown[key] = true
			case shown[key]:
				delete(shown, key)
				c.Kind = Deleted
			default:
				continue
			}
			if !yield(c, err) {
				return
			}
		}
	}
}
