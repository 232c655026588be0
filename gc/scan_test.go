// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"testing"
	"time"

	"github.com/allod/allod/gc/owner"
)

// A pod is deleted without a DEL (case R7). Its address is kept for the grace period, and is
// released within two more passes. A new pod of the same name has its own address (case D2).
func TestLeakIsReleasedAfterItsGrace(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/24", 28)
	old := c.run("node-a", "web-0")
	c.run("node-a", "web-1")
	c.collect()
	c.vanish(old)
	c.run("node-a", "web-0")
	for waited := time.Duration(0); waited < 15*time.Minute; waited += 5 * time.Minute {
		if plan, _ := c.collect(); len(plan.Leaks) != 0 {
			t.Fatalf("after %v: %+v", waited, plan.Leaks)
		}
		c.wait(5 * time.Minute)
	}
	plan, seen := c.collect()
	if len(plan.Leaks) != 1 || plan.Leaks[0].Slot.Active != old || plan.Leaks[0].Reason != owner.OwnerGone {
		t.Errorf("plan: %+v", plan.Leaks)
	}
	if len(seen.Nodes) != 1 || seen.Nodes[0] != (NodeUse{Pool: "v4", Node: "node-a", Blocks: 1, InUse: 3, Candidates: 1}) {
		t.Errorf("use: %+v", seen.Nodes)
	}
	if late := seen.LongestOverdue(); late != 0 {
		t.Errorf("it is released in time, and counts as %v late", late)
	}
	c.must(c.verify())
}

// Case D1: an allocation that is younger than the cached pods is kept, even if the last pass was
// long ago. Case D14: if the address is assigned again, the grace period begins anew.
func TestYoungAllocations(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/32", 32)
	c.seen.nodes["node-a"] = owner.Present
	c.wait(time.Hour)
	for range 3 {
		o := c.run("node-a", "web") // after the caches looked
		c.hear()
		if plan, seen := c.pass(c.mem.Store()); len(plan.Leaks) != 0 || len(seen.Suspects) != 1 || seen.Suspects[0].GoneFor != 0 {
			t.Fatalf("plan %+v, suspects %+v", plan.Leaks, seen.Suspects)
		}
		c.wait(10 * time.Minute) // within the grace period
		delete(c.pods, o.PodUID)
		c.del(o)
	}
}

// Case E8: however many leaks there are, a pass plans a limited number of releases. Failed releases
// do not block the others (case E5).
func TestBatchesRollOver(t *testing.T) {
	const n = 2500 / 32 * 32
	s, _ := large(n)
	now := time.Now()
	s.Scan(pods{}, now)
	now = now.Add(time.Hour)
	bad, released := 0, map[allocationID]bool{}
	for pass := range 6 {
		plan, seen := s.Scan(pods{}, now)
		if len(plan.Leaks) > Batch || len(seen.Suspects) != n {
			t.Fatalf("pass %d: %d planned, %d suspects", pass, len(plan.Leaks), len(seen.Suspects))
		}
		for i, l := range plan.Leaks {
			if i%2 == 0 && pass < 2 {
				bad++
				s.Released(l, errOwned)
				continue
			}
			released[l.identity()] = true
			s.Released(l, errOwned) // the test does not write blocks, so the leak must go behind the others
		}
	}
	if len(released) != n || bad == 0 {
		t.Errorf("%d of %d came to be released", len(released), n)
	}
}
