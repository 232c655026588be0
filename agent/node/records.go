// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/warm"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

// This file connects the adopter to the cache, the API server and the kernel.

// watchStore sets s.cache, s.pools and s.others. It makes the cache report every sign of lost records to the adopter
// and to s.pools, and returns the Guard with which allocations heed these signs.
func (s *space) watchStore(store datastore.Store, listPods podLister, o warm.Options) *ipam.Guard {
	pools := newPoolGate(s.ready, s.listUsed, func() { s.adopter.requestComparison() })
	s.pools = pools
	o.Forgot, o.Relisted = s.noteLostBlock, s.reviewBlocks
	seen := map[string]pool.Status{} // by the name of the pool
	o.SawPool = func(p pool.Pool) {
		pools.seePool(p)
		// A watch that starts again repeats the pools. That may be the only sign of a restore, if this node has lost nothing.
		if last, isKnown := seen[p.Name]; isKnown && last == p.Status {
			s.others.suspectLoss()
		}
		seen[p.Name] = p.Status
	}
	tellCaller := o.Vanished
	o.Vanished = func(cidr netip.Prefix) {
		if tellCaller != nil {
			tellCaller(cidr)
		}
		pools.setVanished(cidr)
		s.others.suspectLoss()
	}
	s.cache = warm.New(store, s.node, o)
	s.others = newOtherNodes(s.node, s.cache.Store(), listPods, s.log)
	return &ipam.Guard{
		IsCompared: pools.isCompared, AwaitCompared: pools.awaitCompared, WasUsed: pools.hasVanished,
		Withheld: func(ctx context.Context, cidr netip.Prefix, uid string) ([]netip.Addr, error) {
			ofOthers, err := s.others.findUnrecorded(ctx, cidr, uid)
			return slices.Concat(ofOthers, s.listWithheld()), err
		},
		IsDisputed: func(ctx context.Context, h ipam.Holding, isNeeded bool) (bool, error) {
			if slices.Contains(s.listWithheld(), h.Addr) {
				return true, nil
			}
			return s.disputes.has(ctx, h, isNeeded)
		},
	}
}

// listWithheld returns the addresses that pods of this node may have without a record.
func (s *space) listWithheld() []netip.Addr {
	return slices.Concat(s.pools.listWithheld(), s.adopter.listContested(), s.adopter.listConflicts())
}

// listRecorded returns the addresses that the cache records for this node.
func (s *space) listRecorded() (addrs []netip.Addr) {
	for _, e := range s.cache.LastSeen() {
		for _, h := range ipam.HoldingsIn(e, s.node) {
			addrs = append(addrs, h.Addr)
		}
	}
	return addrs
}

// noteLostBlock is called when the store has lost allocations in a block of this node. was is the block as
// last known.
func (s *space) noteLostBlock(was datastore.Entry[netip.Prefix, block.Block]) {
	s.log.Warn("the store has lost a block or its latest changes: was it restored from a backup? The agent compares this node's addresses", "block", was.Key)
	s.dels.markAllUncertain()
	s.others.suspectLoss()
	s.adopter.noteLoss(ipam.HoldingsIn(was, s.node))
}

// reviewBlocks starts a comparison if a block lacks its affinity, or has a record that the collector has
// restored from the report of a pod. Only this node can add the sandbox to such a record.
func (s *space) reviewBlocks(ctx context.Context) {
	hasIncomplete := func(e datastore.Entry[netip.Prefix, block.Block]) bool {
		return slices.ContainsFunc(ipam.HoldingsIn(e, s.node), func(h ipam.Holding) bool { return rebuilt.IsFromReport(h.Slot) })
	}
	if slices.ContainsFunc(s.cache.LastSeen(), hasIncomplete) || s.hasLostAffinity(ctx) {
		s.adopter.requestComparison()
	}
}

// hasLostAffinity reports whether a block of this node has allocations but no confirmed affinity, so that no other
// node routes to it. It reads only the cache.
func (s *space) hasLostAffinity(ctx context.Context) bool {
	own := block.Host(s.node)
	affinities, err := s.cache.Store().Affinities.List(ctx, datastore.Query{Owner: own, MayBeStale: true})
	if err != nil {
		return true // the repair reports the error
	}
	return slices.ContainsFunc(s.cache.LastSeen(), func(b datastore.Entry[netip.Prefix, block.Block]) bool {
		isConfirmed := slices.ContainsFunc(affinities, func(e datastore.Entry[datastore.AffinityKey, datastore.Affinity]) bool {
			return e.Key.CIDR == b.Key && e.Value.State == datastore.Confirmed
		})
		return b.Value.Affinity == own && b.Value.Counts().Allocated > 0 && !isConfirmed
	})
}

func (s *space) repairAffinities(ctx context.Context) error {
	if !s.hasLostAffinity(ctx) {
		return nil
	}
	return s.lib.RepairHostAffinities(ctx, s.node)
}

// listUsed returns the addresses of the range that a pod or a tunnel link of this node has, and one address of each
// cached block in the range.
func (s *space) listUsed(cidr netip.Prefix) []netip.Addr {
	var used []netip.Addr
	// The cache comes first, because a lost block moves from there to the adopter.
	for _, e := range s.cache.LastSeen() {
		if e.Key.Overlaps(cidr) {
			used = append(used, e.Key.Addr())
		}
	}
	return append(used, s.adopter.listAddressesIn(cidr)...)
}

// listPools reads the store, because the cache may lack pools.
func (s *space) listPools(ctx context.Context) ([]pool.Pool, error) {
	entries, err := s.cache.Store().Pools.List(ctx, datastore.Query{})
	if err != nil {
		return nil, fmt.Errorf("list IP pools: %w", err)
	}
	var pools []pool.Pool
	for _, e := range entries {
		pools = append(pools, e.Value)
	}
	return pools, nil
}

// isGone reports whether a pod has ended. A deleted pod may still run on a node that is not Ready.
func (a *Agent) isGone(ctx context.Context, o block.Owner) (bool, error) {
	fate, err := a.cluster.live.Fate(ctx, o)
	return fate == vmipam.Ended || fate == vmipam.Ending, err
}
