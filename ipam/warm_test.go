// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// remembering is the process of a node agent: one client for long, with a memory.
type remembering struct {
	*Client
	faults *memstore.Faults
	memory *storecache.Store
}

// remember returns an agent that watches nothing: each list asks the store.
func (w *world) remember(node string) remembering {
	s, f := w.mem.Client(node)
	m := storecache.New(s, node, storecache.Options{})
	return remembering{New(m.Store(), Options{Clock: w.clock, Warm: &Warm{Known: m.Known}}), f, m}
}

// watching is remember with everything that is watched in memory.
func (w *world) watching(node string) remembering {
	w.t.Helper()
	c := w.remember(node)
	ctx, cancel := context.WithCancel(w.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { _ = c.memory.Run(ctx) }) // it ends with ctx
	w.t.Cleanup(func() { cancel(); wg.Wait() })
	if err := c.memory.WaitSynced(ctx); err != nil {
		w.t.Fatal(err)
	}
	return c
}

// calls runs do and returns how often it read and wrote.
func (c remembering) calls(do func()) (reads, writes int) {
	r, wr := calls(c.faults)
	do()
	r2, wr2 := calls(c.faults)
	return r2 - r, wr2 - wr
}

// The number of calls that one ADD or DEL costs an agent.
func TestWarmCalls(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/24", size(31)) // 128 blocks
	w.pool("v6", "fd00::/120", size(122))
	w.mustAttach(pod("node-a", "u0", "c0"), 1, 1)
	c := w.watching("node-a")
	one, two := pod("node-a", "u1", "c1"), pod("node-a", "u2", "c2")
	add := func(o block.Owner, n4, n6 int) func() {
		return func() {
			t.Helper()
			if _, err := w.attach(c.Client, request(o, n4, n6)); err != nil {
				t.Fatal(err)
			}
		}
	}
	del := func(o block.Owner) func() {
		return func() {
			t.Helper()
			if err := w.detach(c.Client, o); err != nil {
				t.Fatal(err)
			}
		}
	}
	for _, step := range []struct {
		name          string
		do            func()
		reads, writes int
	}{
		{"ADD", add(one, 1, 0), 0, 1},
		{"ADD repeated", add(one, 1, 0), 1, 0},
		{"CHECK", func() {
			if got, err := c.AttachmentIPs(t.Context(), one.Attachment(), "node-a"); err != nil || len(got) != 1 {
				t.Errorf("%v, %v", got, err)
			}
		}, 1, 0},
		{"take-over", add(pod("node-a", "u1", "c1b"), 1, 0), 0, 1},
		{"DEL of what was taken over", func() { delete(w.ledger, one.Attachment()); del(one)() }, 1, 0},
		{"DEL", del(pod("node-a", "u1", "c1b")), 0, 1},
		{"DEL repeated", del(one), 1, 0},
		{"ADD, dual", add(two, 1, 1), 0, 2},
		{"DEL, dual", del(two), 0, 2},
		{"fill the block", add(one, 1, 0), 0, 1},
		{"ADD that claims a block", add(two, 1, 0), 2, 4},
	} {
		if r, wr := c.calls(step.do); r != step.reads || wr != step.writes {
			t.Errorf("%s: %d reads, %d writes; want %d and %d", step.name, r, wr, step.reads, step.writes)
		}
	}
	w.verify()
}

// Requests that come together share their writes (case E4), and a block that one of
// them claims serves all. Section 11 of the design: 110 ADDs are 12 writes at most.
func TestWarmCrowd(t *testing.T) { synctest.Test(t, testWarmCrowd) }

func testWarmCrowd(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/16", nil)
	s, f := w.mem.Client("node-a")
	m := storecache.New(s, "node-a", storecache.Options{})
	c := New(m.Store(), Options{Clock: w.clock, Warm: &Warm{Known: m.Known, Gather: 300 * time.Millisecond}})
	w.mustAttach(pod("node-a", "u", "c"), 1, 0)
	f.Hook(func(_ context.Context, op memstore.Op) error {
		if op.Write > 0 {
			<-time.After(20 * time.Millisecond) // a write takes its time, and others come meanwhile
		}
		return nil
	})
	const n = 110
	got := make([][]netip.Addr, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			id := fmt.Sprint(i)
			a, err := c.Attach(t.Context(), request(pod("node-a", id, id), 1, 0))
			if err != nil {
				t.Errorf("%d: %v", i, err)
			}
			got[i] = addrs(a.All())
		})
	}
	wg.Wait()
	for i := range n {
		w.ledger[pod("node-a", fmt.Sprint(i), fmt.Sprint(i)).Attachment()] = got[i]
	}
	w.verify()
	if _, writes := calls(f); writes > 12 {
		t.Errorf("%d writes for %d ADDs, want 12 at most: %v", writes, n, f.Ops())
	}
	if len(w.blocks()) != 2 {
		t.Errorf("%d blocks were claimed for %d addresses", len(w.blocks()), n)
	}
}

