// SPDX-License-Identifier: Apache-2.0

package ownerlookup

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/kubewatch"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/internal/rules/kept"
	"github.com/allod/allod/ipam/block"
)

var (
	_ gc.KeeperLookup     = (*Cache)(nil)
	_ gc.KeeperLookup     = (*Partial)(nil)
	_ gc.LiveKeeperLookup = (*Live)(nil)
)

// keepers caches the keepers of each kind that a pass has asked about.
type keepers struct {
	server *server
	log    *slog.Logger
	known  loop.Signal // see Cache.KeepersKnown
	added  loop.Signal // pending after a kind was added

	// goneNamespaces has what ListKeepers has read, because a command may not list the namespaces.
	goneNamespaces map[string]bool

	mu     sync.Mutex
	byKind map[string]*keeperCache
}

type keeperCache struct {
	*kubewatch.Objects[keeperName, keeper]
	*demand
}

func newKeepers(s *server, log *slog.Logger) *keepers {
	return &keepers{server: s, log: log, known: loop.NewSignal(), added: loop.NewSignal(), byKind: map[string]*keeperCache{}}
}

// cacheOf returns the cache of a kind of keepers. It creates a missing cache, and tells run about it.
func (k *keepers) cacheOf(kind string) *keeperCache {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.byKind[kind] == nil {
		source := k.server.keeperSource(kind)
		source.Log = k.log
		k.byKind[kind] = &keeperCache{Objects: kubewatch.New(source), demand: newDemand()}
		k.added.Notify()
	}
	return k.byKind[kind]
}

// allCaches returns the kinds in the order of their names.
func (k *keepers) allCaches() (kinds []*keeperCache) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(k.byKind)) {
		kinds = append(kinds, k.byKind[name])
	}
	return kinds
}

// run watches each kind on demand, until ctx ends.
func (k *keepers) run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	started := map[*keeperCache]bool{}
	for {
		select {
		case <-k.added:
		case <-ctx.Done():
			return
		}
		for _, kind := range k.allCaches() {
			if started[kind] {
				continue
			}
			started[kind] = true
			notifyWhenKnown := func(ctx context.Context) {
				if kind.Wait(ctx) == nil {
					k.known.Notify()
				}
			}
			running.Go(func() { kind.run(ctx, kind.Run, notifyWhenKnown) })
		}
	}
}

// Keeping implements gc.KeeperLookup. The first question about a kind makes Run watch it. While the kind is
// missing, forbidden or not read yet, a keeper of this kind is gone only with its namespace.
func (c *Cache) Keeping(h owner.Holder) owner.Keeping {
	kind := c.keepers.cacheOf(h.Keeper.Kind())
	kind.noteQuestion()
	is := owner.Keeping{Keeper: owner.Absent, Successor: c.successorPresence(h)}
	k, isInNamespace, current := kind.Get(keeperNameOf(h.Owner))
	exists := isInNamespace
	if !exists { // a record does not say whether its keeper is cluster-scoped
		k, exists, _ = kind.Get(keeperName{name: h.Keeper.Name()})
	}
	if exists {
		is.Keeper = k.presenceFor(h.Owner)
	}
	if !current && is.Keeper != owner.Present {
		is.Keeper = owner.Unknown
	}
	if is.Keeper != owner.Absent && (!current || !isInNamespace) && isCustom(h.Keeper) && c.isNamespaceGone(h.Namespace) {
		is.Keeper = owner.Absent
	}
	return is
}

// isCustom reports whether the kind of a keeper can be missing from a cluster.
func isCustom(k block.Keeper) bool { return k.Kind() != block.StatefulSetKind }

// successorPresence returns owner.Keeping.Successor from the cache: the presence of the pod that has the name of h now.
func (c *Cache) successorPresence(h owner.Holder) owner.Presence {
	named, exists, current := c.pods.Get(keyOf(h.Namespace, h.Pod))
	switch {
	case h.Keeper.IsClaim():
		return owner.Absent
	case !current:
		return owner.Unknown
	case !exists:
		return owner.Absent
	}
	return named.presenceAsSuccessor(h)
}

// presenceAsSuccessor returns owner.Keeping.Successor for the pod with the name of h. A pod reports its first address
// after the ADDs of all its interfaces, so before that nothing is known (case K2).
func (p *pod) presenceAsSuccessor(h owner.Holder) owner.Presence {
	runsWithout := p.inStatus > 0 && !p.deleting && !p.hasUnreadable && !slices.Contains(p.addrs(), h.Addr)
	switch {
	case p.finished:
		return owner.Absent
	case runsWithout && kept.Run{LacksNetwork: p.lacksNetwork}.HasGivenUp(h.Owner):
		return owner.Unplugged
	}
	return owner.Present
}

