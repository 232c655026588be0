// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// failEachCall runs each scenario of the methods once for each of its calls, and lets the store refuse that call.
// The caller must learn of the failure. A failed read that counted as "absent" would give an address out twice,
// and a failed release that counted as done would leak it (INV-1, INV-3, INV-14).
func failEachCall(t *testing.T, isChosen func(scenario) bool) {
	for _, s := range append(scenarios(), guardedScenarios()...) {
		if !isChosen(s) {
			continue
		}
		t.Run(s.method+"/"+s.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				s.setup(w)
				stored, now, ledger := w.mem.Snapshot(), w.clock.Now(), w.ledger
				for call := 1; ; call++ {
					w.mem.Restore(stored)
					w.clock.SetTime(now)
					w.ledger = maps.Clone(ledger)
					c, f := w.process("refused")
					var failed memstore.Op
					f.Hook(func(_ context.Context, op memstore.Op) error {
						if op.Index != call {
							return nil
						}
						failed = op
						return datastore.Refused(errMayNot)
					})
					err := s.run(w, c)
					if failed.Index == 0 {
						return
					}
					if !errors.Is(err, errMayNot) {
						t.Errorf("call %d (%v) fails, and the caller gets %v", call, failed, err)
					}
				}
			})
		})
	}
}

func TestFailedCallFailsTheADD(t *testing.T) {
	failEachCall(t, func(s scenario) bool { return s.method == "Attach" })
}

func TestFailedCallFailsTheSplitOrRename(t *testing.T) { failEachCall(t, isSplitOrRename) }

func TestFailedCallFailsAnyOtherOperation(t *testing.T) {
	failEachCall(t, func(s scenario) bool { return s.method != "Attach" && !isSplitOrRename(s) })
}

func isSplitOrRename(s scenario) bool { return s.method == "SplitPool" || s.method == "RenameNode" }

// Without any fault, each operation leaves exactly the addresses of the ledger (INV-1, INV-2, INV-3).
func TestEveryOperationOnAHealthyStore(t *testing.T) {
	for _, s := range scenarios() {
		t.Run(s.method+"/"+s.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { s.undisturbed(t) })
		})
	}
}

// The cache is so far behind that it is empty. No operation may conclude from it that an object is absent (INV-14).
func TestEveryOperationWithAnEmptyCache(t *testing.T) {
	for _, s := range scenarios() {
		if s.method == "CollectBlocks" || strings.HasPrefix(s.name, "one host") {
			continue // CollectBlocks leaves a missed block to its next call, and a sole host has no cache
		}
		t.Run(s.method+"/"+s.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				s.setup(w)
				c, f := w.process("behind")
				f.StaleBy(1000)
				if err := s.run(w, c); !errors.Is(err, s.want) {
					t.Fatalf("got %v, want %v", err, s.want)
				}
				w.settled(s)
			})
		})
	}
}

// guardedScenarios reach the reads that only some requests make before they take an address.
func guardedScenarios() []scenario {
	o := pod("node-a", "u1", "c1")
	small := func(w *world) { w.pool("v4", "10.0.0.0/30", size(30)) }
	as := func(options Options, run func(*world, *Client) error) func(*world, *Client) error {
		return func(w *world, c *Client) error {
			options.Clock = w.clock
			return run(w, New(c.store.Store, options))
		}
	}
	attached := func(w *world) { small(w); w.mustAttach(o, 1, 0) }
	resized := func(w *world) {
		attached(w)
		w.editPool("v4", func(s *pool.Spec) { s.BlockSize = 31 })
	}
	claim := claimant("node-a", 1)
	claim.Num6 = 0
	return []scenario{
		{method: "Attach", name: "a lost block", want: ErrExhausted, setup: func(w *world) {
			attached(w)
			w.loseBlocks()
		}, run: as(Options{Guard: &Guard{}, Warm: &Warm{}}, attachRun(request(pod("node-a", "u2", "c2"), 1, 0)))},
		{method: "Attach", name: "repeated, from the cache", setup: attached, run: as(Options{Warm: &Warm{}}, attachRun(request(o, 1, 0)))},
		{method: "Attach", name: "repeated, in a block of the old size", setup: resized, run: attachRun(request(o, 1, 0))},
		{method: "Attach", name: "a new IPAMClaim", setup: small, run: attachRun(claim)},
		{method: "Detach", name: "from the cache", setup: attached, run: as(Options{Warm: &Warm{}}, func(w *world, c *Client) error { return w.detach(c, o) })},
		{method: "AttachmentIPs", name: "from the cache", setup: attached, run: as(Options{Warm: &Warm{}}, func(w *world, c *Client) error {
			return errorOf(c.AttachmentIPs(w.t.Context(), o.Attachment(), o.Node))
		})},
		{method: "Book", name: "in a pool that is not admitted", setup: func(w *world) {
			w.activateLater()
			small(w)
		}, run: func(w *world, c *Client) error {
			return c.Book(w.t.Context(), pool.Node{Name: "node-a"}, []Booking{inUse("10.0.0.1", o)})[0]
		}},
	}
}

