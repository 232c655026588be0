// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// Keeping implements KeeperLookup. All keepers of a cluster have one state.
func (s snapshotOfCluster) Keeping(owner.Holder) owner.Keeping { return s.keeping }

func (l live) Keeping(context.Context, owner.Holder) (owner.Keeping, error) {
	if l.keeping.Keeper == owner.Unknown {
		return owner.Keeping{}, errors.New("forbidden")
	}
	return l.keeping, nil
}

// member is a cluster with the sticky pod shop/web-0 on node-a.
type member struct {
	*guest
}

func newMember(t *testing.T, grace time.Duration, keeper block.Keeper) member {
	m := member{&guest{cluster: newCluster(t)}}
	m.config(func(c *datastore.Config) { c.LeakGracePeriod = grace })
	m.pool("v4", "10.0.0.0/24", 28)
	m.pod = block.Owner{Network: "net", Namespace: "shop", Pod: "web-0", PodUID: "u1", ContainerID: "c1", IfName: "eth0", Node: "node-a", Keeper: keeper}
	if keeper == releasingOperator {
		m.pod.Retention = block.ReleaseWhenScaled
	}
	m.nodes["node-a"], m.pods["u1"], m.keeping = owner.Present, m.pod, owner.Keeping{Keeper: owner.Present, Successor: owner.Absent}
	got, err := m.client().Attach(t.Context(), ipam.AttachRequest{
		AutoAssignRequest: ipam.AutoAssignRequest{Num4: 1, Host: pool.Node{Name: "node-a"}, Owner: m.pod}, Sticky: &ipam.Sticky{},
	})
	m.must(err)
	m.addr = got.V4[0].Addr
	return m
}

func (m member) state() string {
	switch s := m.slot(m.addr); {
	case s.Retained():
		return "retained"
	case s.IsSticky():
		return "used"
	}
	return "released"
}

const web = block.Keeper(block.StatefulSetKind + "/web")

// releasingOperator is a controller whose pods have the retention Release.
const releasingOperator = block.Keeper("Cluster.example.org/web")

func TestStickyAddresses(t *testing.T) {
	type pods int
	const (
		runs pods = iota
		ended
		lostDEL
	)
	for _, tt := range []struct {
		name    string
		pod     pods
		node    owner.Presence
		keeping owner.Keeping
		want    string
	}{
		{"case K5: scaled down", ended, owner.Present, owner.Keeping{Keeper: owner.Present, Successor: owner.Absent}, "retained"},
		{"the set is deleted", ended, owner.Present, owner.Keeping{Keeper: owner.Absent, Successor: owner.Absent}, "released"},
		{"the set is deleted, its pod is an orphan", runs, owner.Present, owner.Keeping{Keeper: owner.Absent, Successor: owner.Absent}, "used"},
		{"case K19: the set is deleted, the DEL was lost", lostDEL, owner.Present, owner.Keeping{Keeper: owner.Absent, Successor: owner.Absent}, "released"},
		{"the same on a silent node", lostDEL, owner.Silent, owner.Keeping{Keeper: owner.Absent, Successor: owner.Absent}, "used"},
		{"the same on a deleted node", lostDEL, owner.Absent, owner.Keeping{Keeper: owner.Absent, Successor: owner.Absent}, "released"},
		{"the DEL was lost", lostDEL, owner.Present, owner.Keeping{Keeper: owner.Present, Successor: owner.Absent}, "retained"},
		{"case K8: the pod is gone from a silent node", lostDEL, owner.Silent, owner.Keeping{Keeper: owner.Present, Successor: owner.Absent}, "used"},
		{"the pod is gone from a deleted node", lostDEL, owner.Absent, owner.Keeping{Keeper: owner.Present, Successor: owner.Absent}, "retained"},
		{"case K2: a successor reports nothing yet", ended, owner.Present, owner.Keeping{Keeper: owner.Absent, Successor: owner.Present}, "retained"},
		{"a successor runs without it", ended, owner.Present, owner.Keeping{Keeper: owner.Present, Successor: owner.Unplugged}, "released"},
		{"the same, and the pod may run on", lostDEL, owner.Silent, owner.Keeping{Keeper: owner.Present, Successor: owner.Unplugged}, "used"},
		{"the keeper cannot be read", ended, owner.Present, owner.Keeping{Keeper: owner.Unknown, Successor: owner.Absent}, "retained"},
		{"pods cannot be read", ended, owner.Present, owner.Keeping{Keeper: owner.Absent, Successor: owner.Unknown}, "retained"},
	} {
		for _, grace := range []time.Duration{0, time.Hour} {
			t.Run(tt.name+"/"+grace.String(), func(t *testing.T) {
				m := newMember(t, grace, web)
				if tt.pod == ended {
					m.del(m.pod)
				}
				if tt.pod != runs {
					m.vanish(m.pod)
				}
				m.nodes["node-a"], m.keeping = tt.node, tt.keeping
				grace = max(grace, 5*time.Minute)
				if m.passes(grace - time.Second); m.state() == "released" {
					t.Fatal("released within the grace period: breaks INV-2")
				}
				if m.passes(time.Second); m.state() != tt.want {
					t.Fatalf("it is %s, want %s", m.state(), tt.want)
				}
				if m.passes(grace); m.state() != tt.want {
					t.Fatalf("later it is %s, want %s", m.state(), tt.want)
				}
			})
		}
	}
}

