// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// A request whose write may still be applied must learn that, whatever ends it afterwards. Otherwise it
// does not fence the write, and the address leaks (INV-3, INV-7).
func TestLostWriteIsNotForgotten(t *testing.T) {
	refused := datastore.Refused(errMayNot)
	for _, tt := range []struct {
		name string
		// after returns the error of call n after the lost write. Call 1 is the read, call 2 the next write.
		after func(n int, op memstore.Op, f *memstore.Faults) error
	}{
		{"later writes are refused", func(_ int, op memstore.Op, _ *memstore.Faults) error {
			if op.Write > 0 {
				return refused
			}
			return nil
		}},
		{"it lands before the next write, and then the store is down", func(n int, _ memstore.Op, f *memstore.Faults) error {
			if n > 2 {
				return memstore.ErrUnreachable
			}
			if n == 2 {
				f.Deliver()
			}
			return nil
		}},
	} {
		for _, requests := range []int{1, 2, 5} {
			t.Run(fmt.Sprintf("%s, batch of %d", tt.name, requests), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					for i, err := range addInOneBatch(t, requests, tt.after) {
						if !errors.Is(err, ErrUnknownOutcome) {
							t.Errorf("request %d: %v; want an unknown outcome", i, err)
						}
					}
				})
			})
		}
	}
}

// addInOneBatch makes ADDs share a write that arrives late, and returns their errors.
func addInOneBatch(t *testing.T, requests int, after func(int, memstore.Op, *memstore.Faults) error) []error {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/28", size(28))
	w.mustAttach(pod("node-a", "u", "c"), 1, 0)
	c, f := w.process("node-a")
	queued := make(chan struct{})
	lostAt := 0
	f.Plan(3, memstore.LateRequest) // write 2 is a conflict, because the batch has read the block before write 1
	f.Hook(func(_ context.Context, op memstore.Op) error {
		switch {
		case op.Write == 1: // the others queue up behind this write
			<-queued
		case op.Write == 3:
			lostAt = op.Index
		case lostAt > 0:
			return after(op.Index-lostAt, op, f)
		}
		return nil
	})
	errs := make([]error, 1+requests)
	var wg sync.WaitGroup
	for i := range errs {
		wg.Go(func() { _, errs[i] = c.Attach(t.Context(), request(pod("node-a", fmt.Sprint(i), fmt.Sprint(i)), 1, 0)) })
		synctest.Wait()
	}
	close(queued)
	wg.Wait()
	return errs[1:]
}

// A change that finds nothing to do writes nothing, so no conflict would show that the batch has begun with a copy
// from before the allocation. The DEL would succeed, and the address leak (INV-3).
func TestBatchDoesNotDecideOnAnOlderCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.pool("v4", "10.0.0.0/28", size(28))
		w.mustAttach(pod("node-a", "u1", "c1"), 1, 0)
		older := w.blocks()[0]
		ended := pod("node-a", "u2", "c2")
		addr := w.mustAttach(ended, 1, 0)[0]

		queued := make(chan struct{})
		changeNothing := func() {
			_, err := w.c.store.ChangeBlock(t.Context(), older.Key, &older, func(e blockEntry) (block.Block, bool, error) {
				<-queued
				return e.Value, false, nil
			})
			if err != nil {
				t.Error(err)
			}
		}
		del := func() {
			if err := w.detach(w.c, ended); err != nil {
				t.Error(err)
			}
		}
		var callers sync.WaitGroup
		for _, call := range []func(){changeNothing, del, changeNothing} { // the last two queue up behind the first
			callers.Go(call)
			synctest.Wait()
		}
		close(queued)
		callers.Wait()
		if s, _ := w.block("10.0.0.0/28").Slot(addr); s.State == block.Allocated {
			t.Errorf("%s is still allocated after its DEL", addr)
		}
	})
}

// Each change of a batch builds on those before it (INV-1). A change that has failed, that asks for no write, or whose
// caller has gone leaves nothing in the block (INV-3).
func TestBatchStoresOnlyItsSuccessfulChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.pool("v4", "10.0.0.0/29", size(29))
		w.putBlock("10.0.0.0/29", block.Affinity{})
		gone, giveUp := context.WithCancel(t.Context())
		queued := make(chan struct{})
		var callers sync.WaitGroup
		for _, tt := range []struct {
			handle    block.HandleID
			ctx       context.Context
			write     bool
			err, want error
		}{
			{"leader", t.Context(), true, nil, nil},
			{"first", t.Context(), true, nil, nil},
			{"failed", t.Context(), true, errMayNot, errMayNot},
			{"gone", gone, true, nil, context.Canceled},
			{"second", t.Context(), true, nil, nil},
			{"no write", t.Context(), false, nil, nil},
		} {
			callers.Go(func() {
				_, err := w.c.store.ChangeBlock(tt.ctx, netip.MustParsePrefix("10.0.0.0/29"), nil, func(e blockEntry) (block.Block, bool, error) {
					<-queued
					next, _ := e.Value.Allocate(block.Request{N: 1, Type: block.Workload, Handle: tt.handle, Now: epoch})
					return next, tt.write, tt.err
				})
				if !errors.Is(err, tt.want) {
					t.Errorf("%s: %v, want %v", tt.handle, err, tt.want)
				}
			})
			synctest.Wait()
		}
		giveUp()
		close(queued)
		callers.Wait()
		var got []block.HandleID
		for _, s := range w.block("10.0.0.0/29").All() {
			got = append(got, s.Handle)
		}
		if fmt.Sprint(got) != "[leader first second]" {
			t.Errorf("the block has %v", got)
		}
	})
}
