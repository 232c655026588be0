// SPDX-License-Identifier: Apache-2.0

//go:build linux

package node_test

// This file has the processes of Allod, and their connections to the store.

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/allod/allod/agent/addresses/inuse"
	"github.com/allod/allod/agent/collector/loadbalancer"
	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/kube/podnetwork"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/internal/loop"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
)

const (
	// maxLag is the longest time for which a working watch is late.
	maxLag = 3 * time.Second
	// maxWriteTime is the longest time that a write takes in a store that is slow, but works.
	maxWriteTime = 5 * time.Second
)

// link is the way of a node or a collector to the API server. It outlasts their processes.
type link struct {
	cutUntil   time.Time
	flakyUntil time.Time     // till then calls fail, stall, lose their reply, or arrive late
	slowUntil  time.Time     // till then each write takes long to arrive
	backlog    time.Duration // by which its watch of Kubernetes' objects is behind, without an error
}

// process is an agent, a collector, or direct mode for one request.
type process struct {
	w       *world
	name    string
	link    *link
	lag     time.Duration // of its watches
	skew    time.Duration // of its clock
	ctx     context.Context
	kill    context.CancelFunc
	running sync.WaitGroup

	started      time.Time
	relistedAt   time.Time
	knows        map[string]knowledge // by address space
	failedWrites []request            // those that its ADDs have sent
	conflictAt   map[string]time.Time // by the key of an object: its last failed write
	watches      context.Context      // ends when its watches of the store break
	endWatches   context.CancelFunc
	pausedUntil  time.Time
	view         *objects // nil before its first list
	inbox        []delivery
	arrived      loop.Signal
}

// delivery is a state of the objects on its way to a watch.
type delivery struct {
	objects objects
	sent    time.Time
}

// newProcess returns a process that watches nothing yet. The caller holds the mutex.
func (w *world) newProcess(name string, l *link) *process {
	p := &process{w: w, name: name, link: l, arrived: loop.NewSignal(), lag: time.Duration(w.random.Int64N(int64(20 * time.Millisecond)))}
	if w.options.has("lag") {
		p.lag = time.Duration(w.random.Int64N(int64(maxLag)))
	}
	if w.options.has("skew") {
		p.skew = time.Duration(w.random.Int64N(int64(10*time.Minute))) - 5*time.Minute
	}
	p.started, p.knows, p.conflictAt = time.Now(), map[string]knowledge{}, map[string]time.Time{}
	p.ctx, p.kill = context.WithCancel(w.ctx)
	p.watches, p.endWatches = context.WithCancel(p.ctx)
	return p
}

func (p *process) isAlive() bool { return p != nil && p.ctx.Err() == nil }

// isWorking reports whether no fault hinders the process. The caller holds the mutex, as for relist.
func (p *process) isWorking() bool {
	return p.isAlive() && p.isConnected() && !time.Now().Before(p.link.flakyUntil) && !time.Now().Before(p.link.slowUntil)
}

// relist breaks the watches of the store, as the restart of an API server does. They then list again.
func (p *process) relist() {
	p.endWatches()
	p.watches, p.endWatches = context.WithCancel(p.ctx)
	p.relistedAt = time.Now()
	p.w.calm.relistedAt = time.Now()
}

// isCutOff reports whether the process cannot reach the API server. The caller holds the mutex.
func (p *process) isCutOff() bool {
	return time.Now().Before(p.link.cutUntil) || time.Now().Before(p.w.outageUntil)
}

// Now implements clock.PassiveClock.
func (p *process) Now() time.Time { return time.Now().Add(p.skew) }

// Since implements clock.PassiveClock.
func (p *process) Since(t time.Time) time.Duration { return p.Now().Sub(t) }

// watchObjects keeps p.view up to date, with the lag of p, until p dies. It calls changed after each change.
func (p *process) watchObjects(changed func(before, after objects)) {
	w := p.w
	w.locked(func() {
		w.processes = append(slices.DeleteFunc(w.processes, func(other *process) bool { return !other.isAlive() }), p)
		p.announce(w.objects)
	})
	for {
		select {
		case <-p.arrived:
		case <-p.ctx.Done():
			return
		}
		var due []delivery
		w.locked(func() { due, p.inbox = p.inbox, nil })
		for _, d := range due {
			var lag time.Duration
			w.locked(func() { lag = p.lag + p.link.backlog })
			if !sleep(p.ctx, time.Until(d.sent.Add(lag))) || !w.await(p.ctx, p.isConnected) {
				return
			}
			var before objects
			w.change(func() {
				if p.view != nil {
					before = *p.view
				}
				p.view = &d.objects
			})
			changed(before, d.objects)
		}
	}
}

