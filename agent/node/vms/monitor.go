// SPDX-License-Identifier: Apache-2.0

// Package vms is the monitor of a node's KubeVirt VMs. It moves the addresses of a VM to this node when
// the guest has arrived, and hands addresses to VMs whose pods got them as ordinary pods. Package
// vmipam decides and writes.
//
// On a node without such pods the package makes no call, so KubeVirt may be absent, or come later.
package vms

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

const (
	// pollInterval is the time between two passes that trust no watch.
	pollInterval = 2 * time.Second
	// callTimeout limits the work for one launcher.
	callTimeout = 5 * time.Second
	// maxConcurrentLaunchers limits the launchers that a pass serves at the same time.
	maxConcurrentLaunchers = 32
)

// Agent has the parts of the node agent that a Monitor uses.
type Agent struct {
	Node     string
	Pods     func() []kube.PodState // at least the launchers; a change of one must call [Monitor.Hurry]
	Live     vmipam.LiveReader
	Spaces   func() []Space                                  // the address spaces in which the node has addresses
	LockHost func(context.Context) (leave func(), err error) // takes the host lock, shared
	InFlight func(block.Attachment) bool                     // reports whether a request is being served
	Promoted func(error)                                     // counts an attempt
	Log      *slog.Logger
	// WithTimeout limits work that waits for the API server; see apiclient.Pace.
	WithTimeout func(context.Context, time.Duration) (context.Context, context.CancelFunc)
}

// Space has the clients of one address space.
type Space struct {
	IPAM *ipam.Client
	VMs  *vmipam.Client
	// MayAdopt reports whether an ordinary address of a launcher may become that of its VM.
	MayAdopt func(context.Context, kube.PodState, ipam.Allocation) bool
}

// Arrivals is the watch of kube.WatchArrivals.
type Arrivals interface {
	Run(ctx context.Context)
	Get(key string) (vmi vmipam.Instance, is, current bool)
	Gone() <-chan struct{}
}

// Monitor follows the VMs of one node.
type Monitor struct {
	Arrivals Arrivals // set it before Run; a change must call [Monitor.Hurry]

	agent Agent
	wake  loop.Signal // pending after a change
}

// New returns a Monitor. It makes no call; Run does.
func New(a Agent) *Monitor { return &Monitor{agent: a, wake: loop.NewSignal()} }

// Hurry asks for a pass. It does not block.
func (m *Monitor) Hurry() { m.wake.Notify() }

// Run makes passes until ctx ends. No error ends it: the next pass tries again.
func (m *Monitor) Run(ctx context.Context) error {
	var running sync.WaitGroup
	running.Go(func() { m.runAdoptions(ctx) }) // by itself, so that no migration waits for it
	m.runPromotions(ctx, sync.OnceFunc(func() { running.Go(func() { m.Arrivals.Run(ctx) }) }))
	running.Wait()
	return nil
}

// launcher is a pod of the node that runs a VM, or waits for one.
type launcher struct {
	kube.PodState
	held  []ipam.Allocation // those that the pass is about
	space Space             // of these addresses
}

// listLaunchers returns the launchers that have not finished, by UID.
func (m *Monitor) listLaunchers() map[string]*launcher {
	all := map[string]*launcher{}
	for _, p := range m.agent.Pods() {
		if p.Launcher != nil && !p.Terminal {
			all[p.UID] = &launcher{PodState: p}
		}
	}
	return all
}

// forEachLauncher groups the node's addresses by address space and launcher, and calls serve for each group.
// podOf returns the UID of the pod that an address counts for, or "".
func (m *Monitor) forEachLauncher(ctx context.Context, podOf func(ipam.Allocation) string, serve func(context.Context, launcher) error) error {
	var g errgroup.Group
	for _, s := range m.agent.Spaces() {
		g.Go(func() error { return m.forEachLauncherIn(ctx, s, podOf, serve) })
	}
	return g.Wait()
}

func (m *Monitor) forEachLauncherIn(ctx context.Context, s Space, podOf func(ipam.Allocation) string, serve func(context.Context, launcher) error) error {
	launchers := m.listLaunchers()
	if len(launchers) == 0 {
		return nil
	}
	var held []ipam.Allocation
	err := m.withHostLock(ctx, func(ctx context.Context) (err error) {
		held, err = s.IPAM.OwnAllocations(ctx, m.agent.Node)
		return err
	})
	if err != nil {
		return err
	}
	for _, h := range held {
		if l := launchers[podOf(h)]; l != nil {
			l.held, l.space = append(l.held, h), s
		}
	}
	var g errgroup.Group
	g.SetLimit(maxConcurrentLaunchers)
	for _, l := range launchers {
		if len(l.held) > 0 {
			g.Go(func() error { return serve(ctx, *l) })
		}
	}
	return g.Wait()
}

// withHostLock calls do under the host lock, with a time limit.
func (m *Monitor) withHostLock(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := m.agent.WithTimeout(ctx, callTimeout)
	defer cancel()
	leave, err := m.agent.LockHost(ctx)
	if err != nil {
		return err
	}
	defer leave()
	return do(ctx)
}

// newWarner returns a function that logs the errors of passes, one a minute at most.
func (m *Monitor) newWarner(ctx context.Context, message string) func(error) {
	sometimes := rate.Sometimes{Interval: time.Minute}
	return func(err error) {
		if err != nil && ctx.Err() == nil {
			sometimes.Do(func() { m.agent.Log.WarnContext(ctx, message, "err", err) })
		}
	}
}
