// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// The only addresses of the pools "v4" and "v6", in the order of their assignment.
const (
	a0, a1, a2, a3 = "192.0.2.0", "192.0.2.1", "192.0.2.2", "192.0.2.3"
	b0             = "2001:db8::"
)

func smallWorld(t reporter) *world {
	w := newWorld(t)
	w.pool("v4", a0+"/30")
	w.pool("v6", b0+"/126")
	return w
}

// serve creates a Service, and lets a leader finish.
func (w *world) serve(name string, edits ...edit) {
	w.t.Helper()
	w.create(name, edits...)
	w.settle()
}

// apply changes a Service, and lets a leader finish.
func (w *world) apply(name string, edits ...edit) {
	w.t.Helper()
	w.change(name, edits...)
	w.settle()
}

func (w *world) expectNoWrite() {
	w.t.Helper()
	if n := w.settle(); n > 0 {
		w.t.Fatalf("a new leader made %d writes, want none", n)
	}
}

// book allocates an address behind the leader's back.
func (w *world) book(addr string, k ipam.Booking) {
	w.t.Helper()
	k.Addr = netip.MustParseAddr(addr)
	w.must(w.client().BookVirtual(w.t.Context(), plan.Home, []ipam.Booking{k})[0])
}

func runCases(t *testing.T, cases map[string]func(w *world)) {
	for name, run := range cases {
		t.Run(name, func(t *testing.T) { run(smallWorld(t)) })
	}
}

// The cases L8, L10, L15 and L25 need an API server: see test/kube/loadbalancer.
func TestRestarts(t *testing.T) {
	runCases(t, map[string]func(*world){
		"case L1: a holder comes before an older Service that asks for its address": func(w *world) {
			w.create("older", asksFor(a2))
			w.create("holder", otherShows(a2))
			w.settle()
			w.expect("holder", a2, plan.Assigned)
			w.expect("older", "", plan.AddressInUse, a2, "Service shop/holder")
		},
		"case L2: of two leaders that choose one address, the block decides": func(w *world) {
			w.create("first")
			slow := w.leader()
			slow.interrupt(func(op memstore.Op) bool { return op.Write == 1 }, func() {
				w.remove("first")
				w.serve("second")
			})
			w.must(slow.work())
			w.settle()
			w.expect("second", a0, plan.Assigned)
		},
		"case L3: a pass that lacks any list writes nothing": func(w *world) {
			w.serve("old")
			w.create("new")
			const lists = 6
			for k := range lists {
				l := w.leader()
				l.faults.PlanRead(k+1, memstore.ErrUnreachable)
				if err := l.work(); !errors.Is(err, memstore.ErrUnreachable) || l.writes() > 0 {
					w.t.Fatalf("without list %d: %d writes, %v", k+1, l.writes(), err)
				}
			}
		},
		"case L4: a second address of one family is released": func(w *world) {
			w.serve("web", asksFor(a2))
			w.apply("web", asksFor(""))
			o := w.get("web").Owner()
			w.book(a0, ipam.Booking{Handle: ipam.ServiceHandle(o), Type: block.LoadBalancer, Owner: o})
			w.settle()
			w.expect("web", a2, plan.Assigned)
		},
		"case L14: a Service deleted without a leader loses its address": func(w *world) {
			w.serve("web", dualStack)
			w.remove("web")
			if w.settle(); len(w.slots()) > 0 {
				w.t.Fatalf("%v are left: breaks INV-3", w.slots())
			}
		},
		"case L19: a shared address stays shared": func(w *world) {
			w.serve("tcp", shares("dns", 53))
			w.serve("metrics", shares("dns", 9153))
			w.expectNoWrite()
			w.expect("metrics", a0, plan.Assigned)
		},
		"a status that was emptied gets its address back": func(w *world) {
			w.serve("first")
			w.serve("web")
			w.remove("first")
			w.settle()
			w.wait(time.Hour)
			w.apply("web", func(s *plan.Service) { s.Shown = nil })
			w.expect("web", a1, plan.Assigned)
		},
		"the next assignment repairs a deleted affinity, and any pass a deleted block": func(w *world) {
			w.serve("web")
			ctx, store := w.t.Context(), w.mem.Store()
			key := datastore.AffinityKey{Owner: block.Affinity{Type: block.VirtualAffinity, Name: plan.Home}, CIDR: netip.MustParsePrefix(a0 + "/30")}
			affinity, err := store.Affinities.Get(ctx, key)
			w.must(errors.Join(err, store.Affinities.Delete(ctx, affinity)))
			w.serve("new")
			if affinity, err = store.Affinities.Get(ctx, key); err != nil || affinity.Value.State != datastore.Confirmed {
				w.t.Fatalf("affinity: %+v, %v", affinity.Value, err)
			}
			b, err := store.Blocks.Get(ctx, key.CIDR)
			w.must(errors.Join(err, store.Blocks.Delete(ctx, b)))
			clear(w.oracle.recorded)
			if w.settle(); len(w.slots()) != 2 {
				w.t.Fatalf("allocated: %v, want the addresses of both Services", w.slots())
			}
		},
		"a store that was restored records the shown addresses again": func(w *world) {
			backup := w.mem.Snapshot()
			w.serve("web")
			w.mem.Restore(backup)
			clear(w.oracle.recorded)
			w.serve("new")
			w.expect("web", a0, plan.Assigned)
			w.expect("new", a1, plan.Assigned)
		},
	})
}

