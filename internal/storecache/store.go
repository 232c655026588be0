// SPDX-License-Identifier: Apache-2.0

package storecache

import (
	"cmp"
	"context"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/internal/storewatch"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Options are the settings of a Store. The zero value is ready to use.
type Options struct {
	Log *slog.Logger // nil discards
	// Forgot, unless nil, is called when the store may have lost allocations of the node. was
	// is the block with these allocations. Forgot must not wait for the store.
	Forgot func(was datastore.Entry[netip.Prefix, block.Block])
	// Join, unless nil, is called before the cache reads blocks without a request. It keeps
	// other processes of the node from writing until leave is called, and calls Invalidate if
	// one of them has written. Other callers of the tables must have done the same themselves.
	Join func(ctx context.Context) (leave func(), err error)
	// Changed, unless nil, is called after a watch has yielded a change, and after a block was
	// read or written. Changed must not block.
	Changed func()
	// Watched, unless nil, is called after a watch has yielded a change. It must not block.
	Watched func()
	// AffinityChanged, unless nil, is called when the cache adds, changes or removes an affinity; see
	// [Store.KnownAffinity]. It must neither block nor use the Store.
	AffinityChanged func(datastore.AffinityKey)
	// SawPool, unless nil, is called with each version of a pool that the watch yields. A deleted
	// pool has no Status.
	SawPool func(pool.Pool)
	// Vanished, unless nil, is called when another node has lost a confirmed affinity without
	// releasing it.
	Vanished func(cidr netip.Prefix)
	// Relisted, unless nil, is called after the cache has read the node's blocks without a
	// request. SawPool, Vanished and Relisted must not block.
	Relisted func(context.Context)
	// ListedAgain, unless nil, is called each time a watch has listed its objects again after its first
	// list, as it does after a restore of the store. The call comes before the cache answers from the new
	// list, and before it reads the node's blocks for that reason. Several watches can call it at the same
	// time. It must not block.
	ListedAgain func()
}

// Store is a store with the cache of one node. Methods are safe for concurrent use.
type Store struct {
	tables       datastore.Store
	log          *slog.Logger
	blocks       *blocks
	affinities   *watched[datastore.AffinityKey, datastore.Affinity]
	pools        *watched[string, pool.Pool]
	reservations *watched[string, pool.Reservation]
	config       *watched[string, datastore.Config]
	resynced     loop.Signal // pending after a watch has started again
	disturbed    loop.Signal // pending after another writer has changed an affinity of the node
	changed      func()
	relisted     func(context.Context)
	listedAgain  func()
	join         func(context.Context) (leave func(), err error)
}

// New returns s with a cache for node. It makes no call; see Run.
func New(s datastore.Store, node string, o Options) *Store {
	if o.Changed == nil {
		o.Changed = doNothing
	}
	w := &Store{
		log: o.Log,
		blocks: &blocks{
			Table: s.Blocks, node: node, forgot: o.Forgot, changed: o.Changed,
			turn: semaphore.NewWeighted(1), cached: make(map[netip.Prefix]cachedBlock), updating: make(map[netip.Prefix]int),
			sent: make(map[netip.Prefix]sentChanges),
		},
		affinities:   newWatched(s.Affinities, compareAffinities),
		pools:        newWatched(s.Pools, cmp.Compare[string]),
		reservations: newWatched(s.Reservations, cmp.Compare[string]),
		config:       newWatched(s.Config, cmp.Compare[string]),
		resynced:     loop.NewSignal(),
		disturbed:    loop.NewSignal(),
		changed:      o.Changed,
		relisted:     o.Relisted,
		listedAgain:  o.ListedAgain,
		join:         o.Join,
	}
	if w.log == nil {
		w.log = slog.New(slog.DiscardHandler)
	}
	if w.join == nil {
		w.join = func(context.Context) (func(), error) { return doNothing, nil }
	}
	if w.blocks.forgot == nil {
		w.blocks.forgot = func(blockEntry) {}
	}
	if w.relisted == nil {
		w.relisted = func(context.Context) {}
	}
	if w.listedAgain == nil {
		w.listedAgain = doNothing
	}
	if o.Watched != nil {
		w.changed = func() {
			o.Watched()
			o.Changed()
		}
	}
	if o.AffinityChanged != nil {
		w.affinities.keyChanged = o.AffinityChanged
	}
	w.attachObservers(o)
	w.affinities.selects = selectsAffinity
	own := block.Host(node)
	w.affinities.isOwn = func(k datastore.AffinityKey) bool { return k.Owner == own }
	w.affinities.selectsOnlyOwn = func(q datastore.Query) bool { return q.Owner == own }
	w.affinities.trim = func(e *datastore.Entry[datastore.AffinityKey, datastore.Affinity]) {
		if e.Key.Owner != own { // this node does not write affinities of others
			e.Origin = nil
		}
	}
	w.tables = s
	w.tables.Blocks, w.tables.Affinities, w.tables.Pools = w.blocks, w.affinities, w.pools
	w.tables.Reservations, w.tables.Config = w.reservations, w.config
	return w
}

func compareAffinities(x, y datastore.AffinityKey) int {
	return cmp.Or(x.CIDR.Compare(y.CIDR), cmp.Compare(x.Owner.Type, y.Owner.Type), cmp.Compare(x.Owner.Name, y.Owner.Name))
}

func selectsAffinity(q datastore.Query, e datastore.Entry[datastore.AffinityKey, datastore.Affinity]) bool {
	return (q.Owner.IsZero() || q.Owner == e.Key.Owner) && (q.Pool == "" || q.Pool == e.Value.Pool)
}

// Store returns the tables.
func (s *Store) Store() datastore.Store { return s.tables }

// Known returns a block from the cache. It returns false if the store has to be asked.
func (s *Store) Known(cidr netip.Prefix) (datastore.Entry[netip.Prefix, block.Block], bool) {
	return s.blocks.cachedOne(cidr)
}

// KnownAffinity returns an affinity from the cache, and whether the cache has it.
func (s *Store) KnownAffinity(key datastore.AffinityKey) (datastore.Affinity, bool) {
	s.affinities.mu.Lock()
	defer s.affinities.mu.Unlock()
	e, exists := s.affinities.items[key]
	return e.Value, exists
}

// LastSeen returns the node's blocks as they were last read or written, in no order. It never asks
// the store, so another writer may have changed a block since.
func (s *Store) LastSeen() []datastore.Entry[netip.Prefix, block.Block] {
	s.blocks.mu.Lock()
	defer s.blocks.mu.Unlock()
	out := make([]blockEntry, 0, len(s.blocks.cached))
	for _, m := range s.blocks.cached {
		if !m.unused {
			out = append(out, m.entry)
		}
	}
	return out
}

// ReadAt returns the start of the last read that compared all blocks of the node with the cache. Whatever the
// store had lost before that time has been reported to Options.Forgot. The time is zero before the first
// such read.
func (s *Store) ReadAt() time.Time {
	s.blocks.mu.Lock()
	defer s.blocks.mu.Unlock()
	return s.blocks.comparedAt
}

// Invalidate must be called after another process of the node may have written. The cache then
// lists the node's blocks before it answers again.
func (s *Store) Invalidate() { s.blocks.markShared() }

// Run keeps the cache up to date until ctx ends, and returns the cause. A failed watch is
// started again after a growing pause; the cache answers meanwhile.
func (s *Store) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return watchTable(ctx, s, "block affinities", s.affinities) })
	g.Go(func() error { return watchTable(ctx, s, "IP pools", s.pools) })
	g.Go(func() error { return watchTable(ctx, s, "IP reservations", s.reservations) })
	g.Go(func() error { return watchTable(ctx, s, "IPAM configurations", s.config) })
	g.Go(func() error { return s.runRelists(ctx) })
	return g.Wait()
}

