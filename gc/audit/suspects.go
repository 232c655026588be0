// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"net/netip"
	"time"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Suspects returns the allocations without an owner, as the collector's own State finds them
// (INV-13). The collector would release them after the grace period, except for those with the
// reason gc.SiblingIsInUse: another address of their handle is in use (INV-9).
func Suspects(s snapshot.Snapshot, f gc.Facts) []gc.Leak { return scanTwice(s, f).Suspects }

// scanTwice returns the view of a collector after all grace periods, if nothing changes until then.
func scanTwice(s snapshot.Snapshot, f gc.Facts) gc.Snapshot {
	cfg := s.Settings()
	cfg.LeakGracePeriod = graceOf(s)
	state := stateOf(s, cfg)
	// The collector releases an address when two passes, a grace period apart, find its owner gone.
	first := time.Unix(0, 0)
	state.Scan(f, first)
	_, second := state.Scan(f, first.Add(cfg.LeakGracePeriod+time.Hour)) // other grace periods are shorter than an hour
	return second
}

// graceOf returns the grace period. If the collection is off, it returns the default: check
// reports leaked addresses all the same.
func graceOf(s snapshot.Snapshot) time.Duration {
	const most = 100 * 365 * 24 * time.Hour // more cannot be added to a time
	if grace := s.Settings().LeakGracePeriod; grace > 0 {
		return min(grace, most)
	}
	return datastore.ConfigDefaults().LeakGracePeriod
}

// stateOf returns the State of a collector that has just read s.
func stateOf(s snapshot.Snapshot, cfg datastore.Config) *gc.State {
	state := gc.NewState()
	applyPut(state.ApplyConfig, datastore.Entry[string, datastore.Config]{Key: datastore.DefaultConfig, Value: cfg})
	for _, p := range s.Pools {
		applyPut(state.ApplyPool, datastore.Entry[string, pool.Pool]{Key: p.Name, Value: p})
	}
	for _, r := range s.Reservations {
		applyPut(state.ApplyReservation, datastore.Entry[string, pool.Reservation]{Key: r.Name, Value: r})
	}
	for _, f := range s.Affinities {
		applyPut(state.ApplyAffinity, datastore.Entry[datastore.AffinityKey, datastore.Affinity]{Key: f.Key, Value: f.Affinity})
	}
	for _, b := range s.Blocks {
		applyPut(state.ApplyBlock, datastore.Entry[netip.Prefix, block.Block]{Key: b.CIDR, Value: b.Whole(), UID: b.UID})
	}
	applySynced(state.ApplyConfig)
	applySynced(state.ApplyPool)
	applySynced(state.ApplyReservation)
	applySynced(state.ApplyAffinity)
	applySynced(state.ApplyBlock)
	return state
}

func applyPut[K comparable, V any](apply func(datastore.Change[K, V]), e datastore.Entry[K, V]) {
	apply(datastore.Change[K, V]{Kind: datastore.Put, Entry: e})
}

// applySynced says that all objects of a kind have been applied.
func applySynced[K comparable, V any](apply func(datastore.Change[K, V])) {
	apply(datastore.Change[K, V]{Kind: datastore.Synced})
}
