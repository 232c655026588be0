// SPDX-License-Identifier: Apache-2.0

package storecache

import (
	"net/netip"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

type (
	affinityEntry  = datastore.Entry[datastore.AffinityKey, datastore.Affinity]
	affinityChange = datastore.Change[datastore.AffinityKey, datastore.Affinity]
)

// notifyObserver passes a change to observe, before the change is applied. At Synced, the objects that
// the new watch has not yielded are passed as deleted. The result says whether the node's blocks must be
// listed after the change.
func (t *watched[K, V]) notifyObserver(c datastore.Change[K, V]) (needsRelist bool) {
	if t.observe == nil {
		return false
	}
	var missing []datastore.Entry[K, V]
	t.mu.Lock()
	before := t.items[c.Entry.Key]
	if c.Kind == datastore.Synced {
		for key, e := range t.items {
			if _, listed := t.next[key]; !listed {
				missing = append(missing, e)
			}
		}
	}
	t.mu.Unlock()
	if c.Kind == datastore.Put || c.Kind == datastore.Deleted {
		needsRelist = t.observe(before, c)
	}
	for _, e := range missing {
		needsRelist = t.observe(e, datastore.Change[K, V]{Kind: datastore.Deleted, Entry: e}) || needsRelist
	}
	return needsRelist
}

// attachObservers follows the changes of pools and affinities that can mean a loss of records. Pools go
// to o.SawPool, and vanished affinities of other nodes to o.Vanished. If an affinity of this node
// vanishes, or another writer changes it or that of a block from which the node borrows, the node's blocks are listed again.
func (s *Store) attachObservers(o Options) {
	if o.SawPool != nil {
		s.pools.observe = func(_ datastore.Entry[string, pool.Pool], c datastore.Change[string, pool.Pool]) bool {
			p := c.Entry.Value
			if c.Kind == datastore.Deleted {
				p.UID, p.Status = c.Entry.UID, pool.Status{}
			}
			o.SawPool(p)
			return false
		}
	}
	own := block.Host(s.blocks.node)
	s.affinities.observe = func(before affinityEntry, c affinityChange) bool {
		isOwn := c.Entry.Key.Owner == own
		if !isOwn && o.Vanished != nil && hasVanished(c) {
			o.Vanished(c.Entry.Key.CIDR)
		}
		needsRelist := (isOwn && hasVanished(c)) || s.isForeignWrite(before, c)
		if needsRelist {
			s.blocks.invalidate()
		}
		return needsRelist
	}
}

// hasVanished reports whether an affinity was deleted while it was still confirmed. An orderly release
// marks it as PendingDeletion first.
func hasVanished(c affinityChange) bool {
	return c.Kind == datastore.Deleted && c.Entry.Value.State == datastore.Confirmed
}

// isForeignWrite reports whether another writer has created or changed a confirmed affinity of the node, or that of a block
// from which the node borrows. Nodes do not watch blocks, so this is how the collector tells a node to read them.
func (s *Store) isForeignWrite(before affinityEntry, c affinityChange) bool {
	now := c.Entry
	if c.Kind != datastore.Put || now.Value.State == datastore.PendingDeletion {
		return false
	}
	isOwn := now.Key.Owner == block.Host(s.blocks.node)
	home, isUsed, isComplete := s.blocks.findHome(now.Key.CIDR)
	switch {
	case !isOwn && (!isUsed || !s.affinities.hasCopy()): // the first watch yields every affinity
		return false
	case before.Value.State == datastore.Confirmed:
		// The node's own writes are in the cache already, so a newer revision is another writer's.
		return isOlder(before.Rev, now.Rev)
	case !isOwn: // The node has borrowed from the block before this affinity was confirmed.
		return now.Value.State == datastore.Confirmed
	}
	return now.Value.State == datastore.Confirmed && isComplete && home != now.Key.Owner
}

// findHome returns the affinity of a cached block that the node uses, and whether the cache has all such blocks.
func (t *blocks) findHome(cidr netip.Prefix) (home block.Affinity, isUsed, isComplete bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	m, ok := t.cached[cidr]
	return m.entry.Value.Affinity, ok && !m.unused, t.complete
}
