// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// owners returns the affinity of each block, by address.
func (c *cluster) owners() string {
	c.t.Helper()
	var out []string
	for _, b := range c.blocks() {
		out = append(out, b.CIDR.Addr().String()+"="+b.Affinity.String())
	}
	return fmt.Sprint(out)
}

// settle runs passes until everything unused has been released.
func (c *cluster) settle() {
	c.t.Helper()
	for range 10 {
		c.collect()
		c.wait(5 * time.Minute)
	}
}

// A deleted node gives up its blocks at once. A block in which another node has borrowed an address
// stays, without an affinity.
func TestNodeIsCleared(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/29", 30)
	for _, name := range []string{"a0", "a1", "a2"} {
		c.run("node-a", name)
	}
	for range 4 {
		c.run("node-b", "b")
	}
	borrowed := c.run("node-b", "b4") // of node-a's block
	c.lose("node-a")
	plan, _ := c.collect()
	if len(plan.Leaks) != 3 || plan.Leaks[0].Reason != owner.NodeGone || len(plan.Nodes) != 1 || plan.Nodes[0].Name != "node-a" {
		t.Errorf("plan: %+v", plan)
	}
	if got := c.owners(); got != "[10.0.0.0= 10.0.0.4=host:node-b]" && got != "[10.0.0.0=host:node-b 10.0.0.4=]" {
		t.Errorf("blocks: %s", got)
	}
	c.must(c.verify())
	c.del(borrowed)
	c.settle()
	if n := len(c.blocks()); n != 1 { // case E6: an empty block without an owner is deleted
		t.Errorf("%d blocks are left: %s", n, c.owners())
	}
}

// Case D5: if a node comes back before it is cleared, it keeps everything.
func TestNodeIsBack(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/28", 30)
	o := c.run("node-a", "web")
	c.hear()
	delete(c.nodes, "node-a")
	c.sees()
	delete(c.seen.pods, o.PodUID)
	c.nodes["node-a"] = owner.Present
	plan, _ := c.pass(c.mem.Store())
	if len(plan.Nodes) != 1 || len(plan.Leaks) != 1 {
		t.Errorf("plan: %+v", plan)
	}
	if got := c.owners(); got != "[10.0.0.0=host:node-a]" && len(c.blocks()) != 1 {
		t.Errorf("blocks: %s", got)
	}
	c.must(c.verify())
}

// A node keeps its last block of a family. If the pool is deleted, the node keeps no block, and the
// pool is removed after the last one.
func TestEmptyBlocks(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/28", 30)
	var pods []block.Owner
	for range 9 {
		pods = append(pods, c.run("node-a", "web"))
	}
	for _, o := range pods {
		delete(c.pods, o.PodUID)
		c.del(o)
	}
	c.collect()
	c.wait(14 * time.Minute)
	c.collect()
	if n := len(c.blocks()); n != 3 {
		t.Errorf("%d blocks before the grace period is over", n)
	}
	c.wait(time.Minute)
	c.collect()
	if n := len(c.blocks()); n != 1 {
		t.Errorf("%d blocks after it", n)
	}
	pools := c.mem.Store().Pools
	e, err := pools.Get(t.Context(), "v4")
	c.must(err)
	c.must(pools.Delete(t.Context(), e))
	c.collect()
	c.collect()
	if n := len(c.blocks()); n != 0 {
		t.Errorf("%d blocks of a deleted pool", n)
	}
	if _, err := pools.Get(t.Context(), "v4"); !errors.Is(err, datastore.ErrNotFound) {
		t.Errorf("the pool: %v", err)
	}
}

// Interrupted requests leave incomplete claims, some of them without a block (case R9). The
// collector corrects such claims when no request can be at work on them any more.
func TestHalfClaims(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/27", 30)
	c.run("node-a", "web")
	c.run("node-b", "web")
	s := c.mem.Store()
	claims, err := s.Affinities.List(t.Context(), datastore.Query{})
	c.must(err)
	claims[0].Value.State = datastore.PendingDeletion // the block still names the owner
	_, err = s.Affinities.Update(t.Context(), claims[0])
	c.must(err)
	c.must(s.Affinities.Delete(t.Context(), claims[1]))
	for i, state := range []datastore.AffinityState{datastore.Pending, datastore.Confirmed, datastore.PendingDeletion} {
		k := datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(16 + 4*i)}), 30)}
		_, err := s.Affinities.Create(t.Context(), k, datastore.Affinity{State: state, Pool: "v4", PendingSince: c.clock.Now()})
		c.must(err)
	}
	for range 2 {
		if plan, _ := c.collect(); len(plan.Claims)+len(plan.Repair) != 0 {
			t.Fatalf("too early: %+v", plan)
		}
		c.wait(longestRequest / 2)
	}
	c.collect()
	claims, err = s.Affinities.List(t.Context(), datastore.Query{})
	c.must(err)
	blocks := c.blocks()
	if len(claims) != 2 || len(blocks) != 2 {
		t.Fatalf("claims %+v, blocks %s", claims, c.owners())
	}
	for _, e := range claims {
		i := slices.IndexFunc(blocks, func(b block.Block) bool { return b.CIDR == e.Key.CIDR })
		if e.Value.State != datastore.Confirmed || i < 0 || blocks[i].Affinity != e.Key.Owner {
			t.Errorf("claim %+v, blocks %s", e, c.owners())
		}
	}
	c.must(c.verify())
}

