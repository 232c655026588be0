// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"errors"
	"testing"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// An operator splits a pool, and the command is killed before or after any of its writes. The
// collector must not delete the claims, although it does so for a pool that is only deleted. Once
// the new pools serve, the collector completes the split.
func TestSplitIsCompleted(t *testing.T) {
	completed := 0
	for k, killed := 1, true; killed; k++ {
		for _, fault := range []memstore.Fault{memstore.CrashBefore, memstore.Crash} {
			c := newCluster(t)
			c.pool("v4", "10.0.0.0/28", 30)
			c.run("node-a", "web")
			idle := c.run("node-b", "job")
			c.del(idle) // node-b has an empty block
			s, f := c.mem.Client("operator")
			f.Plan(k, fault)
			_, err := ipam.New(s, ipam.Options{Clock: c.clock}).SplitPool(t.Context(), ipam.SplitRequest{Pool: "v4", Into: 2})
			if killed = err != nil; killed && !errors.Is(err, memstore.ErrCrashed) {
				t.Fatal(err)
			}
			whole, err := c.mem.Store().Pools.Get(t.Context(), "v4")
			open := err == nil && !whole.Value.Deleting
			for range 3 {
				c.collect()
			}
			_, err = c.mem.Store().Pools.Get(t.Context(), "v4")
			if gone := errors.Is(err, datastore.ErrNotFound); gone == open {
				t.Errorf("%v at write %d: the pool was open: %t, is gone: %t", fault, k, open, gone)
			} else if gone && killed {
				completed++
			}
			claims, err := c.mem.Store().Affinities.List(t.Context(), datastore.Query{})
			c.must(err)
			for _, e := range claims {
				if (e.Value.Pool == "v4") != open || e.Value.State != datastore.Confirmed {
					t.Errorf("%v at write %d: claim %v is %+v", fault, k, e.Key, e.Value)
				}
			}
			if len(claims) != 2 {
				t.Errorf("%v at write %d: %d claims are left", fault, k, len(claims))
			}
			c.run("node-c", "new")
			c.must(c.verify())
		}
	}
	if completed < 5 {
		t.Errorf("the collector had something to complete %d times", completed)
	}
}
