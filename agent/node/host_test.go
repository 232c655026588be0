// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/recovery"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/cni/delqueue"
	"github.com/allod/allod/cni/serve"
	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/test/fixture"
)

// host is a node whose files survive its agents. It implements fixture.Verbs as the plugin does: it
// asks the agent, or uses direct mode if no agent runs.
type host struct {
	*randomTest
	name  string
	dir   string
	verbs sync.RWMutex

	writing sync.RWMutex // held for reading during each write to the store

	mu      sync.Mutex
	random  *rand.Rand
	agent   *killable // nil: no agent runs
	clients int
	ends    map[string]int // number of requests by verb and result
}

func newHost(c *randomTest, name string, random *rand.Rand) *host {
	return &host{randomTest: c, name: name, dir: c.t.TempDir(), random: random, ends: map[string]int{}}
}

// killable is an agent that can be killed at any moment. After that it writes nothing and answers
// nobody.
type killable struct {
	*backend
	dead   atomic.Bool
	end    context.CancelFunc
	parts  sync.WaitGroup
	faults *memstore.Faults
}

var errDead = errors.New("the process is dead")

// killableQueue is the DEL queue of a killable agent.
type killableQueue struct {
	*delqueue.Queue
	dead *atomic.Bool
}

func (q killableQueue) Put(r agentapi.DelRequest, why error) error {
	if q.dead.Load() {
		return errDead
	}
	return q.Queue.Put(r, why)
}

// client returns the store for a new process. Three of a hundred writes have a fault.
func (h *host) client(dead func() bool) (datastore.Store, *memstore.Faults) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.clients++
	s, f := h.mem.Client(fmt.Sprint(h.name, "-", h.clients))
	faults := []memstore.Fault{memstore.Conflict, memstore.LostReply, memstore.LostRequest, memstore.LateRequest}
	for k := range 1000 {
		if h.random.IntN(100) < 3 {
			f.Plan(k, faults[h.random.IntN(len(faults))])
		}
	}
	f.Hook(func(context.Context, memstore.Op) error {
		f.DeliverAfter(2)
		switch {
		case dead():
			return errDead
		case h.away.Load():
			return memstore.ErrUnreachable
		}
		return nil
	})
	s.Blocks = tracedBlocks{s.Blocks, h, fmt.Sprint(h.name, "-", h.clients)}
	return s, f
}

// tracedBlocks records every write of a block, with the client that made it.
type tracedBlocks struct {
	datastore.Table[netip.Prefix, block.Block]
	host   *host
	client string
}

func (b tracedBlocks) Create(ctx context.Context, cidr netip.Prefix, v block.Block) (datastore.Entry[netip.Prefix, block.Block], error) {
	b.host.writing.RLock()
	defer b.host.writing.RUnlock()
	e, err := b.Table.Create(ctx, cidr, v)
	b.note("creates", "", v, err)
	return e, err
}

func (b tracedBlocks) Update(ctx context.Context, e datastore.Entry[netip.Prefix, block.Block]) (datastore.Entry[netip.Prefix, block.Block], error) {
	b.host.writing.RLock()
	defer b.host.writing.RUnlock()
	written, err := b.Table.Update(ctx, e)
	b.note("writes", e.Rev, e.Value, err)
	return written, err
}

func (b tracedBlocks) note(verb string, rev datastore.Rev, v block.Block, err error) {
	var has []string
	for a, s := range v.All() {
		if s.State == block.Allocated {
			has = append(has, fmt.Sprintf("%s=%.12s", a, s.Active.ContainerID))
		}
	}
	b.host.trace.add("%s %s %s over %s with %s: %v", b.client, verb, v.CIDR, rev, has, err)
}

func (h *host) queue() *delqueue.Queue {
	return delqueue.New(serve.QueueDir(h.dir), h.name, slog.New(slog.DiscardHandler))
}

