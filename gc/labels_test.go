// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"net/netip"
	"slices"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// A collector that starts with correct labels has no work, so it reads no block beside its watch.
func TestStartReadsBlocksOnce(t *testing.T) {
	for _, nodes := range []int{2, 20} {
		c := newCluster(t)
		c.pool("v4", "10.0.0.0/24", 30)
		_, err := c.mem.Store().Reservations.Create(t.Context(), "r", pool.Reservation{Name: "r", CIDRs: []netip.Prefix{netip.MustParsePrefix("10.0.0.7/32")}})
		c.must(err)
		for i := range nodes {
			c.run("node-"+strconv.Itoa(i), "web-"+strconv.Itoa(i))
		}
		c.state = NewState()
		if plan, _ := c.collect(); !plan.Empty() {
			t.Errorf("%d nodes: the first plan is %+v", nodes, plan)
		}
	}
}

// An affinity that names another pool than its own is corrected at the start too.
func TestStartCorrectsThePoolOfAnAffinity(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/24", 30)
	c.run("node-a", "web")
	affinities, key := c.mem.Store().Affinities, datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: c.blocks()[0].CIDR}
	e, err := affinities.Get(t.Context(), key)
	c.must(err)
	e.Value.Pool = "former"
	_, err = affinities.Update(t.Context(), e)
	c.must(err)
	c.state = NewState()
	c.collect()
	if e, err := affinities.Get(t.Context(), key); err != nil || e.Value.Pool != "v4" {
		t.Errorf("affinity %+v, %v", e.Value, err)
	}
}

