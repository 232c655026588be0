// SPDX-License-Identifier: Apache-2.0

package home

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/internal/records"
	"github.com/allod/allod/ipam/pool"
)

// This file keeps hosts with a cache from racing for the same block. That only saves calls: the compare-and-swap decides.

const (
	// rivalPatience is how long a host waits for another one's acquisition. That host may have crashed.
	rivalPatience = 2 * time.Second
	rivalAge      = 5 * rivalPatience // an older acquisition is not waited for
	rivalPoll     = 20 * time.Millisecond
)

// isRival reports whether another home is acquiring the block of e right now.
func (h *Home) isRival(e records.AffinityEntry) bool {
	return e.Key.Owner != h.Key && e.Value.State == datastore.Pending && h.Store.Clock.Since(e.Value.PendingSince).Abs() < rivalAge
}

// hasEarlierRival reports whether another home has begun to acquire the block of t before h.
func (h *Home) hasEarlierRival(ctx context.Context, t Target) bool {
	own, _ := h.affinity(t.CIDR)
	ofPool, _ := h.Store.Affinities.List(ctx, datastore.Query{Pool: t.Pool.Name, MayBeStale: true}) // without them the race goes on
	return slices.ContainsFunc(ofPool, func(e records.AffinityEntry) bool {
		hasWon := e.Key.Owner != h.Key && e.Value.State == datastore.Confirmed
		return e.Key.CIDR == t.CIDR && (hasWon || (h.isRival(e) && e.Value.PendingSince.Before(own.Value.PendingSince)))
	})
}

// AwaitRivals waits while the cache shows that others are acquiring blocks of the pools which have no home yet.
func (h *Home) AwaitRivals(ctx context.Context, pools []pool.Pool) error {
	for range rivalPatience / rivalPoll {
		all, err := h.RefreshAllAffinities(ctx)
		if err != nil {
			return err
		}
		hasHome := CollectConfirmed(all)
		isAwaited := func(e records.AffinityEntry) bool {
			return h.isRival(e) && isBlockOfAny(pools, e.Key.CIDR) && !hasHome[e.Key.CIDR]
		}
		if !slices.ContainsFunc(all, isAwaited) {
			return nil
		}
		if err := h.Store.Backoff.Sleep(ctx, rivalPoll); err != nil {
			return err
		}
	}
	return nil
}

// CollectConfirmed returns the blocks for which one of the affinities is confirmed.
func CollectConfirmed(affinities []records.AffinityEntry) map[netip.Prefix]bool {
	blocks := map[netip.Prefix]bool{}
	for _, e := range affinities {
		if e.Value.State == datastore.Confirmed {
			blocks[e.Key.CIDR] = true
		}
	}
	return blocks
}
