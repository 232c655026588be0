// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Space is the recovery of one address space, with the cache and the client that it protects.
type Space struct {
	Cache    *storecache.Store
	IPAM     *ipam.Client
	Recorder *Recorder
	// Ready is shut while nobody knows which pools lack records. Every ADD must wait for it.
	Ready *Gate
	// Compared is shut until a comparison has tried to record every address.
	Compared *Gate

	node    *Coordinator
	name    string
	log     *slog.Logger
	adopter *adopter
	others  *otherNodes
	watched loop.Signal // pending after a watch has yielded a change
}

// Options are the settings of a Space.
type Options struct {
	// Cache and Client are passed on. The Space sets the hooks for the signs of a loss, the Guard and Warm.Known.
	Cache  storecache.Options
	Client ipam.Options
	Warm   ipam.Warm
	// IsUsedByPeer, unless nil, reports whether the network shows that another node has an address in a block.
	IsUsedByPeer func(netip.Prefix) bool
	Log          *slog.Logger
}

// OpenSpace returns the recovery of the address space of store. It makes no call.
func (c *Coordinator) OpenSpace(store datastore.Store, o Options) *Space {
	s := &Space{node: c, name: store.Spaces.Name, log: o.Log, watched: loop.NewSignal()}
	s.Cache = storecache.New(store, c.agent.Node, s.watchForLosses(o.Cache))
	s.others = newOtherNodes(s.Cache.Store(), s, s.log)
	o.Warm.Known = s.Cache.Known
	s.Recorder = &Recorder{
		Node: c.agent.Node, Space: s.name, Ledger: c.agent.Ledger, GuestIPs: c.agent.guestIPFinder(),
		Load:    func() error { return nil }, // the agent has done that when it took the host lock
		ReadPod: c.agent.Cluster.ReadPod, ListLaunchers: c.agent.Cluster.ListLaunchers,
		ListReports: s.listReports, IsCurrent: s.isCurrent, Sandboxes: c.agent.Host,
		Store: s.Cache.Store(), Recheck: s.others.recheck, NewGuard: func(who Applicant) *ipam.Guard { return s.newGuard(who, o.IsUsedByPeer) },
	}
	o.Client.Warm, o.Client.Guard = &o.Warm, s.Recorder.NewGuard(Applicant{})
	s.IPAM = ipam.New(s.Cache.Store(), o.Client)
	s.Recorder.IPAM = s.IPAM
	s.adopter = newAdopter(c.agent, s.name, s.IPAM, s, s.log)
	s.Ready, s.Compared = s.adopter.gate, s.adopter.compared

	c.mu.Lock()
	defer c.mu.Unlock()
	c.spaces = append(c.spaces, s)
	return s
}

// Run keeps the cache up to date, and compares at once and after each sign of a loss, until ctx ends.
func (s *Space) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.Cache.Run(ctx) })
	g.Go(func() error { return s.adopter.run(journal.WithCause(ctx, journal.ByRecovery)) })
	g.Go(func() error { return s.answerCollector(ctx) })
	g.Go(func() error { return s.followReleases(ctx) })
	g.Go(func() error { return s.compareEachMinute(ctx) })
	return g.Wait()
}

// compareEachMinute starts comparisons while the node has guest IPs, because the loss of their records changes no block of this node.
func (s *Space) compareEachMinute(ctx context.Context) error {
	var minutes map[ledger.Key]uint
	for {
		select {
		case <-time.After(loop.UntilNextBeat(time.Minute)):
		case <-ctx.Done():
			return nil
		}
		minutes = s.learnGuestIPs(ctx, minutes)
		_ = s.node.agent.Spaces.OpenUsed(ctx) // a new guest IP can be in another space; the comparisons report a failure
		if len(s.Recorder.Ledger.ListWithGuestIPs(s.name)) > 0 {
			s.adopter.requestComparison()
		}
	}
}

// RequestComparison starts a comparison that delays no ADD by itself.
func (s *Space) RequestComparison() { s.adopter.requestComparison() }

