// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"
	"k8s.io/client-go/rest"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/health/probe"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/kube/auth"
	"github.com/allod/allod/agent/kube/dra"
	"github.com/allod/allod/agent/monitoring"
	"github.com/allod/allod/agent/node/dranet"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/network"
	"github.com/allod/allod/agent/node/networkpolicy"
	"github.com/allod/allod/agent/node/podattach"
	"github.com/allod/allod/agent/node/podrequest"
	"github.com/allod/allod/agent/node/recovery"
	"github.com/allod/allod/agent/node/report"
	"github.com/allod/allod/agent/node/socket"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/agent/node/vms"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/cni/linkaddr"
	"github.com/allod/allod/cni/plugin"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/tunnel/kernel"
	"github.com/allod/allod/vmipam"
)

// writeInterval is the time between two writes of one block while many requests come. A write takes the
// API server about a third of this time.
const writeInterval = 25 * time.Millisecond

// Agent is the long-running process of one node. It answers the plugin from its cache, and later
// releases the addresses that could not be released at once. Call NewAgent to make one.
type Agent struct {
	settings     config.NodeAgent
	log          *slog.Logger
	registry     *prometheus.Registry
	metrics      *monitoring.Metrics
	cfg          *rest.Config
	pace         *apiclient.Pace
	connections  *apiclient.Connections
	acquisitions unfinishedAcquisitions
	hostAddrs    linkaddr.Tracker
	machine      machine
	cluster      clusterAccess

	history     *journal.Recorder
	spaces      *spaces
	cache       *kube.Cache
	queue       *delqueue.Queue
	backend     *backend
	devices     *deviceBackend // nil: DRANET is not served
	network     *network.Network
	monitor     *vms.Monitor
	sweeper     *sweep.Sweeper // nil: no runtime is asked
	permissions *auth.Monitor
	token       *auth.NodeToken // nil: the agent does not renew direct mode's token

	reporter *report.Reporter
	prober   *probe.Prober
	enforcer *networkpolicy.Observer

	cacheChanged loop.Signal // for installPendingNetwork
}