// interrupt makes the leader pause before its first call that matches, until do has returned.
func (l *leader) interrupt(at func(memstore.Op) bool, do func()) {
	turn, done := make(chan struct{}, 1), false
	l.faults.Hook(func(_ context.Context, op memstore.Op) error {
		turn <- struct{}{} // the leader's other goroutines pause too
		defer func() { <-turn }()
		if !done && at(op) {
			done = true
			do()
		}
		l.w.judge()
		return nil
	})
}

func TestPools(t *testing.T) {
	runCases(t, map[string]func(*world){
		"case L5: no change of a pool moves an address": func(w *world) {
			w.serve("any")
			w.serve("named", fromPool("v4"))
			w.serve("static", asksFor(a3))
			for _, edit := range []func(*pool.Spec){manual, disabled, func(s *pool.Spec) { s.NamespaceSelector = "zone=public" }} {
				w.pool("v4", a0+"/30", edit)
				w.expectNoWrite()
			}
			w.pool("a-first", "198.51.100.0/30")
			_, err := w.mem.Store().Reservations.Create(w.t.Context(), "all", pool.Reservation{Name: "all", CIDRs: []netip.Prefix{netip.MustParsePrefix(a0 + "/30")}})
			w.must(err)
			w.expectNoWrite()
		},
		"case L5: a split pool keeps the Services that name it": func(w *world) {
			w.pool("wide", "198.51.100.0/29", manual)
			w.serve("web", fromPool("wide"))
			had := w.shows("web")
			_, err := w.client().SplitPool(w.t.Context(), ipam.SplitRequest{Pool: "wide", Into: 2})
			w.must(err)
			w.serve("new", fromPool("wide"))
			w.expect("web", had, plan.Assigned, "wide was split")
			w.expect("new", "", plan.NoPool, "wide-0", "wide-1")
		},
		"case L6: a new Service inherits nothing from a pool that does not serve it": func(w *world) {
			w.pool("public", "198.51.100.0/30", manual)
			w.serve("web", fromPool("public"))
			w.remove("web")
			w.serve("web")
			w.expect("web", a0, plan.Assigned)
		},
		"a Service with another name waits for the cooldown": func(w *world) {
			w.serve("old", asksFor(a1))
			w.remove("old")
			w.settle()
			w.serve("web", asksFor(a1))
			w.expect("web", "", plan.AddressCooling, "60 s")
			w.wait(time.Minute)
			w.settle()
			w.expect("web", a1, plan.Assigned)
		},
		"case L7: a deletion renumbers no other Service": func(w *world) {
			w.serve("first")
			w.serve("second")
			w.remove("first")
			w.settle()
			w.wait(time.Hour)
			w.expectNoWrite()
		},
		"cases L16, L17: a full pool is explained, and the oldest Service is next": func(w *world) {
			w.pool("off", "198.51.100.0/30", disabled)
			for _, name := range []string{"1", "2", "3", "4", "z-oldest", "a-younger"} {
				w.serve(name)
			}
			w.expect("z-oldest", "", plan.PoolExhausted, "IP pool v4, 192.0.2.0/30: 0 excluded, the other 4 in use", "IP pool off: ", "add an IPPool")
			w.remove("2")
			w.settle()
			w.wait(time.Minute - time.Second)
			w.expectNoWrite()
			w.wait(time.Second)
			w.settle()
			w.expect("z-oldest", a1, plan.Assigned)
			w.expect("a-younger", "", plan.PoolExhausted)
			if want := []string{"z-oldest PoolExhausted", "a-younger PoolExhausted", "z-oldest Assigned"}; !slices.Equal(w.events[4:], want) {
				w.t.Fatalf("Events %q, want %q", w.events[4:], want)
			}
		},
		"a pool that is disabled after the decision gives nothing": func(w *world) {
			w.create("web")
			l := w.leader()
			l.interrupt(func(op memstore.Op) bool { return op.Write == 1 }, func() { w.pool("v4", a0+"/30", disabled) })
			_ = l.work() // its booking fails
			w.settle()
			w.expect("web", "", plan.NoPool)
		},
		"a longer ipCooldownSeconds counts": func(w *world) {
			config := datastore.ConfigDefaults()
			config.IPCooldown = 5 * time.Minute
			w.must(w.client().SetConfig(w.t.Context(), config))
			w.serve("old", asksFor(a1))
			w.remove("old")
			w.settle()
			w.wait(4 * time.Minute)
			w.serve("new", asksFor(a1))
			w.expect("new", "", plan.AddressCooling, "300 s")
		},
		"the limits of nodes do not bind Services": func(w *world) {
			w.must(w.client().SetConfig(w.t.Context(), datastore.Config{StrictAffinity: true, MaxBlocksPerHost: 1}))
			w.serve("web", dualStack)
			w.expect("web", a0+","+b0, plan.Assigned)
		},
		"pools of pods serve no Service": func(w *world) {
			w.pool("pods", "10.0.0.0/24", func(s *pool.Spec) { s.AllowedUses = nil })
			w.serve("static", asksFor("10.0.0.5"))
			w.serve("named", fromPool("pods"))
			w.expect("static", "", plan.NoPool, "IP pool pods: ")
			w.expect("named", "", plan.NoPool, "IP pool pods: ")
		},
		"a namespace selector also binds a static address": func(w *world) {
			w.pool("v4", a0+"/30", func(s *pool.Spec) { s.NamespaceSelector = "zone=public" })
			w.labels = map[string]map[string]string{shop: {"zone": "public"}, "lab": {"zone": "private"}}
			w.serve("public", asksFor(a1))
			w.serve("private", inNamespace("lab"), asksFor(a2))
			w.expect("public", a1, plan.Assigned)
			w.expect("private", "", plan.NoPool, "zone=public")
		},
		"a Service keeps the address of a node, and no other Service gets one by asking": func(w *world) {
			w.serve("first", asksFor(a0))
			nodes := pool.Reservation{Name: pool.ClusterReservation, CIDRs: []netip.Prefix{netip.MustParsePrefix(a0 + "/31")}}
			_, err := w.mem.Store().Reservations.Create(w.t.Context(), nodes.Name, nodes)
			w.must(err)
			w.serve("second", asksFor(a1))
			w.expect("first", a0, plan.Assigned)
			w.expect("second", "", plan.AddressInUse, "belongs to a node")
		},
		"a newcomer waits for the address until a former member of its group has lost it": func(w *world) {
			w.serve("moves", shares("old", 80))
			w.serve("quits", shares("old", 81))
			w.change("moves", shares("new", 80))
			w.change("quits", shares("", 81))
			w.create("newcomer", shares("new", 81))
			l := w.leader()
			l.refuse = func(s *plan.Service) error {
				if s.Name == "quits" {
					return datastore.ErrRefused
				}
				return nil
			}
			_ = l.work() // it fails, and the others have their status
			w.expect("newcomer", "", plan.AddressInUse, "shop/quits")
			w.settle()
			w.expect("newcomer", a0, plan.Assigned)
			w.expect("quits", a1, plan.Assigned)
		},
		"no Service gets the external IP of another": func(w *world) {
			w.create("old", clusterIP, func(s *plan.Service) { s.ExternalIPs = []netip.Addr{netip.MustParseAddr(a0)} })
			w.serve("new")
			w.expect("new", a1, plan.Assigned)
			w.remove("new")
			w.settle()
			w.change("old", func(s *plan.Service) { s.ExternalIPs = append(s.ExternalIPs, netip.MustParseAddr(a1)) })
			w.serve("new")
			w.expect("new", a2, plan.Assigned)
		},
		"a reserved address goes only to a Service that asks for it": func(w *world) {
			_, err := w.mem.Store().Reservations.Create(w.t.Context(), "low", pool.Reservation{Name: "low", CIDRs: []netip.Prefix{netip.MustParsePrefix(a0 + "/31")}})
			w.must(err)
			w.serve("any")
			w.serve("static", asksFor(a0))
			w.expect("any", a2, plan.Assigned)
			w.expect("static", a0, plan.Assigned)
		},
	})
}

