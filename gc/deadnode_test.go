// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// silence makes a node stop answering.
func (c *cluster) silence(node string) {
	if c.nodes[node] != owner.Present {
		return
	}
	c.nodes[node] = owner.Silent
	for uid, g := range c.ghosts {
		if g.Node == node {
			c.ghosts[uid] = ghost{Owner: g.Owner}
		}
	}
}

// deleteByForce deletes a pod from the API server. On a silent node the pod runs on.
func (c *cluster) deleteByForce(o block.Owner) {
	delete(c.pods, o.PodUID)
	if c.nodes[o.Node] == owner.Silent {
		c.ghosts[o.PodUID] = ghost{Owner: o}
	} else {
		delete(c.ledger, o.PodUID)
	}
}

// ghost is a running pod that was deleted from the API server.
type ghost struct {
	block.Owner
	until time.Time // when the kubelet ends the pod; zero while the node is silent
}

// powerOff turns off a silent machine, and an operator sets the taint for it.
func (c *cluster) powerOff(node string) {
	if c.nodes[node] == owner.Silent {
		c.nodes[node] = owner.OutOfService
		c.bury(func(g ghost) bool { return g.Node == node })
	}
}

// answer makes a node answer again. Its kubelet ends the ghosts within the grace period.
func (c *cluster) answer(node string) {
	if is := c.nodes[node]; is != owner.Silent && is != owner.OutOfService {
		return
	}
	if c.state.Synced() == nil { // at least one pass sees the silent node
		c.sees()
		c.state.Scan(c.seen, c.clock.Now())
	}
	c.nodes[node] = owner.Present
	for uid, g := range c.ghosts {
		if g.Node == node {
			g.until = c.clock.Now().Add(14 * time.Minute)
			c.ghosts[uid] = g
		}
	}
}

// bury ends the selected ghosts.
func (c *cluster) bury(which func(ghost) bool) {
	for uid, g := range c.ghosts {
		if which(g) {
			delete(c.ghosts, uid)
			delete(c.ledger, uid)
		}
	}
}

// A pod that was deleted by force runs on while its node is silent. So the address stays, however
// long the silence lasts. When the node answers, a new grace period begins.
func TestSilentNodeKeepsAddresses(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/24", 28)
	before, during := c.run("node-a", "web-0"), c.run("node-a", "web-1")
	c.vanish(before)
	c.collect()
	c.wait(14 * time.Minute) // nearly all of its grace period
	c.silence("node-a")
	c.deleteByForce(during)
	for range 20 {
		if plan, seen := c.collect(); len(plan.Leaks)+len(seen.Suspects)+len(c.state.gone) != 0 {
			t.Fatalf("the node is silent: plan %+v, suspects %+v", plan.Leaks, seen.Suspects)
		}
		c.wait(5 * time.Minute)
	}
	c.answer("node-a")
	for range 3 {
		if plan, seen := c.collect(); len(plan.Leaks) != 0 || len(seen.Suspects) != 2 {
			t.Fatalf("the node has just answered: plan %+v, suspects %+v", plan.Leaks, seen.Suspects)
		}
		c.wait(5 * time.Minute)
	}
	if plan, _ := c.collect(); len(plan.Leaks) != 2 || plan.Leaks[0].Reason != owner.OwnerGone {
		t.Errorf("after the grace period: %+v", plan.Leaks)
	}
	c.must(c.verify())
}

// The cached node is still Ready, but the live read finds it silent. So the address stays. When the
// node answers, the grace period begins anew, although no pass has seen the silence.
func TestSilenceIsAskedLive(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/24", 28)
	o := c.run("node-a", "web")
	c.silence("node-a")
	c.deleteByForce(o)
	c.hear()
	c.sees()
	c.seen.nodes["node-a"] = owner.Present
	c.pass(c.mem.Store())
	c.wait(time.Hour)
	if plan, _ := c.pass(c.mem.Store()); len(plan.Leaks) != 1 {
		t.Fatalf("plan: %+v", plan.Leaks)
	}
	c.must(c.verify())
	c.nodes["node-a"] = owner.Present
	c.wait(time.Hour)
	if plan, _ := c.pass(c.mem.Store()); len(plan.Leaks) != 0 {
		t.Errorf("the node has just answered: %+v", plan.Leaks)
	}
}