// NewAgent returns an Agent. It makes no call and does not listen. callLog is the file of the log
// of API calls; "" for no log.
func NewAgent(o config.NodeAgent, version, callLog string, log *slog.Logger) (*Agent, error) {
	a := &Agent{settings: o, log: log, registry: prometheus.NewRegistry(), pace: apiclient.NewPace(), connections: apiclient.NewConnections(), acquisitions: newUnfinishedAcquisitions()}
	a.metrics, a.cacheChanged = monitoring.NewMetrics(a.registry, version), loop.NewSignal()
	if err := a.configureClient(version, callLog); err != nil {
		return nil, err
	}
	store, err := kubestore.New(a.cfg, kubestore.Options{Log: log, ClaimsGoOn: true})
	if err != nil {
		return nil, err
	}
	if a.cache, err = kube.NewCache(a.cfg, o.Name, log); err != nil {
		return nil, err
	}
	a.cluster = clusterAccess{podCache: a.cache, live: a.cache.Live(), claims: a.cache.Live().Claims, clock: store}
	a.machine = machine{
		addrs: a.hostAddrs.List, podLink: kernel.PodLink, tunnelAddresses: network.LinkAddresses, uptime: readUptime,
		hasNetns: plugin.HasNetns,
	}
	if a.machine.bootID, err = ledger.ReadBootID(o.LockFile); err != nil {
		return nil, err
	}
	if o.PodUID == "" { // A pod cannot see the network namespaces of the other pods.
		a.machine.look, a.machine.namespaceAt = containers.Look, containers.NamespaceAt
	}
	runtimes, err := connectRuntimes(o.CRISockets())
	if err != nil {
		return nil, err
	}
	a.buildAllocator(store.Store(), runtimes)
	a.cache.PodsChanged = a.hurrySweep
	a.cache.LaunchersChanged = a.monitor.Hurry
	if a.monitor.Arrivals, err = kube.WatchArrivals(a.cfg, o.Name, a.monitor.Hurry, log); err != nil {
		return nil, err
	}
	defaultSpace := a.backend.defaultSpace
	a.network, err = network.New(network.Agent{
		Node: o.Name, Settings: o.Network, StateDir: o.StateDir, API: a.cfg, Cache: defaultSpace.recovery.Cache, IPAM: defaultSpace.recovery.IPAM, LockHost: a.lockHost,
		WaitCompared: func(ctx context.Context) error {
			return defaultSpace.recovery.Compared.Wait(ctx, recovery.ReadyTimeout)
		},
		Metrics: network.NewMetrics(a.registry), WithTimeout: a.pace.WithTimeout, AddressChanged: a.reconnectIfLost, Log: log,
	})
	if err != nil {
		return nil, err
	}
	defaultSpace.awaitNetwork = a.network.Await
	if o.DirectKubeconfig != "" {
		credential := auth.Credential{Node: o.Name, Account: o.DirectAccount, Kubeconfig: o.DirectKubeconfig}
		if a.token, err = auth.NewNodeToken(a.cfg, credential, log); err != nil {
			return nil, err
		}
		a.metrics.WatchToken(a.token.Expires)
	}
	if err := a.buildReporter(version); err != nil {
		return nil, err
	}
	a.metrics.WatchMemory(defaultSpace.recovery.Cache.ReadAt)
	a.metrics.WatchConflicts(a.backend.nodeRecovery.CountConflicts)
	a.metrics.WatchDelQueue(func() (monitoring.DelQueue, error) {
		var sum monitoring.DelQueue
		for _, q := range a.listQueues() {
			s, err := q.Stats()
			if err != nil {
				return sum, err
			}
			sum = monitoring.DelQueue{Length: sum.Length + s.Queued, Oldest: max(sum.Oldest, s.Oldest), DeadLetters: sum.DeadLetters + s.Dead}
		}
		return sum, nil
	})
	return a, nil
}

// buildAllocator makes the parts that allocate and release the addresses of pods. a.cluster and a.machine must be set.
func (a *Agent) buildAllocator(store datastore.Store, runtimes []sweep.Source) {
	o := a.settings
	a.history = journal.NewQueuedRecorder(journal.OfNode(o.StateDir, o.LockFile), a.log)
	a.queue = delqueue.New(serve.QueueDir(o.StateDir), o.Name, a.log)
	a.queue.Refusal = apiclient.Refusal
	a.queue.Holds = a.newHoldsFunc(func(key agentapi.Attachment, h ipam.Allocation) bool {
		return block.MayHold(h.Slot, block.Attachment(key))
	})
	entries := ledger.New(o.LockFile, o.StateDir, a.machine.bootID, a.log)
	a.spaces = newSpaces(store, o.Name, o.StateDir, entries, a.buildSpace, a.log)
	a.backend = &backend{
		spaces: a.spaces, lock: serve.HostLock{Path: o.LockFile}, invalidateCache: a.spaces.invalidate,
		cluster: a.cluster, stopping: make(chan struct{}), ledger: entries, metrics: a.metrics, log: a.log,
		confDir: o.ConfDir, isRuntimeSilent: func() bool { return a.sweeper != nil && a.sweeper.IsRuntimeSilent() },
		account: a.permissions, handoverWarning: rate.Sometimes{Interval: time.Minute},
	}
	a.backend.server = &serve.Server{
		Node: o.Name, Locks: agentLocks{a.backend}, Ledger: agentLedger{entries, &a.backend.dels}, Spaces: a.spaces,
		Queue: a.queue, History: a.history, Timeout: addTimeout, WithTimeout: a.pace.WithTimeout,
		Lacks: func(ctx context.Context) error { return errors.Join(a.permissions.Credential(ctx), a.queue.Writable()) },
	}
	a.backend.nodeRecovery = a.newRecovery(store.Spaces)
	if o.DRANETSocket != "" {
		a.devices = &deviceBackend{
			backend: a.backend, objects: a.cluster, sandboxes: a.listSandboxes, queue: delqueue.New(dra.QueueDir(o.StateDir), o.Name, a.log),
		}
		a.devices.queue.Refusal = apiclient.Refusal
		a.devices.queue.Holds = a.newHoldsFunc(isKeyOfAddress)
	}
	a.buildSweeper(runtimes)
	a.monitor = vms.New(vms.Agent{
		Node: o.Name, Pods: a.cluster.Launchers, Live: a.cluster.live, Spaces: a.spaces.listForVMs,
		LockHost: a.lockHost, InFlight: a.isInFlight, Promoted: a.metrics.Promoted, WithTimeout: a.pace.WithTimeout, Log: a.log,
	})
	a.backend.defaultSpace = a.spaces.open("")
}

