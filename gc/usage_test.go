// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"fmt"
	"testing"
	"time"

	"github.com/allod/allod/ipam/datastore"
)

// INV-13: metrics, the status of a pool and `show` have the same figures. An address counts as
// available when its cooldown is over, although it is collected later.
func TestUseIsTheUtilization(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/28", 28)
	c.config(func(cfg *datastore.Config) { cfg.IPCooldown = 30 * time.Second })
	c.run("node-a", "web-0")
	c.del(c.run("node-a", "web-1"))
	for _, want := range []string{"16 1 1 0 14", "16 1 0 0 15"} {
		_, s := c.collect()
		u := s.Pools[0].Usage
		if got := fmt.Sprint(u.Capacity, u.Allocated, u.Cooling, u.Reserved, u.Available); got != want {
			t.Errorf("use %s, want %s", got, want)
		}
		all, err := c.client().Utilization(t.Context())
		c.must(err)
		if got := fmt.Sprint(all.Pools[0].Usage); got != fmt.Sprint(u) {
			t.Errorf("the utilization is %s, and the use %v", got, u)
		}
		c.wait(30 * time.Second)
	}
}

func TestOnlyTakenEndsAreListedWhileManyAreLeft(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/29", 29)
	for i, want := range []int{1, 1, 1, 4, 5} {
		c.run("node-a", fmt.Sprint("web-", i))
		if _, s := c.collect(); len(s.Pools[0].Taken) != want {
			t.Errorf("%d pods: %+v", i+1, s.Pools[0])
		}
	}
}

func TestOnlyBroadcastLeft(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/30", 30)
	wantLeft := func(when string, want bool) {
		t.Helper()
		if _, s := c.collect(); s.Pools[0].OnlyBroadcastLeft != want {
			t.Errorf("%s: %+v", when, s.Pools[0])
		}
	}
	first := c.run("node-a", "web-0")
	c.run("node-a", "web-1")
	wantLeft("two addresses are free", false)
	c.run("node-a", "web-2")
	wantLeft("the last address is free", true)
	c.run("node-a", "web-3")
	c.del(first)
	c.wait(time.Hour)
	wantLeft("the first address is free", false)
}