// A node that has no block yet gets 110 pods within 100 ms, with an API server that takes 10 ms a
// call. The block that one request claims is for the others too.
func TestCrowdOnAFreshNode(t *testing.T) { synctest.Test(t, testCrowdOnAFreshNode) }

func testCrowdOnAFreshNode(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/16", nil)
	s, f := w.mem.Client("node-a")
	m := storecache.New(s, "node-a", storecache.Options{})
	c := New(m.Store(), Options{Clock: w.clock, Warm: &Warm{Known: m.Known, Gather: 25 * time.Millisecond}})
	f.Hook(func(context.Context, memstore.Op) error {
		<-time.After(10 * time.Millisecond)
		return nil
	})
	const n = 110
	var took [n]time.Duration
	var got [n][]netip.Addr
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			<-time.After(time.Duration(i) * 100 * time.Millisecond / n)
			id, began := fmt.Sprint(i), time.Now()
			a, err := c.Attach(t.Context(), request(pod("node-a", id, id), 1, 0))
			if err != nil {
				t.Errorf("%d: %v", i, err)
			}
			got[i], took[i] = addrs(a.All()), time.Since(began)
		})
	}
	wg.Wait()
	for i := range n {
		w.ledger[pod("node-a", fmt.Sprint(i), fmt.Sprint(i)).Attachment()] = got[i]
	}
	w.verify()
	w.claims()
	_, writes := calls(f)
	t.Attr("figures", fmt.Sprintf("%d writes for %d ADDs, the slowest took %s", writes, n, slices.Max(took[:])))
	if writes > 12 {
		t.Errorf("%d writes for %d ADDs, want 12 at most", writes, n)
	}
}

// The API server is so slow that no request of an agent has the time for a whole claim. The requests get the
// node its first address all the same, because each one continues the claim of the last.
func TestWarmSlowStore(t *testing.T) { synctest.Test(t, testWarmSlowStore) }

func testWarmSlowStore(t *testing.T) {
	const call, limit = 1200 * time.Millisecond, 6 * time.Second // of a call, and of an ADD
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/24", size(28))
	c := w.watching("node-a")
	c.faults.Hook(slowly(call))
	o := pod("node-a", "u", "c")
	var err error
	for range 5 {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		var got Assigned
		got, err = c.Attach(ctx, request(o, 1, 0))
		cancel()
		if err == nil {
			w.ledger[o.Attachment()] = addrs(got.All())
			break
		}
	}
	if err != nil {
		t.Errorf("no request gets an address: %v", err)
	}
	w.verify()
	w.claims()
}

// Each call takes so long that a request ends in the middle of its claim. The process finishes the claim,
// and a later request finds the block.
func TestClaimOutlivesItsRequest(t *testing.T) {
	const limit = 6500 * time.Millisecond // of a request
	for name, tt := range map[string]struct {
		call   time.Duration
		full   bool // the node has a block without a free address
		num6   int
		addrs  []netip.Addr
		blocks int
	}{
		"first block":   {call: 2 * time.Second, blocks: 1},
		"slower":        {call: 4 * time.Second, blocks: 1},
		"next block":    {call: 4 * time.Second, full: true, blocks: 2},
		"dual stack":    {call: 2 * time.Second, num6: 1, blocks: 2},
		"given address": {call: 4 * time.Second, addrs: []netip.Addr{netip.MustParseAddr("10.0.0.77")}, blocks: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				w.pool("v4", "10.0.0.0/24", size(30))
				w.pool("v6", "fd00::/120", size(126))
				if tt.full {
					w.mustAttach(pod("node-a", "u0", "c0"), 4, 0)
				}
				agent := w.watching("node-a")
				finish := func(context.Context) error { return nil }
				c := New(agent.memory.Store(), Options{Clock: w.clock, Warm: &Warm{
					Known: agent.memory.Known, Continue: func(f func(context.Context) error) { finish = f },
				}})
				agent.faults.Hook(slowly(tt.call))
				r := request(pod("node-a", "u", "c"), 1, tt.num6)
				r.Addrs = tt.addrs
				for attempt := 1; w.ledger[r.Owner.Attachment()] == nil; attempt++ {
					ctx, cancel := context.WithTimeout(t.Context(), limit)
					got, err := c.Attach(ctx, r)
					cancel()
					if err == nil {
						w.ledger[r.Owner.Attachment()] = addrs(got.All())
					} else if err := finish(t.Context()); err != nil || attempt == 3 {
						t.Fatalf("attempt %d gets no address; the rest of its claim: %v", attempt, err)
					}
				}
				if got := len(w.blocks()); got != tt.blocks {
					t.Errorf("%d blocks, want %d", got, tt.blocks)
				}
				w.verify()
				w.claims()
			})
		})
	}
}

