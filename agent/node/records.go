// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/allod/allod/agent/node/network"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/warm"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/vmipam"
)

// This file connects the adopter to the cache, the API server and the kernel.

// watchStore sets a.cache and a.others. It makes the cache report every sign of lost records to the adopter and to
// pools, and returns the Guard with which allocations heed these signs.
func (a *Agent) watchStore(store datastore.Store, pools *poolGate, listPods podLister, o warm.Options) *ipam.Guard {
	o.Forgot, o.SawPool, o.Relisted = a.noteLostBlock, pools.seePool, a.reviewBlocks
	tellCaller := o.Vanished
	o.Vanished = func(cidr netip.Prefix) {
		tellCaller(cidr)
		pools.setVanished(cidr)
		a.others.suspectLoss()
	}
	a.cache = warm.New(store, a.settings.Name, o)
	a.others = newOtherNodes(a.settings.Name, a.cache.Store(), listPods, a.log)
	return &ipam.Guard{
		IsCompared: pools.isCompared, AwaitCompared: pools.awaitCompared, WasUsed: pools.hasVanished, Withheld: a.others.findUnrecorded,
	}
}

// noteLostBlock is called when the store has lost allocations in a block of this node. was is the block as
// last known.
func (a *Agent) noteLostBlock(was datastore.Entry[netip.Prefix, block.Block]) {
	a.log.Warn("the store has lost a block or its latest changes: was it restored from a backup? The agent compares this node's addresses", "block", was.Key)
	a.backend.dels.markAllUncertain()
	a.others.suspectLoss()
	a.adopter.noteLoss(ipam.HoldingsIn(was, a.settings.Name))
}

// reviewBlocks starts a comparison if a block lacks its affinity, or has a record that the collector has
// restored from the report of a pod. Only this node can add the sandbox to such a record.
func (a *Agent) reviewBlocks(ctx context.Context) {
	hasIncomplete := func(e datastore.Entry[netip.Prefix, block.Block]) bool {
		return slices.ContainsFunc(ipam.HoldingsIn(e, a.settings.Name), isIncomplete)
	}
	if slices.ContainsFunc(a.cache.LastSeen(), hasIncomplete) || a.hasLostAffinity(ctx) {
		a.adopter.requestComparison()
	}
}

// hasLostAffinity reports whether a block of this node has allocations but no confirmed affinity, so that no other
// node routes to it. It reads only the cache.
func (a *Agent) hasLostAffinity(ctx context.Context) bool {
	own := block.Host(a.settings.Name)
	affinities, err := a.cache.Store().Affinities.List(ctx, datastore.Query{Owner: own, MayBeStale: true})
	if err != nil {
		return true // the repair reports the error
	}
	return slices.ContainsFunc(a.cache.LastSeen(), func(b datastore.Entry[netip.Prefix, block.Block]) bool {
		isConfirmed := slices.ContainsFunc(affinities, func(e datastore.Entry[datastore.AffinityKey, datastore.Affinity]) bool {
			return e.Key.CIDR == b.Key && e.Value.State == datastore.Confirmed
		})
		return b.Value.Affinity == own && b.Value.Counts().Allocated > 0 && !isConfirmed
	})
}

func (a *Agent) repairAffinities(ctx context.Context) error {
	if !a.hasLostAffinity(ctx) {
		return nil
	}
	return a.lib.RepairHostAffinities(ctx, a.settings.Name)
}

// mayUse reports whether a pod, a tunnel link or a cached block of this node has an address of the range.
func (a *Agent) mayUse(cidr netip.Prefix) bool {
	// The cache comes first, because a lost block moves from there to the adopter.
	for _, e := range a.cache.LastSeen() {
		if e.Key.Overlaps(cidr) {
			return true
		}
	}
	if a.adopter.hasAddressIn(cidr) {
		return true
	}
	for addr := range network.LinkAddresses() {
		if cidr.Contains(addr) {
			return true
		}
	}
	return false
}

// tunnelUses returns the addresses on the node's tunnel links.
func (a *Agent) tunnelUses(ctx context.Context) (uses []use, err error) {
	self, err := a.facts.Node(ctx, a.settings.Name)
	if err != nil {
		return nil, err
	}
	node := tunnel.Node{Name: a.settings.Name, UID: self.UID}
	for addr, t := range network.LinkAddresses() {
		uses = append(uses, use{addr: addr, owner: node.AddressOwner(t), tunnel: t.AddressType()})
	}
	return uses, nil
}

// listPools reads the store, because the cache may lack pools.
func (a *Agent) listPools(ctx context.Context) ([]pool.Pool, error) {
	entries, err := a.cache.Store().Pools.List(ctx, datastore.Query{})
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
	fate, err := a.facts.Live().Fate(ctx, o)
	return fate == vmipam.Ended || fate == vmipam.Ending, err
}
