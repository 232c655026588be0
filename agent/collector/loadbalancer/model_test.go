// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"context"
	"flag"
	"log"
	"net/netip"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// TestMain lowers the default number of histories, which are slow under the race detector.
func TestMain(m *testing.M) {
	if err := flag.Set("rapid.checks", "30"); err != nil {
		log.Fatal(err)
	}
	m.Run()
}

// Six Services compete for too few addresses, while leaders crash, lose writes and overtake each other,
// and the collector removes empty blocks. oracle_test.go has the rules (INV-1, INV-2, INV-3, INV-8).
// For a long run: -rapid.checks=5000 -rapid.steps=60.
func TestRandomServices(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		rapid.SyncTest(r, func(r *rapid.T) {
			h := &history{world: smallWorld(r), r: r}
			h.pool("extra", extra+"/32", manual)
			r.Repeat(map[string]func(*rapid.T){
				"one change":  func(*rapid.T) { h.event()() },
				"two changes": func(*rapid.T) { h.event()(); h.event()() },
				"fault":       func(*rapid.T) { h.event()(); h.faultyLeader() },
				"pause":       func(*rapid.T) { h.event()(); h.pausingLeader() },
				"rest":        func(*rapid.T) { h.rest() },
			})
			h.rest()
			for _, name := range names {
				h.remove(name)
			}
			if h.settle(); len(h.slots()) > 0 {
				r.Fatalf("%v are left: breaks INV-3", h.slots())
			}
		})
	})
}

const extra = "198.51.100.7"

var names = []string{"a", "b", "c", "d", "e", "f"}

// history is a world in which rapid chooses the events.
type history struct {
	*world
	r     *rapid.T
	late  []*leader
	v4Off bool
}

// choose draws evenly. The generators of rapid prefer small numbers, which would starve most events.
func choose[T any](h *history, label string, from ...T) T {
	even := rapid.Custom(func(r *rapid.T) (n int) {
		for range 8 {
			if n *= 2; rapid.Bool().Draw(r, "bit") {
				n++
			}
		}
		return n % len(from)
	})
	return from[even.Draw(h.r, label)]
}

// event draws a change by a user, an operator or the collector. Any goroutine may run the change.
func (h *history) event() func() {
	switch choose(h, "event", "edit", "edit", "edit", "edit", "edit", "edit", "edit", "remove", "pool", "wait", "collect") {
	case "remove":
		name := choose(h, "name", names...)
		return func() { h.r.Log("remove", name); h.remove(name) }
	case "pool":
		return func() {
			h.v4Off = !h.v4Off
			h.r.Log("pool v4 is disabled:", h.v4Off)
			h.pool("v4", a0+"/30", func(s *pool.Spec) { s.Disabled = h.v4Off })
		}
	case "wait":
		return func() { h.r.Log("wait"); h.wait(40 * time.Second) }
	case "collect":
		return func() { h.r.Log("collect"); h.collect() }
	}
	name, key := choose(h, "name", names...), choose(h, "key", "", "k", "k", "l")
	change := choose(h, "edit", shares(key, 80), shares(key, 81), shares(key, 82), shares(key, 83), dualStack, singleStack,
		asksFor(""), asksFor(a0), asksFor(a1), asksFor(extra), fromPool(""), fromPool("v4"), fromPool("extra"),
		asksFor("mistake"), clusterIP, ofClass(ourClass), ofClass(ourClass))
	return func() {
		if h.get(name) == nil {
			h.create(name, change)
		} else {
			h.change(name, change)
		}
		s := h.get(name)
		h.r.Log("edit", name, s.UID, s.LoadBalancer, s.Families, s.Ports, s.Annotations, s.Shown)
	}
}

// collect runs the real collector, which knows no Services.
func (h *history) collect() {
	runner := gc.NewRunner(gc.Options{Store: h.mem.Store(), Client: h.client(), Clock: h.clock, Owners: noOwners{}, Live: noLiveOwners{}})
	h.must(runner.Once(h.t.Context(), h.wait))
	h.judge()
}

type noOwners struct{}

func (noOwners) Node(string) owner.Presence                 { return owner.Absent }
func (noOwners) Owners(of ...owner.Holder) []owner.Presence { return make([]owner.Presence, len(of)) }

type noLiveOwners struct{}

func (noLiveOwners) Node(context.Context, string) (owner.Presence, error) { return owner.Absent, nil }

func (noLiveOwners) Owner(context.Context, owner.Holder) (owner.Presence, error) {
	return owner.Unknown, nil
}

func (h *history) faultyLeader() {
	l := h.leader()
	l.faults.Plan(choose(h, "write", 1, 2, 3, 4, 5, 6, 7, 8), choose(h, "fault", memstore.WriteFaults()...))
	l.statusFaults[choose(h, "status", 1, 2, 3, 4)] = choose(h, "fault", memstore.WriteFaults()...)
	h.r.Log("faulty leader:", l.work())
	if choose(h, "late requests arrive", true, false) {
		h.deliver()
	}
	h.late = append(h.late, l)
}

func (h *history) deliver() {
	for _, l := range h.late {
		l.deliver()
		h.judge()
	}
	h.late = nil
}

// pausingLeader runs a leader that another one overtakes, after two more changes. The other may crash.
func (h *history) pausingLeader() {
	slow, fast := h.leader(), h.leader()
	at, first, second := rapid.IntRange(2, 24).Draw(h.r, "call"), h.event(), h.event()
	fast.faults.Plan(rapid.IntRange(1, 12).Draw(h.r, "crash"), memstore.Crash)
	slow.interrupt(func(op memstore.Op) bool { return op.Index == at }, func() {
		first()
		second()
		h.r.Log("fast leader:", fast.work())
	})
	h.r.Log("slow leader:", slow.work())
}

// rest lets a leader finish. Then each Service has its addresses, or a reason that is true.
func (h *history) rest() {
	h.must(h.leader().work())
	h.deliver()
	h.settle()
	for writes := 1; writes > 0; writes = h.settle() { // a Service that moves frees an address for the next
		h.wait(time.Minute)
	}
	slots := h.slots()
	free := func(addr string) bool { return slots[netip.MustParseAddr(addr)].Handle == "" }
	for _, s := range h.all() {
		h.r.Log(s.Name, s.Shown, s.Condition)
		asked, named := s.Annotations[annotation.AddrsKey], s.Annotations[annotation.IPv4PoolsKey]
		alone := s.LoadBalancer && s.Annotations[annotation.SharingKey] == "" && len(s.Families) == 1
		var wrong bool
		switch {
		case !s.LoadBalancer:
			wrong = s.Condition.Reason != ""
		case s.Condition.Reason == plan.Assigned:
			got := s.Shown[0].String()
			wrong = len(s.Shown) != len(s.Families) || asked != "" && got != asked || named != "" && (named == "extra") != (got == extra)
		case asked == "mistake":
			wrong = s.Condition.Reason != plan.InvalidRequest
		case alone && named == "" && asked == "":
			wrong = !h.v4Off && slices.ContainsFunc([]string{a0, a1, a2, a3}, free)
		case alone && named == "":
			wrong = free(asked) && (asked == extra || !h.v4Off)
		default:
			wrong = !s.Condition.Waits()
		}
		if wrong {
			h.r.Fatalf("%s with %v shows %v and says %+v", s, s.Annotations, s.Shown, s.Condition)
		}
	}
}