// announce sends a state of the objects to the watch of p. The caller holds the mutex.
func (p *process) announce(o objects) {
	p.inbox = append(p.inbox, delivery{o, time.Now()})
	p.arrived.Notify()
}

func (p *process) isConnected() bool { return !p.isCutOff() && !time.Now().Before(p.pausedUntil) }

// mishap is what goes wrong with one call.
type mishap int

const (
	noMishap mishap = iota
	losesRequest
	losesReply
	isThrottled // for longer than the caller repeats it
	arrivesLate // after the caller has got an error
	stalls      // the process stands still before it sends the request
	mishaps
)

// call makes one call to the API server. do is what the server does.
func (p *process) call(ctx context.Context, do func() error) error {
	w := p.w
	var bad mishap
	var restores int
	var isCutOff bool
	var pause time.Duration
	w.locked(func() {
		if time.Now().Before(p.link.flakyUntil) && w.random.IntN(4) == 0 {
			bad = 1 + mishap(w.random.IntN(int(mishaps)-1))
			w.counts.faults++
		}
		if bad == stalls {
			p.pause(time.Duration(w.random.Int64N(int64(30 * time.Second))))
		}
		pause = time.Until(p.pausedUntil)
	})
	if !sleep(p.ctx, pause) {
		return memstore.ErrCrashed
	}
	sleep(ctx, w.upTo(10*time.Millisecond))
	w.locked(func() { isCutOff, restores = p.isCutOff(), w.restores })
	switch {
	case !p.isAlive():
		return memstore.ErrCrashed
	case ctx.Err() != nil:
		return ctx.Err()
	case isCutOff, bad == losesRequest:
		return memstore.ErrUnreachable
	case bad == isThrottled:
		return datastore.ErrBusy
	case bad == arrivesLate:
		w.running.Go(func() {
			isOnItsWay := sleep(w.ctx, time.Millisecond+w.upTo(10*time.Second))
			if w.locked(func() { isOnItsWay = isOnItsWay && w.restores == restores }); isOnItsWay { // a restore stops the API servers
				_ = do() // nobody waits for the result
			}
		})
		return memstore.ErrLost
	}
	err := do()
	if !sleep(ctx, w.upTo(10*time.Millisecond)) || !p.isAlive() || bad == losesReply {
		return errors.Join(memstore.ErrLost, ctx.Err())
	}
	return err
}

// pause stops the calls and the watches of p for a while. The caller holds the mutex.
func (p *process) pause(d time.Duration) {
	if until := time.Now().Add(d); until.After(p.pausedUntil) {
		p.pausedUntil = until
		p.w.after(d, func() {})
	}
}

// store returns the store as p reaches it.
func (p *process) store() datastore.Store {
	return p.w.showReleases(kv.New(connection{p}, kv.Options{ActivateLater: true}))
}

// showReleases wraps the affinities of s and of its other spaces.
func (w *world) showReleases(s datastore.Store) datastore.Store {
	spaces, open := *s.Spaces, s.Spaces.Open
	spaces.Open = func(name string) datastore.Store { return w.showReleases(open(name)) }
	s.Affinities, s.Spaces = affinities{s.Affinities, w}, &spaces
	return s
}

// affinities is a table whose watches show a deleted affinity in its last state, as an API server does. A late watch of
// memstore skips states, so that an orderly release would look like a loss.
type affinities struct {
	datastore.Table[datastore.AffinityKey, datastore.Affinity]
	w *world
}

func (t affinities) Delete(ctx context.Context, e datastore.Entry[datastore.AffinityKey, datastore.Affinity]) error {
	t.w.locked(func() { t.w.isReleased[e.UID] = e.Value.State == datastore.PendingDeletion })
	return t.Table.Delete(ctx, e)
}

func (t affinities) Watch(ctx context.Context) iter.Seq2[datastore.Change[datastore.AffinityKey, datastore.Affinity], error] {
	return func(yield func(datastore.Change[datastore.AffinityKey, datastore.Affinity], error) bool) {
		for c, err := range t.Table.Watch(ctx) {
			t.w.locked(func() {
				if c.Kind == datastore.Deleted && t.w.isReleased[c.Entry.UID] {
					c.Entry.Value.State = datastore.PendingDeletion
				}
			})
			if !yield(c, err) {
				return
			}
		}
	}
}

// connection is a kv.DB with the faults of one process.
type connection struct{ *process }

func (c connection) View(ctx context.Context, fn func(kv.Tx) error) error {
	return c.call(ctx, func() error {
		r, err := c.w.transact("read", c.w.mem.View, fn)
		c.countRequest(ctx, r)
		return err
	})
}

