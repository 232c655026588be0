// SPDX-License-Identifier: Apache-2.0

package datastore

import (
	"context"

	"github.com/allod/allod/ipam/pool"
)

// Scanner is a Table that can read a list without holding all of it in memory. Call [Scan] or [ListAs], which
// work on every Table.
type Scanner[K comparable, V any] interface {
	// Scan implements [Scan].
	Scan(ctx context.Context, q Query, restart func(), visit func(Entry[K, V])) error
}

// Scan calls visit with each entry that t.List would return, in no particular order. The entries together are
// as consistent and as complete as that list, but only if Scan returns nil: after an error, discard them.
//
// A store may have to start the list again. It then calls restart, which must forget the entries so far.
// A table that is no [Scanner], such as a wrapper of one, is read with List.
func Scan[K comparable, V any](ctx context.Context, t Table[K, V], q Query, restart func(), visit func(Entry[K, V])) error {
	if s, ok := t.(Scanner[K, V]); ok {
		return s.Scan(ctx, q, restart, visit)
	}
	entries, err := t.List(ctx, q)
	if err != nil {
		return err
	}
	for _, e := range entries {
		visit(e)
	}
	return nil
}

// ListAs is [Scan] for a caller that needs only some entries, or a part of each. It returns the results of
// convert for which convert reports true, in no particular order. convert may see an entry twice.
func ListAs[K comparable, V, R any](ctx context.Context, t Table[K, V], q Query, convert func(Entry[K, V]) (R, bool)) ([]R, error) {
	var out []R
	err := Scan(ctx, t, q, func() { out = nil }, func(e Entry[K, V]) {
		if r, isWanted := convert(e); isWanted {
			out = append(out, r)
		}
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// RangeLister is a Table of blocks that can list them without their contents.
type RangeLister interface {
	// ListRanges returns the CIDR and the pool of every block, also of an unreadable one. The list is
	// consistent. If the CIDR of a block cannot be told, the error is an *UnreadableError.
	ListRanges(ctx context.Context) ([]pool.Range, error)
}