func TestShortGracePeriodCollectsSooner(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/28", 30)
	c.config(func(cfg *datastore.Config) { cfg.IPCooldown, cfg.LeakGracePeriod = 0, 20*time.Second })
	c.run("node-a", "web")
	o := c.run("node-a", "web")
	delete(c.pods, o.PodUID)
	c.del(o)
	for _, cooling := range []int{1, 0} {
		c.wait(10 * time.Second)
		if c.collect(); c.blocks()[0].Counts().Cooling != cooling {
			t.Errorf("%+v, want %d cooling", c.blocks()[0].Counts(), cooling)
		}
	}
}

// The block decides whose it is (INV-6). A node that it does not name loses its affinity, and a deleted node loses
// all that it has, whether only the affinity or only the block records it (INV-3).
func TestAffinitiesThatDisagreeWithTheirBlock(t *testing.T) {
	key := func(node string, at int) datastore.AffinityKey {
		return datastore.AffinityKey{Owner: block.Host(node), CIDR: netip.PrefixFrom(addrAt(at), 24)}
	}
	all := []allocated{{podSlot("c1", onNodeB), owner.Present}}
	s := NewState()
	putBlocks(t, s, "b1", all...) // of node-a
	for _, k := range []datastore.AffinityKey{key("node-b", 0), key("node-a", 256)} {
		s.ApplyAffinity(put(k, "", datastore.Affinity{State: datastore.Confirmed}))
	}
	s.Scan(cached{owner.Absent, all}, epoch)
	plan, _ := s.Scan(cached{owner.Absent, all}, epoch.Add(longestRequest))
	ofGoneNode := []datastore.AffinityKey{key("node-a", 0), key("node-a", 256)}
	if !slices.Contains(plan.Claims, key("node-b", 0)) || len(plan.Repair) > 0 || len(plan.Nodes) != 1 || !slices.Equal(plan.Nodes[0].Claims, ofGoneNode) {
		t.Errorf("plan: %+v", plan)
	}
}

// A block without a node is deleted only when it is empty, may be written, and no request can be at work on it.
func TestAbandonedBlockIsCollected(t *testing.T) {
	empty, err := block.New(netip.MustParsePrefix("10.0.0.0/30"), block.Affinity{}, 1, epoch)
	if err != nil {
		t.Fatal(err)
	}
	used, _ := empty.Allocate(block.Request{N: 1, Handle: "h", Type: block.Workload, Now: epoch})
	closed := empty
	closed.Deleting = true
	for name, b := range map[string]block.Block{"empty": empty, "used": used, "closed": closed, "owned": empty.WithAffinity(block.Host("node-a"), epoch)} {
		s := NewState()
		s.ApplyBlock(put(b.CIDR, "b1", b))
		for _, age := range []time.Duration{0, longestRequest - 1, longestRequest} {
			if plan, _ := s.Scan(same{owner.Present, owner.Present}, epoch.Add(age)); (len(plan.Collect) > 0) != (name == "empty" && age == longestRequest) {
				t.Errorf("%s, after %v: collects %v", name, age, plan.Collect)
			}
		}
	}
}

// A block that seems empty keeps its affinity if it may not be written, or if a wrong clock hides when its last IP
// was released. Otherwise the next owner of the range could assign an IP that is not free (INV-1).
func TestOnlyAFreeBlockLosesItsAffinity(t *testing.T) {
	key := datastore.AffinityKey{Owner: block.Affinity{Type: block.VirtualAffinity, Name: "services"}, CIDR: netip.MustParsePrefix("10.0.0.0/30")}
	empty, err := block.New(key.CIDR, key.Owner, 1, epoch)
	if err != nil {
		t.Fatal(err)
	}
	for name, change := range map[string]func(*blockRecord){
		"free":   func(*blockRecord) {},
		"closed": func(r *blockRecord) { r.closed = true },
		"released in the future": func(r *blockRecord) {
			r.cooling = []coolingSlot{newCoolingSlot(0, block.Slot{Released: epoch.Add(2 * time.Hour)})}
		},
	} {
		s := NewState()
		s.ApplyBlock(put(key.CIDR, "b1", empty))
		s.ApplyAffinity(put(key, "", datastore.Affinity{State: datastore.Confirmed}))
		change(s.blocks.Items[key.CIDR])
		s.Scan(same{owner.Present, owner.Present}, epoch)
		if plan, _ := s.Scan(same{owner.Present, owner.Present}, epoch.Add(time.Hour)); slices.Contains(plan.Claims, key) != (name == "free") {
			t.Errorf("%s: releases %v", name, plan.Claims)
		}
	}
}

