// SPDX-License-Identifier: Apache-2.0

// Package network connects the node of an agent to the other nodes. It gathers the input of
// tunnel.Plan, keeps the node's tunnel addresses, has the kernel follow the plan, and publishes the
// node's TunnelEndpoint. Begin reading at [Network.build], which has the steps of a pass.
//
// Until the IPAMConfiguration has a nodeNetwork, the package calls neither kernel nor API server.
package network

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"net/netip"
	"runtime/debug"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube/flannelnode"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/tunnel"
	"github.com/allod/allod/tunnel/kernel"
)

const (
	// minPassInterval is the least time between two passes. Every node receives each write of an endpoint,
	// so the changes of this time share one.
	minPassInterval = 100 * time.Millisecond
	// linkSettleTime is the time between the change of a link and the resync for it. udev rewrites the
	// sysctls of a new link within this time (case T45).
	linkSettleTime = 500 * time.Millisecond
	// pollInterval is the time between two passes while the node waits for a handshake, or for time to pass.
	pollInterval = 250 * time.Millisecond
	// repairDelay is the longest time until the agent acts on a deleted route or a change of nftables. It also
	// limits the passes while another program undoes each repair.
	repairDelay = 250 * time.Millisecond
	// queuedDeletions is the number of deleted routes and entries that can wait for the loop. More cause a resync.
	queuedDeletions = 256
	// nodesPerResync stretches the time between resyncs, whose cost grows with the cluster: each so many nodes add
	// the interval of the setting, up to maxResyncStretch. So resyncs take the same share of the CPU at each size.
	nodesPerResync   = 250
	maxResyncStretch = 10 * time.Minute
	// callTimeout limits each step that waits for the API server, because repairs of the kernel wait for it.
	callTimeout = 10 * time.Second
)

// Agent has the parts of the node agent that a Network uses.
type Agent struct {
	Node     string
	Settings config.Network
	StateDir string // for the private key
	API      *rest.Config
	Cache    *storecache.Store // its Options must call Hurry, NoteBlockChange and NoteAffinityChange
	IPAM     *ipam.Client
	// WaitCompared waits until the cache is complete, and the store has all addresses that are in use
	// on the node. After a few seconds it returns the reason why this is not so.
	WaitCompared func(context.Context) error
	// LockHost takes the host lock, shared.
	LockHost func(context.Context) (leave func(), err error)
	// AddressChanged is called after a link of the machine has got or lost an address, except a link-local one.
	AddressChanged func(context.Context, netip.Addr)
	Metrics        *Metrics
	Log            *slog.Logger
	// WithTimeout limits work that waits for the API server; see apiclient.Pace.
	WithTimeout func(context.Context, time.Duration) (context.Context, context.CancelFunc)
}

// Network is the network of one node. Its exported methods are safe for concurrent use.
type Network struct {
	agent             Agent
	wake, linkChanged loop.Signal       // pending after an object or a link has changed
	blockChanged      loop.Signal       // pending after a block of the node was read or written
	driftSuspected    loop.Signal       // pending after a sign that a route or an entry may have been overwritten
	deletions         chan kernel.Event // of Allod's routes, neighbours and FDB entries, by anyone
	podRoutes         deletedPodRoutes
	last              atomic.Pointer[report]
	losses            losses

	// Only passes use the rest.
	sources      *sources
	addresses    addresses
	publisher    publisher
	kernel       *kernel.Kernel // nil until a pass needs it
	reconciler   tunnel.Reconciler
	history      tunnel.History
	arrivals     tunnel.Arrivals
	departures   tunnel.Departures
	host         tunnel.HostFacts // as of the last resync
	underlay     underlay
	flannel      flannelnode.Notes // as of the last pass that saw the Node
	mode         mode              // of the last pass
	blocks       seenBlocks
	ownDeletions map[kernel.Event]bool // the agent's own deletions whose events have not arrived yet
	sessionsRead bool                  // no link was written and no WireGuard peer removed since host.WireGuard was read
	timerDue     time.Time             // of the next timed pass
	resyncDue    time.Time             // of the next resync
	rulesDue     time.Time             // of the next look at nftables and at podRoutes
	flowsChecked bool                  // no flow can have missed its NAT since the last cleanup
	stuckPackets uint64                // as of the last resync
}

// New returns a Network. It makes no call; Run does.
func New(a Agent) (*Network, error) {
	n := &Network{agent: a, addresses: addresses{agent: a}, wake: loop.NewSignal(), linkChanged: loop.NewSignal()}
	n.blockChanged, n.driftSuspected, n.deletions = loop.NewSignal(), loop.NewSignal(), make(chan kernel.Event, queuedDeletions)
	n.blocks, n.ownDeletions = seenBlocks{}, map[kernel.Event]bool{}
	n.last.Store(&report{err: errors.New("the agent is still setting up the node's network"), outdated: make(chan struct{})})
	var err error
	n.sources, err = newSources(a, n.Hurry)
	n.publisher = publisher{agent: a, endpoints: n.sources.endpoints}
	return n, err
}

// Hurry asks for a pass. It does not block.
func (n *Network) Hurry() { n.wake.Notify() }

// NoteBlockChange asks for a pass if a block of the node has changed in a way that concerns the network. It does
// not block.
func (n *Network) NoteBlockChange() { n.blockChanged.Notify() }

// NoteAffinityChange asks for a pass for an affinity that the cache has added, changed or removed. It does not block.
func (n *Network) NoteAffinityChange(key datastore.AffinityKey) {
	n.sources.changedAffinities.add(key)
	n.Hurry()
}

// NoteFailedProbe makes the next timed pass a resync, because the cause may be in this node's kernel. It does not
// block.
func (n *Network) NoteFailedProbe() { n.driftSuspected.Notify() }

