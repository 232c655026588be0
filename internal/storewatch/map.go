// SPDX-License-Identifier: Apache-2.0

package storewatch

import (
	"context"
	"iter"

	"github.com/allod/allod/ipam/datastore"
)

// Started is the kind of the zero Change, with which each watch begins.
const Started datastore.ChangeKind = 0

// Kind says what has happened.
type Kind int

// The kinds of event.
const (
	Changed     Kind = iota + 1 // an object was created, written or listed; its value may be the same as before
	Deleted                     // an object was deleted, or a new list lacks it
	Listed                      // the first list is complete
	ListedAgain                 // a later list is complete; the store may have been restored
)

// Event is one thing that has happened. A value is zero if the object did not or does not exist.
type Event[K comparable, V any] struct {
	Kind          Kind
	Key           K
	Before, After V
}

// Map is the copy of a table. The zero value is ready for use. It is not safe for concurrent use.
type Map[K comparable, V any] struct {
	// Items has the objects, and only Apply may change it. A new list updates it in place, so that a large table is
	// never in memory twice.
	Items     map[K]V
	inList    map[K]bool // the objects that the list under way has yielded; nil between lists
	wasListed bool
}

// WasListed reports whether a list has ever been complete.
func (m *Map[K, V]) WasListed() bool { return m.wasListed }

// IsSynced reports whether the list of the latest watch is complete.
func (m *Map[K, V]) IsSynced() bool { return m.wasListed && m.inList == nil }

// Apply applies a change of the watch, and calls tell after each event. Only a Put needs a value.
func (m *Map[K, V]) Apply(kind datastore.ChangeKind, key K, value V, tell func(Event[K, V])) {
	before := m.Items[key]
	switch kind {
	case Started:
		m.inList = map[K]bool{}
	case datastore.Put:
		if m.Items == nil {
			m.Items = map[K]V{}
		}
		m.Items[key] = value
		if m.inList != nil {
			m.inList[key] = true
		}
		tell(Event[K, V]{Kind: Changed, Key: key, Before: before, After: value})
	case datastore.Deleted:
		delete(m.Items, key)
		tell(Event[K, V]{Kind: Deleted, Key: key, Before: before})
	case datastore.Synced:
		for key := range m.Items {
			if m.inList != nil && !m.inList[key] {
				m.Apply(datastore.Deleted, key, value, tell)
			}
		}
		end := Listed
		if m.wasListed {
			end = ListedAgain
		}
		m.inList, m.wasListed = nil, true
		tell(Event[K, V]{Kind: end})
	}
}

// Tap is a table whose watch also passes each change to See, beginning with Started. It saves a second watch.
type Tap[K comparable, V any] struct {
	datastore.Table[K, V]
	See func(datastore.Change[K, V])
}

// Scan implements datastore.Scanner, so that the tap does not make its user hold whole lists.
func (t Tap[K, V]) Scan(ctx context.Context, q datastore.Query, restart func(), visit func(datastore.Entry[K, V])) error {
	return datastore.Scan(ctx, t.Table, q, restart, visit)
}

// Watch implements datastore.Table.
func (t Tap[K, V]) Watch(ctx context.Context) iter.Seq2[datastore.Change[K, V], error] {
	return func(yield func(datastore.Change[K, V], error) bool) {
		t.See(datastore.Change[K, V]{Kind: Started})
		for c, err := range t.Table.Watch(ctx) {
			if err == nil {
				t.See(c)
			}
			if !yield(c, err) {
				return
			}
		}
	}
}
