// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"net/netip"
	"testing"
	"time"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/agent/kube/annotation"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

const (
	lanCIDR = "10.9.0.0/24"
	outside = "outside the ranges that it asks for"
)

func ranges(all ...pool.AddressRange) func(*pool.Spec) {
	return func(s *pool.Spec) { s.Ranges = all }
}

func named(name string, addresses ...pool.Interval) pool.AddressRange {
	return pool.AddressRange{Name: name, Addresses: addresses}
}

func labelled(key, value string) edit {
	return func(s *plan.Service) { s.Labels = map[string]string{key: value} }
}

// sharedLAN creates a pool whose block 10.9.0.4/30 has two addresses for Services and two for pods.
func (w *world) sharedLAN() {
	services := named("services", "10.9.0.4-10.9.0.5")
	services.AllowedUses = []pool.Use{pool.UseLoadBalancer}
	w.pool("lan", lanCIDR, ranges(services, named("", "10.9.0.6-10.9.0.7")), func(s *pool.Spec) { s.AllowedUses = nil })
}

// addPod assigns an address of the pool lan to a pod of node-a.
func (w *world) addPod(want string) {
	w.t.Helper()
	got, err := w.client().AutoAssign(w.t.Context(), ipam.AutoAssignRequest{
		Host: pool.Node{Name: "node-a"}, Num4: 1, Pools4: []string{"lan"}, Handle: "pod", Type: block.Workload,
	})
	w.must(err)
	if got.V4[0].Addr.String() != want {
		w.t.Fatalf("the pod has %v, want %s", got.V4[0].Addr, want)
	}
}

// expectPlain is expect for a Service with an address and without notes.
func (w *world) expectPlain(name, shows string) {
	w.t.Helper()
	w.expect(name, shows, plan.Assigned)
	if got := w.get(name).Condition.Message; got != "the Service has "+shows {
		w.t.Fatalf("%s has the message %q", name, got)
	}
}