func TestRequests(t *testing.T) {
	runCases(t, map[string]func(*world){
		"case L12: a change of type releases, and a change of mind gets the address back": func(w *world) {
			w.serve("web")
			w.apply("web", clusterIP)
			w.expect("web", "", "")
			w.serve("other")
			w.apply("web", ofClass(ourClass))
			w.expect("web", a0, plan.Assigned)
		},
		"case L21: a Service that becomes dual-stack gets IPv6": func(w *world) {
			w.serve("web")
			w.apply("web", dualStack)
			w.expect("web", a0+","+b0, plan.Assigned)
			w.apply("web", singleStack)
			w.expect("web", a0, plan.Assigned)
		},
		"case L23: spec.loadBalancerIP counts when it is set later": func(w *world) {
			w.serve("web")
			w.apply("web", func(s *plan.Service) { s.LoadBalancerIP = a3 })
			w.expect("web", a3, plan.Assigned)
			w.apply("web", asksFor(a2))
			w.expect("web", a2, plan.Assigned, "spec.loadBalancerIP has no effect")
		},
		"case L24: an address outside the named pool is refused with both settings": func(w *world) {
			w.pool("other", "198.51.100.0/30")
			w.serve("web", asksFor(a1), fromPool("other"))
			w.expect("web", "", plan.InvalidRequest, "ipAddrs asks for "+a1, "ipv4pools", "other")
		},
		"a Service whose address is taken gets no other, and keeps the one it has": func(w *world) {
			w.serve("holder")
			w.serve("old")
			w.apply("old", asksFor(a0))
			w.serve("new", asksFor(a0))
			w.expect("old", a1, plan.AddressInUse, "keeps "+a1)
			w.expect("new", "", plan.AddressInUse)
		},
		"a mistake in an annotation takes no address away": func(w *world) {
			w.serve("web")
			for _, mistake := range []edit{asksFor("nonsense"), asksFor(b0), annotated("ipam.allod.io/ipaddrs", a1)} {
				w.apply("web", mistake)
				w.expect("web", a0, plan.InvalidRequest)
				w.change("web", asksFor(""))
			}
		},
		"an address that a Service asks for goes to others last": func(w *world) {
			w.create("older")
			w.serve("younger", asksFor(a0))
			w.expect("older", a1, plan.Assigned)
			w.expect("younger", a0, plan.Assigned)
		},
		"both families or neither (INV-11)": func(w *world) {
			w.pool("v6", b0+"/126", disabled)
			w.serve("web", dualStack)
			w.expect("web", "", plan.NoPool, "IPv6", "PreferDualStack")
		},
		"no preference helps a Service that names its IPv6 pool": func(w *world) {
			w.serve("web", dualStack, annotated(annotation.IPv6PoolsKey, "none"))
			if w.expect("web", "", plan.NoPool); strings.Contains(w.get("web").Condition.Message, "PreferDualStack") {
				w.t.Fatalf("%+v", w.get("web").Condition)
			}
		},
		"a Service that a finalizer holds keeps its address, and gets no new one": func(w *world) {
			w.serve("web")
			w.apply("web", asksFor(a2), func(s *plan.Service) { s.Deleting = true })
			w.expect("web", a0, plan.Terminating)
		},
	})
}

