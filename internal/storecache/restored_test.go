// SPDX-License-Identifier: Apache-2.0

package storecache_test

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/internal/storecache"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// running runs the cache of r until the end of the test.
func (r *rig) running() {
	r.t.Helper()
	ctx, cancel := context.WithCancel(r.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() { _ = r.memory.Run(ctx) })
	r.t.Cleanup(func() { cancel(); wg.Wait() })
	if err := r.memory.WaitSynced(ctx); err != nil {
		r.t.Fatal(err)
	}
}

// lists returns the number of lists of blocks, and how many failed.
func (r *rig) lists() (n, failed int) {
	for _, op := range r.faults.Ops() {
		if op.Table == "blocks" && op.Verb == memstore.List {
			n++
			if op.Err != nil {
				failed++
			}
		}
	}
	return n, failed
}

// rewrite changes the block as another node does, with a later revision than all before.
func (r *rig) rewrite(change func(block.Block) block.Block) {
	r.t.Helper()
	all := r.mem.Store().Blocks
	e, err := all.Get(r.t.Context(), cidr)
	if err != nil {
		r.t.Fatal(err)
	}
	e.Value = change(e.Value).Fence(epoch.Add(time.Hour))
	if _, err := all.Update(r.t.Context(), e); err != nil {
		r.t.Fatal(err)
	}
}

func same(b block.Block) block.Block { return b }

// Case D11: on a node without requests the blocks are listed soon after the watches were
// interrupted. One list is for all watches, and is repeated until it succeeds. Other nodes have
// written the block since, so no sequence or revision is lower than before: only the missing
// allocation shows the loss.
func TestIdleNodeMeetsRestoredStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.running()
		backup := r.mem.Snapshot()
		list, _ := r.known()
		list[0].Value, _ = list[0].Value.Allocate(block.Request{N: 1, Handle: "h2", Type: block.Workload, Owner: block.Owner{Node: node}, Now: epoch})
		if _, err := r.tables.Blocks.Update(t.Context(), list[0]); err != nil {
			t.Fatal(err)
		}
		n, _ := r.lists()
		back := time.Now().Add(10 * time.Second)
		r.faults.Hook(func(_ context.Context, op memstore.Op) error {
			if op.Table == "blocks" && time.Now().Before(back) {
				return errors.New("forbidden: the roles are not known yet")
			}
			return nil
		})
		r.mem.Restore(backup)
		restored := time.Now()
		for range 5 {
			r.rewrite(same)
		}
		r.faults.ResetWatches()
		<-time.After(2 * time.Minute)
		synctest.Wait()
		if at := r.memory.ReadAt(); at.Before(back) {
			t.Errorf("it was read %v after the store was restored, when nobody could", at.Sub(restored))
		}
		after, failed := r.lists()
		if after-n-failed != 1 || failed == 0 {
			t.Errorf("%d lists of blocks, %d of them failed; want one that did not, after some that did", after-n, failed)
		}
		if len(r.forgot) != 1 || r.forgot[0] != cidr {
			t.Errorf("told of %v", r.forgot)
		}
	})
}

// A node that only borrows has no affinity through which the collector could tell it of a loss.
func TestBorrowerFollowsTheAffinityOfTheBlock(t *testing.T) {
	lender := datastore.AffinityKey{Owner: block.Host("lender"), CIDR: cidr}
	confirmed := datastore.Affinity{State: datastore.Confirmed}
	for name, tt := range map[string]struct {
		key               datastore.AffinityKey
		exists, isNoticed bool
	}{
		"the lender's is written":       {lender, true, true},
		"the lender's is created again": {lender, false, true},
		"the block passes to the node":  {datastore.AffinityKey{Owner: block.Host(node), CIDR: cidr}, false, true},
		"another block's is written":    {datastore.AffinityKey{Owner: lender.Owner, CIDR: netip.MustParsePrefix("10.0.0.4/30")}, true, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			r := newRig(t)
			all := r.mem.Store()
			r.rewrite(func(b block.Block) block.Block {
				b.Affinity = lender.Owner
				return b
			})
			var affinity datastore.Entry[datastore.AffinityKey, datastore.Affinity]
			var err error
			if tt.exists {
				affinity, err = all.Affinities.Create(t.Context(), tt.key, confirmed)
				must(err)
			}
			borrowed, _ := r.known()
			r.running()
			synctest.Wait()
			if n, _ := r.lists(); n != 1 {
				t.Errorf("%s: %d lists of blocks at the start, want 1", name, n)
			}

			must(all.Blocks.Delete(t.Context(), borrowed[0]))
			if tt.exists {
				_, err = all.Affinities.Update(t.Context(), affinity)
			} else {
				_, err = all.Affinities.Create(t.Context(), tt.key, confirmed)
			}
			must(err)
			synctest.Wait()
			if isNoticed := len(r.forgot) > 0; isNoticed != tt.isNoticed {
				t.Errorf("%s: the loss is noticed: %t", name, isNoticed)
			}
		})
	}
}

// Neither an interruption alone, nor releases by others meanwhile, are a sign of a restored
// store.
func TestInterruptedAndNotRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.running()
		r.faults.ResetWatches()
		r.rewrite(func(b block.Block) block.Block {
			b, _ = b.ReleaseHandle("h", epoch)
			return b
		})
		<-time.After(time.Minute)
		synctest.Wait()
		if list, calls := r.known(); calls != 0 || len(list) != 1 || list[0].Value.Counts().Cooling != 1 || len(r.forgot) != 0 {
			t.Errorf("%d calls; memory has %+v, told of %v", calls, list, r.forgot)
		}
	})
}

// Each watch tells of a new list, and does so before the cache uses that list or reads blocks. Neither a
// first list nor a write counts.
func TestListedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		var told atomic.Int32
		proceed := make(chan struct{})
		s, faults := r.mem.Client(node)
		r.faults, r.memory = faults, storecache.New(s, node, storecache.Options{ListedAgain: func() {
			told.Add(1)
			select {
			case <-proceed:
			case <-t.Context().Done():
			}
		}})
		r.running()
		backup := r.mem.Snapshot()
		key := datastore.AffinityKey{Owner: block.Host("other"), CIDR: netip.MustParsePrefix("10.0.0.4/30")}
		if _, err := r.mem.Store().Affinities.Create(t.Context(), key, datastore.Affinity{State: datastore.Confirmed}); err != nil {
			t.Fatal(err)
		}
		want := func(when string, calls int32, hasAffinity bool, lists int) {
			t.Helper()
			<-time.After(time.Minute)
			synctest.Wait()
			_, has := r.memory.KnownAffinity(key)
			if n, _ := r.lists(); told.Load() != calls || has != hasAffinity || n != lists {
				t.Errorf("%s: %d calls, affinity cached: %t, %d lists of blocks; want %d, %t, %d", when, told.Load(), has, n, calls, hasAffinity, lists)
			}
		}
		want("after the first lists and a write", 0, true, 1)
		r.mem.Restore(backup)
		r.faults.ResetWatches()
		want("during the calls", 4, true, 1)
		close(proceed)
		want("after the calls", 4, false, 2)
	})
}
