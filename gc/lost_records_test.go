// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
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

// A report displaces only a retained record, or that of a pod that has certainly ended (INV-1, INV-2).
func TestWhichRecordAReportReplaces(t *testing.T) {
	pools := []pool.Pool{{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/16"), BlockSize: 24}}}
	for name, tt := range map[string]struct {
		slot     block.Slot
		facts    same
		reporter block.Type
		want     bool
	}{
		"the pod has ended":            {podSlot("c1"), same{Present, Absent}, block.Workload, true},
		"the pod runs":                 {podSlot("c1"), same{Present, Present}, block.Workload, false},
		"the pod is unknown":           {podSlot("c1"), same{Present, Unknown}, block.Workload, false},
		"its node is silent":           {podSlot("c1"), same{Silent, Absent}, block.Workload, false},
		"the IP is sticky":             {podSlot("c1", isSticky), same{Present, Absent}, block.Workload, true},
		"its sticky pod runs":          {podSlot("c1", isSticky), same{Present, Present}, block.Workload, false},
		"the IP is retained":           {podSlot("c1", isRetained), same{Present, Present}, block.Workload, true},
		"the same, for the pod's name": {podSlot("c1", isRetained, func(s *block.Slot) { s.Active.Namespace, s.Active.Pod = "shop", "heir" }), same{Present, Present}, block.Workload, false},
		"the same, on a silent node":   {podSlot("c1", isRetained), same{Silent, Present}, block.Workload, false},
		"the IP is a VM's":             {podSlot("c1", isOfVM), same{Present, Absent}, block.Workload, false},
		"a tunnel reports it":          {podSlot("c1"), same{Present, Absent}, block.IPIPTunnel, false},
		"a stranger had its UID":       {podSlot("c1", func(s *block.Slot) { s.Active.PodUID, s.Active.Namespace = "heir", "lab" }), same{Present, Absent}, block.Workload, true},
		"the record is of the pod":     {podSlot("c1", func(s *block.Slot) { s.Active.PodUID = "heir" }), same{Present, Absent}, block.Workload, false},
	} {
		s := NewState()
		putBlocks(t, s, "b1", allocated{Slot: tunnelSlot()}, allocated{Slot: tt.slot})
		reported := slices.Values([]ipam.Booking{heirOf(addrAt(1), tt.reporter), heirOf(addrAt(2), tt.reporter)})
		got := s.findUnrecorded(reported, func(a netip.Addr) bool { return a == addrAt(1) }, pools, tt.facts, epoch)
		if tt.want != (len(got) > 0) || (tt.want && (len(got) != 1 || got[0].Replaces != 2 || got[0].mustWait == tt.slot.Retained())) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// A pod whose record was lost answers probes, and has been taken for a stranger.
func TestReportReplacesAStranger(t *testing.T) {
	pools := []pool.Pool{{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/16"), BlockSize: 24}}}
	s, report := NewState(), heirOf(addrAt(0), block.Workload)
	putBlocks(t, s, "b1", allocated{Slot: block.Slot{State: block.Allocated, Type: block.Foreign, Handle: "foreign.10.0.0.0"}})
	if got := s.findUnrecorded(slices.Values([]ipam.Booking{report}), netip.Addr.IsValid, pools, same{Present, Present}, epoch); !slices.Equal(got, []missingRecord{{Booking: report}}) {
		t.Errorf("got %+v", got)
	}
}

// The keeper of a retained address exists, but no pod of it has the address (INV-1). A late watch may show a report
// that is older than the sticky pod, so the reporter is read again.
func TestRetainedRecordIsReplacedForALiveReporter(t *testing.T) {
	for name, tt := range map[string]struct {
		reporter script
		want     error
	}{
		"it runs":                 {script{node: Present, pod: Present}, nil},
		"it has ended":            {script{node: Present, pod: Absent}, ipam.ErrAddressInUse},
		"it has another IP":       {script{node: Present, pod: Unreported}, ipam.ErrAddressInUse},
		"its node is silent":      {script{node: Silent, pod: Present}, ipam.ErrAddressInUse},
		"its node cannot be read": {script{pod: Present}, errNoAnswer},
	} {
		g := &guest{cluster: newCluster(t)}
		g.pool("v4", "10.0.0.0/24", 28)
		client, retained := ipam.New(g.mem.Store(), ipam.Options{Clock: g.clock}), podSlot("c1", isRetained)
		booking := heirOf(netip.MustParseAddr("10.0.0.5"), block.Workload)
		if err := client.Book(t.Context(), pool.Node{Name: "node-a"}, []ipam.Booking{{Addr: booking.Addr, Type: retained.Type, Handle: retained.Handle, Owner: retained.Active}})[0]; err != nil {
			t.Fatal(err)
		}
		booking.Replaces = g.slot(booking.Addr).Seq
		r := NewRunner(Options{Store: g.mem.Store(), Client: client, Live: tt.reporter})
		err := errors.Join(r.recordMissing(t.Context(), []missingRecord{{Booking: booking}})...)
		if got := g.slot(booking.Addr).Active.Pod; !errors.Is(err, tt.want) || (got == "heir") != (tt.want == nil) {
			t.Errorf("%s: %v, and the IP is recorded for %s", name, err, got)
		}
	}
}

// A pod that was deleted by force may still run, so an uncertain report gets its record only instead of a release.
func TestUncertainReportWaitsForTheLeak(t *testing.T) {
	pools := []pool.Pool{{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/16"), BlockSize: 24}}}
	s, facts := NewState(), same{Present, Absent}
	putBlocks(t, s, "b1", allocated{Slot: podSlot("c1")})
	report := heirOf(addrAt(0), block.Workload)
	report.IsUncertain = true
	for _, passed := range []time.Duration{0, time.Minute, time.Hour} {
		plan, _ := s.Scan(facts, epoch.Add(passed))
		got := s.findUnrecorded(slices.Values([]ipam.Booking{report}), netip.Addr.IsValid, pools, facts, epoch)
		if len(plan.Leaks) > 0 || (len(got) > 0) != (passed == time.Hour) {
			t.Errorf("after %s: releases %v, bookings %v", passed, plan.Leaks, got)
		}
	}
}

// A leak counts only for the record that the pass has seen (INV-2).
func TestLeakOfAnEarlierRecordReplacesNothing(t *testing.T) {
	pools := []pool.Pool{{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/16"), BlockSize: 24}}}
	s, report := NewState(), heirOf(addrAt(0), block.Workload)
	putBlocks(t, s, "b1", allocated{Slot: podSlot("c1")})
	present := s.heldAt(report.Addr, pools).seq
	for seq, want := range map[uint64]int{present: 1, present - 1: 0} {
		s.losses.leaked[report.Addr] = Leak{Slot: block.Slot{Seq: seq}, Reason: OwnerHasAnother}
		got := s.findUnrecorded(slices.Values([]ipam.Booking{report}), netip.Addr.IsValid, pools, same{Present, Unreported}, epoch)
		if len(got) != want || (want > 0 && (got[0].leakedFor != OwnerHasAnother || got[0].mustWait)) {
			t.Errorf("after the leak of record %d: %+v", seq, got)
		}
	}
}

// A pod on a silent node may run for long, and only its record protects its address once it is deleted by force (INV-1).
func TestReportOfASilentNodeReplacesTheRecordOfAnEndedPod(t *testing.T) {
	pools := []pool.Pool{{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/16"), BlockSize: 24}}}
	s, facts, report := NewState(), silentNode("node-b"), heirOf(addrAt(0), block.Workload)
	report.Owner.Node = string(facts)
	putBlocks(t, s, "b1", allocated{Slot: podSlot("c1")})
	record := s.heldAt(report.Addr, pools).slot()
	got := s.findUnrecorded(slices.Values([]ipam.Booking{report}), netip.Addr.IsValid, pools, facts, epoch)
	if len(got) != 1 || !got[0].mayReplace(record, cachedLookup(facts)) {
		t.Errorf("the record stays: %+v", got)
	}
}

// If the record of an ended sticky pod were retained first, the next pod could take the IP before the reporter (INV-1).
func TestStickyRecordIsReplacedBeforeItIsRetained(t *testing.T) {
	pools := []pool.Pool{{Spec: pool.Spec{CIDR: netip.MustParsePrefix("10.0.0.0/16"), BlockSize: 24}}}
	s, report := NewState(), heirOf(addrAt(0), block.Workload)
	report.Owner.Node = "node-b"
	putBlocks(t, s, "b1", allocated{Slot: podSlot("c1", isSticky)})
	if got := s.findUnrecorded(slices.Values([]ipam.Booking{report}), netip.Addr.IsValid, pools, silentNode("node-b"), epoch); len(got) > 0 {
		t.Errorf("the report of a silent node replaces the record: %+v", got)
	}
	record := s.heldAt(report.Addr, pools).slot()
	for name, tt := range map[string]struct {
		reporter, sticky Presence
		want             bool
	}{
		"the sticky pod has ended":    {Present, Absent, true},
		"the sticky pod runs":         {Present, Present, false},
		"the reporter has another IP": {Unreported, Absent, false},
	} {
		live := cachedLookup(same{Present, tt.sticky})
		live.Owner = func(h Holder) Presence {
			if h.Pod == report.Owner.Pod {
				return tt.reporter
			}
			return tt.sticky
		}
		if got := (missingRecord{Booking: report}).mayReplace(record, live); got != tt.want {
			t.Errorf("%s: may replace: %t", name, got)
		}
	}
}

// silentNode has one silent node, and no pod.
type silentNode string

func (n silentNode) Node(name string) Presence {
	if name == string(n) {
		return Silent
	}
	return Present
}

func (silentNode) Owners(of ...Holder) []Presence { return slices.Repeat([]Presence{Absent}, len(of)) }

// The cache may lack a new pod, so its record is replaced only after live reads (INV-2). Every failure is returned,
// because only then is the comparison repeated.
func TestReplacementIsConfirmed(t *testing.T) {
	for name, tt := range map[string]struct {
		live      script
		leakedFor Reason
		broken    string
		want      error
	}{
		"the pod has ended":                {live: script{node: Present, pod: Absent}},
		"the IP has leaked":                {live: script{node: Present, pod: Absent}, leakedFor: OwnerGone},
		"the pod was taken for gone":       {live: script{node: Present, pod: Unreported}, leakedFor: OwnerGone, want: ipam.ErrAddressInUse},
		"the pod has a newer IP":           {live: script{node: Silent, pod: Unreported}, leakedFor: OwnerHasAnother},
		"the pod's other IP may be older":  {live: script{node: Present, pod: Unreported}, want: ipam.ErrAddressInUse},
		"the pod may run on a silent node": {live: script{node: Silent, pod: Absent}, want: ipam.ErrAddressInUse},
		"the pod runs":                     {live: script{node: Present, pod: Present}, leakedFor: OwnerHasAnother, want: ipam.ErrAddressInUse},
		"the pod is being deleted":         {live: script{node: Present, pod: Terminating}, want: ipam.ErrAddressInUse},
		"the pod cannot be read":           {live: script{node: Present}, want: errNoAnswer},
		"the node cannot be read":          {live: script{pod: Absent}, want: errNoAnswer},
		"the block cannot be read":         {live: script{node: Present, pod: Present}, broken: "once", want: errNoAnswer},
		"the block cannot be written":      {live: script{node: Present, pod: Absent}, broken: "writes", want: errNoAnswer},
	} {
		g := &guest{cluster: newCluster(t)}
		g.pool("v4", "10.0.0.0/24", 28)
		booking := heirOf(g.ledger[g.run("node-a", "web").PodUID][0], block.Workload)
		booking.Replaces = g.slot(booking.Addr).Seq
		s, faults := g.mem.Client("collector")
		calls := 0
		faults.Hook(func(_ context.Context, op memstore.Op) error {
			if op.Table != kv.Blocks {
				return nil
			}
			if calls++; (tt.broken == "once" && calls == 1) || (tt.broken == "writes" && op.Write > 0) {
				return errNoAnswer
			}
			return nil
		})
		r := NewRunner(Options{Store: s, Client: ipam.New(s, ipam.Options{Clock: g.clock}), Clock: g.clock, Live: tt.live})
		err := errors.Join(r.recordMissing(t.Context(), []missingRecord{{Booking: booking, leakedFor: tt.leakedFor}})...)
		if got := g.slot(booking.Addr).Active.Pod; !errors.Is(err, tt.want) || (got == "heir") != (tt.want == nil) {
			t.Errorf("%s: %v, and the IP is recorded for %s", name, err, got)
		}
	}
}

// The wait for a record lasts from comparison to comparison, and starts again for another record (INV-2).
func TestEachContestedRecordHasItsOwnWait(t *testing.T) {
	c := &guest{cluster: newCluster(t)}
	c.pool("v4", "10.0.0.0/24", 28)
	addr := c.ledger[c.run("node-a", "web").PodUID][0]
	reports := slices.Values([]ipam.Booking{heirOf(addr, block.Workload)})
	wantWait := func(at time.Duration, want bool) {
		t.Helper()
		c.hear()
		got := c.state.findUnrecorded(reports, netip.Addr.IsValid, slices.Collect(maps.Values(c.state.pools.items)), same{Present, Absent}, epoch.Add(at))
		if len(got) != 1 || got[0].mustWait != want {
			t.Errorf("after %v the missing records are %+v, want one that must wait: %t", at, got, want)
		}
	}
	wantWait(0, true)
	wantWait(time.Minute-1, true)
	wantWait(time.Minute, false)
	_, err := c.client().SetOwner(t.Context(), addr, block.OwnerUpdate{Active: &block.Owner{Namespace: "shop", Pod: "next", PodUID: "next", Node: "node-a"}}, block.OwnerPrecondition{Seq: c.slot(addr).Seq})
	c.must(err)
	wantWait(2*time.Minute, true)
}

// Each sign of a loss leads to a comparison, or an IP in use could be allocated again (INV-1). Nothing else does,
// because a late status would bring released IPs back.
func TestSignsOfALoss(t *testing.T) {
	type blockChange = datastore.Change[netip.Prefix, block.Block]
	type affinityChange = datastore.Change[datastore.AffinityKey, datastore.Affinity]
	affinityDeleted := func(state datastore.AffinityState) func(*State, block.Block) {
		return func(s *State, b block.Block) {
			c := put(datastore.AffinityKey{Owner: b.Affinity, CIDR: b.CIDR}, "", datastore.Affinity{State: state})
			c.Kind = datastore.Deleted
			s.watchAffinity(c)
		}
	}
	poolChanged := func(edit func(*pool.Pool)) func(*State, block.Block) {
		return func(s *State, _ block.Block) {
			p := s.pools.items["v4"]
			edit(&p)
			s.watchPool(put("v4", p.UID, p))
		}
	}
	written := func(uid string, seqDelta int) func(*State, block.Block) {
		return func(s *State, b block.Block) {
			b.Seq += uint64(seqDelta)
			s.watchBlock(put(b.CIDR, cmp.Or(uid, s.blocks.items[b.CIDR].uid), b))
		}
	}
	contested := func(seqDelta uint64) func(*State, block.Block) {
		return func(s *State, b block.Block) {
			slot, _ := b.Slot(addrAt(0))
			s.losses.contested[addrAt(0)] = contest{seq: slot.Seq - seqDelta}
			s.losses.contested[addrAt(256)] = contest{seq: 1} // in another block
			written("", 1)(s, b)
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
		"a contested record stays":      {contested(0), "[]"},
		"a contested record changes":    {contested(1), "[10.0.0.0/32]"},
		"blocks are listed again":       {func(s *State, _ block.Block) { s.watchBlock(blockChange{Kind: datastore.Synced}) }, all},
		"affinities are listed again":   {func(s *State, _ block.Block) { s.watchAffinity(affinityChange{Kind: datastore.Synced}) }, all},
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
		"a watch is starting":           {func(s *State, b block.Block) { written("other", 1)(s, b); s.watchBlock(blockChange{}) }, "[]"},
	} {
		c := newCluster(t)
		c.pool("v4", "10.0.0.0/28", 28)
		c.run("node-a", "web")
		c.hear()
		c.state.losses.released[podAddress{addrAt(1), "ended"}] = epoch
		tt.event(c.state, c.blocks()[0])
		due, pools := c.state.takeLosses()
		if len(pools) == 0 { // nothing is compared without a pool
			due.ranges = nil
		}
		if got := fmt.Sprint(due.ranges); got != tt.want {
			t.Errorf("%s: compares %s, want %s", name, got, tt.want)
		}
		// Reports can be late for the loss of a range. The change of one record is no loss.
		if len(due.ranges) > 0 && due.hasSign == due.ranges[0].IsSingleIP() {
			t.Errorf("%s: hasSign is %t for %v", name, due.hasSign, due.ranges)
		}
		// No change of a pool undoes an allocation, so the releases still show which reports are outdated.
		if isKept := len(c.state.losses.released) > 0; due.hasSign && isKept != strings.Contains(name, "pool") {
			t.Errorf("%s: the release is remembered: %t", name, isKept)
		}
	}
}

// An IP that another pod reports is compared again instead of being released, so it is never free (INV-1).
func TestContestedAddressIsNotPlanned(t *testing.T) {
	s := NewState()
	putBlocks(t, s, "b1", allocated{Slot: podSlot("c1")})
	s.losses.contested[addrAt(0)] = contest{seq: 1}
	if plan, _ := s.Scan(same{Absent, Absent}, epoch); len(plan.Leaks) > 0 || fmt.Sprint(s.losses.ranges) != "[10.0.0.0/32]" {
		t.Errorf("releases %v, and compares %v", leakedOf(plan), s.losses.ranges)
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

// reporting are Facts whose pods report these IPs.
type reporting struct {
	same
	holders []Holder
	current bool
}

func (r reporting) Reported(func(netip.Addr) bool) (iter.Seq[Holder], bool) {
	return slices.Values(r.holders), r.current
}

// The affinity of a lost block keeps other nodes out of its range for as long as a pod may use it (INV-1).
func TestAffinityOfALostBlock(t *testing.T) {
	on := func(node string, i int) []Holder { return []Holder{{Owner: block.Owner{Node: node}, Addr: addrAt(i)}} }
	for name, tt := range map[string]struct {
		facts reporting
		stays bool
	}{
		"a pod reports an IP":        {reporting{same{node: Present}, on("node-a", 1), true}, true},
		"its node is silent":         {reporting{same{node: Silent}, on("node-a", 1), true}, true},
		"pods are not known":         {reporting{same{node: Present}, nil, false}, true},
		"the IP is in another block": {reporting{same{node: Present}, on("node-a", 256), true}, false},
		"the pod is on another node": {reporting{same{node: Present}, on("node-b", 1), true}, false},
		"its node is out of service": {reporting{same{node: OutOfService}, on("node-a", 1), true}, false},
		"its node is deleted":        {reporting{same{node: Absent}, on("node-a", 1), true}, false},
	} {
		s := NewState()
		key := datastore.AffinityKey{Owner: block.Host("node-a"), CIDR: netip.PrefixFrom(addrAt(0), 24)}
		s.ApplyAffinity(put(key, "a1", datastore.Affinity{State: datastore.Confirmed}))
		s.Scan(tt.facts, epoch)
		if plan, _ := s.Scan(tt.facts, epoch.Add(time.Hour)); (len(plan.Claims) == 0) != tt.stays {
			t.Errorf("%s: releases %v", name, plan.Claims)
		}
	}
}