// Run makes passes until ctx ends. No error ends it (cases T12, T59), and at its end the kernel
// stays as it is (case T19).
func (n *Network) Run(ctx context.Context) error {
	var g errgroup.Group
	for _, watch := range []func(context.Context){n.sources.endpoints.Run, n.sources.self.Run, n.watchKernel} {
		g.Go(func() error {
			select {
			case <-n.sources.watchesNeeded:
				watch(ctx)
			case <-ctx.Done():
			}
			return nil
		})
	}
	n.runPasses(ctx)
	if n.kernel != nil {
		n.kernel.Close()
	}
	return g.Wait()
}

// runPasses makes a pass after each change, and a resync at intervals. Events only make a pass come earlier:
// the resyncs alone would reach the same state. A failed pass is repeated as a resync, after a pause of up to
// 15 seconds.
func (n *Network) runPasses(ctx context.Context) {
	initialBackoff := wait.Backoff{Duration: minPassInterval, Factor: 2, Jitter: 2, Cap: 5 * time.Second, Steps: math.MaxInt}
	retries := initialBackoff
	for ctx.Err() == nil {
		kind := eventPass
		switch now := time.Now(); {
		case !now.Before(n.resyncDue):
			kind = resyncPass
			clear(n.ownDeletions) // an event may have been lost
		case !now.Before(n.timerDue):
			kind = timedPass
		}
		r := n.runPass(ctx, kind)
		if ctx.Err() != nil {
			return
		}
		n.storeReport(ctx, r)
		n.scheduleTimedPasses(kind, r)
		if r.err != nil {
			n.resyncWithin(retries.Step())
		} else {
			retries = initialBackoff
		}
		n.waitForNextPass(ctx)
	}
}

// scheduleTimedPasses sets the times of the next timed pass and the next resync, after a pass of this kind with the
// result r. In a small cluster every timed pass is a resync.
func (n *Network) scheduleTimedPasses(kind passKind, r *report) {
	now, interval := time.Now(), n.agent.Settings.Resync
	if kind >= timedPass {
		n.timerDue = now.Add(interval)
	}
	if kind == resyncPass {
		nodes, _ := n.sources.tracker.Count()
		pause := stretchResync(interval, nodes)
		n.resyncDue = now.Add(pause)
		if pause > interval && r.err == nil {
			debug.FreeOSMemory() // the garbage of a large resync would otherwise stay resident until the next one
		}
	}
	// Forwarding that another program has turned off is an outage, and cheap to notice.
	if kind == timedPass && r.plan != nil && n.kernel.HaveSysctlsChanged(r.plan.Sysctls) {
		n.resyncWithin(0)
	}
}

// stretchResync returns the time between two resyncs in a cluster of this size.
func stretchResync(interval time.Duration, nodes int) time.Duration {
	return max(interval, min(interval*time.Duration(nodes/nodesPerResync), maxResyncStretch))
}

// waitForNextPass returns when the next pass is due, or ctx has ended. While it waits, it restores deleted routes
// to pods, and brings the resync forward if rules, routes or links have changed in the kernel.
func (n *Network) waitForNextPass(ctx context.Context) {
	minPause := time.After(minPassInterval)
	r := n.last.Load()
	var polled <-chan time.Time
	if r.unsettled && r.err == nil {
		polled = time.After(pollInterval)
	}
	for {
		var rulesDue <-chan time.Time
		if r.plan != nil {
			rulesDue = time.After(time.Until(n.rulesDue))
		}
		select {
		case <-rulesDue:
			n.rulesDue = time.Now().Add(loop.UntilNextBeat(repairDelay))
			n.restorePodRoutes(ctx)
			if n.kernel.HaveRulesChanged(r.plan.State, r.host) {
				n.resyncWithin(0)
			}
			continue
		case e := <-n.deletions:
			if r.plan != nil && !n.ownDeletions[e] {
				n.resyncWithin(repairDelay)
			}
			delete(n.ownDeletions, e)
			continue
		case <-n.blockChanged:
			if r.err == nil && !n.haveAllocationsChanged() {
				continue
			}
		case <-n.linkChanged:
			n.resyncWithin(linkSettleTime)
			continue
		case <-n.driftSuspected: // not at once, because a routing daemon may replace its own routes all the time
			n.resyncWithin(time.Until(n.timerDue))
			continue
		case <-n.wake:
		case <-polled:
		case <-time.After(min(time.Until(n.timerDue), time.Until(n.resyncDue))):
		case <-ctx.Done():
			return
		}
		<-minPause
		return
	}
}

// resyncWithin makes the next resync come after d, unless it is due earlier.
func (n *Network) resyncWithin(d time.Duration) {
	if d < time.Until(n.resyncDue) {
		n.resyncDue = time.Now().Add(d)
	}
}

// watchKernel asks for a resync when a tunnel's link, an underlay address or its interface changes. It passes
// deletions to waitForNextPass, which can tell whether the agent has made them itself.
func (n *Network) watchKernel(ctx context.Context) {
	err := kernel.Watch(ctx, func(e kernel.Event) {
		if e.Addr.IsValid() && !e.Addr.IsLinkLocalUnicast() {
			n.agent.AddressChanged(ctx, e.Addr)
		}
		switch {
		case e.Pod.Addr.IsValid():
			n.podRoutes.add(e.Pod)
		case e.Replaced.IsValid():
			n.driftSuspected.Notify()
		case e.IsDeletion():
			select {
			case n.deletions <- e:
			default:
				n.linkChanged.Notify()
			}
		case e.Concerns(n.last.Load().host):
			n.linkChanged.Notify()
		}
	})
	if err != nil {
		n.agent.Log.WarnContext(ctx, "links and routes are not watched: only the timed resync repairs them", "err", err)
	}
}
