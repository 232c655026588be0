// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// NodeLabels implements labelLookup.
func (snapshotOfCluster) NodeLabels(name string) map[string]string {
	if name == "unknown" {
		return nil
	}
	return map[string]string{"rack": "a"}
}

func (c *cluster) editPool(name string, change func(*pool.Spec)) pool.Pool {
	c.t.Helper()
	pools := c.mem.Store().Pools
	e, err := pools.Get(c.t.Context(), name)
	c.must(err)
	spec := e.Value.Written()
	change(&spec)
	e.Value = e.Value.WithSpec(spec)
	_, err = pools.Update(c.t.Context(), e)
	c.must(err)
	c.collect()
	e, err = pools.Get(c.t.Context(), name)
	c.must(err)
	return e.Value
}

// attachTo gives a running pod a further address, on a secondary network.
func (c *cluster) attachTo(o block.Owner, addr string) block.Owner {
	c.t.Helper()
	o.Network, o.IfName = addr, "net1"
	_, err := c.client().Attach(c.t.Context(), ipam.AttachRequest{
		AutoAssignRequest: ipam.AutoAssignRequest{Host: pool.Node{Name: o.Node}, Use: pool.UseWorkload, Owner: o}, Addrs: []netip.Addr{netip.MustParseAddr(addr)},
	})
	c.must(err)
	return o
}

func (c *cluster) listSecondBlocks() (cidrs []string) {
	for _, b := range c.blocks() {
		if b.Pool == "rail" {
			cidrs = append(cidrs, b.CIDR.String())
		}
	}
	return cidrs
}

// newRailCluster returns a cluster with a pod on the node, and a second pool.
func newRailCluster(t *testing.T, node string, change func(*pool.Spec)) (*cluster, block.Owner) {
	c := newCluster(t)
	c.pool("pods", "10.0.0.0/28", 30)
	o := c.run(node, "web")
	c.pool("rail", "10.1.0.0/28", 30)
	c.editPool("rail", change)
	return c, o
}

func TestIdleNodeKeepsItsSubnet(t *testing.T) {
	second := func(s *pool.Spec) { s.Gateway.Second = true }
	unchanged := func(*pool.Spec) {}
	for name, tt := range map[string]struct {
		node          string
		before, after func(*pool.Spec)
		isKept        bool
	}{
		"a gateway for each block": {"node-a", second, unchanged, true},
		"nodeSubnets":              {"node-a", func(s *pool.Spec) { s.NodeSubnets = true }, unchanged, true},
		"an ordinary pool":         {"node-a", unchanged, unchanged, false},
		"disabled":                 {"node-a", second, func(s *pool.Spec) { s.Disabled = true }, false},
		"narrowed":                 {"node-a", second, func(s *pool.Spec) { s.CIDR = netip.MustParsePrefix("10.1.0.0/29") }, false},
		"still selected":           {"node-a", second, func(s *pool.Spec) { s.NodeSelector = "rack=a" }, true},
		"no longer selected":       {"node-a", second, func(s *pool.Spec) { s.NodeSelector = "rack=b" }, false},
		"unknown labels":           {"unknown", second, func(s *pool.Spec) { s.NodeSelector = "rack=b" }, true},
	} {
		c, o := newRailCluster(t, tt.node, tt.before)
		c.del(c.attachTo(o, "10.1.0.10"))
		c.editPool("rail", tt.after)
		c.settle()
		if got := c.listSecondBlocks(); (len(got) == 1) != tt.isKept {
			t.Errorf("%s: the pool has the blocks %v", name, got)
		}
	}
}

func TestIdleNodeKeepsItsOldestBlock(t *testing.T) {
	c, o := newRailCluster(t, "node-a", func(s *pool.Spec) { s.Gateway.First = true })
	for _, addr := range []string{"10.1.0.6", "10.1.0.2", "10.1.0.10"} {
		c.del(c.attachTo(o, addr))
		c.collect()
		c.wait(time.Second)
	}
	c.settle()
	if got := c.listSecondBlocks(); !slices.Equal(got, []string{"10.1.0.4/30"}) {
		t.Errorf("the node has %v", got)
	}
}

// Failing ADDs keep a bridge's second block from staying empty for a grace period.
func TestNodeSubnetsFollowTheEndOfTheSecondBlock(t *testing.T) {
	c, o := newRailCluster(t, "node-a", func(s *pool.Spec) { s.Gateway.First = true })
	c.attachTo(o, "10.1.0.2")
	second := c.attachTo(o, "10.1.0.6")
	p := c.editPool("rail", func(s *pool.Spec) { s.NodeSubnets = true })
	if plan, _ := c.collect(); p.Edit == nil || !strings.Contains(p.Edit.Message, "10.1.0.0/30 and 10.1.0.4/30") || plan.Activate {
		t.Fatalf("the pool is %+v, and another admission is planned: %t", p, plan.Activate)
	}
	c.del(second)
	for range 3 {
		c.passes(time.Second)
	}
	if p := c.editPool("rail", func(*pool.Spec) {}); !p.Spec.NodeSubnets {
		t.Errorf("the pool is %+v", p)
	}
}
