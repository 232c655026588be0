// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/agent/internal/gate"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/cni/direct/journal"
	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/warm"
	"github.com/allod/allod/ipam/pool"
)

// Space is the recovery of one address space, with the cache and the client that it guards.
type Space struct {
	Cache *warm.Store
	IPAM  *ipam.Client
	// Ready is shut while nobody knows which pools lack records. Every ADD must wait for it.
	Ready *gate.Gate
	// Compared is shut until a comparison has tried to record every address.
	Compared *gate.Gate

	node     *Node
	name     string
	log      *slog.Logger
	adopter  *adopter
	others   *otherNodes
	disputes disputes
}

// Options are the settings of a Space.
type Options struct {
	// Cache and Client are passed on. The Space sets the hooks for the signs of a loss, the Guard and Warm.Known.
	Cache  warm.Options
	Client ipam.Options
	Warm   ipam.Warm
	// IsUsedByPeer, unless nil, reports whether the network shows that another node has an address in a block.
	IsUsedByPeer func(netip.Prefix) bool
	Log          *slog.Logger
}

// OpenSpace returns the recovery of the address space of store. It makes no call.
func (n *Node) OpenSpace(store datastore.Store, o Options) *Space {
	s := &Space{node: n, name: store.Spaces.Name, log: o.Log}
	s.Cache = warm.New(store, n.agent.Node, s.watchForLosses(o.Cache))
	o.Warm.Known = s.Cache.Known
	o.Client.Warm, o.Client.Guard = &o.Warm, s.newGuard(o.IsUsedByPeer)
	s.IPAM = ipam.New(s.Cache.Store(), o.Client)
	s.adopter = newAdopter(n, s.IPAM, s, s.log)
	s.Ready, s.Compared = s.adopter.gate, s.adopter.compared
	s.others = newOtherNodes(n.agent.Node, s.Cache.Store(), s, s.log)
	search := newPodSearch(n.agent.Cluster.FindPods, s.listRecorded, s.others.takeLoss)
	s.disputes = disputes{s.others, Doubts{n.agent.Node, s.name, n.agent.Journal}, search}

	n.mu.Lock()
	defer n.mu.Unlock()
	n.spaces = append(n.spaces, s)
	return s
}

// Run keeps the cache up to date, and compares at once and after each sign of a loss, until ctx ends.
func (s *Space) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.Cache.Run(ctx) })
	g.Go(func() error { return s.disputes.search.run(ctx) })
	g.Go(func() error { return s.adopter.run(journal.WithCause(ctx, journal.ByRecovery)) })
	return g.Wait()
}

// RequestComparison starts a comparison that delays no ADD by itself.
func (s *Space) RequestComparison() { s.adopter.requestComparison() }

// MustStay reports whether a record must be neither released nor made sticky, because another pod may have its
// address. isNeeded says that its pod cannot do with another address.
func (s *Space) MustStay(ctx context.Context, h ipam.Holding, isNeeded bool) bool {
	return s.disputes.mustStay(ctx, h, isNeeded)
}

// watchForLosses returns o with the hooks by which the cache reports every sign of lost records.
func (s *Space) watchForLosses(o warm.Options) warm.Options {
	o.Forgot, o.Relisted = s.noteLostBlock, s.reviewBlocks
	seen := map[string]pool.Status{} // by the name of the pool
	o.SawPool = func(p pool.Pool) {
		s.adopter.pools.seePool(p)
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
		s.adopter.pools.setVanished(cidr)
		s.others.suspectLoss()
	}
	return o
}

