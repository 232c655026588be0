// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/agent/collector/loadbalancer/plan"
	"github.com/allod/allod/ipam/datastore"
)

// restored makes a Service as Velero creates it, at this time.
func restored(at time.Time) edit {
	return func(s *plan.Service) { s.Created, s.Restored = at, true }
}

// copyTable returns a step for each object of a backup. Like Velero, a step skips an object that exists.
func copyTable[K comparable, V any](w *world, from, to datastore.Table[K, V]) (steps []func()) {
	entries, err := from.List(w.t.Context(), datastore.Query{})
	w.must(err)
	for _, e := range entries {
		steps = append(steps, func() {
			if _, err := to.Get(w.t.Context(), e.Key); err != nil {
				_, err = to.Create(w.t.Context(), e.Key, e.Value)
				w.must(err)
			}
		})
	}
	return steps
}

func permutations(items []string) (all [][]string) {
	if len(items) == 1 {
		return [][]string{items}
	}
	for i, first := range items {
		for _, rest := range permutations(slices.Delete(slices.Clone(items), i, i+1)) {
			all = append(all, append([]string{first}, rest...))
		}
	}
	return all
}

// A backup comes into an empty cluster, kind by kind in every order. The leader works after each object, and
// more than a cooldown passes between two kinds.
func TestRestoreInEveryOrder(t *testing.T) {
	t.Parallel()
	requests := map[string][]edit{
		"a": nil, "b": {dualStack}, "c": {shares("dns", 53)}, "d": {shares("dns", 9153)}, "e": {asksFor("198.51.100.6")}, "f": {fromPool("wide")}, "g": nil,
	}
	names := slices.Sorted(maps.Keys(requests))
	backup := smallWorld(t)
	backup.pool("wide", "198.51.100.0/29")
	backup.serve("deleted")
	for _, name := range slices.Backward(names) { // so that new addresses would differ
		backup.serve(name, requests[name]...)
	}
	backup.remove("deleted")
	backup.settle()

	for _, order := range permutations([]string{"services", "blocks", "intents", "pools"}) {
		t.Run(strings.Join(order, " "), func(t *testing.T) {
			w := newWorld(t)
			from, to, l := backup.mem.Store(), w.mem.Store(), w.leader()
			steps := map[string][]func(){
				"blocks":  slices.Concat(copyTable(w, from.Affinities, to.Affinities), copyTable(w, from.Blocks, to.Blocks)),
				"intents": copyTable(w, from.Handles, to.Handles),
				"pools":   copyTable(w, from.Pools, to.Pools),
			}
			w.version = backup.version // so that the UIDs differ
			for _, name := range names {
				steps["services"] = append(steps["services"], func() { w.create(name, append(requests[name], restored(w.clock.Now()))...) })
			}
			for _, kind := range order {
				for _, step := range steps[kind] {
					step()
					_ = l.work() // a block without its pool takes no booking
				}
				w.wait(90 * time.Second)
			}
			w.must(l.work())
			w.settle()
			for _, name := range names {
				w.expect(name, backup.shows(name), plan.Assigned)
			}
		})
	}
}

func TestServiceThatComesBack(t *testing.T) {
	// deleteWeb leaves a0 free, and a1 released by the Service web. The leader has seen that.
	deleteWeb := func(w *world) *leader {
		w.serve("first")
		w.serve("web")
		w.remove("first")
		w.remove("web")
		l := w.leader()
		w.must(l.work())
		return l
	}
	runCases(t, map[string]func(*world){
		"before a leader has noticed": func(w *world) {
			w.serve("first")
			w.serve("web", dualStack)
			w.remove("web")
			w.serve("web", dualStack)
			w.expect("web", a1+","+b0, plan.Assigned)
		},
		"during the cooldown, to another leader": func(w *world) {
			deleteWeb(w)
			w.serve("web")
			w.expect("web", a1, plan.Assigned)
		},
		"hours later, after other Services": func(w *world) {
			l := deleteWeb(w)
			w.wait(time.Hour)
			for _, name := range []string{"x", "y", "z", "web"} {
				w.create(name)
				w.must(l.work())
			}
			w.expect("web", a1, plan.Assigned)
		},
		"after another Service has got its address": func(w *world) {
			l := deleteWeb(w)
			w.wait(time.Hour)
			w.create("other", asksFor(a1))
			w.must(l.work())
			w.create("web", restored(w.clock.Now()))
			w.must(l.work())
			w.expect("web", a2, plan.Assigned)
		},
		"while another product's Service shows its address": func(w *world) {
			w.serve("web")
			w.remove("web")
			w.create("theirs", ofClass("theirs"), otherShows(a0))
			w.create("web")
			w.must(w.leader().work())
			w.expect("web", a1, plan.Assigned)
		},
		"in another namespace": func(w *world) {
			deleteWeb(w)
			w.serve("web", inNamespace("lab"))
			w.expect("web", a2, plan.Assigned)
		},
		"without its block": func(w *world) {
			deadline := w.clock.Now().Add(5 * time.Minute)
			w.serve("web", restored(w.clock.Now()))
			w.expect("web", "", plan.Restoring, "restore the IPAMBlocks", plan.RestoredLabel)
			if p, err := w.leader().Pass(w.t.Context()); err != nil || !p.NextChange.Equal(deadline) {
				w.t.Fatalf("the next pass is due at %v (%v), want %v", p.NextChange, err, deadline)
			}
			w.wait(5 * time.Minute)
			w.settle()
			w.expect("web", a0, plan.Assigned)
		},
	})
}

// The store is emptied or goes back in time while Services show addresses. Older Services wait for an address.
func TestLostRecordsGiveNoShownAddressAway(t *testing.T) {
	for _, backupAfter := range []int{0, 1, 2} {
		t.Run(fmt.Sprint("backup after step ", backupAfter), func(t *testing.T) {
			w := smallWorld(t)
			backups := []func(){}
			for _, step := range []func(){
				func() {},
				func() { w.serve("earlier") },
				func() { w.remove("earlier"); w.settle() },
			} {
				step()
				snapshot := w.mem.Snapshot()
				backups = append(backups, func() { w.mem.Restore(snapshot) })
			}
			w.wait(time.Hour)
			w.serve("web", asksFor(a0))
			w.serve("dns", shares("dns", 53))

			backups[backupAfter]()
			clear(w.oracle.recorded)
			oldest := func(s *plan.Service) { s.Created = time.Time{} }
			w.create("earlier", oldest)
			w.create("rival", oldest, asksFor(a1))
			w.settle()
			w.expect("web", a0, plan.Assigned)
			w.expect("dns", a1, plan.Assigned)
			w.expect("earlier", a2, plan.Assigned)
			w.expect("rival", "", plan.AddressInUse, "dns")
		})
	}
}
