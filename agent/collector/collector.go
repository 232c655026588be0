// SPDX-License-Identifier: Apache-2.0

package collector

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/leaderelection/resourcelock"
	"k8s.io/client-go/util/flowcontrol"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/addresses/reserve"
	"github.com/allod/allod/agent/collector/loadbalancer"
	"github.com/allod/allod/agent/collector/loadbalancer/kubeservices"
	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/collector/metrics"
	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/kube/auth"
	"github.com/allod/allod/agent/kube/ipamclaim"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/agent/monitoring"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/internal/ownerlookup"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kubestore"
	"github.com/allod/allod/ipam/pool"
)

// Collector is one replica of the collector. Call New to make one.
type Collector struct {
	o           config.GC
	log         *slog.Logger
	registry    *prometheus.Registry
	metrics     *metrics.Metrics
	process     *monitoring.Process
	permissions *auth.Monitor
	election    *election

	// On a replica that stands by, the fields below are unused and cost nothing.
	cache       *ownerlookup.Cache
	followPools func(context.Context) error
	spaces      *spaceRunners
	report      *reporter
	services    *kubeservices.Client
	balancer    *loadbalancer.Controller
	reserver    *reserver
	janitor     *endpointJanitor
	endpoints   *kube.Endpoints
	networks    *poolNetworks
	policies    *policyChecker
}

// New returns a Collector. It makes no API call and opens no port. API calls are logged to the file
// callLog, unless that is empty.
func New(o config.GC, version, callLog string, log *slog.Logger) (*Collector, error) {
	c := &Collector{o: o, log: log, registry: prometheus.NewRegistry()}
	c.process, c.metrics = monitoring.NewProcess(c.registry, version), metrics.New(opStatus, opEvent, opOwners, opVMs, opServices, opKeepers, opClaims, opReserve, opEndpoints, opNodes, opSpaces, opReadSpace, opPolicies)
	c.metrics.PerNode = o.PerNodeMetrics
	c.registry.MustRegister(c.metrics)

	agent := "allod-agent/" + version + " (gc)"
	cfg, err := auth.InCluster(agent) // a kubeconfig replaces both results
	if o.Kubeconfig != "" {
		cfg, err = auth.ReadKubeconfig(o.Kubeconfig, agent)
	}
	if err != nil {
		return nil, err
	}
	cfg.Wrap(c.process.CountCalls)
	if callLog != "" {
		if err := apiclient.LogCalls(cfg, callLog); err != nil {
			return nil, err
		}
	}
	c.permissions = auth.NewMonitor(cfg, auth.SelectAccess(requiredAccess(o), o.WithoutPodNetwork), log)
	cfg.Wrap(c.permissions.Watch)
	if c.election, err = newElection(cfg, o, log); err != nil {
		return nil, err
	}
	// All of the collector's work shares one rate limit. The election keeps the original config, so
	// that renewing the lease never waits for that limit.
	cfg = rest.CopyConfig(cfg)
	cfg.RateLimiter = flowcontrol.NewTokenBucketRateLimiter(float32(o.APIRate), o.APIBurst)
	cfg.Wrap(c.election.lease.limitWrites)
	cfg.Wrap(apiclient.WithTimeouts)
	return c, c.buildLeaderParts(cfg)
}

// newElection returns the election for the Lease that o names. It makes no API call.
func newElection(cfg *rest.Config, o config.GC, log *slog.Logger) (*election, error) {
	cfg = rest.CopyConfig(cfg)
	cfg.Timeout = renewDeadline / 2 // half, so that a second try is possible after a connection died silently
	leases, err := apiclient.Coordination(cfg)
	if err != nil {
		return nil, err
	}
	host, err := os.Hostname()
	if err != nil && o.Identity == "" {
		return nil, fmt.Errorf("name of this replica: %w (set identity)", err)
	}
	return &election{log: log, lease: &lease{Interface: &resourcelock.LeaseLock{
		LeaseMeta: metav1.ObjectMeta{Namespace: o.LeaseNamespace, Name: o.LeaseName},
		Client:    leases,
		// A restarted container has the hostname of its predecessor, so the name gets a random
		// suffix.
		LockConfig: resourcelock.ResourceLockConfig{Identity: cmp.Or(o.Identity, host) + "_" + rand.Text()[:8]},
	}}}, nil
}