func TestRanges(t *testing.T) {
	runCases(t, map[string]func(*world){
		"Services of one pass get the ranges that they name, and a full range is counted alone": func(w *world) {
			w.pool("lan", lanCIDR, ranges(named("blue", "10.9.0.3"), named("red", "10.9.0.2", "10.9.0.9")))
			w.create("blue", fromPool("lan/blue"))
			w.create("red", fromPool("lan/red"))
			w.create("late", fromPool("lan/blue"))
			w.create("typo", fromPool("lan/bleu"))
			w.create("whole", fromPool("lan"))
			w.settle()
			w.expectPlain("blue", "10.9.0.3")
			w.expectPlain("red", "10.9.0.2")
			w.expect("late", "", plan.PoolExhausted, "IP pool lan, range blue: 0 excluded, the other 1 in use", "add addresses to spec.ranges")
			w.expect("typo", "", plan.NoPool, `no range "bleu"`)
			w.expect("whole", "", plan.NoPool, "lan/RANGE: blue, red")
		},
		"ranges are tried in the requested order": func(w *world) {
			w.pool("lan", lanCIDR, ranges(named("blue", "10.9.0.1"), named("red", "10.9.0.2")))
			w.serve("first", fromPool("lan/red, lan/blue"))
			w.serve("second", fromPool("lan/red, lan/blue"))
			w.expectPlain("first", "10.9.0.2")
			w.expectPlain("second", "10.9.0.1")
		},
		"selectors choose a range, and bind static addresses": func(w *world) {
			public, lab, rest := named("", "10.9.0.10-10.9.0.11"), named("", "10.9.0.20"), named("", "10.9.0.30")
			public.ServiceSelector, lab.NamespaceSelector, rest.ServiceSelector = "tier=public", "zone=lab", "!tier"
			w.pool("lan", lanCIDR, ranges(public, lab, rest))
			w.labels = map[string]map[string]string{shop: {}, "lab": {"zone": "lab"}}
			w.serve("static", asksFor("10.9.0.11"))
			w.expect("static", "", plan.NoPool, `serviceSelector "tier=public" does not select Service static`)
			w.apply("static", labelled("tier", "public"))
			w.serve("public", labelled("tier", "public"))
			w.serve("lab", inNamespace("lab"))
			w.serve("plain")
			w.serve("gap", asksFor("10.9.0.99"))
			w.expect("gap", "", plan.NoPool, "none of the ranges")
			for name, a := range map[string]string{"static": "10.9.0.11", "public": "10.9.0.10", "lab": "10.9.0.20", "plain": "10.9.0.30"} {
				w.expectPlain(name, a)
			}
			w.apply("public", labelled("tier", "private"))
			w.expectPlain("public", "10.9.0.10")
		},
		"a group gets the range that selects one of its members": func(w *world) {
			public := named("", "10.9.0.10")
			public.ServiceSelector = "tier=public"
			w.pool("lan", lanCIDR, ranges(public))
			w.create("older", fromPool("lan"), shares("k", 80))
			w.serve("younger", shares("k", 81), labelled("tier", "public"))
			w.expect("older", "10.9.0.10", plan.Assigned)
			w.expect("younger", "10.9.0.10", plan.Assigned)
		},
		"a bare name means all ranges of that name, unless a pool has it": func(w *world) {
			w.pool("lan", lanCIDR, ranges(named("blue", "10.9.0.3-10.9.0.4")))
			w.pool("lan6", "fd00:9::/64", ranges(named("blue", "fd00:9::ffff:0:0:3")))
			w.serve("web", dualStack, fromPool("blue"), annotated(annotation.IPv6PoolsKey, "blue"))
			had := w.shows("web")
			w.expect("web", had, plan.Assigned, "has 10.9.0.", "fd00:9::ffff:0:0:3")
			w.pool("dmz", "10.8.0.0/24", ranges(named("blue", "10.8.0.3")))
			w.serve("second", fromPool("blue"))
			w.serve("third", fromPool("blue"))
			w.expectPlain("second", "10.8.0.3")
			w.expect("third", w.shows("third"), plan.Assigned, "has 10.9.0.")
			w.pool("blue", "10.7.0.0/32")
			w.serve("fourth", fromPool("blue"))
			w.expectPlain("fourth", "10.7.0.0")
			w.expect("web", had, plan.Assigned)
		},
		"case L5: no edit of the ranges or the CIDR changes an address": func(w *world) {
			w.pool("lan", lanCIDR, ranges(named("blue", "10.9.0.1"), named("red", "10.9.0.2"), named("", "10.9.0.3")))
			w.serve("blue", fromPool("lan/blue"))
			w.serve("red", fromPool("red"))
			w.serve("any", fromPool(lanCIDR))
			w.pool("lan", "10.9.0.0/23", ranges(named("red", "10.9.0.1"), named("blue", "10.9.1.0/30")))
			w.settle()
			w.expect("blue", "10.9.0.1", plan.Assigned, outside, annotation.AddrsKey)
			w.expect("red", "10.9.0.2", plan.Assigned, outside)
			w.expect("any", "10.9.0.3", plan.Assigned, outside)

			w.pool("lan", "10.9.0.0/23", ranges(named("blue", "10.9.1.0/30")))
			w.settle()
			w.expect("red", "10.9.0.2", plan.NoPool, "red does not exist")
			w.pool("dmz", "10.8.0.0/24", ranges(named("red", "10.8.0.2")))
			w.settle()
			w.expect("red", "10.9.0.2", plan.NoPool, "to move the Service, write dmz/red")

			w.apply("red", fromPool("dmz/red"))
			w.expectPlain("red", "10.8.0.2")
			w.apply("blue", asksFor("10.9.1.2"))
			w.apply("blue", asksFor(""))
			w.expectPlain("blue", "10.9.1.2")
		},
		"a Service keeps an end of a subnet that gets a gateway, and no other gets one": func(w *world) {
			w.pool("lan", "10.9.0.0/30")
			w.serve("old", fromPool("lan"))
			w.expectPlain("old", "10.9.0.0")
			w.pool("lan", "10.9.0.0/30", func(s *pool.Spec) { s.Gateway.Addr = netip.MustParseAddr("10.9.0.1") })
			w.serve("second", fromPool("lan"))
			w.serve("third", fromPool("lan"))
			w.expectPlain("old", "10.9.0.0")
			w.expectPlain("second", "10.9.0.2")
			w.expect("third", "", plan.PoolExhausted)
		},
		"a Service that is created again leaves an address outside its range": func(w *world) {
			w.pool("lan", lanCIDR, ranges(named("blue", "10.9.0.1")))
			w.serve("web", fromPool("lan/blue"))
			w.pool("lan", lanCIDR, ranges(named("blue", "10.9.0.2")))
			w.remove("web")
			w.serve("web", fromPool("lan/blue"))
			w.expectPlain("web", "10.9.0.2")
		},
		"a pod borrows from the block of Services": func(w *world) {
			w.sharedLAN()
			w.serve("web", fromPool("services"))
			w.addPod("10.9.0.6")
			w.remove("web")
			w.settle()
			w.wait(time.Hour)
			w.settle()
			if got := w.slots(); len(got) != 1 || got[netip.MustParseAddr("10.9.0.6")].Handle != "pod" {
				w.t.Fatalf("allocated: %v", got)
			}
		},
		"a Service borrows from the block of a node, and outlives the node": func(w *world) {
			w.sharedLAN()
			w.addPod("10.9.0.6")
			w.serve("web", fromPool("services"))
			held, err := w.client().HostAllocations(w.t.Context(), "node-a")
			w.must(err)
			if len(held) != 1 {
				w.t.Fatalf("the node holds %v", held)
			}
			w.must(w.client().ReleaseHostAffinities(w.t.Context(), "node-a", false))
			w.serve("next", fromPool("services"))
			w.expectPlain("web", "10.9.0.4")
			w.expectPlain("next", "10.9.0.5")
		},
		"Services neither get nor adopt the addresses of pods": func(w *world) {
			w.sharedLAN()
			w.serve("in-range", asksFor("10.9.0.6"))
			w.serve("in-gap", asksFor("10.9.0.99"))
			w.serve("foreign", otherShows("10.9.0.7"))
			w.serve("adopted", otherShows("10.9.0.5"), fromPool("services"))
			w.expect("in-range", "", plan.NoPool, "does not allow the use LoadBalancer")
			w.expect("in-gap", "", plan.NoPool, "in none of its ranges")
			w.expect("foreign", "10.9.0.7", plan.StatusConflict)
			w.expectPlain("adopted", "10.9.0.5")
		},
	})
}
