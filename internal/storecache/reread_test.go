// SPDX-License-Identifier: Apache-2.0

package storecache_test

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// oneCheck is the longest time between two periodic checks.
const oneCheck = 15 * time.Minute

var borrowed = netip.MustParsePrefix("10.0.0.4/30")

func waitIdle(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// recordBorrowed records an address of the node in a block of another node, without the cache.
func (r *rig) recordBorrowed() {
	r.t.Helper()
	b, err := block.New(borrowed, block.Host("node-b"), 1, epoch)
	if err != nil {
		r.t.Fatal(err)
	}
	b, _ = b.Allocate(block.Request{N: 1, Handle: "b", Type: block.Workload, Owner: block.Owner{Node: node}, Now: epoch})
	if _, err := r.mem.Store().Blocks.Create(r.t.Context(), borrowed, b); err != nil {
		r.t.Fatal(err)
	}
}

// An idle node makes no list for hours, and still notices the loss of a borrowed address within one check.
func TestChecksReadByName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.recordBorrowed()
		r.running()
		waitIdle(oneCheck)
		before, _ := r.lists()
		waitIdle(5 * time.Hour)
		if age := time.Since(r.memory.ReadAt()); age > oneCheck {
			t.Errorf("the blocks were last read %v ago", age)
		}
		e, err := r.mem.Store().Blocks.Get(t.Context(), borrowed)
		if err := errors.Join(err, r.mem.Store().Blocks.Delete(t.Context(), e)); err != nil {
			t.Fatal(err)
		}
		waitIdle(oneCheck)
		if after, _ := r.lists(); after != before || !slices.Equal(r.forgot, []netip.Prefix{borrowed}) {
			t.Errorf("%d lists, told of %v; want no list, and the borrowed block", after-before, r.forgot)
		}
	})
}

// A record in a block that the cache does not know is found all the same.
func TestChecksFindUnknownBlock(t *testing.T) {
	for name, tt := range map[string]struct {
		before func(*rig)
		within time.Duration
	}{
		"a late write of the previous agent": {func(*rig) {}, oneCheck},
		"a late write of direct mode": {func(r *rig) {
			waitIdle(time.Hour)
			r.memory.Invalidate()
			r.known()
		}, oneCheck},
		"a write without any sign": {func(*rig) { waitIdle(time.Hour) }, 6 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t)
				r.running()
				tt.before(r)
				r.recordBorrowed()
				waitIdle(tt.within)
				if _, ok := r.memory.Known(borrowed); !ok {
					t.Errorf("the block is not known after %v", tt.within)
				}
			})
		})
	}
}

// A block that cannot be read by name does not keep the node from comparing its blocks (case D15).
func TestRereadFallsBackToList(t *testing.T) {
	r := newRig(t)
	r.running()
	r.faults.Hook(func(_ context.Context, op memstore.Op) error {
		if op.Verb == memstore.Get {
			return errors.New("unreadable")
		}
		return nil
	})
	r.rewrite(same)
	if err := r.memory.Reread(t.Context()); err != nil {
		t.Fatal(err)
	}
	if e, _ := r.memory.Known(cidr); e.Value.Seq < uint64(epoch.Add(time.Hour).UnixNano()) {
		t.Errorf("the cache still has sequence %d", e.Value.Seq)
	}
}