func doNothing() {}

const (
	// relistEvery is the shortest interval between two checks of the node's blocks without a
	// cause. So a node without requests also notices a restored store.
	relistEvery = 10 * time.Minute
	// resyncPause is the pause after the first watch has started again. The other watches can start
	// again in it, so that one list is enough.
	resyncPause = time.Second
	// Other nodes list their blocks at the same time. The more affinities exist, the longer the
	// lists are spread out.
	spreadPerAffinity, maxRelistPause = time.Millisecond, 9 * time.Second
	relistTimeout                     = 20 * time.Second
)

// runRelists checks the node's blocks at intervals. It lists them after another writer has changed an affinity
// of the node, and soon after a watch was interrupted. The store may have been restored, and may then show
// addresses as free that are in use on this node (case D11).
func (s *Store) runRelists(ctx context.Context) error {
	var schedule checkSchedule
	for {
		interrupted := false
		select {
		case <-s.resynced:
			interrupted = true
			spread := min(maxRelistPause, spreadPerAffinity*time.Duration(1+s.affinities.size()))
			if err := loop.Sleep(ctx, resyncPause+rand.N(spread)); err != nil {
				return err
			}
		case <-s.disturbed:
		case <-time.After(relistEvery + rand.N(relistEvery/2)):
			s.checkBlocks(ctx, &schedule)
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		loop.Clear(s.resynced) // this list also covers the watches that have started again since
		if err := s.listUntilDone(ctx); err != nil {
			return err
		}
		s.relisted(ctx)
		if interrupted {
			s.log.InfoContext(ctx, "this node's blocks were compared with the store, as watches had been interrupted")
		}
	}
}

// listUntilDone lists the node's blocks until that succeeds. Its error is the cause of the end
// of ctx.
func (s *Store) listUntilDone(ctx context.Context) error {
	pauses := loop.Backoff{First: time.Second, Max: maxRelistPause}
	for {
		attemptCtx, cancel := context.WithTimeout(ctx, relistTimeout)
		err := s.listBlocks(attemptCtx)
		cancel()
		if err == nil {
			return nil
		}
		s.log.DebugContext(ctx, "this node's blocks are not read yet", "err", err)
		if err := loop.Sleep(ctx, loop.Jitter(pauses.Next())); err != nil {
			return err
		}
	}
}

// WaitSynced waits until the cache has all watched tables and the node's blocks.
func (s *Store) WaitSynced(ctx context.Context) error {
	for _, synced := range []chan struct{}{s.affinities.synced, s.pools.synced, s.reservations.synced, s.config.synced} {
		select {
		case <-synced:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return s.listBlocks(ctx)
}

// listBlocks fills the cache with the node's blocks.
func (s *Store) listBlocks(ctx context.Context) error {
	leave, err := s.join(ctx)
	if err != nil {
		return err
	}
	defer leave()
	_, err = s.blocks.List(ctx, datastore.Query{Node: s.blocks.node, MayBeStale: true})
	return err
}

// watchTable keeps the copy in t up to date until ctx ends. It has the node's blocks listed again when
// the observer of t asks for that, and after an interrupted watch, because the store may have been
// restored.
func watchTable[K comparable, V any](ctx context.Context, s *Store, what string, t *watched[K, V]) error {
	return storewatch.Follow(ctx, t.Table, what, s.log, func(c datastore.Change[K, V]) {
		isListedAgain := c.Kind == datastore.Synced && t.hasCopy()
		if isListedAgain {
			s.listedAgain()
		}
		needsRelist := t.notifyObserver(c)
		t.applyChange(c)
		if isListedAgain {
			s.blocks.suspectRestore()
			s.resynced.Notify()
		}
		if needsRelist {
			// Signal only after the change is applied. Otherwise Options.Relisted could still see a
			// deleted affinity in the cache.
			s.disturbed.Notify()
		}
		s.changed()
	})
}
