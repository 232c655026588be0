// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/netip"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"k8s.io/client-go/rest"
	"k8s.io/utils/clock"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/agent/kube/apiclient"
	"github.com/allod/allod/agent/kube/auth"
	"github.com/allod/allod/agent/monitoring"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/network"
	"github.com/allod/allod/agent/node/podattach"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/agent/node/vms"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/containers"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/journal"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/tunnel"
)

// SimulatedNode is all that the simulation gives to the agent or to direct mode.
type SimulatedNode struct {
	Name, Dir string
	BootID    string
	BootedAt  time.Time
	Store     datastore.Store
	Clock     clock.PassiveClock
	Facts     podCache
	Live      clusterReader
	Claims    podattach.Claims
	Runtimes  []sweep.Source
	Arrivals  vms.Arrivals
	HasNetns  func(agentapi.Netns) (bool, error)
	// Look and NamespaceAt are nil for an agent in a pod.
	Look        func(context.Context, []string) (containers.Evidence, error)
	NamespaceAt func(string) (uint64, error)
	Log         *slog.Logger
}

func (n SimulatedNode) describeMachine() machine {
	return machine{
		addrs:           func() ([]netip.Addr, error) { return nil, nil },
		podLink:         func(netip.Addr) (string, error) { return "", nil },
		tunnelAddresses: func() map[netip.Addr]tunnel.Type { return nil },
		bootID:          n.BootID, uptime: func() time.Duration { return time.Since(n.BootedAt) },
		hasNetns: n.HasNetns, look: n.Look, namespaceAt: n.NamespaceAt,
	}
}

func (n SimulatedNode) lockFile() string { return filepath.Join(n.Dir, "lock") }

// LedgerDir returns the directory of the ledger of a SimulatedNode with this Dir.
func LedgerDir(dir string) string { return ledger.Dir(SimulatedNode{Dir: dir}.lockFile()) }

// SimulatedAgent is the part of an Agent that allocates and releases the addresses of pods.
type SimulatedAgent struct {
	agentapi.Backend
	Parts    []func(context.Context) error
	NotePods func()
	// ListConflicts returns the addresses that the agent reports in its metric and in its health.
	ListConflicts func() []netip.Addr
	// ListStuckPods is nil without a container runtime.
	ListStuckPods func() []string
}

// NewAgent returns an agent whose parts do not run yet.
func (n SimulatedNode) NewAgent() (SimulatedAgent, error) {
	cfg := &rest.Config{Host: "http://api.invalid", Transport: noTransport{}}
	a := &Agent{
		settings: config.NodeAgent{Name: n.Name, PodUID: "agent", StateDir: n.Dir, LockFile: n.lockFile(), ConfDir: filepath.Join(n.Dir, "net.d")},
		log:      n.Log, cfg: cfg, permissions: auth.NewMonitor(cfg, agentAccess, n.Log), metrics: monitoring.NewMetrics(prometheus.NewRegistry(), "test"),
		pace: apiclient.NewPace(), acquisitions: newUnfinishedAcquisitions(),
		cluster: clusterAccess{podCache: n.Facts, live: n.Live, claims: n.Claims, clock: n.Clock}, machine: n.describeMachine(),
	}
	a.buildAllocator(n.Store, n.Runtimes)
	a.monitor.Arrivals = n.Arrivals
	var err error
	a.network, err = network.New(network.Agent{Node: n.Name, API: cfg, Log: n.Log}) // it never runs
	notePods := func() {
		a.hurrySweep()
		a.monitor.Hurry()
	}
	writeJournal := func(ctx context.Context) error {
		a.history.Run(ctx.Done())
		return nil
	}
	listConflicts := func() (addrs []netip.Addr) {
		for _, u := range a.backend.nodeRecovery.ListConflicts() {
			addrs = append(addrs, u.Addr)
		}
		return addrs
	}
	agent := SimulatedAgent{Backend: a.backend, Parts: append(a.listAllocatorParts(), writeJournal), NotePods: notePods, ListConflicts: listConflicts}
	if a.sweeper != nil {
		agent.ListStuckPods = a.sweeper.ListStuckPods
	}
	return agent, err
}

// NewDirectMode returns the backend for one request on a network of the address space. netns is its CNI_NETNS.
func (n SimulatedNode) NewDirectMode(space, netns string) agentapi.Backend {
	return directNode{
		name: n.Name, stateDir: n.Dir, space: space, netns: netns, store: n.Store.Spaces, clock: n.Clock, objects: n.Facts, live: n.Live, readPod: n.Live.ReadPod, claims: n.Claims,
		machine: n.describeMachine(), history: journal.NewRecorder(journal.OfNode(n.Dir, n.lockFile()), n.Log), withTimeout: context.WithTimeout, log: n.Log,
	}.newServer(serve.HostLock{Path: n.lockFile()}, delqueue.New(serve.QueueDir(n.Dir), n.Name, n.Log))
}

type noTransport struct{}

func (noTransport) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, errors.New("the simulation has no API server")
}
