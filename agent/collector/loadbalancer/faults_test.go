// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// errand leaves work for a leader. After the work the Service "web" shows these addresses.
type errand struct {
	name, shows string
	prepare     func(w *world)
}

var errands = []errand{
	{"an assignment", a0 + "," + b0, func(w *world) { w.create("web", dualStack) }},
	{"an adoption", a2, func(w *world) { w.create("web", otherShows(a2)) }},
	{"another address", a3, func(w *world) { w.serve("web"); w.change("web", asksFor(a3)) }},
	{"one family less", a0, func(w *world) { w.serve("web", dualStack); w.change("web", singleStack) }},
	{"a new key", a0, func(w *world) { w.serve("web"); w.change("web", shares("k", 80)) }},
	{"a move into a group", a0, func(w *world) { w.serve("mate", shares("k", 443)); w.serve("web"); w.change("web", shares("k", 80)) }},
	{"a change of type", "", func(w *world) { w.serve("web"); w.change("web", clusterIP) }},
	{"a withdrawal", "", func(w *world) { w.serve("web", dualStack); w.settings.Withdraw = true }},
}

// each runs a test on a new world with the errand's work. Pauses between retries take no real time.
func (e errand) each(t *testing.T, test func(w *world, l *leader)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		w := smallWorld(t)
		e.prepare(w)
		test(w, w.leader())
	})
}

func (e errand) undisturbed(t *testing.T) (done *leader) {
	e.each(t, func(w *world, l *leader) {
		w.must(l.work())
		done = l
	})
	return done
}

// A leader meets each fault at each write. The next leader completes the same work (INV-7).
func TestEveryWriteFails(t *testing.T) {
	for _, e := range errands {
		t.Run(e.name, func(t *testing.T) {
			t.Parallel()
			plain := e.undisturbed(t)
			for k := 1; k <= plain.writes(); k++ {
				for _, fault := range memstore.WriteFaults() {
					e.each(t, func(w *world, l *leader) {
						w.t.(*testing.T).Logf("%s at write %d", fault, k)
						if status := k - plain.faults.Writes(); status > 0 {
							l.statusFaults[status] = fault
						} else {
							l.faults.Plan(k, fault)
						}
						_ = l.work() // it may fail
						w.settle()
						l.deliver()
						if w.settle(); w.shows("web") != e.shows {
							w.t.Fatalf("web shows %q, want %q", w.shows("web"), e.shows)
						}
					})
				}
			}
		})
	}
}

// A leader pauses before each of its calls. Meanwhile the user changes the Service, and another leader
// does all work. Then the first goes on with its outdated plan (INV-1, INV-2, INV-8).
func TestLeaderPausesAtEveryCall(t *testing.T) {
	meanwhile := map[string]func(w *world){
		"nothing":     func(*world) {},
		"replacement": func(w *world) { w.remove("web"); w.create("web") },
		"way back":    func(w *world) { w.change("web", ofClass(ourClass), dualStack, shares("", 80), asksFor(a0)) },
	}
	for _, e := range errands {
		t.Run(e.name, func(t *testing.T) {
			t.Parallel()
			ops := e.undisturbed(t).faults.Ops()
			const lastPass = 6 // its calls find nothing to do
			for _, op := range ops[:len(ops)-lastPass] {
				for name, do := range meanwhile {
					e.each(t, func(w *world, l *leader) {
						w.t.(*testing.T).Logf("%s before call %d, %s", name, op.Index, op)
						l.interrupt(func(at memstore.Op) bool { return at.Index == op.Index }, func() {
							do(w)
							_ = w.leader().work() // settle repeats a failure
						})
						_ = l.work() // it may fail
						w.settle()
					})
				}
			}
		})
	}
}

// A leader has booked an IPv6 address, and its status is still on the way. The next leader finds no IPv4
// address, as before, and releases the IPv6 address. The status must not land after that (INV-2).
func TestReleaseFencesAStatus(t *testing.T) {
	w := smallWorld(t)
	w.pool("v4", a0+"/30", disabled)
	w.serve("web", dualStack)
	read := w.get("web")
	w.book(b0, ipam.Booking{Handle: ipam.ServiceHandle(read.Owner()), Type: block.LoadBalancer, Owner: read.Owner()})
	w.settle()
	late := plan.Status{Service: read, Addrs: []netip.Addr{netip.MustParseAddr(a0), netip.MustParseAddr(b0)}}
	if err := w.leader().WriteStatus(t.Context(), late); !errors.Is(err, datastore.ErrConflict) || len(w.events) != 1 {
		t.Errorf("the late status: %v; Events: %q", err, w.events)
	}
}

// A refused status is reported on its own Service and in the counts, and holds up no other member (case D15).
func TestOneStatusIsRefused(t *testing.T) {
	w := smallWorld(t)
	w.create("a", shares("k", 80))
	w.create("b", shares("k", 443))
	l := w.leader()
	l.refuse = func(s *plan.Service) error {
		if s.Name == "a" {
			return datastore.ErrRefused
		}
		return nil
	}
	if err := l.work(); !errors.Is(err, datastore.ErrRefused) {
		t.Fatal(err)
	}
	if want := []string{"b Assigned", "a WriteFailed"}; !slices.Equal(w.events, want) {
		t.Errorf("Events %q, want %q", w.events, want)
	}
	if p, _ := l.Pass(t.Context()); !maps.Equal(p.Services, map[plan.Reason]int{plan.Assigned: 1, plan.Pending: 1}) {
		t.Errorf("counted %v", p.Services)
	}
}

// A write that always seems to lose a race is reported in the end.
func TestEndlessRaceIsAFailure(t *testing.T) {
	w := smallWorld(t)
	w.create("web")
	l := w.leader()
	l.refuse = func(*plan.Service) error { return datastore.ErrConflict }
	if err := l.work(); !errors.Is(err, datastore.ErrConflict) || l.passes.Load() != maxLostRaces+1 || !slices.Equal(w.events, []string{"web WriteFailed"}) {
		t.Errorf("%v after %d passes, with the Events %q", err, l.passes.Load(), w.events)
	}
}

// Slow refusals for many Services come after the work for a new Service, and each gets its turn.
func TestRefusedServicesDelayNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		const refused = 3 * workers
		for i := range refused {
			w.create(fmt.Sprint("refused-", i))
		}
		l, tried := w.leader(), make(chan string, 10*refused)
		l.refuse = func(s *plan.Service) error {
			if tried <- s.Name; s.Name == "new" {
				return nil
			}
			<-time.After(2 * maxPlanAge)
			return datastore.ErrRefused
		}
		pass := func() (names []string) {
			_, _ = l.Pass(t.Context()) // it fails
			for len(tried) > 0 {
				names = append(names, <-tried)
			}
			return names
		}
		pass()
		w.create("new")
		first := pass()
		all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(first, pass(), pass()))))
		if first[0] != "new" || len(first) != 1+workers || len(all) != 1+refused {
			t.Errorf("the first pass wrote %q, and three passes %q", first, all)
		}
	})
}
