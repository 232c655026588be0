// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/internal/storewatch"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// follower is a leader whose watches deliver only what the test lets them. It needs a synctest bubble.
type follower struct {
	*leader
	stop func()

	mu      sync.Mutex
	pending map[string][]func() // the events that each watch of the store holds back
}

var watchNames = []string{"services", "blocks", "intents", "pools", "reservations"}

func (w *world) follower() *follower {
	f := &follower{leader: w.leader(), pending: map[string][]func(){}}
	f.delivered = new(0)
	ctx, cancel := context.WithCancel(w.t.Context())
	var watches sync.WaitGroup
	f.stop = func() { cancel(); watches.Wait() }
	tapped := f.Tap(w.mem.Store())
	watches.Go(func() { holdBack(ctx, f, "blocks", tapped.Blocks) })
	watches.Go(func() { holdBack(ctx, f, "intents", tapped.Handles) })
	watches.Go(func() { holdBack(ctx, f, "pools", tapped.Pools) })
	watches.Go(func() { holdBack(ctx, f, "reservations", tapped.Reservations) })
	f.catchUp()
	return f
}

func holdBack[K comparable, V any](ctx context.Context, f *follower, name string, table datastore.Table[K, V]) {
	tapped := table.(storewatch.Tap[K, V])
	for c, err := range tapped.Table.Watch(ctx) {
		if err != nil {
			return
		}
		f.mu.Lock()
		f.pending[name] = append(f.pending[name], func() { tapped.See(c) })
		f.mu.Unlock()
	}
}

// advance lets a watch deliver up to n events.
func (f *follower) advance(name string, n int) {
	synctest.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	if name == "services" {
		*f.delivered = min(max(*f.delivered, f.taken)+n, len(f.w.history))
		return
	}
	n = min(n, len(f.pending[name]))
	for _, deliver := range f.pending[name][:n] {
		deliver()
	}
	f.pending[name] = f.pending[name][n:]
}

const allEvents = 1 << 20

// catchUp lets the named watches deliver everything, or all watches if none is named.
func (f *follower) catchUp(names ...string) {
	if len(names) == 0 {
		names = watchNames
	}
	for _, name := range names {
		f.advance(name, allEvents)
	}
}

// pass makes the pass that Run would make.
func (f *follower) pass() (plan.Plan, error) {
	p, err := f.PartialPass(f.w.t.Context())
	if errors.Is(err, errOutdated) {
		p, err = f.Pass(f.w.t.Context())
	}
	return p, err
}

// finish makes passes with watches that keep up, until nothing is left to do. It returns the last plan.
func (f *follower) finish() plan.Plan {
	f.w.t.Helper()
	for range 100 {
		f.catchUp()
		p, err := f.pass()
		f.w.must(err)
		if len(p.Steps) == 0 {
			return p
		}
	}
	f.w.must(errRestless)
	return plan.Plan{}
}

// decideFully returns what a full pass of f would do, and changes nothing.
func (f *follower) decideFully() plan.Plan {
	other := f.w.leader()
	other.watch, other.released = f.watch, f.released
	given, err := other.readSetup(f.w.t.Context())
	f.w.must(err)
	state, err := other.readState(f.w.t.Context(), given)
	f.w.must(err)
	return plan.Decide(state)
}

// expectRest requires that a full pass agrees with the partial ones: nothing is left to do.
func (f *follower) expectRest() {
	f.w.t.Helper()
	got, want := f.finish(), f.decideFully()
	wakesLate := want.Waiting && !want.NextChange.IsZero() && (got.NextChange.IsZero() || got.NextChange.After(want.NextChange))
	if len(want.Steps) > 0 || !maps.Equal(got.Services, want.Services) || got.Waiting != want.Waiting || wakesLate {
		f.w.t.Fatalf("the partial passes end with %+v, and a full pass has %+v", got, want)
	}
	f.w.judge()
	f.w.must(errors.Join(f.w.oracle.faults...))
}

// anyEvent adds the events that matter to the links between records.
func (h *history) anyEvent() {
	name, addr := choose(h, "name", names...), choose(h, "address", a0, a1, a2, a3)
	switch choose(h, "kind", "usual", "usual", "usual", "usual", "usual", "external IP", "restore", "reservation", "pod") {
	case "external IP":
		if s := h.get(name); s != nil {
			h.r.Log("external IP", name, addr)
			h.change(name, func(s *plan.Service) {
				s.ExternalIPs = []netip.Addr{netip.MustParseAddr(addr)}[:1-len(s.ExternalIPs)]
			})
		}
	case "restore":
		h.r.Log("restore", name)
		h.remove(name)
		h.create(name, restored(h.clock.Now()))
	case "reservation":
		h.r.Log("reservation", addr)
		table := h.mem.Store().Reservations
		if e, err := table.Get(h.t.Context(), "r"); err == nil {
			h.must(table.Delete(h.t.Context(), e))
			return
		}
		_, err := table.Create(h.t.Context(), "r", pool.Reservation{Name: "r", CIDRs: []netip.Prefix{netip.MustParsePrefix(addr + "/32")}})
		h.must(err)
	case "pod":
		h.r.Log("pod", addr)
		released, err := h.client().ReleaseByHandle(h.t.Context(), "pod", "")
		if h.must(err); len(released) == 0 {
			booking := ipam.Booking{Addr: netip.MustParseAddr(addr), Handle: "pod", Type: block.Workload, New: true}
			h.client().BookVirtual(h.t.Context(), "other", []ipam.Booking{booking}) // the address may be in use
		}
	default:
		h.event()()
	}
}