func TestSharing(t *testing.T) {
	runCases(t, map[string]func(*world){
		"case L18: the member that has changed leaves, although it is older": func(w *world) {
			w.serve("older", shares("k", 80))
			w.serve("younger", shares("k", 443))
			w.apply("older", shares("k", 443))
			w.expect("younger", a0, plan.Assigned)
			w.expect("older", "", plan.SharingConflict, "Service shop/younger", "TCP/443")
			w.apply("older", shares("k", 80))
			w.expect("older", a0, plan.Assigned)
		},
		"case L18: members that change together stay together": func(w *world) {
			w.serve("a", shares("k", 80))
			w.serve("b", shares("k", 443))
			w.change("a", local("app=web"))
			w.apply("b", local("app=web"))
			w.expect("a", a0, plan.Assigned)
			w.expect("b", a0, plan.Assigned)
		},
		"case L20: each member takes the families that it wants": func(w *world) {
			w.serve("first", shares("k", 80), dualStack)
			w.serve("dual", shares("k", 81), dualStack)
			w.serve("single", shares("k", 82))
			w.expect("dual", a0+","+b0, plan.Assigned)
			w.expect("single", a0, plan.Assigned)
		},
		"traffic policies and selectors must agree": func(w *world) {
			w.serve("first", shares("k", 80), local("app=web"))
			w.serve("cluster", shares("k", 81))
			w.serve("other-pods", shares("k", 82), local("app=db"))
			w.expect("cluster", "", plan.SharingConflict, "externalTrafficPolicy differs")
			w.expect("other-pods", "", plan.SharingConflict, "same selector")
		},
		"a key counts in one namespace": func(w *world) {
			w.serve("a", shares("k", 80))
			w.serve("b", shares("k", 443), inNamespace("lab"))
			w.expect("b", a1, plan.Assigned)
		},
		"a new key, another key and no key move no address": func(w *world) {
			w.serve("web")
			for _, key := range []string{"one", "two", ""} {
				w.apply("web", shares(key, 80))
				w.expect("web", a0, plan.Assigned)
			}
		},
		"a misspelt key takes no address away": func(w *world) {
			w.serve("a", shares("k", 80))
			w.serve("b", shares("k", 443))
			w.change("a", shares("", 80), annotated("ipam.allod.io/sharingkey", "k"))
			w.must(w.leader().work())
			w.expect("a", a0, plan.InvalidRequest, "sharingkey")
			w.expect("b", a0, plan.Assigned)
		},
		"a member with a mistake does not let its group move": func(w *world) {
			w.serve("a", shares("k", 80), asksFor(a1))
			w.serve("b", shares("k", 443))
			w.apply("b", asksFor(a2))
			w.apply("a", annotated("ipam.allod.io/typo", "x"))
			w.expect("a", a1, plan.InvalidRequest)
			w.expect("b", a1, plan.SharingConflict)
		},
		"a group with a static address keeps it while the key changes member by member": func(w *world) {
			w.serve("a", shares("old", 80), asksFor(a1))
			w.serve("b", shares("old", 443), asksFor(a1))
			w.apply("a", shares("new", 80))
			w.apply("b", shares("new", 443))
			w.expect("a", a1, plan.Assigned)
			w.expect("b", a1, plan.Assigned)
		},
		"the group keeps the address when its first member leaves": func(w *world) {
			w.serve("a", shares("k", 80))
			w.serve("b", shares("k", 443))
			w.apply("a", shares("", 80))
			w.expect("a", a1, plan.Assigned)
			w.expect("b", a0, plan.Assigned)
		},
		"a newcomer cannot move the group, and a member can": func(w *world) {
			w.serve("member", shares("k", 80))
			w.serve("newcomer", shares("k", 443), asksFor(a3))
			w.expect("member", a0, plan.Assigned)
			w.expect("newcomer", "", plan.SharingConflict, a3, a0)
			w.apply("member", asksFor(a3))
			w.expect("member", a3, plan.Assigned)
			w.expect("newcomer", a3, plan.Assigned)
		},
	})
}