// pageSize is the number of objects in a page of a list. A full block has 25 kB, and a page is in memory several
// times while it is decoded.
const pageSize = 200

// buildLeaderParts creates the parts of the collector that only the holder of the lease uses.
func (c *Collector) buildLeaderParts(cfg *rest.Config) error {
	store, err := kubestore.New(cfg, kubestore.Options{Log: c.log, PageSize: pageSize})
	if err != nil {
		return err
	}
	client, err := apiclient.Core(cfg)
	if err != nil {
		return err
	}
	if c.cache, err = ownerlookup.New(cfg, c.log); err != nil {
		return err
	}
	if c.services, err = kubeservices.New(cfg, c.log); err != nil {
		return err
	}
	serviceCIDRs, err := kube.NewServices(cfg)
	if err != nil {
		return err
	}
	claims, err := ipamclaim.New(cfg)
	if err != nil {
		return err
	}
	// The reporter, the reserver and the janitor, and the changes that wake them.
	c.report = newReporter(c.metrics, c.log)
	c.report.claims = &claimReporter{all: c.cache.Claims, write: claims.Report}
	occupied := &occupants{waitNodes: c.awaitMachines, nodes: c.listMachines, services: serviceCIDRs.Occupied}
	c.report.occupied, c.report.overlaps.write = occupied.list, newEventWriter(client).write
	pools := &mirror[pool.Pool]{}
	c.spaces = &spaceRunners{
		task: newTask(spacesPause), pools: pools.list, withBlocks: store.Store().Spaces.WithBlocks, report: c.report,
		running: map[string]spaceRunner{},
	}
	own, err := apiclient.AllodREST(cfg)
	if err != nil {
		return err
	}
	c.networks = newPoolNetworks(own, c.spaces.hurry, c.log)
	c.report.findNetworks = c.networks.find
	c.reserver = &reserver{
		task: newTask(reserverPause), store: store.Store(), pools: pools.list, occupants: occupied, watchServices: serviceCIDRs.Watch,
		serviceAddresses: c.services.Addresses, afterWrite: c.spaces.hurry, failed: c.report.warn, log: c.log,
	}
	c.followPools = func(ctx context.Context) error {
		pools.follow(ctx, store.Store().Spaces.Pools, "IP pools", c.log, func() {
			c.reserver.wake()
			c.spaces.wake()
		})
		return nil
	}
	c.services.OnAddresses = c.reserver.noteServiceAddresses
	c.janitor = &endpointJanitor{
		task: newTask(janitorPause), nodes: c.cache.Nodes, liveNode: c.cache.Live().Node, failed: c.report.warn,
		markAvailable: nodeConditions{client.Nodes(), c.log}.markAvailable,
	}
	endpointsChanged := func(string) {
		occupied.forgetCIDRs()
		c.janitor.wake()
	}
	if c.endpoints, err = kube.NewEndpoints(cfg, endpointsChanged, c.log); err != nil {
		return err
	}
	c.janitor.endpoints = c.endpoints
	if c.policies, err = c.newPolicyChecker(cfg, store.Store().Config, newEventWriter(client)); err != nil {
		return err
	}
	c.cache.NodesChanged = func() {
		occupied.forgetCIDRs()
		c.policies.wake()
		c.reserver.wake()
		c.janitor.wake()
	}
	return c.buildAllocators(cfg, store, client, occupied)
}