// If a machine is off, the addresses of its deleted pods are released at once, even without a grace
// period. The node keeps its blocks and its existing pods, because the machine comes back.
func TestNodeOutOfService(t *testing.T) {
	c := newCluster(t)
	c.config(func(cfg *datastore.Config) { cfg.LeakGracePeriod = 0 })
	c.pool("v4", "10.0.0.0/24", 28)
	gone, daemon := c.run("node-a", "web"), c.run("node-a", "daemon")
	c.silence("node-a")
	c.deleteByForce(gone)
	c.collect()
	c.must(c.verify())
	c.powerOff("node-a")
	plan, _ := c.collect()
	if len(plan.Leaks) != 1 || plan.Leaks[0].Reason != owner.NodeOutOfService || len(plan.Nodes) != 0 {
		t.Errorf("plan: %+v", plan)
	}
	c.must(c.verify())
	c.deleteByForce(daemon)
	c.collect()
	c.must(c.verify())
	if all := c.blocks(); len(all) != 1 || all[0].Affinity != block.Host("node-a") {
		t.Errorf("blocks: %s", c.owners())
	}
}

// A machine was off, or its node deleted, and the node is back before the leaks are released. Then
// each address gets a whole grace period.
func TestBackInService(t *testing.T) {
	for _, off := range []owner.Presence{owner.OutOfService, owner.Absent} {
		c := newCluster(t)
		c.pool("v4", "10.0.0.0/24", 28)
		c.run("node-a", "web")
		c.hear()
		for range 4 {
			c.state.Scan(same{off, owner.Absent}, c.clock.Now())
			c.wait(10 * time.Minute)
		}
		plan, _ := c.state.Scan(same{off, owner.Absent}, c.clock.Now())
		r := NewRunner(Options{Store: c.mem.Store(), Client: c.client(), Live: sameLive{same{owner.Present, owner.Absent}}})
		r.carryOut(t.Context(), plan)(c.state)
		if n := c.blocks()[0].Counts().Allocated; len(plan.Leaks) != 1 || n != 1 {
			t.Errorf("it was %v, and is back while its %d leaks are released: %d addresses are left", off, len(plan.Leaks), n)
		}
		if plan, _ := c.state.Scan(same{owner.Present, owner.Absent}, c.clock.Now()); len(plan.Leaks) != 0 {
			t.Errorf("it was %v, and is back: %+v", off, plan.Leaks)
		}
	}
}

// The tunnel addresses of a deleted node stay until no pod there has an address.
func TestTunnelsGoLast(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/24", 28)
	for _, k := range []block.Type{block.IPIPTunnel, block.WireguardTunnel} {
		_, err := c.client().AutoAssign(t.Context(), ipam.AutoAssignRequest{
			Num4: 1, Host: pool.Node{Name: "node-a"}, Use: pool.UseTunnel, Type: k, Handle: block.HandleID(k), Owner: block.Owner{Node: "node-a"},
		})
		c.must(err)
	}
	first, last := c.run("node-a", "web-0"), c.run("node-a", "web-1")
	tunnels := func() (n int) {
		for _, s := range c.blocks()[0].All() {
			if s.State == block.Allocated && owner.IsTunnel(s.Type) {
				n++
			}
		}
		return n
	}
	reasons := func() (out []owner.Reason) {
		plan, _ := c.collect()
		for _, l := range plan.Leaks {
			out = append(out, l.Reason)
		}
		return out
	}
	for _, step := range []struct {
		does    func()
		plans   []owner.Reason
		tunnels int
	}{
		{func() { c.vanish(first); delete(c.nodes, "node-a") }, []owner.Reason{owner.NodeGone}, 2},
		{func() {}, nil, 2},
		{func() { c.vanish(last) }, []owner.Reason{owner.NodeGone}, 2},
		{func() {}, []owner.Reason{owner.NodeGone, owner.NodeGone}, 0},
	} {
		step.does()
		if got, left := reasons(), tunnels(); !slices.Equal(got, step.plans) || left != step.tunnels {
			t.Errorf("plan %v, %d tunnel addresses are left; want %+v", got, left, step)
		}
	}
}
