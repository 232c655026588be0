// SPDX-License-Identifier: Apache-2.0

package storecache

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"

	"github.com/allod/allod/internal/storewatch"
	"github.com/allod/allod/ipam/datastore"
)

// watched is a table with a copy that the node's writes and a watch keep up to date. The copy
// answers only lists with MayBeStale.
type watched[K comparable, V any] struct {
	datastore.Table[K, V]
	selects func(datastore.Query, datastore.Entry[K, V]) bool // nil: everything
	order   func(x, y K) int
	trim    func(*datastore.Entry[K, V]) // removes unused parts of an entry; may be nil
	// observe, unless nil, gets each change of the watch with the entry that the copy had before. It
	// returns true if the node's blocks must be listed again. See notifyObserver.
	observe    func(before datastore.Entry[K, V], c datastore.Change[K, V]) (needsRelist bool)
	keyChanged func(K) // is called under mu with each key whose entry may have changed
	// isOwn and selectsOnlyOwn, unless nil, recognise the node's own objects and the queries for them. Each ADD
	// makes such a query, which must not look at the objects of all nodes.
	isOwn          func(K) bool
	selectsOnlyOwn func(datastore.Query) bool

	mu     sync.Mutex
	items  map[K]datastore.Entry[K, V]
	next   map[K]datastore.Entry[K, V] // the new copy while a watch starts
	synced chan struct{}               // closed when items is complete for the first time
	// ownKeys has the keys of all own objects in items and next, and may have more.
	ownKeys map[K]bool
	// deleted has the last revision, by UID, of each object that this node has deleted. A watch
	// can still yield earlier changes of these objects. An entry is removed when the watch
	// yields the deletion, or starts again.
	deleted map[string]datastore.Rev
}

func newWatched[K comparable, V any](t datastore.Table[K, V], order func(x, y K) int) *watched[K, V] {
	return &watched[K, V]{
		Table: t, order: order, keyChanged: func(K) {}, synced: make(chan struct{}),
		ownKeys: make(map[K]bool), deleted: make(map[string]datastore.Rev),
	}
}

// List implements datastore.Table.
func (t *watched[K, V]) List(ctx context.Context, q datastore.Query) ([]datastore.Entry[K, V], error) {
	t.mu.Lock()
	if !q.MayBeStale || q.Strict || t.items == nil {
		t.mu.Unlock()
		return t.Table.List(ctx, q)
	}
	defer t.mu.Unlock()
	candidates := maps.Keys(t.items)
	if t.selectsOnlyOwn != nil && t.selectsOnlyOwn(q) {
		candidates = maps.Keys(t.ownKeys)
	}
	var keys []K // entries are large, so their keys are sorted instead
	for key := range candidates {
		e, ok := t.items[key]
		if ok && (t.selects == nil || t.selects(q, e)) {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, t.order)
	out := slices.Grow([]datastore.Entry[K, V](nil), len(keys))
	for _, key := range keys {
		out = append(out, t.items[key])
	}
	return out, nil
}

// Get implements datastore.Table.
func (t *watched[K, V]) Get(ctx context.Context, key K) (datastore.Entry[K, V], error) {
	return t.addAnswer(t.Table.Get(ctx, key))
}

// Create implements datastore.Table.
func (t *watched[K, V]) Create(ctx context.Context, key K, v V) (datastore.Entry[K, V], error) {
	return t.addAnswer(t.Table.Create(ctx, key, v))
}

// Update implements datastore.Table.
func (t *watched[K, V]) Update(ctx context.Context, e datastore.Entry[K, V]) (datastore.Entry[K, V], error) {
	return t.addAnswer(t.Table.Update(ctx, e))
}

// Delete implements datastore.Table.
func (t *watched[K, V]) Delete(ctx context.Context, e datastore.Entry[K, V]) error {
	err := t.Table.Delete(ctx, e)
	if err == nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		if t.items[e.Key].UID == e.UID { // else the watch has already yielded the deletion
			t.deleted[e.UID] = e.Rev
		}
		t.remove(e)
	}
	return err
}

// addAnswer adds the answer of a successful read or write to the copy, without waiting for the watch. It
// returns its arguments.
func (t *watched[K, V]) addAnswer(e datastore.Entry[K, V], err error) (datastore.Entry[K, V], error) {
	if err == nil {
		t.mu.Lock()
		defer t.mu.Unlock()
		for _, m := range []map[K]datastore.Entry[K, V]{t.items, t.next} {
			t.addIfNewer(m, e)
		}
	}
	return e, err
}

// addIfNewer puts e into m, which is t.items or t.next. It does nothing if that copy does not exist, if
// it has a later revision of the object, or if this node has deleted the object since.
func (t *watched[K, V]) addIfNewer(m map[K]datastore.Entry[K, V], e datastore.Entry[K, V]) {
	if m == nil {
		return
	}
	if had, ok := m[e.Key]; ok && isOlder(e.Rev, had.Rev) {
		return
	}
	if last, ok := t.deleted[e.UID]; ok && (e.Rev == last || isOlder(e.Rev, last)) {
		return
	}
	if t.trim != nil {
		t.trim(&e)
	}
	if m[e.Key].Rev != e.Rev {
		t.keyChanged(e.Key)
	}
	m[e.Key] = e
	if t.isOwn != nil && t.isOwn(e.Key) {
		t.ownKeys[e.Key] = true
	}
}

// remove deletes e from the present copy and from the next one. The caller holds t.mu.
func (t *watched[K, V]) remove(e datastore.Entry[K, V]) {
	for _, m := range []map[K]datastore.Entry[K, V]{t.items, t.next} {
		if m[e.Key].UID == e.UID { // else the object was created again since
			delete(m, e.Key)
			t.keyChanged(e.Key)
		}
	}
	_, isInItems := t.items[e.Key]
	_, isInNext := t.next[e.Key]
	if !isInItems && !isInNext {
		delete(t.ownKeys, e.Key)
	}
}

// applyChange applies a change of the watch, see storewatch.Follow. Unlike a storewatch.Map, the old copy stays until a new
// list is complete: no ADD may see a part of a restored store before Options.ListedAgain is called.
func (t *watched[K, V]) applyChange(c datastore.Change[K, V]) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch c.Kind {
	case storewatch.Started:
		t.next = make(map[K]datastore.Entry[K, V])
		clear(t.deleted)
	case datastore.Put:
		if t.next != nil {
			t.addIfNewer(t.next, c.Entry)
		} else {
			t.addIfNewer(t.items, c.Entry)
		}
	case datastore.Deleted:
		delete(t.deleted, c.Entry.UID)
		t.remove(c.Entry)
	case datastore.Synced:
		for _, m := range []map[K]datastore.Entry[K, V]{t.items, t.next} {
			for key := range m {
				t.keyChanged(key)
			}
		}
		if t.items == nil {
			close(t.synced)
		}
		t.items, t.next = maps.Clone(t.next), nil // the clone has no spare room
	}
}

// hasCopy reports whether the first watch has yielded all objects.
func (t *watched[K, V]) hasCopy() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.items != nil
}

// size returns the number of entries in the copy.
func (t *watched[K, V]) size() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.items)
}

// isOlder reports whether revision a of an object is older than b. Stores count revisions up. If
// either revision is not a number, the result is false.
func isOlder(a, b datastore.Rev) bool {
	x, errX := strconv.ParseUint(string(a), 10, 64)
	y, errY := strconv.ParseUint(string(b), 10, 64)
	return errX == nil && errY == nil && x < y
}