// start starts an agent. The agent serves ADDs when its cache is complete.
func (h *host) start() {
	m := &killable{}
	store, faults := h.client(m.dead.Load)
	m.faults = faults
	forgot := func(was datastore.Entry[netip.Prefix, block.Block]) {
		h.t.Errorf("%s holds that the store has forgotten block %s, revision %s\n%s", h.name, was.Key, was.Rev, h.trace.about(was.Key.String()))
	}
	join := func(ctx context.Context) (func(), error) { return m.lockHost(ctx) }
	memory := storecache.New(store, h.name, storecache.Options{Forgot: forgot, Join: join})
	m.backend = newBackend(&plainNode{
		IPAM: ipam.New(memory.Store(), ipam.Options{CleanupTimeout: cleanupTimeout, Warm: &ipam.Warm{Known: memory.Known, Gather: time.Millisecond}}),
		Node: pool.Node{Name: h.name}, Timeout: addTimeout,
	}, h.dir, memory.Invalidate)
	// This host's direct mode keeps no ledger, and no recovery runs that would end the entries which that outdates.
	m.defaultSpace.served.Ledger = noLedger{}
	m.defaultSpace.recovery.Recorder.Load = func() error { return m.ledger.End(func(ledger.Entry) bool { return true }) }
	queue := killableQueue{h.queue(), &m.dead}
	m.server.Queue, m.defaultSpace.recovery.Ready = queue, recovery.NewGate()
	ctx, cancel := context.WithCancel(h.t.Context())
	m.end = cancel
	m.parts.Go(func() { _ = memory.Run(ctx) })
	m.parts.Go(func() { _ = queue.Run(ctx, m.replayQueuedDel) })
	m.parts.Go(func() {
		for ctx.Err() == nil && memory.WaitSynced(ctx) != nil {
			<-time.After(time.Millisecond)
		}
		m.defaultSpace.recovery.Ready.OpenUnless(nil)
	})
	h.mu.Lock()
	defer h.mu.Unlock()
	h.agent = m
	h.trace.add("%s: agent %p starts", h.name, m)
}

// kill kills the agent.
func (h *host) kill() {
	h.mu.Lock()
	m := h.agent
	h.agent = nil
	h.mu.Unlock()
	h.trace.add("%s: agent %p dies", h.name, m)
	m.dead.Store(true)
	m.end()
	m.parts.Wait()
	if h.late {
		m.faults.Deliver()
		return
	}
	h.writing.Lock() // wait for the write that has begun
	defer h.writing.Unlock()
}

// with calls do with the Backend for a request. If the agent was killed meanwhile, its answer is
// lost.
func (h *host) with(ctx context.Context, verb string, s fixture.Sandbox, do func(agentapi.Backend) error) error {
	h.mu.Lock()
	m := h.agent
	if verb == "DEL" && h.random.IntN(20) == 0 {
		m = nil // the plugin got no answer in time
	}
	h.mu.Unlock()
	h.trace.add("%s: %s %.12s of %s, agent %p", h.name, verb, s.ContainerID, s.Pod, m)
	var err error
	if m != nil {
		if err = do(m); m.dead.Load() {
			err = errDead
		}
	} else {
		store, _ := h.client(func() bool { return ctx.Err() != nil })
		node := plainNode{IPAM: ipam.New(store, ipam.Options{CleanupTimeout: cleanupTimeout}), Node: pool.Node{Name: h.name}, Timeout: addTimeout}
		err = do(node.withoutAgent(h.dir))
	}
	how := "ok"
	if ctx.Err() != nil {
		err, how = fixture.ErrKilled, "killed"
	} else if err != nil {
		how = "refused"
	}
	h.trace.add("%s: %s %.12s of %s, agent %p: %v", h.name, verb, s.ContainerID, s.Pod, m, err)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ends[verb+" "+how]++
	return err
}

func of(s fixture.Sandbox) (agentapi.Attachment, agentapi.Pod) {
	return attachment(s.ContainerID), agentapi.Pod{Namespace: "shop", Name: s.Pod, UID: s.UID}
}