func TestOtherProducts(t *testing.T) {
	runCases(t, map[string]func(*world){
		"cases L9, L11: other classes get no write, and their addresses go to nobody": func(w *world) {
			w.create("theirs", ofClass("theirs"), otherShows(a0))
			w.create("without", ofClass(""))
			w.expectNoWrite()
			w.serve("ours")
			w.expect("ours", a1, plan.Assigned)
		},
		"a class that is no longer served keeps its addresses, and no outdated condition": func(w *world) {
			w.serve("web")
			w.settings.Classes = nil
			w.apply("web", asksFor(a3))
			w.expect("web", a0, "")
		},
		"case L13: withdrawal empties status and store": func(w *world) {
			w.serve("web", dualStack)
			w.settings.Withdraw = true
			w.settle()
			w.expect("web", "", "")
		},
		"case L22: foreign addresses are reported once": func(w *world) {
			const foreign = "203.0.113.1,203.0.113.2,203.0.113.3"
			w.serve("web", otherShows("203.0.113.1", "203.0.113.2", "203.0.113.3"))
			w.expect("web", foreign, plan.StatusConflict, "203.0.113.1 is in no active IPPool", `"other"`, a0)
			w.expectNoWrite()
		},
		"an address is adopted from a disabled pool too": func(w *world) {
			w.pool("v4", a0+"/30", disabled)
			w.serve("web", otherShows(a2))
			w.expect("web", a2, plan.Assigned)
		},
		"a pool that overlaps the pool of pods adopts nothing": func(w *world) {
			w.pool("pods", "10.0.0.0/24", func(s *pool.Spec) { s.AllowedUses = nil })
			w.wait(time.Second)
			w.pool("overlap", "10.0.0.0/25")
			w.serve("web", otherShows("10.0.0.1"))
			w.expect("web", "10.0.0.1", plan.StatusConflict, "in no active IPPool")
		},
		"of two Services that came with one address the older keeps it": func(w *world) {
			w.create("older", otherShows(a2))
			w.serve("younger", otherShows(a2))
			w.expect("older", a2, plan.Assigned)
			w.expect("younger", a2, plan.StatusConflict, "in use by Service shop/older", "is to have "+a0)
		},
		"an allocation by a user of the library stays (INV-2)": func(w *world) {
			w.book(a0, ipam.Booking{Handle: "appliance", Type: block.LoadBalancer})
			w.serve("web", asksFor(a0))
			w.expect("web", "", plan.AddressInUse, "who-has "+a0)
		},
	})
}