func TestStickyAddressOfADeletedPool(t *testing.T) {
	for name, tt := range map[string]struct {
		keeper  block.Keeper
		hadDEL  bool
		keeping owner.Keeping
		want    string
	}{
		"an operator may restart it": {releasingOperator, true, owner.Keeping{Keeper: owner.Absent, Successor: owner.Absent}, "retained"},
		"its set is deleted too":     {web, true, owner.Keeping{Keeper: owner.Absent, Successor: owner.Absent}, "released"},
		"its set exists":             {web, true, owner.Keeping{Keeper: owner.Present, Successor: owner.Absent}, "retained"},
		"a successor waits":          {web, true, owner.Keeping{Keeper: owner.Absent, Successor: owner.Present}, "retained"},
		"its pod has had no DEL":     {web, false, owner.Keeping{Keeper: owner.Absent, Successor: owner.Absent}, "used"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t, time.Hour, tt.keeper)
			if tt.hadDEL {
				m.del(m.pod)
			}
			m.vanish(m.pod)
			m.keeping = tt.keeping
			pools := m.mem.Store().Pools
			e, err := pools.Get(t.Context(), "v4")
			m.must(err)
			m.must(pools.Delete(t.Context(), e))
			if m.passes(time.Second); m.state() != tt.want {
				t.Errorf("it is %s, want %s", m.state(), tt.want)
			}
			if tt.want != "released" && !m.cluster.state.hints.isUrgent {
				t.Error("the next pass is not due soon, although a pool waits for its deletion")
			}
		})
	}
}

func TestSetIsCreatedAgain(t *testing.T) {
	m := newMember(t, time.Hour, web)
	m.del(m.pod)
	m.vanish(m.pod)
	gone, back := owner.Keeping{Keeper: owner.Absent, Successor: owner.Absent}, owner.Keeping{Keeper: owner.Present, Successor: owner.Absent}
	for _, is := range []owner.Keeping{gone, back, gone} {
		m.keeping = is
		m.passes(40 * time.Minute)
	}
	m.wait(time.Hour)
	m.keeping = back // only the live read sees it
	if plan, _ := m.pass(m.mem.Store()); len(plan.Leaks) != 1 || m.state() != "retained" {
		t.Errorf("it is %s after the plan %+v: breaks INV-2", m.state(), plan)
	}
}

// The node of a retained address can go, and its block stays (case K37).
func TestRetainedAddressTiesNoNode(t *testing.T) {
	m := newMember(t, time.Hour, web)
	m.lose("node-a")
	m.passes(time.Second)
	if _, s := m.collect(); m.state() != "retained" || !m.blocks()[0].Affinity.IsZero() || s.Nodes[len(s.Nodes)-1] != (NodeUse{Pool: "v4", Node: NoNode, InUse: 1}) {
		t.Errorf("it is %s in a block of %q; counted: %+v", m.state(), m.blocks()[0].Affinity, s.Nodes)
	}
}

// Case K25: the claim is deleted while its address is written, so no event tells of both.
func TestClaimIsGoneBeforeItsAddressIsSeen(t *testing.T) {
	m := newMember(t, time.Hour, block.NewKeeper(block.ClaimKind, "camera"))
	m.keeping = owner.Keeping{Keeper: owner.Absent, Successor: owner.Absent}
	_, s := m.collect()
	if len(s.Claims) != 1 || s.Claims[0].Pod != "web-0" || s.Claims[0].Addrs[0] != netip.PrefixFrom(m.addr, 24) {
		t.Errorf("claims: %+v", s.Claims)
	}
	m.vanish(m.pod)
	if m.passes(time.Hour); m.state() != "released" {
		t.Errorf("it is %s: breaks INV-3", m.state())
	}
}

func TestClaimKeepsTheAddressOfADeletedVM(t *testing.T) {
	g := newGuest(t, vmGrace)
	g.pod.Keeper = block.NewKeeper(block.ClaimKind, "db.net")
	g.set(g.addr, block.OwnerUpdate{Active: &g.pod})
	g.remove()
	for _, claim := range []owner.Presence{owner.Present, owner.Unknown} {
		g.keeping.Keeper = claim
		g.passes(vmGrace)
		g.has(g.addr)
	}
	g.keeping.Keeper = owner.Absent
	g.passes(vmGrace)
	g.has()
}

func TestKeeperWants(t *testing.T) {
	set := Keeper{Start: 5, Replicas: 2}
	for _, tt := range []struct {
		keeper    block.Keeper
		pod       string
		retention block.Retention
		want      bool
	}{
		{web, "web-9", block.RetainWhenScaled, true},
		{web, "web-9", "of a newer version", true},
		{web, "web-4", block.ReleaseWhenScaled, false},
		{web, "web-5", block.ReleaseWhenScaled, true},
		{web, "web-6", block.ReleaseWhenScaled, true},
		{web, "web-7", block.ReleaseWhenScaled, false},
		{web, "other-7", block.ReleaseWhenScaled, true},
		{"Cluster.db.example.com/pg", "pg-5", block.RetainWhenScaled, true},
		{"Cluster.db.example.com/pg", "pg-5", block.ReleaseWhenScaled, false},
		{block.NewKeeper(block.ClaimKind, "of another network"), "any", "", false},
	} {
		if got := set.Wants(block.Owner{Network: "net", Pod: tt.pod, Keeper: tt.keeper, Retention: tt.retention}); got != tt.want {
			t.Errorf("%+v: got %t", tt, got)
		}
	}
	if !(Keeper{Network: "net"}).Wants(block.Owner{Network: "net", Keeper: block.NewKeeper(block.ClaimKind, "camera")}) {
		t.Error("a claim does not keep the address of its network")
	}
}
