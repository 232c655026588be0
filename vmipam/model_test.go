// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"flag"
	"fmt"
	"log"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/vmipam"
)

// TestMain lowers the default number of histories, which are slow under the race detector.
func TestMain(m *testing.M) {
	if err := flag.Set("rapid.checks", "15"); err != nil {
		log.Fatal(err)
	}
	m.Run()
}

// Two VMs with the same plain handle lead random lives beside ordinary pods, while writes fail and
// processes crash. oracle_test.go has the rules (INV-1, INV-2, INV-3; cases S2, S3, S4, K35, K41).
// For a long run: -rapid.checks=5000 -rapid.steps=50.
func TestRandomLives(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		rapid.SyncTest(r, func(r *rapid.T) {
			h := &history{world: newWorld(r), r: r, agents: map[string]process{}}
			h.create("a", "b-c")
			h.create("a-b", "c")
			for _, node := range nodes {
				h.agents[node] = h.agent(node)
			}
			r.Repeat(map[string]func(*rapid.T){"step": func(*rapid.T) { h.step() }})
			h.checkAllComesBack()
		})
	})
}

// history is a world in which rapid chooses the events.
type history struct {
	*world
	r          *rapid.T
	agents     map[string]process
	dels       []func() // of all ended sandboxes; each may come at any time, often, or never
	late       []*memstore.Faults
	collecting bool
}

// choose draws evenly. The generators of rapid prefer small numbers, which would starve most events.
func choose[T any](h *history, from ...T) T {
	even := rapid.Custom(func(r *rapid.T) (n int) {
		for range 10 {
			if n *= 2; rapid.Bool().Draw(r, "bit") {
				n++
			}
		}
		return n % len(from)
	})
	return from[even.Draw(h.r, "choice")]
}

func (h *history) mostly() bool { return choose(h, true, true, true, false) }

// event can happen now if possible is true. weight is its share of the draws.
type event struct {
	name     string
	weight   int
	possible bool
	happen   func()
}

func (h *history) step() {
	var draws []func()
	offer := func(subject any, events []event) {
		for _, e := range events {
			if e.possible {
				draws = append(draws, slices.Repeat([]func(){func() { h.t.Logf("%v: %s", subject, e.name); e.happen() }}, e.weight)...)
			}
		}
	}
	for _, v := range h.vms {
		offer(v, h.eventsOfVM(v))
		if v.target != nil {
			offer(v, h.eventsOfMigration(v))
		}
	}
	for _, p := range h.pods {
		if !p.ended {
			offer(p, h.eventsOfPod(p))
		}
	}
	offer("cluster", []event{
		{"a DEL comes", 4, len(h.dels) > 0, func() { choose(h, h.dels...)() }},
		{"late writes land", 2, len(h.late) > 0, func() { choose(h, h.late...).Deliver() }},
		{"collect", 5, !h.collecting, h.runCollector},
		{"ordinary pod", 1, true, func() { h.setUp(h.newPod(h.readyNode(""))) }},
		{"disable persistence", 1, !h.disabled, h.togglePersistence},
		{"enable persistence", 8, h.disabled, h.togglePersistence},
		{"a node changes", 3, true, h.changeNode},
	})
	choose(h, draws...)()
	h.check()
}

func (h *history) eventsOfVM(v *vm) []event {
	stopped := v.guest == nil
	return []event{
		{"start", 12, stopped, func() { h.setUp(h.start(v, h.readyNode(""))) }}, // a bare VMI, if the VM is deleted
		{"create", 20, stopped && v.uid == "", func() { v.uid = h.id("vm") }},
		{"migrate", 10, v.running && v.target == nil && h.ready(v.guest), func() { h.setUp(h.migrate(v, h.readyNode(v.guest.node))) }},
		{"stop", 3, !stopped, func() { h.shutDown(v, v.deleteInstance) }},
		{"delete", 1, v.uid != "", func() { h.shutDown(v, v.delete) }},
		{"orphan", 1, v.running && v.uid != "", func() { v.changeOwner("") }},
		{"adopt", 4, v.running && v.uid == "", func() { v.changeOwner(h.id("vm")) }},
		{"plug, unplug, rename or change the network", 3, true, func() {
			v.interfaces = map[string]string{podNet: "eth0"}
			if h.mostly() {
				v.interfaces[choose(h, "blue", "blue", "red")] = choose(h, "net1", "pod16477688c0e")
			}
		}},
	}
}

func (h *history) eventsOfMigration(v *vm) []event {
	source, target := v.source, v.target
	switched := v.guest == target
	prepared := !switched && target.attached() && h.ready(source) && h.ready(target)
	return []event{
		{"hand off", 6, prepared && !v.handedOff(), v.handOff},
		{"switch", 16, prepared, v.switchOver},
		{"annotate", 10, switched && !target.Arrived, func() { target.Arrived = true }},
		{"the source ends early", 3, switched && !source.ended, func() { h.finish(source) }},
		{"complete", 12, switched, func() { v.complete(); h.mostlyFinish(source) }},
		{"fail or abort", 4, !source.ended, func() {
			if v.fail(); switched { // the target's route has made the source's agent read its blocks
				h.agents[source.node].cache.Invalidate()
			}
			h.mostlyFinish(target)
		}},
	}
}