// buildAllocators creates the controller that assigns addresses to Services, and the runners that release leaks.
func (c *Collector) buildAllocators(cfg *rest.Config, store *kubestore.Store, client coreclient.EventsGetter, occupied *occupants) error {
	storeForServices := store.Store()
	storeForServices.Reservations = withOccupants{storeForServices.Reservations, occupied.listCIDRs}
	c.report.write, c.report.writeEvent = store.ReportPool, newEventWriter(client).writeForPool
	inUse := inuse.Finder{API: cfg, Pods: c.awaitCache, Spaces: store.Store().Spaces}
	reader, err := kube.NewReader(cfg)
	if err != nil {
		return err
	}
	judge := inuse.Judge{
		ReadPod: reader.ReadPod,
		Networks: &inuse.Networks{
			ReadConfig: reader.NetworkConfig, ReadPodNetwork: func() podnetwork.Network { return inuse.AssumePodNetwork(c.o.WithoutPodNetwork) },
		},
		NamespaceLabels: func(_ context.Context, name string) map[string]string { return c.services.NamespaceLabels(name) },
	}
	options := ipam.Options{
		Clock: store, Log: c.log, Retried: c.process.Retried, InUse: inUse.Find, Changed: serviceReporter{log: c.log}.logChange,
	}
	ipamClient := ipam.New(reserve.BeforeActivation(store.Store(), occupied.list), options)
	c.balancer = loadbalancer.New(loadbalancer.Options{
		Settings: plan.Settings{Classes: c.o.LoadBalancerClasses, Withdraw: c.o.LoadBalancerWithdraw},
		Store:    storeForServices, Clock: store,
		NewClient: func(tracked datastore.Store) *ipam.Client {
			tracked.Reservations = store.Store().Reservations // a booking does not need the addresses of all nodes
			return ipam.New(tracked, options)
		},
		Client: c.services, ServicesChanged: c.services.ServicesChanged, NamespacesChanged: c.services.NamespacesChanged,
		Observer: serviceReporter{c.metrics, newEventWriter(client), c.log}, Log: c.log,
	})
	c.spaces.newRunner = func(space string, o gc.Options) *gc.Runner {
		o.Clock, o.InUse, o.Workers = store, inUse.FindInSources, c.o.ReleaseWorkers
		o.Live = inuse.LivePodLookup{LiveReader: c.cache.Live(), Space: space, Networks: judge.Networks, ListLaunchers: reader.ListLaunchers}
		o.Owners, o.Reports, o.Reserver = c.cache, c.cache, &inuse.Reserver{Finder: inUse, Judge: judge, Log: c.log}
		if space == "" {
			o.Store, o.Client, o.Log = c.balancer.Tap(store.Store()), ipamClient, c.log
			return gc.NewRunner(o)
		}
		inSpace := options
		inSpace.Log = c.log.With("addressSpace", space)
		o.Store, o.Log = store.Store().Spaces.Open(space), inSpace.Log
		o.Client = ipam.New(o.Store, inSpace)
		return gc.NewRunner(o)
	}
	return nil
}

// awaitCache waits for the first list of pods and nodes. It has a timeout, because the work that needs the facts
// is blocked meanwhile.
func (c *Collector) awaitCache(ctx context.Context) (inuse.PodLookup, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	return c.cache, c.cache.WaitSynced(ctx)
}

// Run takes part in the election, and collects while this replica holds the lease. When ctx ends,
// Run gives the lease back and returns nil, so the next replica begins at once. After an error,
// such as a lost lease, the process must be restarted.
func (c *Collector) Run(ctx context.Context) error {
	web, err := listenOrStandBy(ctx, c.o.HTTPAddress, c.log)
	if errors.Is(err, context.Canceled) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("http-address: %w", err)
	}
	defer web.Close()
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return c.permissions.Run(ctx) })
	g.Go(func() error { return c.newHTTPServer().Serve(ctx, web) })
	g.Go(func() error { return c.election.run(ctx, c.collect) })
	c.log.Info("serving", "http", web.Addr().String(), "identity", c.election.lease.Identity())
	return g.Wait()
}

