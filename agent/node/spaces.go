// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/recovery"
	"github.com/allod/allod/agent/node/vms"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/internal/storewatch"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// space has the parts of the agent that exist once for each address space.
type space struct {
	node     string
	log      *slog.Logger
	vms      *vmipam.Client
	served   *serve.Space
	pods     *clusterPods    // of served
	recovery *recovery.Space // has the cache and the client
	// cachedAddresses, unless nil, returns the reply to a repeated ADD without the store, or nil.
	cachedAddresses func(context.Context, agentapi.AddRequest) *agentapi.AddReply
	// awaitNetwork, unless nil, waits until the node's network serves new addresses. It is network.Network.Await.
	awaitNetwork func(context.Context, []agentapi.Address) error
	blockPolls   blockPolls
	// parts run from the start of the space until the agent stops.
	parts []func(context.Context) error
}

const (
	// discoverTimeout limits one search for the node's address spaces.
	discoverTimeout = time.Minute
	// discoverAgainAfter is the pause after a failed search.
	discoverAgainAfter = 5 * time.Second
)

// spaces has the address spaces that the agent serves. A space is started by its first request, or when the node
// turns out to have blocks or pods in it. On a cluster whose pools are all in the default space, nothing here makes
// a call.
type spaces struct {
	access   *serve.SpaceAccess
	store    datastore.Store // of the default space
	pools    *allPools
	node     string
	stateDir string
	ledger   *ledger.Ledger
	build    func(datastore.Store) *space // Agent.buildSpace
	log      *slog.Logger

	changed     loop.Signal         // pending if a space waits for its start, or a search is due
	mustSearch  atomic.Bool         // another writer may have given the node blocks in a space
	discovering *semaphore.Weighted // held during a search

	mu     sync.Mutex
	opened []*space // in the order of their start, so the default space is the first
}

// newSpaces makes no call. The caller opens the default space before any other.
func newSpaces(store datastore.Store, node, stateDir string, l *ledger.Ledger, build func(datastore.Store) *space, log *slog.Logger) *spaces {
	all := &spaces{
		store: store, node: node, stateDir: stateDir, ledger: l, build: build, log: log,
		changed: loop.NewSignal(), discovering: semaphore.NewWeighted(1),
	}
	all.pools = &allPools{table: store.Spaces.Pools, spacesChanged: all.requestSearch}
	all.store.Pools = datastore.PoolsIn(storewatch.Tap[string, pool.Pool]{Table: store.Spaces.Pools, See: all.pools.applyChange}, "")
	all.access = &serve.SpaceAccess{Store: store.Spaces, ListPools: all.pools.listWatched}
	return all
}

func (all *spaces) list() []*space {
	all.mu.Lock()
	defer all.mu.Unlock()
	return slices.Clone(all.opened)
}

// find returns a space, or nil if it has not been opened.
func (all *spaces) find(name string) *space {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.findLocked(name)
}

func (all *spaces) findLocked(name string) *space {
	if i := slices.IndexFunc(all.opened, func(s *space) bool { return s.served.Name == name }); i >= 0 {
		return all.opened[i]
	}
	return nil
}

// open returns a space. If it is new, run starts it.
func (all *spaces) open(name string) *space {
	all.mu.Lock()
	defer all.mu.Unlock()
	if s := all.findLocked(name); s != nil {
		return s
	}
	store := all.store
	if name != "" {
		store = store.Spaces.Open(name)
		markSpacesUsed(all.stateDir)
	}
	s := all.build(store)
	all.opened = append(all.opened, s)
	all.changed.Notify()
	return s
}

// run runs the parts of each space, and searches for further spaces, until ctx ends or a part fails.
func (all *spaces) run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	searchDue := loop.NewSignal()
	g.Go(func() error { return all.runSearches(ctx, searchDue) })
	for started := 0; ; {
		for _, s := range all.list()[started:] {
			for _, part := range s.parts {
				g.Go(func() error { return part(ctx) })
			}
			started++
		}
		searchDue.Notify()
		select {
		case <-all.changed:
		case <-ctx.Done():
			return g.Wait()
		}
	}
}

func (all *spaces) runSearches(ctx context.Context, due loop.Signal) error {
	var retry <-chan time.Time
	for {
		select {
		case <-due:
		case <-retry:
		case <-ctx.Done():
			return nil
		}
		retry = nil
		limited, cancel := context.WithTimeout(ctx, discoverTimeout)
		err := all.discoverIfDue(limited)
		cancel()
		if err != nil {
			all.log.DebugContext(ctx, "this node's address spaces are not known yet", "err", err)
			retry = time.After(discoverAgainAfter)
		}
	}
}

func (all *spaces) requestSearch() {
	all.mustSearch.Store(true)
	all.changed.Notify()
}

// invalidate must be called after direct mode has written.
func (all *spaces) invalidate() {
	for _, s := range all.list() {
		s.recovery.Cache.Invalidate()
		s.recovery.NoteOtherWriter()
	}
	all.requestSearch()
}