// watchForLosses returns o with the hooks by which the cache reports every sign of lost records.
func (s *Space) watchForLosses(o storecache.Options) storecache.Options {
	o.Forgot, o.Relisted = s.noteLostBlock, s.Review
	o.SawPool = func(p pool.Pool) { s.adopter.pools.seePool(p) }
	// This may be the only sign of a restore. The cache rereads the node's blocks at once, and then calls Review.
	o.ListedAgain = func() {
		s.others.suspectLoss()
		s.adopter.suspectLoss()
	}
	tellWatcher := o.Watched
	o.Watched = func() {
		if tellWatcher != nil {
			tellWatcher()
		}
		s.watched.Notify()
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

// answerCollector starts a comparison whenever the collector begins to withhold an address of the ledger, until ctx
// ends. For a node that borrows from a block without a home, that is the only sign of a loss.
func (s *Space) answerCollector(ctx context.Context) error {
	var answered []netip.Addr
	for {
		select {
		case <-s.watched:
		case <-ctx.Done():
			return nil
		}
		if s.Cache.ReadAt().IsZero() {
			continue // the first comparison is still to come
		}
		reserved, _ := s.Recorder.listReserved(ctx, datastore.Query{MayBeStale: true}) // the cache answers
		own := slices.DeleteFunc(reserved, func(addr netip.Addr) bool {
			return !s.Recorder.Ledger.HasHolder(addr, func(e ledger.Entry) bool { return e.Space == s.name })
		})
		if slices.ContainsFunc(own, func(addr netip.Addr) bool { return !slices.Contains(answered, addr) }) {
			s.adopter.requestComparison()
		}
		answered = own
	}
}

// newGuard returns the Guard with which allocations heed these signs.
func (s *Space) newGuard(who Applicant, isUsedByPeer func(netip.Prefix) bool) *ipam.Guard {
	return &ipam.Guard{
		IsCompared:    func(p pool.Pool) bool { return s.adopter.pools.isCompared(p) },
		AwaitCompared: func(ctx context.Context, pools []pool.Pool) error { return s.adopter.pools.awaitCompared(ctx, pools) },
		WasUsed: func(cidr netip.Prefix) bool {
			return s.adopter.pools.hasVanished(cidr) || (isUsedByPeer != nil && isUsedByPeer(cidr))
		},
		Withheld: func(ctx context.Context, cidr netip.Prefix, uid string) ([]netip.Addr, error) {
			return s.listWithheld(ctx, who, cidr, uid)
		},
		IsDisputed: func(ctx context.Context, h ipam.Allocation, isNeeded bool) (bool, error) {
			return s.Recorder.IsKeptFrom(ctx, who, h, isNeeded)
		},
	}
}

// listWithheld returns the addresses of a block that somebody may have without a record.
func (s *Space) listWithheld(ctx context.Context, who Applicant, cidr netip.Prefix, uid string) ([]netip.Addr, error) {
	addrs, err := s.Recorder.ListWithheld(ctx, who, cidr, uid)
	cached, _ := s.Cache.Known(cidr)
	// Nearly all entries are recorded, and a long list would slow each ADD down. If the cache is wrong, the
	// Recorder refuses the result.
	addrs = slices.DeleteFunc(addrs, func(addr netip.Addr) bool {
		slot, _ := cached.Value.Slot(addr)
		return s.Recorder.Ledger.HasHolder(addr, func(e ledger.Entry) bool { return isRecorded(e, slot) })
	})
	return append(addrs, s.adopter.listConflictsOfDevices()...), err
}

// reportDelay is the time that a kubelet may need to report a new sandbox.
const reportDelay = time.Minute

// isCurrent is a Recorder.IsCurrent. Without a runtime it goes by the kubelet's report, and waits for that if the
// ledger has lost the entry of a new sandbox. An outdated report only delays the ADD of the next sandbox.
func (s *Space) isCurrent(ctx context.Context, e ledger.Entry) bool {
	if sandboxes := s.adopter.listSandboxes(ctx); sandboxes != nil {
		return sandboxes[e.ContainerID].Ready
	}
	agent, first := s.node.agent, e.Addresses[0]
	pod := findPod(agent.Host.Pods(), func(p kube.PodState) bool { return p.Is(e.PodUID) })
	switch {
	case agent.Ledger.HasEnded(e.Attachment()), !pod.HasSandbox && !pod.LacksSandbox:
		return false
	case pod.HasSandbox && slices.ContainsFunc(pod.ListReported(), e.Has):
		return true
	}
	hasEntry := agent.Ledger.HasHolder(first.Addr, func(holder ledger.Entry) bool { return holder.Key == e.Key })
	return !hasEntry && slices.ContainsFunc(s.ListCached(), func(h ipam.Allocation) bool {
		return h.Addr == first.Addr && time.Since(h.Since).Abs() < reportDelay
	})
}

// waitSynced waits until the cache and the node's pods are complete, because ADDs are decided on them (INV-14).
func (s *Space) waitSynced(ctx context.Context) error {
	ctx, cancel := s.node.agent.Requests.WithTimeout(ctx, ReadyTimeout)
	defer cancel()
	return s.node.agent.Host.WaitSynced(ctx, s.Cache)
}

func (s *Space) listOwnUses(ctx context.Context, pods []kube.PodState) ([]usage.Use, error) {
	return s.node.agent.Sources.ListOwn(ctx, s.name, pods)
}

// noteLostBlock is called when the store has lost allocations in a block of this node. was is the block as
// last known.
func (s *Space) noteLostBlock(was datastore.Entry[netip.Prefix, block.Block]) {
	s.log.Warn("the store has lost a block or its latest changes: was it restored from a backup? The agent compares this node's addresses", "block", was.Key)
	s.node.agent.Requests.DoubtDels()
	s.others.suspectLoss()
	s.adopter.noteLoss(ipam.AllocationsIn(was, s.node.agent.Node))
}

// NoteOtherWriter says that direct mode has written, so that the cache may miss a loss.
func (s *Space) NoteOtherWriter() {
	isComparisonDue := s.adopter.hasNewSuspicion() // another request would keep the gate of the first one shut
	s.adopter.suspectLoss()
	if !isComparisonDue {
		s.adopter.requestComparison()
	}
}

// Review starts a comparison if a sign of a loss waits for one, or if the cached blocks disagree with the ledger or with
// their affinities. It makes no call.
func (s *Space) Review(ctx context.Context) {
	held := s.ListCached()
	disagreesWithLedger := len(s.adopter.listUnrecordedEntries(held)) > 0 || len(s.adopter.groupWithoutEntry(held)) > 0
	if s.adopter.hasNewSuspicion() || disagreesWithLedger || s.hasLostAffinity(ctx) || len(s.listLostBlocks(ctx)) > 0 {
		s.adopter.requestComparison()
	}
}

// Reread compares the cache with the store, and then with the ledger.
func (s *Space) Reread(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, adoptTimeout)
	defer cancel()
	leave, err := s.node.agent.Requests.LockHost(ctx)
	if err != nil {
		return err
	}
	defer leave()
	if err := s.Cache.Reread(ctx); err != nil {
		return err
	}
	if !s.Compared.IsShut() {
		s.Review(ctx)
	}
	return nil
}

// WatchAdd must be called before an ADD, and its result afterwards. A comparison in between may have missed the entry.
func (s *Space) WatchAdd() (done func()) {
	before := s.adopter.suspicions.Load()
	return func() {
		if s.adopter.suspicions.Load() != before && len(s.adopter.listUnrecordedEntries(s.ListCached())) > 0 {
			s.adopter.noteLoss(nil)
		}
	}
}

// SettleEntries is for an ADD that has failed, perhaps because of an entry whose address an operator or the collector
// has released. It waits for a comparison if an entry lacks its record, and reports whether fewer do afterwards.
func (s *Space) SettleEntries(ctx context.Context) bool {
	before := len(s.adopter.listUnrecordedEntries(s.ListCached()))
	if before == 0 {
		return false
	}
	s.adopter.requestComparison()
	return s.Compared.Wait(ctx, maxGlobalWait) == nil && len(s.adopter.listUnrecordedEntries(s.ListCached())) < before
}

// ListCached returns the node's allocations as they were last read or written. It makes no call.
func (s *Space) ListCached() (held []ipam.Allocation) {
	for _, e := range s.Cache.LastSeen() {
		held = append(held, ipam.AllocationsIn(e, s.node.agent.Node)...)
	}
	return held
}

func (s *Space) readConfig(ctx context.Context) (datastore.Config, error) {
	configs, err := s.Cache.Store().Config.List(ctx, datastore.Query{MayBeStale: true})
	if len(configs) == 0 {
		return datastore.ConfigDefaults(), err
	}
	return configs[0].Value, err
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

func (s *Space) listPools(ctx context.Context, q datastore.Query) ([]pool.Pool, error) {
	entries, err := s.Cache.Store().Pools.List(ctx, q)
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