// collect runs all parts of the collector while this replica holds the lease. It returns nil if they stop because
// ctx was cancelled or the lease was lost.
func (c *Collector) collect(ctx context.Context) error {
	c.log.InfoContext(ctx, "collecting")
	c.metrics.Lead(true)
	defer c.metrics.Lead(false)
	g, ctx := errgroup.WithContext(ctx)
	parts := []func(context.Context) error{
		c.cache.Run, c.followPools, c.spaces.run, c.report.run, c.startPasses, c.services.Run, c.serveServices, c.reserver.run, c.networks.run,
	}
	if !c.o.WithoutPodNetwork {
		parts = append(parts, c.cleanEndpoints, c.policies.run)
	}
	for _, part := range parts {
		g.Go(func() error { return part(ctx) })
	}
	if err := g.Wait(); !errors.Is(err, context.Canceled) && !errors.Is(err, errLeaseLost) {
		return err
	}
	return nil
}

// startPasses starts the next pass of each gc.Runner early when:
//   - pods and nodes, VMs, or the keepers of sticky addresses have been listed for the first time,
//   - a node was deleted,
//   - a VM has adopted an instance, or
//   - usageInterval has passed, so that the usage in the status of the pools stays fresh.
func (c *Collector) startPasses(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	factsSynced := make(chan struct{}, 1)
	g.Go(func() error {
		if c.cache.WaitSynced(ctx) == nil {
			factsSynced <- struct{}{}
		}
		return nil
	})
	g.Go(func() error {
		ticker := time.NewTicker(usageInterval)
		defer ticker.Stop()
		for {
			select {
			case <-factsSynced:
			case <-c.cache.NodeGone():
			case <-c.cache.VMsChanged():
			case <-c.cache.KeepersKnown():
			case <-ticker.C:
				c.countWatchFailures()
			case <-ctx.Done():
				return nil
			}
			c.spaces.hurry()
		}
	})
	return g.Wait()
}

// cleanEndpoints runs the janitor of the TunnelEndpoints until ctx ends.
func (c *Collector) cleanEndpoints(ctx context.Context) error {
	var watch sync.WaitGroup
	watch.Go(func() { c.endpoints.Run(ctx) })
	if errors.Join(c.cache.WaitNodes(ctx), c.endpoints.Wait(ctx)) == nil {
		c.janitor.repeat(ctx, func(ctx context.Context) bool {
			// The reserver is woken once per pass and not at each change of an endpoint, because most
			// changes concern only host routes.
			c.reserver.wake()
			return c.janitor.reconcile(ctx)
		})
	}
	watch.Wait()
	return nil
}

// countWatchFailures counts a failure for each broken watch of pods and nodes, VMs, keepers or Services. Passes
// continue while a watch is broken, but find no leaks among the owners that it covers.
func (c *Collector) countWatchFailures() {
	if c.cache.Fault() != nil { // The error has been logged already.
		c.metrics.Failed(opOwners)
	}
	if c.cache.VMFault() != nil {
		c.metrics.Failed(opVMs)
	}
	if c.cache.KeeperFault() != nil {
		c.metrics.Failed(opKeepers)
	}
	if c.services.Fault() != nil && c.balancer.Needed() {
		c.metrics.Failed(opServices)
	}
}

// newHTTPServer returns the server for the collector's metrics and probes.
func (c *Collector) newHTTPServer() monitoring.Server {
	return monitoring.Server{Metrics: c.registry, Pprof: c.o.Pprof, Log: c.log, Ready: []monitoring.Check{
		{Name: "rights", Run: func(context.Context) error { return c.permissions.State() }},
		{Name: "lease", Run: func(context.Context) error { return c.election.checkLeaderKnown() }},
	}}
}