// An object that cannot be decoded may hold the address, or stand in the way. These operations conclude that
// nothing does, so they must fail (INV-1, INV-2, INV-14).
func TestUnreadableObjectIsNotAbsent(t *testing.T) {
	o := pod("node-a", "u1", "c1")
	blocks := func(s *datastore.Store) { s.Blocks = partial[netip.Prefix, block.Block]{s.Blocks} }
	affinities := func(s *datastore.Store) {
		s.Affinities = partial[datastore.AffinityKey, datastore.Affinity]{s.Affinities}
	}
	pools := func(s *datastore.Store) { s.Pools = partial[string, pool.Pool]{s.Pools} }
	locate := func(w *world, c *Client) error { return errorOf(c.Locate(w.t.Context(), addrOf("192.0.2.1"))) }
	keep := func(w *world, c *Client) error {
		w.editPool("v4", func(s *pool.Spec) { s.BlockSize = 31 })
		return attachRun(request(o, 1, 0))(w, c)
	}
	rename := func(w *world, c *Client) error {
		return errorOf(c.RenameNode(w.t.Context(), RenameNodeRequest{From: "node-a", To: "node-b"}))
	}
	split := func(w *world, c *Client) error {
		w.pool("v6", "fd00::/120", size(122))
		return errorOf(c.SplitPool(w.t.Context(), SplitRequest{Pool: "v6", Into: 2, Plan: true}))
	}
	for name, tt := range map[string]struct {
		spoil func(*datastore.Store)
		run   func(*world, *Client) error
	}{
		"the addresses of a sticky pod":   {blocks, attachRun(inSet("node-b", 2))},
		"an address outside the pools":    {blocks, locate},
		"a block that may overlap":        {blocks, keep},
		"an affinity that may overlap":    {affinities, keep},
		"a block of a renamed node":       {blocks, rename},
		"an affinity of a renamed node":   {affinities, rename},
		"a block of a split pool":         {blocks, split},
		"an affinity of a split pool":     {affinities, split},
		"a pool that may overlap a part":  {pools, split},
		"a pool that may overlap another": {pools, func(w *world, c *Client) error { return errorOf(c.ReconcilePools(w.t.Context())) }},
	} {
		t.Run(name, func(t *testing.T) {
			w := smallWorld(t)
			w.mustAttach(o, 1, 0)
			s := w.mem.Store()
			tt.spoil(&s)
			if err := tt.run(w, New(s, Options{Clock: w.clock})); !errors.Is(err, errUnreadable) {
				t.Errorf("got %v, want %v", err, errUnreadable)
			}
		})
	}
}

// newerBlocks shows some blocks in a format that this version does not know. It refuses to write them, with
// errMayNot, so that a test sees the attempt.
type newerBlocks struct {
	datastore.Table[netip.Prefix, block.Block]
	isNewer map[netip.Prefix]bool
}

func (n newerBlocks) show(e blockEntry) (blockEntry, error) {
	if !n.isNewer[e.Key] {
		return e, nil
	}
	wire := block.Encode(e.Value)
	wire.Format = block.Format + 1
	b, err := block.Decode(wire)
	b.Pool, b.Space = e.Value.Pool, e.Value.Space
	e.Value = b
	return e, err
}

func (n newerBlocks) Get(ctx context.Context, cidr netip.Prefix) (blockEntry, error) {
	e, err := n.Table.Get(ctx, cidr)
	if err != nil {
		return e, err
	}
	return n.show(e)
}

func (n newerBlocks) List(ctx context.Context, q datastore.Query) ([]blockEntry, error) {
	list, err := n.Table.List(ctx, q)
	for i := 0; i < len(list) && err == nil; i++ {
		list[i], err = n.show(list[i])
	}
	return list, err
}

func (n newerBlocks) Update(ctx context.Context, e blockEntry) (blockEntry, error) {
	if n.isNewer[e.Key] {
		return blockEntry{}, datastore.Refused(errMayNot)
	}
	return n.Table.Update(ctx, e)
}

func (n newerBlocks) Delete(ctx context.Context, e blockEntry) error {
	if n.isNewer[e.Key] {
		return datastore.Refused(errMayNot)
	}
	return n.Table.Delete(ctx, e)
}

// A block of a newer format may have records that this version does not see, and that a write would drop (INV-2).
func TestBlockOfANewerFormatIsNeverWritten(t *testing.T) {
	for _, s := range scenarios() {
		t.Run(s.method+"/"+s.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				s.setup(w)
				store, isNewer := w.mem.Store(), map[netip.Prefix]bool{}
				for _, e := range w.blocks() {
					isNewer[e.Key] = true
				}
				store.Blocks = newerBlocks{store.Blocks, isNewer}
				if err := s.run(w, New(store, Options{Clock: w.clock})); errors.Is(err, errMayNot) {
					t.Errorf("a block was written: %v", err)
				}
			})
		})
	}
}