// Cooled addresses are collected if no node does it. A release time in the future is lowered (case
// C10).
func TestColdBlocks(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/28", 30)
	c.config(func(cfg *datastore.Config) { cfg.IPCooldown = time.Minute })
	c.run("node-a", "web")
	o := c.run("node-a", "web")
	delete(c.pods, o.PodUID)
	c.del(o)
	cooling := func() int { return c.blocks()[0].Counts().Cooling }
	c.wait(2*time.Minute - time.Second)
	if c.collect(); cooling() != 1 {
		t.Error("collected while a write of the node may come")
	}
	c.wait(time.Second)
	if c.collect(); cooling() != 0 {
		t.Error("not collected")
	}
	c.wait(365 * 24 * time.Hour)
	o = c.run("node-a", "web")
	delete(c.pods, o.PodUID)
	c.del(o)
	c.wait(-365 * 24 * time.Hour)
	c.collect()
	c.wait(3 * time.Minute)
	if c.collect(); cooling() != 0 {
		t.Error("not collected for a year")
	}
}

// The label of a block changes with the reservations.
func TestRelabel(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/30", 30)
	c.run("node-a", "web")
	if plan, _ := c.collect(); len(plan.Relabel) != 0 {
		t.Errorf("without a reason: %v", plan.Relabel)
	}
	_, err := c.mem.Store().Reservations.Create(t.Context(), "r", pool.Reservation{Name: "r", CIDRs: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/30")}})
	c.must(err)
	for pass, want := range []int{1, 0} {
		if plan, _ := c.collect(); len(plan.Relabel) != want || c.blocks()[0].Space != block.SpaceReserved {
			t.Errorf("pass %d: %v, the label is %s", pass, plan.Relabel, c.blocks()[0].Space)
		}
	}
	// The collector misses the deletion of the reservation: the watch is broken, or no collector
	// runs.
	for _, restarted := range []bool{false, true} {
		e, err := c.mem.Store().Reservations.Get(t.Context(), "r")
		c.must(err)
		c.must(c.mem.Store().Reservations.Delete(t.Context(), e))
		if restarted {
			c.state = NewState()
		}
		if c.collect(); c.blocks()[0].Space != block.SpaceFree {
			t.Errorf("restarted %t: without the reservation the label is %s", restarted, c.blocks()[0].Space)
		}
		_, err = c.mem.Store().Reservations.Create(t.Context(), "r", e.Value)
		c.must(err)
		c.collect()
	}
}

// Case D15: if the writes for one node fail, the other nodes are not affected. Failed items come
// last.
func TestFailuresAreIsolated(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/28", 30)
	for _, node := range []string{"node-a", "node-b"} {
		c.run(node, "web")
	}
	bad := c.blocks()[0].CIDR.String()
	for _, o := range c.pods {
		c.vanish(o)
	}
	c.collect()
	c.wait(15 * time.Minute)
	c.hear()
	s, faults := c.mem.Client("p")
	faults.Hook(refuses(bad))
	c.pass(s)
	if left := c.blocks()[0].Counts().Allocated + c.blocks()[1].Counts().Allocated; left != 1 {
		t.Errorf("%d addresses are left, want the one that cannot be released", left)
	}
	c.collect()
	c.must(c.verify())
}

// INV-9: while one address of a handle has an owner, none is released.
func TestWholeHandles(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/28", 30)
	gone, there := c.run("node-a", "web"), c.run("node-a", "web")
	for _, o := range []block.Owner{gone, there} {
		handle := block.HandleID("shared")
		_, err := c.client().SetOwner(t.Context(), c.ledger[o.PodUID][0], block.OwnerUpdate{Handle: &handle},
			block.OwnerPrecondition{Active: &o, Alternate: &block.Owner{}})
		c.must(err)
	}
	c.vanish(gone)
	c.collect()
	c.wait(time.Hour)
	plan, seen := c.collect()
	if len(plan.Leaks) != 0 || len(seen.Suspects) != 1 || seen.Suspects[0].Reason != owner.SiblingIsInUse {
		t.Errorf("plan %+v, suspects %+v", plan.Leaks, seen.Suspects)
	}
	c.vanish(there)
	c.collect()
	c.wait(15 * time.Minute)
	c.collect()
	c.must(c.verify())
}

// If a live pod reports a newer address of an interface, the address of its older sandbox is
// released. An address that the pod merely does not report stays (case D3).
func TestSupersededSandbox(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/28", 30)
	first := c.run("node-a", "web")
	second := first
	second.ContainerID, second.IfName = "c-new", "net1"
	c.attach(second) // another interface
	late := &reports{c, c.ledger[first.PodUID][1]}
	pass := func() Plan {
		c.hear()
		c.sees()
		plan, _ := c.state.Scan(late, c.clock.Now())
		r := NewRunner(Options{Store: c.mem.Store(), Client: c.client(), Owners: late, Live: liveReports{late}})
		if report := r.carryOut(t.Context(), plan); report != nil {
			report(c.state)
		}
		c.wait(15 * time.Minute)
		return plan
	}
	for range 3 {
		if plan := pass(); len(plan.Leaks) != 0 {
			t.Fatalf("another interface: %+v", plan.Leaks)
		}
	}
	third := first
	third.ContainerID = "c-newer"
	c.wait(time.Second)
	got, err := c.client().AutoAssign(t.Context(), autoAssign(third)) // without the take-over of an ADD
	c.must(err)
	late.addr = got.V4[0].Addr
	pass()
	if plan := pass(); len(plan.Leaks) != 1 || plan.Leaks[0].Slot.Active != first || plan.Leaks[0].Reason != owner.OwnerHasAnother {
		t.Errorf("plan: %+v", plan.Leaks)
	}
	if n := c.blocks()[0].Counts().Allocated; n != 2 {
		t.Errorf("%d are allocated, want the second interface and the new sandbox", n)
	}
}

// reports is a cluster whose pods all report one address.
type reports struct {
	*cluster
	addr netip.Addr
}

func (r *reports) Node(name string) owner.Presence {
	return snapshotOfCluster{nodes: r.nodes}.Node(name)
}

func (r *reports) Owners(of ...owner.Holder) []owner.Presence { return Each(of, r.owner) }

func (r *reports) owner(h owner.Holder) owner.Presence {
	if h.Addr == r.addr {
		return owner.Present
	}
	return owner.Unreported
}

type liveReports struct{ *reports }

func (l liveReports) Node(_ context.Context, name string) (owner.Presence, error) {
	return l.reports.Node(name), nil
}

func (l liveReports) Owner(_ context.Context, h owner.Holder) (owner.Presence, error) {
	return l.owner(h), nil
}

func autoAssign(o block.Owner) ipam.AutoAssignRequest {
	return ipam.AutoAssignRequest{
		Num4: 1, Host: pool.Node{Name: o.Node}, Use: pool.UseWorkload, Owner: o, Type: block.Workload, Handle: ipam.SandboxHandle(o.Network, o.ContainerID),
	}
}

// refuses returns a hook that rejects every write to one object.
func refuses(key string) func(context.Context, memstore.Op) error {
	return func(_ context.Context, op memstore.Op) error {
		if op.Write > 0 && op.Key == key {
			return errors.New("forbidden")
		}
		return nil
	}
}

// Case E9: State forgets deleted objects.
func TestMemoryIsBounded(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/24", 26)
	for range 50 {
		o := c.run("node-a", "web")
		delete(c.pods, o.PodUID)
		c.collect()
		c.del(o)
		c.collect()
	}
	if n := len(c.state.gone) + len(c.state.idle); n > 1 {
		t.Errorf("%d things are remembered of one empty block", n)
	}
}

// A reservation is deleted while the collector labels the blocks for its creation. The range is
// labelled once more.
func TestRelabelRequestedDuringAPass(t *testing.T) {
	c := newCluster(t)
	c.pool("v4", "10.0.0.0/30", 30)
	c.run("node-a", "web")
	c.collect()
	cidrs := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/30")}
	reservation := datastore.Entry[string, pool.Reservation]{Key: "r", Value: pool.Reservation{Name: "r", CIDRs: cidrs}}
	c.state.ApplyReservation(datastore.Change[string, pool.Reservation]{Kind: datastore.Put, Entry: reservation})
	c.state.ApplyReservation(datastore.Change[string, pool.Reservation]{Kind: datastore.Deleted, Entry: reservation})
	c.state.Relabelled(cidrs) // of the plan that was made between the two changes
	for pass, want := range [][]netip.Prefix{cidrs, nil} {
		if plan, _ := c.collect(); !slices.Equal(plan.Relabel, want) {
			t.Errorf("pass %d labels %v, want %v", pass, plan.Relabel, want)
		}
	}
}