// newGuard returns the Guard with which allocations heed these signs.
func (s *Space) newGuard(isUsedByPeer func(netip.Prefix) bool) *ipam.Guard {
	return &ipam.Guard{
		IsCompared:    func(p pool.Pool) bool { return s.adopter.pools.isCompared(p) },
		AwaitCompared: func(ctx context.Context, pools []pool.Pool) error { return s.adopter.pools.awaitCompared(ctx, pools) },
		WasUsed: func(cidr netip.Prefix) bool {
			return s.adopter.pools.hasVanished(cidr) || (isUsedByPeer != nil && isUsedByPeer(cidr))
		},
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

// waitSynced waits until the cache and the node's pods are complete, because ADDs are decided on them (INV-14). It
// also makes the first comparison of other nodes' pods with the store.
func (s *Space) waitSynced(ctx context.Context) error {
	ctx, cancel := s.node.agent.Requests.WithTimeout(ctx, ReadyTimeout)
	defer cancel()
	if err := s.node.agent.Host.WaitSynced(ctx, s.Cache); err != nil {
		return err
	}
	s.others.compareAtStart(ctx)
	return nil
}

func (s *Space) listOwnUses(ctx context.Context, pods []kube.PodState) ([]usage.Use, error) {
	return s.node.agent.Sources.ListOwn(ctx, s.name, pods)
}

func (s *Space) isDoubtful(ctx context.Context, h ipam.Holding) bool {
	return s.disputes.doubts.Has(ctx, h)
}

// listSightings implements clusterView.
func (s *Space) listSightings(ctx context.Context) (all []sighting, isSmall bool, err error) {
	pods, isSmall, err := s.node.agent.Cluster.PodsOfSmallCluster(ctx, maxComparedPods)
	if err != nil {
		return nil, false, err
	}
	others, err := s.node.agent.Sources.ListOthers(ctx, s.name, pods)
	all = listSightings(pods)
	for _, u := range others {
		all = append(all, sighting{Use: u})
	}
	return all, isSmall, err
}

// listWithheld returns the addresses that pods of this node may have without a record.
func (s *Space) listWithheld() []netip.Addr {
	return slices.Concat(s.adopter.pools.listWithheld(), s.adopter.listContested(), s.adopter.listConflicts())
}

// listRecorded returns the addresses that the cache records for this node.
func (s *Space) listRecorded() (addrs []netip.Addr) {
	for _, e := range s.Cache.LastSeen() {
		for _, h := range ipam.HoldingsIn(e, s.node.agent.Node) {
			addrs = append(addrs, h.Addr)
		}
	}
	return addrs
}

// noteLostBlock is called when the store has lost allocations in a block of this node. was is the block as
// last known.
func (s *Space) noteLostBlock(was datastore.Entry[netip.Prefix, block.Block]) {
	s.log.Warn("the store has lost a block or its latest changes: was it restored from a backup? The agent compares this node's addresses", "block", was.Key)
	s.node.agent.Requests.DoubtDels()
	s.others.suspectLoss()
	s.adopter.noteLoss(ipam.HoldingsIn(was, s.node.agent.Node))
}

// reviewBlocks starts a comparison if a block lacks its affinity, or has a record that the collector has
// restored from the report of a pod. Only this node can add the sandbox to such a record.
func (s *Space) reviewBlocks(ctx context.Context) {
	hasIncomplete := func(e datastore.Entry[netip.Prefix, block.Block]) bool {
		return slices.ContainsFunc(ipam.HoldingsIn(e, s.node.agent.Node), func(h ipam.Holding) bool { return rebuilt.IsFromReport(h.Slot) })
	}
	if slices.ContainsFunc(s.Cache.LastSeen(), hasIncomplete) || s.hasLostAffinity(ctx) {
		s.adopter.requestComparison()
	}
}

// hasLostAffinity reports whether a block of this node has allocations but no confirmed affinity, so that no other
// node routes to it. It reads only the cache.
func (s *Space) hasLostAffinity(ctx context.Context) bool {
	own := block.Host(s.node.agent.Node)
	affinities, err := s.Cache.Store().Affinities.List(ctx, datastore.Query{Owner: own, MayBeStale: true})
	if err != nil {
		return true // the repair reports the error
	}
	return slices.ContainsFunc(s.Cache.LastSeen(), func(b datastore.Entry[netip.Prefix, block.Block]) bool {
		isConfirmed := slices.ContainsFunc(affinities, func(e datastore.Entry[datastore.AffinityKey, datastore.Affinity]) bool {
			return e.Key.CIDR == b.Key && e.Value.State == datastore.Confirmed
		})
		return b.Value.Affinity == own && b.Value.Counts().Allocated > 0 && !isConfirmed
	})
}

func (s *Space) repairAffinities(ctx context.Context) error {
	if !s.hasLostAffinity(ctx) {
		return nil
	}
	return s.IPAM.RepairHostAffinities(ctx, s.node.agent.Node)
}

// listCachedBlocks returns one address of each cached block in the range.
func (s *Space) listCachedBlocks(cidr netip.Prefix) (addrs []netip.Addr) {
	for _, e := range s.Cache.LastSeen() {
		if e.Key.Overlaps(cidr) {
			addrs = append(addrs, e.Key.Addr())
		}
	}
	return addrs
}

// listPools reads the store, because the cache may lack pools.
func (s *Space) listPools(ctx context.Context) ([]pool.Pool, error) {
	entries, err := s.Cache.Store().Pools.List(ctx, datastore.Query{})
	if err != nil {
		return nil, fmt.Errorf("list IP pools: %w", err)
	}
	var pools []pool.Pool
	for _, e := range entries {
		pools = append(pools, e.Value)
	}
	return pools, nil
}

// isOwnBlock implements clusterView.
func (s *Space) isOwnBlock(cidr netip.Prefix) bool {
	e, ok := s.Cache.Known(cidr)
	return ok && e.Value.Affinity == block.Host(s.node.agent.Node)
}