// listAllocatorParts returns the background work of the parts that buildAllocator has made.
func (a *Agent) listAllocatorParts() []func(context.Context) error {
	parts := []func(context.Context) error{
		a.spaces.run, withCause(journal.ByMigration, a.monitor.Run),
		func(ctx context.Context) error { return a.queue.Run(ctx, a.backend.replayQueuedDel) },
		func(ctx context.Context) error { return a.backend.finishAcquisitions(ctx, a.acquisitions) },
		func(ctx context.Context) error {
			<-ctx.Done()
			close(a.backend.stopping)
			return nil
		},
	}
	if a.sweeper != nil {
		parts = append(parts, withCause(journal.BySweep, a.sweeper.Run))
	}
	if a.devices != nil {
		parts = append(parts, func(ctx context.Context) error { return a.devices.queue.Run(ctx, a.devices.replayQueued) })
	}
	return parts
}

// reconnectIfLost ends the connections to the API server from an address, unless the machine still has it.
func (a *Agent) reconnectIfLost(ctx context.Context, addr netip.Addr) {
	isLost := func() bool {
		own, err := linkaddr.ListHost() // a.hostAddrs may not have got the event yet
		return err == nil && !slices.Contains(own, addr)
	}
	if a.connections.CloseFrom(addr, isLost) {
		a.log.InfoContext(ctx, "the node has lost the address from which the agent reached the API server; the agent connects again", "addr", addr)
	}
}

// listQueues returns the queues of the releases that wait for the store.
func (a *Agent) listQueues() []*delqueue.Queue {
	if a.devices == nil {
		return []*delqueue.Queue{a.queue}
	}
	return []*delqueue.Queue{a.queue, a.devices.queue}
}

// configureClient sets a.cfg and a.permissions: it reads the configuration of the API server, and wraps its transport
// to count, pace and log calls. It returns an error if the credential is bound to another node.
func (a *Agent) configureClient(version, callLog string) (err error) {
	userAgent := "allod-agent/" + version + " (node)"
	if a.settings.Kubeconfig != "" {
		a.cfg, err = auth.ReadKubeconfig(a.settings.Kubeconfig, userAgent)
	} else {
		a.cfg, err = auth.InCluster(userAgent)
	}
	if err != nil {
		return err
	}
	a.cfg.Wrap(a.connections.Watch)
	a.cfg.Wrap(a.metrics.CountCalls)
	a.cfg.Wrap(a.pace.Watch)
	a.pace.CheckHealth = apiclient.CheckHealth(a.cfg)
	if callLog != "" {
		if err := apiclient.LogCalls(a.cfg, callLog); err != nil {
			return err
		}
	}
	a.permissions = auth.NewMonitor(a.cfg, auth.SelectAccess(agentAccess, a.settings.Network.WithoutPodNetwork), a.log)
	a.cfg.Wrap(a.permissions.Watch)
	boundNode, err := auth.BoundNode(a.cfg)
	if err != nil {
		return err
	}
	if boundNode != "" && boundNode != a.settings.Name {
		return fmt.Errorf("node-name is %q, but the credential belongs to node %q: take the name from spec.nodeName", a.settings.Name, boundNode)
	}
	return nil
}