func (h *history) eventsOfPod(p *pod) []event {
	v := p.vm
	needed := v != nil && slices.Contains([]*pod{v.guest, v.source, v.target}, p)
	return []event{
		{"end", 5, !needed, func() { h.finish(p) }},
		{"ADD again", 1, h.ready(p) && needed && (p.attached() || !v.several), func() { h.setUp(p) }},
		{"new sandbox", 10, h.ready(p) && !p.attached(), func() {
			del := h.del(p)
			h.newSandbox(p)
			h.sendDEL(p, del)
			h.setUp(p)
		}},
		{"monitor", 5, h.ready(p) && v != nil, func() {
			// The hand-off of the next migration erases the failure that calls for a swap back.
			erased := p.gotGuestBack && p == v.source && v.handedOff()
			if h.serve(p, h.monitor(p)) == nil && p == v.guest && !erased {
				h.checkFollowed(p)
			}
		}},
	}
}

func (h *history) ready(p *pod) bool { return h.nodes[p.node] == owner.Present }

func (h *history) readyNode(except string) string {
	return choose(h, slices.DeleteFunc(slices.Clone(nodes), func(n string) bool { return n == except || h.nodes[n] != owner.Present })...)
}

// changeNode keeps two nodes Ready.
func (h *history) changeNode() {
	node := choose(h, nodes...)
	if i := slices.IndexFunc(nodes, func(n string) bool { return h.nodes[n] != owner.Present }); i >= 0 {
		node = nodes[i]
	}
	state := choose(h, owner.Present, owner.Silent, owner.Silent, owner.Absent, owner.OutOfService)
	h.t.Logf("  %s is %v", node, state)
	h.nodes[node] = state
	off := state == owner.Absent || state == owner.OutOfService
	for _, p := range h.pods {
		if p.node != node || !off && !p.ended {
			continue
		}
		h.end(p)
		switch v := p.vm; {
		case v != nil && p == v.guest:
			v.deleteInstance()
		case v != nil && p == v.target:
			v.fail()
		}
	}
	if off {
		h.agents[node] = h.agent(node)
	}
}

func (h *history) setUp(p *pod) {
	h.t.Logf("  ADD of %v: %v", p, p.interfaces)
	if err := h.serve(p, h.add(p)); err == nil && p.vm != nil && p == p.vm.guest && !p.vm.running {
		p.vm.boot()
	}
}

// shutDown may leave pods running, as a deletion by force does.
func (h *history) shutDown(v *vm, remove func()) {
	remove()
	for _, p := range h.pods {
		if p.vm == v {
			h.mostlyFinish(p)
		}
	}
}

func (h *history) mostlyFinish(p *pod) {
	if !p.ended && h.mostly() {
		h.finish(p)
	}
}

func (h *history) finish(p *pod) {
	h.t.Logf("  %v ends", p)
	h.end(p)
	h.sendDEL(p, h.del(p))
}

func (h *history) sendDEL(p *pod, del operation) {
	send := func() {
		if h.ready(p) {
			h.t.Logf("  DEL of %v", p)
			_ = h.serve(p, del) // serve judges the error
		}
	}
	if h.dels = append(h.dels, send); h.mostly() {
		send()
	}
}

// serve runs op on the node of p. Without a fault, op may only fail for a reason that the oracle sees.
func (h *history) serve(p *pod, op operation) error {
	by := h.agents[p.node]
	if !h.mostly() {
		defer by.cache.Invalidate() // the host lock tells the agent
		by = h.direct()
	}
	guests := h.activeGuests()
	fault, err := h.disturb(by, op)
	if by.cache != nil && (fault == memstore.Crash || fault == memstore.CrashBefore) {
		h.agents[p.node] = h.agent(p.node)
	}
	if err != nil && fault <= memstore.Conflict && !h.excused(p, err) {
		h.must(fmt.Errorf("%v: %w", p, err))
	}
	for _, guest := range guests {
		h.checkActive(guest)
	}
	return err
}

// activeGuests returns the running guests that are the active owners of all their addresses.
func (h *history) activeGuests() (guests []*pod) {
	for _, v := range h.vms {
		if v.running && h.read().isActive(v.guest) {
			guests = append(guests, v.guest)
		}
	}
	return guests
}

func (h *history) excused(p *pod, err error) bool {
	v := p.vm
	inTheWay := func(o *pod) bool {
		mayRun := !o.ended || h.nodes[o.node] == owner.Silent || h.ready(o) && h.read().names(o)
		return o != p && o.vm == v && (o != v.source || p != v.target) && mayRun
	}
	return isAny(err, ipam.ErrExhausted) ||
		v != nil && (p.VMIUID != v.vmi.UID || isAny(err, vmipam.ErrOwnerRuns) && slices.ContainsFunc(h.pods, inTheWay))
}

// disturb runs op, perhaps with a fault at one write, and returns the fault that op has met.
func (h *history) disturb(by process, op operation) (fault memstore.Fault, err error) {
	k := by.faults.Writes() + choose(h, 1, 1, 2, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11)
	if choose(h, false, true) {
		fault = choose(h, memstore.WriteFaults()...)
	}
	by.faults.Plan(k, fault)
	err = op(by)
	by.faults.Plan(k, 0)
	if by.faults.Writes() < k {
		fault = 0
	}
	if fault == memstore.LateRequest {
		h.late = append(h.late, by.faults)
	}
	h.t.Logf("  agent: %t, fault: %v, error: %v", by.cache != nil, fault, err)
	h.check()
	return fault, err
}

// runCollector may let other events outdate the collector's copy of the store.
func (h *history) runCollector() {
	h.collecting = true
	meanwhile := choose(h, 0, 0, 2, 5)
	fault, err := h.disturb(h.direct(), func(by process) error {
		return h.collectAround(by, func(grace time.Duration) {
			<-time.After(grace)
			for range meanwhile {
				h.step()
			}
			h.t.Logf("the collector acts")
		})
	})
	h.must(err)
	h.collecting = false
	for _, v := range h.vms {
		v.unbound = v.unbound && (fault != 0 || meanwhile > 0)
	}
}