// discoverIfDue calls discover if requestSearch was called since the last search. It waits for a search that is
// under way.
func (all *spaces) discoverIfDue(ctx context.Context) error {
	if !all.mayExist() {
		return nil
	}
	if err := all.discovering.Acquire(ctx, 1); err != nil {
		return err
	}
	defer all.discovering.Release(1)
	if !all.mustSearch.Swap(false) {
		return nil
	}
	err := all.discover(ctx)
	if err == nil {
		err = all.openWithAffinities(ctx)
	}
	if err != nil {
		all.mustSearch.Store(true)
	}
	return err
}

// OpenUsed implements recovery.Spaces.
func (all *spaces) OpenUsed(ctx context.Context) error {
	all.openInLedger() // a search may have run before the ledger was read
	return all.discoverIfDue(ctx)
}

// mayExist reports whether the node may have blocks outside the default space. The pools tell that once they are known.
func (all *spaces) mayExist() bool {
	others, isKnown := all.pools.listInNamedSpaces()
	return len(others) > 0 || (!isKnown && hasUsedSpaces(all.stateDir))
}

// discover opens each space in which the node has blocks or entries.
func (all *spaces) discover(ctx context.Context) error {
	if !all.mayExist() {
		return nil
	}
	all.openInLedger()
	names, err := all.store.Spaces.WithBlocks(ctx, all.node)
	for _, name := range names {
		all.open(name)
	}
	return err
}

// openInLedger opens each space that has a pool and an entry. The node has no block there if the store has lost it, and
// then only the recovery of that space can record the addresses again.
func (all *spaces) openInLedger() {
	pools, _ := all.pools.listInNamedSpaces()
	for _, name := range inuse.ListOtherSpaces(pools, "") {
		if len(all.ledger.Select(func(e ledger.Entry) bool { return e.Space == name }))+len(all.ledger.ListWithGuestIPs(name)) > 0 {
			all.open(name)
		}
	}
}

// openWithAffinities opens each space in which the node has an affinity. If its block is lost, it stays closed until then.
func (all *spaces) openWithAffinities(ctx context.Context) error {
	if !hasUsedSpaces(all.stateDir) {
		return nil
	}
	pools, _ := all.pools.listInNamedSpaces()
	for _, name := range inuse.ListOtherSpaces(pools, "") {
		if all.find(name) != nil {
			continue
		}
		own, err := all.store.Spaces.Open(name).Affinities.List(ctx, datastore.Query{Owner: block.Host(all.node)})
		switch {
		case len(own) > 0:
			all.open(name)
		case err != nil && !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err): // missing CRDs or permissions must not stop the others
			return fmt.Errorf("list the affinities of address space %s: %w", name, err)
		}
	}
	return nil
}

// Open implements serve.Spaces.
func (all *spaces) Open(name string) *serve.Space { return all.open(name).served }

// ListUsed implements serve.Spaces. If a cache has the attachment of a DEL, the DEL needs no other space.
// Otherwise only the store can prove that there is nothing to release (INV-10).
func (all *spaces) ListUsed(ctx context.Context, del *agentapi.DelRequest) (names []string, err error) {
	usesSpaces := len(all.list()) > 1 || all.mayExist()
	if del != nil && usesSpaces {
		if names, ok := all.findAttachment(ctx, serve.ToDetachRequest(*del)); ok {
			return names, nil
		}
	}
	err = all.discover(ctx)
	for _, s := range all.list() {
		names = append(names, s.served.Name)
	}
	return names, err
}

// findAttachment returns the spaces whose caches have something to release for a DEL. ok is false unless one of
// them has the attachment itself.
func (all *spaces) findAttachment(ctx context.Context, r ipam.DetachRequest) (names []string, ok bool) {
	if all.discoverIfDue(ctx) != nil {
		return nil, false
	}
	for _, s := range all.list() {
		blocks, err := s.recovery.Cache.Store().Blocks.List(ctx, datastore.Query{Node: all.node, MayBeStale: true})
		var held []ipam.Allocation
		for _, e := range blocks {
			if e.Value.HasOwner("", r.ContainerID, r.PodUID) {
				held = append(held, ipam.AllocationsIn(e, all.node)...)
			}
		}
		hasSandbox := slices.ContainsFunc(held, func(h ipam.Allocation) bool { return r.EndsSandboxOf(h.Slot) })
		hasPod := slices.ContainsFunc(held, func(h ipam.Allocation) bool { return r.NamesPodOf(h.Active) })
		if hasSandbox || hasPod || err != nil {
			names = append(names, s.served.Name)
		}
		ok = ok || hasSandbox
	}
	return names, ok
}

func (all *spaces) listForVMs() (list []vms.Space) {
	for _, s := range all.list() {
		list = append(list, vms.Space{IPAM: s.recovery.IPAM, VMs: s.vms, MayAdopt: s.recovery.MayOutlive})
	}
	return list
}
