// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"cmp"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/pool"
)

// heirOf returns the booking for another pod that reports a.
func heirOf(a netip.Addr, of block.Type) ipam.Booking {
	return ipam.Booking{Addr: a, Type: of, Handle: "heir", Owner: block.Owner{Namespace: "shop", Pod: "heir", PodUID: "heir", Node: "node-a"}}
}

func isRetained(s *block.Slot) {
	isSticky(s)
	s.Active.Node, s.Active.ContainerID = "", ""
}

// An address in use displaces no owner, even if that has ended (INV-2). It waits, so that it is never free (INV-1).
func TestUseReplacesNoRecord(t *testing.T) {
	pools := []pool.Pool{{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/16"), BlockSize: 24}}}
	for name, tt := range map[string]struct {
		slot  block.Slot
		user  block.Type
		waits bool
	}{
		"the pod has ended":        {podSlot("c1"), block.Workload, true},
		"the IP is sticky":         {podSlot("c1", isSticky), block.Workload, true},
		"the IP is retained":       {podSlot("c1", isRetained), block.Workload, true},
		"the IP is a VM's":         {podSlot("c1", isOfVM), block.Workload, true},
		"a device has it":          {podSlot("c1"), block.DRA, true},
		"a tunnel has it":          {podSlot("c1", func(s *block.Slot) { s.Active.Node = "node-b" }), block.IPIPTunnel, false},
		"a stranger had its UID":   {podSlot("c1", func(s *block.Slot) { s.Active.PodUID, s.Active.Namespace = "heir", "lab" }), block.Workload, true},
		"the record is of the pod": {podSlot("c1", func(s *block.Slot) { s.Active.PodUID = "heir" }), block.Workload, false},
	} {
		s := NewState()
		putBlocks(t, s, "b1", allocated{Slot: tunnelSlot()}, allocated{Slot: tt.slot})
		inUse := slices.Values([]ipam.Booking{heirOf(addrAt(1), tt.user), heirOf(addrAt(2), tt.user)})
		got := s.findUnrecorded(inUse, func(a netip.Addr) bool { return a == addrAt(1) }, pools, same{owner.Present, owner.Absent})
		if len(got) > 0 || slices.Contains(s.losses.waiting, addrAt(1)) != tt.waits {
			t.Errorf("%s: records %+v, and %v wait", name, got, s.losses.waiting)
		}
	}
}

// A pod whose record was lost answers probes, and has been taken for another machine.
func TestReportReplacesAnotherMachine(t *testing.T) {
	pools := []pool.Pool{{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/16"), BlockSize: 24}}}
	s, report := NewState(), heirOf(addrAt(0), block.Workload)
	putBlocks(t, s, "b1", allocated{Slot: block.Slot{State: block.Allocated, Type: block.Foreign, Handle: "foreign.10.0.0.0"}})
	if got := s.findUnrecorded(slices.Values([]ipam.Booking{report}), netip.Addr.IsValid, pools, same{owner.Present, owner.Present}); !slices.Equal(got, []ipam.Booking{report}) {
		t.Errorf("got %+v", got)
	}
}

// Each sign of a loss leads to a comparison, or an IP in use could be allocated again (INV-1). Nothing else does,
// because a late status would bring released IPs back.
func TestSignsOfALoss(t *testing.T) {
	type blockChange = datastore.Change[netip.Prefix, block.Block]
	type affinityChange = datastore.Change[datastore.AffinityKey, datastore.Affinity]
	affinityDeleted := func(state datastore.AffinityState) func(*State, block.Block) {
		return func(s *State, b block.Block) {
			c := put(datastore.AffinityKey{Owner: b.Affinity, CIDR: b.CIDR}, "", datastore.Affinity{State: state})
			s.ApplyAffinity(c)
			c.Kind = datastore.Deleted
			s.ApplyAffinity(c)
		}
	}
	poolChanged := func(edit func(*pool.Pool)) func(*State, block.Block) {
		return func(s *State, _ block.Block) {
			p := s.pools.Items["v4"]
			edit(&p)
			s.ApplyPool(put("v4", p.UID, p))
		}
	}
	written := func(uid string, seqDelta int) func(*State, block.Block) {
		return func(s *State, b block.Block) {
			b.Seq += uint64(seqDelta)
			s.ApplyBlock(put(b.CIDR, cmp.Or(uid, s.blocks.Items[b.CIDR].uid), b))
		}
	}
	const cidr, all = "[10.0.0.0/28]", "[0.0.0.0/0 ::/0]"
	for name, tt := range map[string]struct {
		event func(*State, block.Block)
		want  string
	}{
		"a block is written":            {written("", 1), "[]"},
		"a block is created again":      {written("other", 1), cidr},
		"a block is an older copy":      {written("", -1), cidr},
		"blocks are listed again":       {func(s *State, _ block.Block) { s.ApplyBlock(blockChange{Kind: datastore.Synced}) }, all},
		"affinities are listed again":   {func(s *State, _ block.Block) { s.ApplyAffinity(affinityChange{Kind: datastore.Synced}) }, all},
		"a confirmed affinity vanishes": {affinityDeleted(datastore.Confirmed), cidr},
		"an affinity is released":       {affinityDeleted(datastore.PendingDeletion), "[]"},
		"a pool is written":             {poolChanged(func(*pool.Pool) {}), "[]"},
		"a pool is created again":       {poolChanged(func(p *pool.Pool) { p.UID = "other" }), cidr},
		"a pool is widened":             {poolChanged(func(p *pool.Pool) { p.Spec.CIDR = netip.MustParsePrefix("10.0.0.0/27") }), "[10.0.0.16/28]"},
		"a new pool gets a status": {func(s *State, b block.Block) {
			poolChanged(func(p *pool.Pool) { p.Status.ObservedGeneration = 0 })(s, b)
			poolChanged(func(p *pool.Pool) { p.Status.ObservedGeneration = 1 })(s, b)
		}, cidr},
		"the pool of a loss is deleted": {poolChanged(func(p *pool.Pool) { p.UID, p.Deleting = "other", true }), "[]"},
		"a watch is starting":           {func(s *State, b block.Block) { written("other", 1)(s, b); s.ApplyBlock(blockChange{}) }, "[]"},
	} {
		c := newCluster(t)
		c.pool("v4", "10.0.0.0/28", 28)
		c.run("node-a", "web")
		c.hear()
		signs := c.state.losses.signs
		tt.event(c.state, c.blocks()[0])
		due, pools := c.state.takeLosses()
		if len(pools) == 0 { // nothing is compared without a pool
			due.ranges = nil
		}
		if got := fmt.Sprint(due.ranges); got != tt.want {
			t.Errorf("%s: compares %s, want %s", name, got, tt.want)
		}
		// No change of a pool undoes an allocation.
		if isSign := c.state.losses.signs != signs; len(due.ranges) > 0 && isSign == strings.Contains(name, "pool") {
			t.Errorf("%s: it is a sign of a loss: %t", name, isSign)
		}
	}
}

// A comparison that fails is repeated, or the lost IPs would stay free (INV-1).
func TestFailedComparisonIsRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newReportingCluster(t)
		c.run("node-a", "a1")
		c.setFault(errNoAnswer)
		deleteAll(c, c.store.Blocks)
		after(time.Second)
		c.setFault(nil)
		after(minPassInterval)
		c.wantRecorded()
	})
}

// reporting is an OwnerLookup whose pods report these IPs.
type reporting struct {
	same
	holders []owner.Holder
	current bool
}

func (r reporting) Reported(wanted func(netip.Addr) bool) (iter.Seq[owner.Holder], bool) {
	return func(yield func(owner.Holder) bool) {
		for _, h := range r.holders {
			if wanted(h.Addr) && !yield(h) {
				return
			}
		}
	}, r.current
}

// The affinity of a lost block keeps other nodes out of its range while its node may run pods in it (INV-1).
func TestAffinityOfALostBlock(t *testing.T) {
	for name, tt := range map[string]struct {
		owners OwnerLookup
		stays  bool
	}{
		"no pod reports an IP":       {reporting{same{node: owner.Present}, nil, true}, false},
		"a pod reports an IP":        {reporting{same{node: owner.Present}, []owner.Holder{{Addr: addrAt(1), Owner: block.Owner{Node: "node-a"}}}, true}, true},
		"its node is silent":         {reporting{same{node: owner.Silent}, nil, true}, true},
		"pods are not known":         {reporting{same{node: owner.Present}, nil, false}, true},
		"its node is out of service": {reporting{same{node: owner.OutOfService}, nil, true}, false},
		"its node is deleted":        {reporting{same{node: owner.Absent}, nil, true}, false},
		"there is no cluster":        {same{node: owner.Present}, false},
	} {
		s := NewState()
		key := datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: netip.PrefixFrom(addrAt(0), 24)}
		s.ApplyAffinity(put(key, "a1", datastore.Affinity{State: datastore.Confirmed}))
		s.Scan(tt.owners, epoch)
		if plan, _ := s.Scan(tt.owners, epoch.Add(s.Config().LeakGracePeriod-time.Second)); len(plan.Claims) > 0 && s.isClosed(key, tt.owners) {
			t.Errorf("%s: releases %v within the grace period", name, plan.Claims)
		}
		if plan, _ := s.Scan(tt.owners, epoch.Add(time.Hour)); (len(plan.Claims) == 0) != tt.stays {
			t.Errorf("%s: releases %v", name, plan.Claims)
		}
	}
}