func followHistory(t *testing.T, actions func(h *history, f *follower) map[string]func(*rapid.T)) {
	t.Helper()
	rapid.Check(t, func(r *rapid.T) {
		rapid.SyncTest(r, func(r *rapid.T) {
			h := &history{world: smallWorld(r), r: r}
			h.pool("extra", extra+"/32", manual)
			f := h.follower()
			defer f.stop()
			f.finish()
			r.Repeat(actions(h, f))
			h.deliver()
			f.expectRest()
		})
	})
}

// The full pass is the oracle: with watches that keep up, a partial pass has the same steps, and so does the next.
// For a long run: -rapid.checks=5000 -rapid.steps=60.
func TestPartialPassesEqualFullOnes(t *testing.T) {
	t.Parallel()
	followHistory(t, func(h *history, f *follower) map[string]func(*rapid.T) {
		return map[string]func(*rapid.T){"changes": func(r *rapid.T) {
			for range choose(h, "changes", 1, 1, 2, 3) {
				h.anyEvent()
			}
			f.catchUp()
			want := f.decideFully()
			got, err := f.pass()
			h.must(err)
			isPlanned := func(step plan.Step) bool {
				return slices.ContainsFunc(want.Steps, func(other plan.Step) bool { return reflect.DeepEqual(step, other) })
			}
			if len(got.Steps) != len(want.Steps) || slices.ContainsFunc(got.Steps, func(s plan.Step) bool { return !isPlanned(s) }) {
				r.Fatalf("the partial pass has the steps\n%+v\nand a full one\n%+v", got.Steps, want.Steps)
			}
			f.expectRest()
		}}
	})
}

// Each watch lags by itself, writes fail, and other leaders work meanwhile. oracle_test.go has the rules (INV-1,
// INV-2, INV-3, INV-8).
func TestWatchesLag(t *testing.T) {
	t.Parallel()
	followHistory(t, func(h *history, f *follower) map[string]func(*rapid.T) {
		lagAndPass := func(*rapid.T) {
			for _, name := range watchNames {
				f.advance(name, choose(h, name, 0, 1, 2, allEvents))
			}
			p, err := f.pass()
			h.r.Logf("pass: %+v, %v", p.Steps, err)
			h.judge()
			h.must(errors.Join(h.oracle.faults...))
		}
		return map[string]func(*rapid.T){
			"pass":         lagAndPass,
			"change":       func(r *rapid.T) { h.anyEvent(); lagAndPass(r) },
			"two changes":  func(r *rapid.T) { h.anyEvent(); h.anyEvent(); lagAndPass(r) },
			"other leader": func(r *rapid.T) { h.anyEvent(); h.faultyLeader(); lagAndPass(r) },
			"fault": func(r *rapid.T) {
				h.anyEvent()
				write := f.faults.Writes() + choose(h, "write", 1, 2, 3)
				f.faults.Plan(write, choose(h, "fault", memstore.Conflict, memstore.LostReply))
				lagAndPass(r)
				f.faults.Plan(write, 0)
			},
			"rest": func(*rapid.T) { h.deliver(); f.expectRest(); h.settle() },
		}
	})
}

// Each case makes one watch lag where no precondition of a write would notice.
func TestStaleWatch(t *testing.T) {
	for name, test := range map[string]func(w *world, f *follower){
		"the slot of an unseen Service is no leak": func(w *world, f *follower) {
			w.serve("unseen", shares("k", 80))
			f.catchUp("blocks", "intents")
			f.mustPass()
			w.expect("unseen", a0, plan.Assigned)
		},
		"an unseen member keeps the address of its group": func(w *world, f *follower) {
			w.create("first", shares("k", 80))
			f.finish()
			w.remove("first")
			f.catchUp()
			w.create("unseen", shares("k", 80), otherShows(a0))
			f.mustPass()
			w.expect("unseen", a0, plan.Assigned)
		},
		"a Service that is a LoadBalancer again keeps its address": func(w *world, f *follower) {
			w.create("web")
			f.finish()
			w.change("web", clusterIP, func(s *plan.Service) { s.Condition = plan.Condition{} })
			f.catchUp()
			w.change("web", ofClass(ourClass), otherShows(a0))
			f.mustPass()
			w.expect("web", a0, plan.Assigned)
		},
		"an unseen reservation counts": func(w *world, f *follower) {
			_, err := w.mem.Store().Reservations.Create(w.t.Context(), "r", pool.Reservation{Name: "r", CIDRs: []netip.Prefix{netip.MustParsePrefix(a0 + "/32")}})
			w.must(err)
			w.create("web")
			f.catchUp("services")
			f.mustPass()
			w.expect("web", a1, plan.Assigned)
		},
		"a new member gets no address that its group has lost": func(w *world, f *follower) {
			w.create("first", shares("k", 80))
			f.finish()
			_, err := w.client().ReleaseByHandle(w.t.Context(), ipam.ServiceHandle(w.get("first").Owner()), "")
			w.must(err)
			w.create("second", shares("k", 443))
			f.catchUp("services")
			f.mustPass() // it records the address again
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := smallWorld(t)
				f := w.follower()
				defer f.stop()
				f.finish()
				test(w, f)
				f.expectRest()
			})
		})
	}
}

