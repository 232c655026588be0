// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"net/netip"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// An Index at rest notices each change that leaves an IP without an owner (INV-3), or an owner without its record
// (INV-1). It plans the writes again until they are made.
func TestIndexAtRestNoticesChanges(t *testing.T) {
	for name, tt := range map[string]struct {
		after []given
		put   func(*Index, State)
		want  string
	}{
		"the Service is deleted": {[]given{recorded("a", 2)}, func(x *Index, _ State) { x.PutService("a", nil) }, "a: intent[2]! release[2]"},
		"the Service changes": {
			[]given{recorded("a", 2), service("a", shows(2), asks(1), func(s *Service) { s.Version = "2" })},
			func(x *Index, s State) { x.PutService("a", s.Services[0]) }, "a: intent[1 2] new[1] a[1]",
		},
		"the intent is deleted": {nil, func(x *Index, _ State) { x.PutIntent(Intent{Key: handleOf("a")}) }, "a: intent[2]"},
		"the block is deleted":  {[]given{intent("a", 2)}, func(x *Index, _ State) { x.PutBlock(BlockEntry{Key: cidr}) }, "a: adopt[2]"},
		"a pod gets the IP":     {[]given{intent("a", 2), pod(2)}, func(x *Index, s State) { x.PutBlock(s.Blocks[0]) }, aGets0},
		"it gets a second slot": {[]given{recorded("a", 2, 1)}, func(x *Index, s State) { x.PutBlock(s.Blocks[0]) }, "a: intent[1 2] fence-a[2] release[1]"},
	} {
		x, _ := NewIndex(stateOf(service("a", shows(2)), recorded("a", 2), conditionsWritten))
		after := stateOf(tt.after...)
		tt.put(x, after)
		for range 2 {
			if got := describe(t, after, x.Decide(now)); got != tt.want {
				t.Errorf("%s: got %s, want %s", name, got, tt.want)
			}
		}
	}
}

// After a write of its status the known version of a Service is outdated, and may lack an IP that the Service
// shows. Nothing that is linked to it is decided until the next version is there (INV-2).
func TestIndexAwaitsAService(t *testing.T) {
	s := stateOf(service("a", shares), service("b", shares), recorded("k", 1, 2))
	x, _ := NewIndex(s)
	x.Await(s.Services[0], now)
	x.PutService("a", new(*s.Services[0]))
	if got := describe(t, s, x.Decide(now)); got != "" || !x.AwaitsSince().Equal(now) {
		t.Errorf("while it awaits a Service since %v: %s", x.AwaitsSince(), got)
	}
	x.PutService("a", stateOf(service("a", shares, shows(2), func(s *Service) { s.Version = "2" })).Services[0])
	x.Await(s.Services[0], now) // the next version was first
	if got := describe(t, s, x.Decide(now)); got != "k: b[2] release[1]" || !x.AwaitsSince().IsZero() {
		t.Errorf("afterwards it awaits a Service since %v: %s", x.AwaitsSince(), got)
	}
}

// The intent of an awaited Service is in no decision, and still keeps its IP from the others (INV-1).
func TestIntentOutsideTheDecision(t *testing.T) {
	s := stateOf(service("b"), intent("b", 0), service("a"))
	x, _ := NewIndex(s)
	x.Await(s.Services[0], now)
	if got := describe(t, s, x.Decide(now)); got != aGets1 {
		t.Errorf("got %s, want %s", got, aGets1)
	}
}

// An Index lacks the blocks in ranges for pods, so it must not take an IP there for free (INV-1).
func TestTerritory(t *testing.T) {
	ofPods := netip.MustParsePrefix("192.0.2.4/30")
	withRanges := func(s *State) {
		s.Pools[0].Spec.CIDR = netip.MustParsePrefix("192.0.2.0/29")
		s.Pools[0].Spec.Ranges = []pool.AddressRange{
			{Addresses: []pool.Interval{"192.0.2.0/30"}},
			{Addresses: []pool.Interval{"192.0.2.4/30"}, AllowedUses: []pool.Use{pool.UseWorkload}},
		}
	}
	noLongerForServices := func(s *State) {
		withRanges(s)
		s.Pools[0].Spec.Ranges, s.Pools[0].Spec.AllowedUses = nil, []pool.Use{pool.UseWorkload}
		recorded("b", 0)(s)
	}
	for name, tt := range map[string]struct {
		edit       func(*Service)
		needsBlock bool
	}{
		"it shows an IP for Services": {shows(1), false},
		"it shows an IP of no pool":   {shows(9), false},
		"it shows an IP for pods":     {shows(5), true},
		"it asks for an IP for pods":  {asks(5), true},
	} {
		for _, pools := range []given{withRanges, noLongerForServices} {
			s := stateOf(pools, service("a", tt.edit))
			x, _ := NewIndex(stateOf(pools))
			if x.PutService("a", s.Services[0]) == tt.needsBlock {
				t.Errorf("%s: the Index takes the Service: %t", name, tt.needsBlock)
			}
			if x, _ = NewIndex(s); x.Territory().Overlaps(ofPods) != tt.needsBlock || x.Block(cidr).Rev == "" {
				t.Errorf("%s: a new Index has the wrong blocks", name)
			}
		}
	}
}

// A slot of a Service that another leader has added, renewed or removed must count as a difference (INV-8).
func TestHaveSameServiceSlots(t *testing.T) {
	known := stateOf(recorded("a", 2)).Blocks[0].Value
	for name, tt := range map[string]struct {
		state []given
		want  bool
	}{
		"a pod has come":       {[]given{recorded("a", 2), pod(0), released("c", 1, time.Second)}, true},
		"a Service has come":   {[]given{recorded("a", 2), recorded("b", 0)}, false},
		"the slot is free":     {nil, false},
		"it has another owner": {[]given{recorded("b", 2)}, false},
		"it was renewed":       {[]given{pod(0), recorded("a", 2)}, false},
	} {
		if got := HaveSameServiceSlots(known, stateOf(tt.state...).Blocks[0].Value); got != tt.want {
			t.Errorf("%s: %t", name, got)
		}
	}
	if !HasServiceAddress(known) || HasServiceAddress(stateOf(allocated(0, block.Workload, "h", owners["a"])).Blocks[0].Value) {
		t.Error("HasServiceAddress does not go by the type of the slots")
	}
}
