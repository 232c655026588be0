// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"errors"
	"testing"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// A tool creates a pool under a new name and deletes the old one. An activation is killed before or after any of its writes.
func TestRenameIsCompleted(t *testing.T) {
	for k, killed := 1, true; killed; k++ {
		for _, fault := range []memstore.Fault{memstore.CrashBefore, memstore.Crash} {
			c := newCluster(t)
			c.pool("old", "10.0.0.0/28", 30)
			c.run("node-a", "web")
			c.collect()
			pools := c.mem.Store().Pools
			old, err := pools.Get(t.Context(), "old")
			c.must(err)
			_, err = pools.Create(t.Context(), "new", pool.Pool{Name: "new", Spec: old.Value.Spec})
			c.must(errors.Join(err, pools.Delete(t.Context(), old)))

			s, f := c.mem.Client("operator")
			f.Plan(k, fault)
			_, err = ipam.New(s, ipam.Options{Clock: c.clock}).ReconcilePools(t.Context())
			if killed = err != nil; killed && !errors.Is(err, memstore.ErrCrashed) {
				t.Fatal(err)
			}
			for range 3 {
				c.collect()
			}
			if _, err = pools.Get(t.Context(), "old"); !errors.Is(err, datastore.ErrNotFound) {
				t.Errorf("%v at write %d: the old pool is not gone: %v", fault, k, err)
			}
			blocks, err := c.mem.Store().Blocks.List(t.Context(), datastore.Query{})
			c.must(err)
			if len(blocks) != 1 || blocks[0].Value.Pool != "new" || blocks[0].Value.Counts().Allocated != 1 {
				t.Errorf("%v at write %d: the blocks are %+v", fault, k, blocks)
			}
			c.run("node-b", "next")
			c.must(c.verify())
		}
	}
}

func TestRenameKeepsTheGracePeriodOfAStickyAddress(t *testing.T) {
	m := newMember(t, time.Hour, web)
	m.del(m.pod)
	m.vanish(m.pod)
	m.keeping = owner.Keeping{Keeper: owner.Absent, Successor: owner.Absent}
	pools := m.mem.Store().Pools
	old, err := pools.Get(t.Context(), "v4")
	m.must(err)
	_, err = pools.Create(t.Context(), "new", pool.Pool{Name: "new", Spec: old.Value.Spec})
	m.must(errors.Join(err, pools.Delete(t.Context(), old)))
	if m.passes(time.Second); m.state() != "retained" {
		t.Errorf("it is %s", m.state())
	}
}