// mustPass makes one pass, and requires that every address in a status is allocated afterwards.
func (f *follower) mustPass() {
	f.w.t.Helper()
	_, err := f.pass()
	f.w.must(err)
	for _, s := range f.w.all() {
		if slices.ContainsFunc(s.Shown, func(a netip.Addr) bool { return f.w.slots()[a].State != block.Allocated }) {
			f.w.t.Fatalf("%s shows %v, which is not allocated: breaks INV-2", s, s.Shown)
		}
	}
}

// A watch that delivers nothing, not even the leader's own write, does not stop the work for long.
func TestSilentWatchEndsInAFullPass(t *testing.T) {
	running(t, func(w *world, l *leader) {
		w.elapse(20 * time.Second)
		w.mu.Lock()
		l.delivered = new(len(w.history) + 1)
		w.mu.Unlock()
		w.create("seen")
		w.elapse(time.Second)
		w.create("unseen")
		w.elapse(maxWatchLag)
		w.expect("unseen", a1, plan.Assigned)
	})
}

// crowdedWorld has n Services with addresses, and n/10 blocks of pods in another range of the same pool. Its oracle
// is off, because that looks at all Services after each write.
func crowdedWorld(t reporter, n int) *world {
	w := newWorld(t)
	w.isUnjudged = true
	w.pool("shared", "10.0.0.0/8", func(s *pool.Spec) {
		s.BlockSize = 26
		s.Ranges = []pool.AddressRange{
			{Addresses: []pool.Interval{"10.0.0.0/16"}, AllowedUses: []pool.Use{pool.UseWorkload}},
			{Addresses: []pool.Interval{"10.1.0.0/16"}},
		}
	})
	for i := range n / 10 {
		b, err := block.New(netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, byte(i / 4), byte(i % 4 * 64)}), 26), block.Host(fmt.Sprint("node-", i)), 1, w.clock.Now())
		w.must(err)
		_, err = w.mem.Store().Blocks.Create(t.Context(), b.CIDR, b.Relabel("shared", nil))
		w.must(err)
	}
	for i := range n {
		w.create(fmt.Sprint("web-", i))
	}
	return w
}

// cost is what a leader spends on one change.
type cost struct {
	calls, fullReads, servicesRead int
	bytes                          uint64 // allocated, also by the store
}

func measureChanges(t *testing.T, n int) (costs map[string]cost) {
	costs = map[string]cost{}
	synctest.Test(t, func(t *testing.T) {
		w := crowdedWorld(t, n)
		w.create("waiting", asksFor("10.200.0.1"), func(s *plan.Service) { s.Families = []pool.Family{pool.V6} })
		f := w.follower()
		f.stop() // a watch of this store lists its table after each write, which would be counted
		f.finish()
		measure := func(name string, change func()) {
			var before, after runtime.MemStats
			calls := len(f.faults.Ops())
			f.fullReads, f.servicesRead = 0, 0
			runtime.ReadMemStats(&before)
			change()
			f.finish()
			runtime.ReadMemStats(&after)
			costs[name] = cost{len(f.faults.Ops()) - calls, f.fullReads, f.servicesRead, after.TotalAlloc - before.TotalAlloc}
		}
		measure("a new Service", func() { w.create("new") })
		measure("an edit without effect", func() { w.change("new", local("app")) })
		measure("a new sharing key", func() { w.change("new", shares("k", 80)) })
		measure("a new member", func() { w.create("mate", shares("k", 443), local("app")) })
		measure("a member's deletion", func() { w.remove("mate") })
		measure("another address", func() { w.change("web-1", asksFor(w.freeAddressBeside("new"))) })
		measure("a deletion", func() { w.remove("web-0") })
	})
	return costs
}

// freeAddressBeside returns an address in the same block, behind that of the last Service.
func (w *world) freeAddressBeside(name string) string { return w.get(name).Shown[0].Next().String() }

// The sizes leave the last block equally full. The test is not parallel, because it counts allocated bytes.
func TestCostOfAChangeIsConstant(t *testing.T) {
	few, many := measureChanges(t, 100), measureChanges(t, 100+15*64)
	for _, name := range slices.Sorted(maps.Keys(few)) {
		x, y := few[name], many[name]
		t.Logf("%s: %+v among few Services, and %+v among many", name, x, y)
		if y.fullReads > 0 || y.calls > x.calls || y.servicesRead > x.servicesRead || y.bytes > x.bytes*3/2 {
			t.Errorf("%s costs more among many Services", name)
		}
	}
}
