// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"hash/maphash"
	"net/netip"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/internal/storewatch"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Tap returns s with watches that also inform c. The collector watches all these tables anyway, so c needs
// no watches of its own. Each table must have one watch at a time.
func (c *Controller) Tap(s datastore.Store) datastore.Store {
	w := c.watch
	s.Blocks = tapTable(w, s.Blocks, w.noteBlock)
	s.Handles = tapTable(w, s.Handles, w.noteIntent)
	s.Pools = tapTable(w, s.Pools, w.notePool)
	s.Reservations = tapTable(w, s.Reservations, func(datastore.Change[string, pool.Reservation]) bool { return w.noteSetup() })
	s.Config = tapTable(w, s.Config, func(datastore.Change[string, datastore.Config]) bool { return w.noteSetup() })
	return s
}

// Needed reports whether the watches have seen a pool for Services.
func (c *Controller) Needed() bool { return c.watch.sawPool.Load() }

// storeWatch has what a Controller learns from the watches of the store.
type storeWatch struct {
	changed loop.Signal   // pending after a change that concerns Services
	synced  chan struct{} // closed when all blocks have been seen once
	once    sync.Once
	sawPool atomic.Bool

	mu sync.Mutex
	// blocks are the blocks that Services may have addresses in. An entry stays if its block was deleted
	// while the watch was broken; that only makes a query longer.
	blocks map[netip.Prefix]blockSummary
	pools  map[string]pool.Pool
	// isWanted selects the blocks for changes. It is nil before the first pass, which needs no changes.
	isWanted func(netip.Prefix) bool
	changes  storeChanges
}

// storeChanges has the last version of each object that has changed. That of a deleted object has no Rev.
type storeChanges struct {
	blocks       map[netip.Prefix]plan.BlockEntry
	intents      map[block.HandleID]plan.Intent
	setupChanged bool // a pool, a reservation or the configuration may have changed
	isIncomplete bool // a watch has started again, and may have missed a deletion
}

func newStoreChanges() storeChanges {
	return storeChanges{blocks: map[netip.Prefix]plan.BlockEntry{}, intents: map[block.HandleID]plan.Intent{}}
}

type blockSummary struct {
	pool string
	// owners is a hash of the slots without their sequence numbers. With them, a pass that renews a slot and
	// then fails would trigger the next pass at once.
	owners uint64
}

func newStoreWatch() *storeWatch {
	return &storeWatch{
		changed: loop.NewSignal(), synced: make(chan struct{}),
		blocks: map[netip.Prefix]blockSummary{}, pools: map[string]pool.Pool{}, changes: newStoreChanges(),
	}
}

// takeChanges returns the changes since its last call.
func (w *storeWatch) takeChanges() storeChanges {
	w.mu.Lock()
	defer w.mu.Unlock()
	changes := w.changes
	w.changes = newStoreChanges()
	return changes
}

// selectBlocks sets the blocks whose changes are kept, besides those with an address of a Service.
func (w *storeWatch) selectBlocks(isWanted func(netip.Prefix) bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.isWanted = isWanted
}

// poolNames returns the pools that the blocks of Services name. Such a pool may be gone, or have another use.
func (w *storeWatch) poolNames() (names []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, b := range w.blocks {
		names = append(names, b.pool)
	}
	return names
}

// The following methods are called with the lock. Each reports whether the change is worth a pass.

func (w *storeWatch) noteSetup() bool {
	w.changes.setupChanged = true
	return true
}

// notePool ignores a change of only the usage in a pool's status, which follows every new Service.
func (w *storeWatch) notePool(c datastore.Change[string, pool.Pool]) bool {
	if plan.ForServices(c.Entry.Value) {
		w.sawPool.Store(true)
	}
	before := w.pools[c.Entry.Key]
	if c.Kind == datastore.Put {
		w.pools[c.Entry.Key] = c.Entry.Value
	} else {
		delete(w.pools, c.Entry.Key)
	}
	return w.sawPool.Load() && !reflect.DeepEqual(before, w.pools[c.Entry.Key]) && w.noteSetup()
}

func (w *storeWatch) noteIntent(c datastore.Change[block.HandleID, datastore.Handle]) bool {
	if !ipam.IsServiceHandle(c.Entry.Key) {
		return false
	}
	if w.isWanted != nil {
		w.changes.intents[c.Entry.Key] = entryAfter(c)
	}
	return true
}

// noteBlock updates the summary of the changed block. Only blocks with an address of a Service have a summary.
func (w *storeWatch) noteBlock(c datastore.Change[netip.Prefix, block.Block]) bool {
	if c.Kind == datastore.Synced {
		w.once.Do(func() { close(w.synced) })
		return true
	}
	e := entryAfter(c)
	before := w.blocks[e.Key]
	delete(w.blocks, e.Key)
	hasServiceAddress := plan.HasServiceAddress(e.Value)
	if hasServiceAddress {
		var owners maphash.Hash
		owners.SetSeed(summarySeed)
		for a, s := range e.Value.All() {
			maphash.WriteComparable(&owners, a)
			maphash.WriteComparable(&owners, s.Handle)
			maphash.WriteComparable(&owners, s.Released.UnixNano())
		}
		w.blocks[e.Key] = blockSummary{e.Value.Pool, owners.Sum64()}
	}
	isKept := w.isWanted != nil && (hasServiceAddress || w.isWanted(e.Key))
	if isKept {
		w.changes.blocks[e.Key] = e
	}
	return w.blocks[e.Key] != before
}

var summarySeed = maphash.MakeSeed()

// entryAfter returns the entry after a change. It has only its key if it was deleted.
func entryAfter[K comparable, V any](c datastore.Change[K, V]) datastore.Entry[K, V] {
	if c.Kind == datastore.Deleted {
		return datastore.Entry[K, V]{Key: c.Entry.Key}
	}
	return c.Entry
}

// tapTable returns t with a watch that calls note with each change, and triggers a pass if note asks for it.
// A restarted watch triggers a full pass, because it may have missed a deletion.
func tapTable[K comparable, V any](w *storeWatch, t datastore.Table[K, V], note func(datastore.Change[K, V]) bool) datastore.Table[K, V] {
	return storewatch.Tap[K, V]{Table: t, See: func(c datastore.Change[K, V]) {
		if c.Kind == storewatch.Started {
			return
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		isRestarted := c.Kind == datastore.Synced
		w.changes.isIncomplete = w.changes.isIncomplete || isRestarted
		if note(c) || isRestarted {
			w.changed.Notify()
		}
	}}
}