func (c connection) Update(ctx context.Context, fn func(kv.Tx) error) error {
	var isSlow bool
	if c.w.locked(func() { isSlow = time.Now().Before(c.link.slowUntil) }); isSlow {
		sleep(ctx, c.w.upTo(c.w.upTo(time.Minute)+time.Millisecond))
	} else if c.w.options.has("slow-store") {
		sleep(ctx, c.w.upTo(c.w.upTo(maxWriteTime)+time.Millisecond))
	}
	return c.call(ctx, func() error {
		var r request
		err := c.w.write(c.name, func() (err error) {
			r, err = c.w.transact("write", c.w.mem.Update, fn)
			return err
		})
		c.countRequest(ctx, r)
		return err
	})
}

// Wait makes the watches lag, and ends them at a restore and at relist. A cut ends them at the next change.
func (c connection) Wait(ctx context.Context, rev uint64) error {
	var before, after int
	var watches context.Context
	c.w.locked(func() { before, watches = c.w.restores, c.watches })
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	defer context.AfterFunc(watches, stop)()
	if err := c.w.mem.Wait(waiting, rev); err != nil {
		return cmp.Or(ctx.Err(), datastore.ErrInterrupted)
	}
	sleep(ctx, c.lag)
	if c.w.locked(func() { after = c.w.restores }); after != before || watches.Err() != nil {
		return datastore.ErrInterrupted
	}
	return ctx.Err()
}

// startCollector starts a collector, with a Runner for each address space. It holds no lease, so two of them work at
// the same time, as after a jump of a clock. The caller holds the mutex.
func (w *world) startCollector(name string) {
	if w.collectors[name].isAlive() {
		return
	}
	p := w.newProcess(name, &link{})
	w.collectors[name] = p
	if w.options.has("sick-collector") && name == collectorNames[1] {
		p.link.slowUntil, p.link.backlog = time.Now().Add(time.Hour), time.Duration(w.random.Int64N(int64(2*gracePeriod)))
	}
	w.running.Go(func() {
		facts, store, log := collectorFacts{p.readView}, p.store(), w.newLog(name)
		awaitFacts := func(ctx context.Context) (inuse.PodLookup, error) { return facts, p.WaitSynced(ctx) }
		inUse := inuse.Finder{Pods: awaitFacts, Spaces: store.Spaces}
		networks := &inuse.Networks{ReadConfig: podCache{process: p}.NetworkConfig, ReadPodNetwork: func() podnetwork.Network { return inuse.AssumePodNetwork(false) }}
		judge := inuse.Judge{ReadPod: p.ReadPod, Networks: networks, NamespaceLabels: func(context.Context, string) map[string]string { return nil }}
		options := ipam.Options{Clock: p, InUse: inUse.Find, Log: log}
		services, servicesChanged := &serviceFacts{p: p}, loop.NewSignal()
		balancer := loadbalancer.New(loadbalancer.Options{
			Settings: plan.Settings{Classes: []string{serviceClass}}, Store: store, Clock: p, Client: services, Observer: services, Log: log,
			NewClient: func(tracked datastore.Store) *ipam.Client { return ipam.New(tracked, options) }, ServicesChanged: servicesChanged,
		})
		w.running.Go(func() { _ = balancer.Run(p.ctx) }) // it ends with the process
		var hurries []loop.Signal
		for _, space := range spaceNames {
			o := gc.Options{Store: store.Spaces.Open(space), Clock: p, InUse: inUse.FindInSources, Log: log}
			o.Live = inuse.LivePodLookup{LiveReader: liveFacts{p}, Space: space, Networks: networks, ListLaunchers: podCache{process: p}.ListLaunchers}
			o.Owners, o.Reports, o.Reserver = watchedReports{facts, p}, facts, &inuse.Reserver{Finder: inUse, Judge: judge, Log: log}
			hurry := loop.NewSignal()
			o.Client, o.Hurry, hurries = ipam.New(o.Store, options), hurry, append(hurries, hurry)
			if space == "" {
				o.Store = balancer.Tap(o.Store)
			}
			w.running.Go(func() { _ = gc.NewRunner(o).Run(p.ctx) })
		}
		p.watchObjects(func(before, after objects) {
			if !maps.Equal(before.services, after.services) {
				servicesChanged.Notify()
			}
			if len(after.nodes) != len(before.nodes) {
				for _, hurry := range hurries {
					hurry.Notify()
				}
			}
		})
	})
}

var spaceNames = []string{"", blueNetwork.space}