// buildSpace makes the parts that serve the address space of store.
func (a *Agent) buildSpace(store datastore.Store) *space {
	name, node := store.Spaces.Name, pool.Node{Name: a.settings.Name}
	s := &space{node: node.Name, log: a.log, blockPolls: blockPolls{next: map[netip.Prefix]*blockPoll{}}}
	if name != "" {
		s.log = a.log.With("addressSpace", name)
	}
	o := recovery.Options{
		Cache:  storecache.Options{Join: a.lockHost, Log: s.log},
		Client: ipam.Options{Clock: a.cluster.clock, Log: s.log, CleanupTimeout: cleanupTimeout, Retried: a.metrics.Retried, Changed: a.history.ChangedIn(name)},
		Warm:   ipam.Warm{Gather: writeInterval, Batch: a.metrics.Wrote, Continue: a.acquisitions.add},
		Log:    s.log,
	}
	if name == "" { // The tunnels and routes belong to the default space. a.network is made after it.
		o.Cache.Changed = func() { a.network.NoteBlockChange() }
		o.Cache.Watched = func() {
			a.network.Hurry()
			a.cacheChanged.Notify()
		}
		o.Cache.AffinityChanged = func(key datastore.AffinityKey) { a.network.NoteAffinityChange(key) }
		o.Cache.Vanished = func(netip.Prefix) { a.network.NoteLostAffinity() }
		o.IsUsedByPeer = func(cidr netip.Prefix) bool { return a.network.HasPeerAddressIn(cidr) }
	}
	s.recovery = a.backend.nodeRecovery.OpenSpace(store, o)
	s.vms = vmipam.New(s.recovery.IPAM, s.recovery.Cache.Store(), s.log)
	s.cachedAddresses = lastKnown{cache: s.recovery.Cache, pods: a.cluster.Pods}.answerRepeatedAdd
	s.pods = &clusterPods{recorder: s.recovery.Recorder, attacher: podattach.Attacher{
		Pods: podrequest.Reader{
			Node: node.Name, Objects: a.cluster, Reservations: s.recovery.Cache.Store().Reservations,
			Live: a.cluster.live, ListLaunchers: a.cluster.live.ListLaunchers, Log: s.log,
		},
		IPAM: s.recovery.IPAM, VMs: s.vms, Claims: a.cluster.claims, Clock: a.cluster.clock, Log: s.log,
		FindServices: (&kube.ExternalIPs{API: a.cfg}).Find,
	}}
	s.served = newClusterSpace(s.pods, a.spaces, a.spaces.access)
	s.served.IsDelQueued = a.queue.Has
	if name == "" { // So do the host's addresses.
		s.pods.podLink, s.served.HostAddrs = a.machine.podLink, a.machine.addrs
		s.served.Permits = newPodCIDRCheck(node.Name, a.cluster, a.cluster.live.WholeNode, a.cfg).checkAddress
	}
	s.parts = []func(context.Context) error{
		s.recovery.Run, withCause(journal.BySticky, func(ctx context.Context) error { return a.runStickyUpdates(ctx, s) }),
	}
	return s
}

// connectRuntimes returns a client for the container runtime at each socket. The sockets need not exist yet.
func connectRuntimes(sockets []string) (runtimes []sweep.Source, err error) {
	for _, path := range sockets {
		runtime, err := sweep.NewRuntime(path)
		if err != nil {
			return nil, err
		}
		runtimes = append(runtimes, runtime)
	}
	return runtimes, nil
}

// buildSweeper makes the sweeper, if a container runtime is configured.
func (a *Agent) buildSweeper(runtimes []sweep.Source) {
	if runtimes == nil {
		a.log.Info("no container runtime is configured (cri-socket): if a DEL is lost, its IP address stays allocated until the collector releases it")
		return
	}
	a.sweeper = &sweep.Sweeper{
		Runtimes: runtimes, Node: a.settings.Name, OwnPod: a.settings.PodUID,
		Reread: a.backend.rereadBlocks, Allocations: a.listAllocations, MarkListed: a.backend.markListed, Detach: a.backend.detachLost,
		MarkForgotten: a.backend.markForgotten,
		InFlight:      a.isInFlight, ListAlive: a.listAlivePods, ListUnfinished: a.listUnfinishedPods, Hurry: loop.NewSignal(), Uptime: a.machine.uptime,
		Report: func(counts map[sweep.Result]int) {
			for result, n := range counts {
				a.metrics.Swept(string(result), n)
			}
		},
		Log: a.log,
	}
}