// Keeping implements gc.LiveKeeperLookup. It reads the keeper and then the pod. In this order no pod is
// missed, because a keeper that is gone creates none.
func (l *Live) Keeping(ctx context.Context, h owner.Holder) (owner.Keeping, error) {
	u, err := l.cache.server.readKeeper(ctx, keeperRef{h.Namespace, h.Keeper})
	if err != nil {
		return owner.Keeping{}, err
	}
	is := owner.Keeping{Keeper: keeperOf(u).presenceFor(h.Owner), Successor: owner.Absent}
	if h.Keeper.IsClaim() {
		return is, nil
	}
	whole, err := l.cache.server.readPod(ctx, h.Namespace, h.Pod)
	if err != nil {
		return owner.Keeping{}, err
	}
	if whole != nil {
		is.Successor = new(podOf(whole)).presenceAsSuccessor(h)
	}
	return is, nil
}

// ListKeepers adds the keepers that the holders name to the Cache of [List]. If a kind cannot be read, its keepers
// count as gone only with their namespaces.
func (c *Cache) ListKeepers(ctx context.Context, holders []owner.Holder) (err error) {
	all, inDoubt := keepersNamedBy(holders), map[string]bool{}
	for named := range all {
		c.keepers.cacheOf(named.Kind()) // creates the cache, which the next loop fills
	}
	for _, kind := range c.keepers.allCaches() {
		err = errors.Join(err, kind.Fill(ctx, func(int) {}))
	}
	for named := range all {
		if _, isInNamespace, _ := c.keepers.cacheOf(named.Kind()).Get(keeperName{named.namespace, named.Name()}); !isInNamespace && isCustom(named.Keeper) {
			inDoubt[named.namespace] = true
		}
	}
	c.keepers.goneNamespaces, _ = readEach(ctx, inDoubt, func(ctx context.Context, name string) (bool, error) { return c.server.isNamespaceGone(ctx, name), nil })
	return err
}

// keepersNamedBy returns the keepers that the holders name. It leaves out the sandboxes of gc.HoldersOf.
func keepersNamedBy(holders []owner.Holder) map[keeperRef]bool {
	named := map[keeperRef]bool{}
	for _, h := range holders {
		if h.Keeper != "" && owner.KindOf(h.Type).OutlivesPod() {
			named[keeperRef{h.Namespace, h.Keeper}] = true
		}
	}
	return named
}

// KeeperFault returns why keepers are not watched although passes ask about them, or nil.
func (c *Cache) KeeperFault() (err error) {
	for _, kind := range c.keepers.allCaches() {
		if kind.watching.Load() {
			err = errors.Join(err, kind.Fault())
		}
	}
	return err
}

// KeepersKnown receives a value when the keepers of a kind have become known, so that the next pass can
// come early. The channel has room for one value.
func (c *Cache) KeepersKnown() <-chan struct{} { return c.keepers.known }

// Claims returns the IPAMClaims as they were seen last, in no order; none while they are not watched. The
// objects must not be changed.
func (c *Cache) Claims() (claims []*unstructured.Unstructured) {
	kind := c.keepers.cacheOf(block.ClaimKind)
	if _, _, current := kind.Get(keeperName{}); current {
		for _, k := range kind.All() {
			claims = append(claims, k.claim)
		}
	}
	return claims
}

// keeperRef identifies a keeper of any kind.
type keeperRef struct {
	namespace string
	block.Keeper
}

// Keeping implements gc.KeeperLookup.
func (s *Partial) Keeping(h owner.Holder) (is owner.Keeping) {
	if u, read := s.keepers[keeperRef{h.Namespace, h.Keeper}]; read {
		is.Keeper = keeperOf(u).presenceFor(h.Owner)
	}
	if _, read := s.pods[podName{h.Namespace, h.Pod}]; read || h.Keeper.IsClaim() {
		is.Successor = s.cache.successorPresence(h)
	}
	return is
}

// Keeper returns the keeper of o as it was read; nil if there is none, or it was not read.
func (s *Partial) Keeper(o block.Owner) *unstructured.Unstructured {
	return s.keepers[keeperRef{o.Namespace, o.Keeper}]
}

// KeeperFault returns why a keeper could not be read, or nil.
func (s *Partial) KeeperFault() error { return s.keeperFault }
