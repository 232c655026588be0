// SPDX-License-Identifier: Apache-2.0

package sweep

import (
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/ipam/block"
)

// held returns an address of sandbox c1 of pod u1 on node-a, changed by change.
func held(change func(*Allocation)) Allocation {
	h := Allocation{
		Addr: netip.MustParseAddr("10.0.0.1"), Type: block.Workload, Seq: 7,
		Owner: block.Owner{Network: "net", Pod: "web", PodUID: "u1", ContainerID: "c1", IfName: "eth0", Node: "node-a"},
	}
	if change != nil {
		change(&h)
	}
	return h
}

func TestJudge(t *testing.T) {
	now := time.Now()
	stopped := Sandbox{ID: "c1", PodUID: "u1", Created: now.Add(-time.Hour)}
	beforeBoot := Sandbox{ID: "c1", PodUID: "u1", Created: now.Add(-25 * time.Hour)}
	next := Sandbox{ID: "c2", PodUID: "u1", Ready: true, Created: now}
	one := func(change func(*Allocation)) []Allocation { return []Allocation{held(change)} }
	justSeen := []time.Duration{0, 0}
	own := Sandbox{ID: "agent", PodUID: "own", Ready: true}
	other := Sandbox{ID: "c9", PodUID: "u9", Ready: true}
	net1 := func(h *Allocation) {
		h.Addr, h.Owner.Network, h.Owner.IfName = netip.MustParseAddr("10.0.0.2"), "net1", "net1"
	}
	of := func(id string) func(*Allocation) { return func(h *Allocation) { h.Owner.ContainerID = id } }
	tests := []struct {
		name        string
		allocations []Allocation
		ages        []time.Duration // default: an hour
		sandboxes   []Sandbox       // default: the sandbox of our own pod
		uptime      time.Duration   // default: a day
		isAlive     bool            // pod u1
		isDeleting  bool            // pod u1
		outside     bool            // this process runs outside a pod
		inFlight    string          // interface with a request in flight
		want        []Result
	}{
		{name: "left behind", allocations: []Allocation{held(nil)}, want: []Result{missing}},
		{name: "a static pod's", allocations: []Allocation{held(func(h *Allocation) { h.Owner.PodUID = "0f2c9a1b1d6e4c3f" })}, want: []Result{missing}},
		{name: "its sandbox runs", allocations: []Allocation{held(nil)}, sandboxes: []Sandbox{own, {ID: "c1", Ready: true}}, want: []Result{Live}},
		{name: "its sandbox has stopped (case R1)", allocations: []Allocation{held(nil)}, sandboxes: []Sandbox{own, stopped}, want: []Result{Live}},
		{name: "four minutes", allocations: []Allocation{held(nil)}, ages: []time.Duration{startTimeout}, want: []Result{missing}},
		{name: "not four minutes", allocations: []Allocation{held(nil)}, ages: []time.Duration{startTimeout - 1}, want: []Result{Young}},
		{name: "its pod still waits for it", allocations: one(func(h *Allocation) { h.HasEntry = true }), isAlive: true, want: []Result{Young}},
		{name: "its pod runs in another one", allocations: one(func(h *Allocation) { h.HasEntry = true }), isAlive: true, sandboxes: []Sandbox{own, next}, want: []Result{missing}},
		{name: "its pod waits after a stopped one", allocations: one(func(h *Allocation) { h.HasEntry = true }), isAlive: true, sandboxes: []Sandbox{own, {ID: "c0", PodUID: "u1"}}, want: []Result{Young}},
		{name: "its pod waits, but it has no entry", allocations: one(nil), isAlive: true, want: []Result{missing}},
		{name: "a young entry with an old record", allocations: one(func(h *Allocation) { h.Age, h.HasEntry = time.Hour, true }), ages: []time.Duration{time.Minute}, want: []Result{Young}},
		{name: "without an interface", allocations: one(func(h *Allocation) { h.Owner.IfName = "" }), want: []Result{Other}},
		{
			name: "listed, in flight, and with a young interface", allocations: []Allocation{held(func(h *Allocation) { h.WasListed = true }), held(net1)},
			ages: justSeen, inFlight: "eth0", want: []Result{InFlight, InFlight},
		},
		{name: "in flight", allocations: []Allocation{held(nil)}, inFlight: "eth0", want: []Result{InFlight}},
		{
			name: "its other interface is young (INV-9)", allocations: []Allocation{held(nil), held(net1)},
			ages: []time.Duration{time.Hour, time.Minute}, want: []Result{Young, Young},
		},
		{name: "its other interface is in flight (INV-9)", allocations: []Allocation{held(nil), held(net1)}, inFlight: "net1", want: []Result{InFlight, InFlight}},
		{
			name: "another sandbox is young", allocations: []Allocation{held(nil), held(func(h *Allocation) { of("c2")(h); h.Seq++ })},
			ages: []time.Duration{time.Hour, time.Minute}, want: []Result{missing, Young},
		},

		{name: "another node's", allocations: []Allocation{held(func(h *Allocation) { h.Owner.Node = "node-b" })}, want: []Result{Other}},
		{name: "without a pod UID", allocations: []Allocation{held(func(h *Allocation) { h.Owner.PodUID = "" })}, want: []Result{Other}},
		{name: "of a type not known (INV-2)", allocations: []Allocation{held(func(h *Allocation) { h.Type = "newer" })}, want: []Result{Other}},
		{name: "a sticky address", allocations: []Allocation{held(func(h *Allocation) { h.Type = block.Sticky })}, want: []Result{missing}},
		{name: "a virtual machine's", allocations: []Allocation{held(func(h *Allocation) { h.Type = block.VM })}, want: []Result{missing}},

		{name: "it was listed", allocations: one(func(h *Allocation) { h.WasListed = true }), ages: justSeen, want: []Result{missing}},
		{name: "its other interface was listed", allocations: []Allocation{held(func(h *Allocation) { h.WasListed = true }), held(net1)}, ages: justSeen, want: []Result{missing, missing}},
		{name: "an old record", allocations: one(func(h *Allocation) { h.Age = startTimeout }), ages: []time.Duration{podsKnownAfter}, want: []Result{missing}},
		{name: "an old record, just seen", allocations: one(func(h *Allocation) { h.Age = startTimeout }), ages: justSeen, want: []Result{Young}},
		{name: "an old record of a waiting pod", allocations: one(func(h *Allocation) { h.Age = time.Hour }), ages: []time.Duration{time.Minute}, isAlive: true, want: []Result{Young}},
		{name: "an old record of a pod that is being deleted", allocations: one(func(h *Allocation) { h.Age = time.Hour }), ages: []time.Duration{time.Minute}, isDeleting: true, want: []Result{Young}},
		{name: "an old record with an entry", allocations: one(func(h *Allocation) { h.Age, h.HasEntry = time.Hour, true }), ages: justSeen, want: []Result{Young}},
		{name: "a record from before the boot", allocations: one(func(h *Allocation) { h.Age = time.Minute }), ages: []time.Duration{podsKnownAfter}, uptime: time.Minute, want: []Result{missing}},
		{name: "stopped by a reboot", allocations: one(nil), ages: justSeen, sandboxes: []Sandbox{own, beforeBoot}, want: []Result{gone}},
		{name: "stopped, and the clock has jumped", allocations: one(func(h *Allocation) { h.HasEntry = true }), sandboxes: []Sandbox{own, beforeBoot}, want: []Result{Live}},
		{name: "replaced", allocations: one(nil), sandboxes: []Sandbox{own, stopped, next}, want: []Result{gone}},
		{name: "replaced, in flight", allocations: one(nil), sandboxes: []Sandbox{own, stopped, next}, inFlight: "eth0", want: []Result{InFlight}},
		{name: "replaced, in a list without us", allocations: one(nil), sandboxes: []Sandbox{stopped, next}, want: []Result{Unproven}},
		{name: "its next sandbox has stopped too", allocations: one(nil), sandboxes: []Sandbox{own, stopped, {ID: "c2", PodUID: "u1", Created: now}}, want: []Result{Live}},
		{name: "its earlier sandbox runs", allocations: one(nil), sandboxes: []Sandbox{own, stopped, {ID: "c0", PodUID: "u1", Ready: true}}, want: []Result{Live}},
		{name: "a later pod runs", allocations: one(nil), sandboxes: []Sandbox{own, stopped, {ID: "c2", PodUID: "u2", Ready: true, Created: now}}, want: []Result{Live}},
		{name: "without a container ID", allocations: one(of("")), want: []Result{gone}},
		{name: "without a container ID, young", allocations: one(of("")), ages: justSeen, want: []Result{Young}},
		{name: "without a container ID, perhaps in the next sandbox", allocations: one(of("")), sandboxes: []Sandbox{own, stopped, next}, want: []Result{Live}},

		{name: "empty list (case D7)", allocations: []Allocation{held(nil)}, sandboxes: []Sandbox{}, want: []Result{Unproven}},
		{name: "a list without us", allocations: []Allocation{held(nil)}, sandboxes: []Sandbox{other}, want: []Result{Unproven}},
		{name: "a list of our past", allocations: []Allocation{held(nil)}, sandboxes: []Sandbox{{ID: "agent", PodUID: "own"}}, want: []Result{Unproven}},
		{
			name: "outside a pod, a pod of the store runs", allocations: []Allocation{held(nil), held(func(h *Allocation) { of("c9")(h); h.Owner.PodUID = "u9" })},
			outside: true, sandboxes: []Sandbox{other}, want: []Result{missing, Live},
		},
		{
			name: "outside a pod, it has stopped", allocations: []Allocation{held(nil), held(func(h *Allocation) { of("c9")(h); h.Owner.PodUID = "u9" })},
			outside: true, sandboxes: []Sandbox{{ID: "c9", PodUID: "u9", Created: now}}, want: []Result{Unproven, Live},
		},
		{
			name: "outside a pod, it is another node's", allocations: []Allocation{held(nil), held(func(h *Allocation) { of("c9")(h); h.Owner.PodUID, h.Owner.Node = "u9", "node-b" })},
			outside: true, sandboxes: []Sandbox{other}, want: []Result{Unproven, Other},
		},
		{name: "outside a pod, unknown ones run", allocations: []Allocation{held(nil)}, outside: true, sandboxes: []Sandbox{other, {ID: "c8", Ready: true}}, want: []Result{Unproven}},
		{name: "outside a pod, empty list", allocations: []Allocation{held(nil)}, outside: true, sandboxes: []Sandbox{}, want: []Result{Unproven}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			v := passInput{
				node: "node-a", ownPod: "own", now: now, uptime: 24 * time.Hour, allocations: tt.allocations, sandboxes: tt.sandboxes, first: firstSeen{},
				isAlive:      map[string]bool{"u1": tt.isAlive},
				isUnfinished: map[string]bool{"u1": tt.isAlive || tt.isDeleting},
				inFlight:     func(a block.Attachment) bool { return tt.inFlight != "" && a.IfName == tt.inFlight },
			}
			if tt.uptime != 0 {
				v.uptime = tt.uptime
			}
			if tt.outside {
				v.ownPod = ""
			}
			if tt.sandboxes == nil {
				v.sandboxes = []Sandbox{own}
			}
			for i, h := range tt.allocations {
				age := time.Hour
				if tt.ages != nil {
					age = tt.ages[i]
				}
				v.first[h.allocationID()] = v.now.Add(-age)
			}
			if diff := cmp.Diff(tt.want, v.classifyAllocations()); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// The age of an address starts anew when it is assigned again or taken over by another sandbox.
func TestSightings(t *testing.T) {
	start := time.Now()
	s := firstSeen(nil).updated([]Allocation{held(nil)}, start)
	s = s.updated([]Allocation{held(nil)}, start.Add(time.Hour))
	if age := s.ageOf(held(nil), start.Add(time.Hour)); age != time.Hour {
		t.Errorf("seen again: %s old, want 1h", age)
	}
	for name, h := range map[string]Allocation{
		"allocated again": held(func(h *Allocation) { h.Seq++ }),
		"another space":   held(func(h *Allocation) { h.Space = "blue" }),
	} {
		next := s.updated([]Allocation{h}, start.Add(time.Hour))
		if age := next.ageOf(h, start.Add(time.Hour)); age != 0 || len(next) != 1 {
			t.Errorf("%s: %s old, %d remembered; want 0 and 1", name, age, len(next))
		}
	}
}

func TestTurn(t *testing.T) {
	many := make([]string, askLimit+20)
	for i := range many {
		many[i] = string(rune('a' + i))
	}
	tests := []struct {
		name string
		ids  []string
		last string
		want []string
	}{
		{"nobody", nil, "b", nil},
		{"first pass", []string{"a", "b", "c"}, "", []string{"a", "b", "c"}},
		{"after the last", []string{"a", "b", "c"}, "b", []string{"c", "a", "b"}},
		{"the last is gone", []string{"a", "c"}, "b", []string{"c", "a"}},
		{"round", []string{"a", "b"}, "b", []string{"a", "b"}},
		{"limit", many, many[askLimit-1], append(append([]string{}, many[askLimit:]...), many[:askLimit-20]...)},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := nextBatch(tt.ids, tt.last); len(got) != len(tt.want) || cmp.Diff(tt.want, got) != "" && len(got) > 0 {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