func (a *Agent) hurrySweep() {
	if a.sweeper != nil {
		a.sweeper.Hurry.Notify()
	}
}

// listSandboxes returns the READY sandboxes by container ID, or an error if no runtime can tell.
func (a *Agent) listSandboxes(ctx context.Context) (map[string]sweep.Sandbox, error) {
	if a.sweeper == nil {
		return nil, sweep.ErrNoSocket
	}
	return a.sweeper.InUse(ctx)
}

func (a *Agent) isInFlight(k block.Attachment) bool {
	return a.backend.turns.isInFlight(agentapi.Attachment(k))
}

// lockHost takes the host lock, shared. Everybody who writes for this node or reads its allocations
// needs the lock.
func (a *Agent) lockHost(ctx context.Context) (leave func(), err error) {
	return a.backend.lockHost(ctx)
}

// Run serves until ctx ends. Then it finishes the requests in flight and returns nil.
func (a *Agent) Run(ctx context.Context) error {
	plugin, err := socket.Listen(a.settings.Socket)
	if err != nil {
		return err
	}
	defer plugin.Close()
	web, err := new(net.ListenConfig).Listen(ctx, "tcp", a.settings.HTTPAddress)
	if err != nil {
		return fmt.Errorf("http-address: %w", err)
	}
	defer web.Close()
	var webhook net.Listener
	if a.devices != nil {
		if webhook, err = socket.Listen(a.settings.DRANETSocket); err != nil {
			return fmt.Errorf("dranet-socket: %w", err)
		}
		defer webhook.Close()
	}
	defer a.hostAddrs.Close()
	defer a.startJournal()()
	g, ctx := errgroup.WithContext(ctx)
	for _, part := range append(a.listAllocatorParts(),
		a.cache.Run, a.permissions.Run,
		withCause(journal.ByTunnel, a.network.Run),
		a.reporter.Run, a.prober.Run, a.enforcer.Run, a.installPendingNetwork,
		func(ctx context.Context) error { return a.pace.Run(ctx, a.reachAPIServer) },
		func(ctx context.Context) error {
			return socket.Serve(ctx, plugin, a.backend, a.log)
		},
		func(ctx context.Context) error { return a.newHTTPServer().Serve(ctx, web) },
	) {
		g.Go(func() error { return part(ctx) })
	}
	if a.devices != nil {
		g.Go(func() error { return socket.ServeHandler(ctx, webhook, dranet.NewHandler(a.devices), a.log) })
	}
	if a.token != nil {
		g.Go(func() error { return a.token.Run(ctx) })
	}
	a.log.Info("serving", "socket", a.settings.Socket, "http", web.Addr().String())
	if err := g.Wait(); err != nil && !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}

// newHTTPServer returns the server of the agent's metrics and probes.
func (a *Agent) newHTTPServer() monitoring.Server {
	server := monitoring.Server{Metrics: a.registry, Pprof: a.settings.Pprof, Log: a.log}
	for _, check := range a.reporter.Checks() {
		server.Ready = append(server.Ready, monitoring.Check{Name: check.Name, Warns: !check.AffectsReadiness, Run: check.Run})
	}
	return server
}

// reachAPIServer makes one call to the API server.
func (a *Agent) reachAPIServer(ctx context.Context) error { return auth.Reach(ctx, a.cfg) }

func (a *Agent) readNodeUID(ctx context.Context) (string, error) {
	node, err := a.cluster.Node(ctx, a.settings.Name)
	return node.UID, err
}