// slowly is a hook of a store that needs this time for each call.
func slowly(call time.Duration) func(context.Context, memstore.Op) error {
	return func(ctx context.Context, _ memstore.Op) error {
		select {
		case <-time.After(call):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// When a pool is full, the requests that have waited use the result of one search: two searches serve any
// number of requests.
func TestWarmCrowdAtTheEndOfAPool(t *testing.T) { synctest.Test(t, testWarmCrowdAtTheEndOfAPool) }

func testWarmCrowdAtTheEndOfAPool(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/30", size(30))
	w.mustAttach(pod("node-b", "u", "c"), 4, 0)
	c := w.remember("node-a")
	c.faults.Hook(func(context.Context, memstore.Op) error {
		<-time.After(5 * time.Millisecond)
		return nil
	})
	const n = 40
	one := func() {
		if _, err := c.Attach(t.Context(), request(pod("node-a", "u", "c"), 1, 0)); !errors.Is(err, ErrExhausted) {
			t.Errorf("%v, want that nothing is left", err)
		}
	}
	searches := func(list []memstore.Op) (lists int) {
		for _, op := range list {
			if op.Verb == memstore.List && op.Table == "blocks" {
				lists++
			}
		}
		return lists
	}
	one()
	first := len(c.faults.Ops())
	each := searches(c.faults.Ops())
	var wg sync.WaitGroup
	for range n {
		wg.Go(one)
	}
	wg.Wait()
	if got := searches(c.faults.Ops()[first:]); got > n/2 {
		t.Errorf("%d lists of blocks for %d requests, %d for one", got, n, each)
	}
	w.verify()
}

// A process that lives on after a fault decides on its cache. The cache must not have the state before a
// write of unknown outcome (INV-7), nor the state before a rival's write (INV-2).
func TestFaultWarm(t *testing.T) {
	for _, s := range attachScenarios() {
		t.Run(s.name, func(t *testing.T) {
			w := newWorld(t)
			s.setup(w)
			c := w.remember("node-a")
			if err := s.run(w, c.Client); !errors.Is(err, s.want) {
				t.Fatalf("without faults: %v, want %v", err, s.want)
			}
			w.settled(s)
			for k := 1; k <= c.faults.Writes(); k++ {
				for _, fault := range []memstore.Fault{memstore.Conflict, memstore.LostReply, memstore.LostRequest, memstore.LateRequest} {
					t.Run(fmt.Sprintf("%s at write %d", fault, k), func(t *testing.T) { s.survived(t, k, fault) })
				}
			}
		})
	}
}

// survived runs s with a fault and lets the same process retry it and give back.
func (s scenario) survived(t *testing.T, k int, fault memstore.Fault) {
	w := newWorld(t)
	s.setup(w)
	c := w.remember("node-a")
	c.faults.Plan(k, fault)
	_ = s.run(w, c.Client) // disturbed judges the errors
	c.faults.Deliver()
	if err := s.run(w, c.Client); !errors.Is(err, s.want) {
		t.Fatalf("retry: %v, want %v", err, s.want)
	}
	if s.refused != nil {
		if err := s.refused(w, c.Client); err != nil {
			t.Fatal(err)
		}
	}
	w.verify()
	w.claims()
	for key := range w.ledger {
		o := block.Owner{Network: key.Network, ContainerID: key.ContainerID, IfName: key.IfName, Node: "node-a"}
		if _, err := c.Detach(t.Context(), DetachRequest{Attachment: key, Node: "node-a"}); err != nil {
			t.Errorf("give back %v: %v", o, err)
		}
		delete(w.ledger, key)
	}
	for _, o := range []string{"node-b"} { // what the setup gave to others
		if _, err := w.c.DetachOthers(t.Context(), "net", o, nil); err != nil {
			t.Error(err)
		}
	}
	w.verify()
}