// A node that is behind a split writes the name of the old pool, before or after the collector sees that pool go.
func TestNameOfADeletedPoolIsCorrected(t *testing.T) {
	for _, isPoolGone := range []bool{true, false} {
		c := newCluster(t)
		c.pool("v4", "10.0.0.0/24", 30)
		c.run("node-a", "web")
		c.collect()
		whole := datastore.Entry[string, pool.Pool]{Key: "whole", Value: pool.Pool{Name: "whole", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/23")}}}
		if !isPoolGone {
			c.state.pools.Items[whole.Key] = whole.Value
		}
		e, err := c.mem.Store().Blocks.Get(t.Context(), c.blocks()[0].CIDR)
		c.must(err)
		e.Value = e.Value.Relabel(whole.Key, nil)
		c.state.ApplyBlock(datastore.Change[netip.Prefix, block.Block]{Kind: datastore.Put, Entry: e})
		if !isPoolGone {
			c.state.ApplyPool(datastore.Change[string, pool.Pool]{Kind: datastore.Deleted, Entry: whole})
		}
		if plan, _ := c.pass(c.mem.Store()); !slices.ContainsFunc(plan.Relabel, e.Key.Overlaps) {
			t.Errorf("the pool was gone first: %t; the plan labels %v", isPoolGone, plan.Relabel)
		}
	}
}

func TestLateLabelOfAnEndedReservationIsCorrected(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/24", 30)
	c.run("node-a", "web")
	c.collect()
	e, err := c.mem.Store().Blocks.Get(t.Context(), c.blocks()[0].CIDR)
	c.must(err)
	e.Value = e.Value.Relabel("v4", func(netip.Addr) bool { return false })
	c.state.ApplyBlock(datastore.Change[netip.Prefix, block.Block]{Kind: datastore.Put, Entry: e})
	if plan, _ := c.pass(c.mem.Store()); !slices.Contains(plan.Relabel, e.Key) {
		t.Errorf("the plan labels %v", plan.Relabel)
	}
}

func TestChangedHostRelabelsOnlyItsAddresses(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/24", 30)
	c.collect()
	reserve := func(ordinals ...int) {
		r := pool.Reservation{Name: "servers"}
		for _, i := range ordinals {
			r.Hosts = append(r.Hosts, pool.MACReservation{Addrs: []netip.Addr{netip.AddrFrom4([4]byte{10, 0, 0, byte(i)})}})
		}
		c.state.ApplyReservation(datastore.Change[string, pool.Reservation]{Kind: datastore.Put, Entry: datastore.Entry[string, pool.Reservation]{Key: r.Name, Value: r}})
	}
	reserve(10, 20, 30)
	c.state.Relabelled(slices.Clone(c.state.relabel))
	reserve(30, 10, 40)
	want := []netip.Prefix{netip.MustParsePrefix("10.0.0.20/32"), netip.MustParsePrefix("10.0.0.40/32")}
	if plan, _ := c.pass(c.mem.Store()); !slices.Equal(plan.Relabel, want) {
		t.Errorf("the plan labels %v", plan.Relabel)
	}
}

// Nobody gets the gateway of a waiting edit, so the labels change when the edit is made and when it is taken back (INV-13).
func TestWaitingGatewayRelabelsThePool(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/24", 30)
	c.collect()
	p := c.state.pools.Items["v4"]
	waiting := &pool.Edit{Spec: p.Spec, Generation: p.Generation + 1}
	waiting.Spec.Gateway.First = true
	for i, step := range []struct {
		edit        *pool.Edit
		wantRelabel bool
	}{{waiting, true}, {waiting, false}, {nil, true}} {
		p.Edit = step.edit
		c.state.ApplyPool(datastore.Change[string, pool.Pool]{Kind: datastore.Put, Entry: datastore.Entry[string, pool.Pool]{Key: p.Name, Value: p}})
		if plan, _ := c.pass(c.mem.Store()); slices.Contains(plan.Relabel, p.Spec.CIDR) != step.wantRelabel {
			t.Errorf("step %d: the plan labels %v", i, plan.Relabel)
		}
	}
}

// INV-13: the State expects the label that the library writes.
func TestComputeSpaceAgreesWithRelabel(t *testing.T) {
	cidr, now := netip.MustParsePrefix("10.0.0.4/30"), time.Unix(1, 0)
	p := pool.Pool{Name: "v4", Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/24"), BlockSize: 30}.WithDefaults()}
	rapid.Check(t, func(r *rapid.T) {
		b, err := block.New(cidr, block.Host("node-a"), 1, now)
		if err != nil {
			r.Fatal(err)
		}
		var reserved pool.Reservation
		for i := range b.Size() {
			if rapid.Bool().Draw(r, "reserved") {
				reserved.CIDRs = append(reserved.CIDRs, netip.PrefixFrom(b.Addr(i), 32))
			}
			handle := block.HandleID("h" + strconv.Itoa(i))
			state := rapid.SampledFrom([]block.State{block.Free, block.Allocated, block.Cooling}).Draw(r, "state")
			if state != block.Free {
				b, _ = b.Allocate(block.Request{N: 1, Handle: handle, Type: block.Workload, Now: now, Owner: block.Owner{Node: "node-a"}})
			}
			if state == block.Cooling {
				b, _ = b.ReleaseHandle(handle, now)
			}
		}
		u := pool.NewUnassignable(p, []pool.Reservation{reserved})
		want := b.Relabel(p.Name, func(a netip.Addr) bool { return !u.Contains(a) }).Space
		if got := newBlockRecord(datastore.Entry[netip.Prefix, block.Block]{Key: cidr, Value: b}).computeSpace(u); got != want {
			r.Fatalf("%s, want %s", got, want)
		}
	})
}

func TestCoolingLabelOfABlockWithRoomIsCorrected(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/24", 30)
	c.run("node-a", "web")
	c.collect()
	r := c.state.blocks.Items[c.blocks()[0].CIDR]
	r.space = block.SpaceCooling
	if plan, _ := c.pass(c.mem.Store()); !slices.Contains(plan.Relabel, r.cidr) {
		t.Errorf("the plan labels %v", plan.Relabel)
	}
	clear(c.state.pools.Items)
	if plan, _ := c.pass(c.mem.Store()); len(plan.Relabel) > 0 {
		t.Errorf("without a pool the plan labels %v", plan.Relabel)
	}
}