func (h *host) Add(ctx context.Context, s fixture.Sandbox) (addrs []netip.Addr, err error) {
	a, p := of(s)
	err = h.with(ctx, "ADD", s, func(b agentapi.Backend) error {
		reply, err := b.Add(ctx, agentapi.AddRequest{Attachment: a, Pod: p, Num4: 1, Num6: 1})
		for _, a := range reply.Addresses {
			addrs = append(addrs, a.Addr)
		}
		return err
	})
	return addrs, err
}

func (h *host) Check(ctx context.Context, s fixture.Sandbox, has []netip.Addr) error {
	a, p := of(s)
	err := h.with(ctx, "CHECK", s, func(b agentapi.Backend) error {
		return b.Check(ctx, agentapi.CheckRequest{Attachment: a, Pod: p, Addrs: has})
	})
	if e := agentapi.AsError(err); e != nil && e.Code == agentapi.CodeMismatch && !h.hasLateAddress(a.ContainerID, has) {
		h.t.Error(err)
	}
	return err
}

// hasLateAddress reports whether a late write may have given a container a further address, beside all that it has.
// Its CHECK must fail then.
func (h *host) hasLateAddress(containerID string, has []netip.Addr) bool {
	stored := slices.DeleteFunc(h.allocations(), func(s fixture.Allocation) bool { return s.ContainerID != containerID })
	further := slices.DeleteFunc(slices.Clone(stored), func(s fixture.Allocation) bool { return slices.Contains(has, s.Address) })
	return h.late && len(further) > 0 && len(stored)-len(further) == len(has)
}

// Del repeats the DEL in direct mode if the agent was killed.
func (h *host) Del(ctx context.Context, s fixture.Sandbox) error {
	a, p := of(s)
	for {
		err := h.with(ctx, "DEL", s, func(b agentapi.Backend) error { return b.Del(ctx, agentapi.DelRequest{Attachment: a, Pod: p}) })
		if !errors.Is(err, errDead) {
			return err
		}
	}
}

func (h *host) GC(ctx context.Context, valid []fixture.Sandbox) error {
	r := agentapi.GCRequest{Network: "net", Valid: []agentapi.Attachment{}}
	for _, s := range valid {
		a, _ := of(s)
		r.Valid = append(r.Valid, a)
	}
	return h.with(ctx, "GC", fixture.Sandbox{}, func(b agentapi.Backend) error { return b.GC(ctx, r) })
}

// drained waits until the DEL queue is empty. The time limit is longer than the longest pause
// between two tries.
func (h *host) drained() {
	h.t.Helper()
	for deadline := time.Now().Add(6 * time.Minute); ; <-time.After(10 * time.Millisecond) {
		s, err := h.queue().Stats()
		if err == nil && s.Queued == 0 {
			return
		}
		if time.Now().After(deadline) {
			h.t.Fatalf("the queue of %s has %+v, %v", h.name, s, err)
		}
	}
}

// trace records requests, answers and writes, for the message of a failed test.
type trace struct {
	mu    sync.Mutex
	lines []string
}

func (t *trace) add(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.lines = append(t.lines, time.Now().Format("05.000000 ")+fmt.Sprintf(format, args...))
}

// about returns the lines with a pod, container or address of text.
func (t *trace) about(text string) string {
	t.mu.Lock()
	defer t.mu.Unlock()
	names := regexp.MustCompile(`web-[0-9-]+|[0-9a-f]{12}|10\.[0-9.]+|fd00::[0-9a-f]+`).FindAllString(text, -1)
	var out []string
	for _, line := range t.lines {
		if slices.ContainsFunc(names, func(name string) bool { return strings.Contains(line, name) }) || strings.Contains(line, "agent dies") {
			out = append(out, line)
		}
	}
	return strings.Join(out, "\n")
}
