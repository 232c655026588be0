// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
)

func TestVMKeepsItsAddress(t *testing.T) {
	for _, tt := range []struct {
		name   string
		reason owner.Reason
		change func(*guest)
	}{
		{"running", owner.OwnerExists, func(*guest) {}},
		{"stopped (cases K39, K43, D20)", owner.OwnerExists, (*guest).stop},
		{"its launcher has failed (case K40)", owner.OwnerExists, func(g *guest) { g.vanish(g.pod); g.virt.vmi.Running = false }},
		{"starting", owner.OwnerExists, func(g *guest) { g.stop(); g.virt.vmi = VMI{UID: "vmi-2", VMUID: "vm-1"} }},
		{"the source has ended before the promotion (case K36)", owner.OwnerExists, func(g *guest) { g.target(); g.unplug(g.addr); g.vanish(g.pod) }},
		{"restored with another UID", owner.OwnerExists, func(g *guest) { g.remove(); g.virt.vmUID = "vm-2" }},
		{"an orphaned instance", owner.OwnerExists, func(g *guest) { g.remove(); g.virt.vmi = VMI{UID: "vmi-1"} }},
		{"a bare instance (case K41)", owner.OwnerExists, func(g *guest) { g.remove(); g.virt.vmi = VMI{UID: "vm-1"} }},
		{"a later instance outlives the VM", owner.OwnerExists, func(g *guest) { g.remove(); g.virt.vmi = VMI{UID: "vmi-2", VMUID: "vm-1"} }},
		{"deleted, and the active pod lives", owner.OwnerEnding, func(g *guest) { g.virt = virt{} }},
		{"deleted, and the alternate pod lives", owner.OwnerEnding, func(g *guest) { g.target(); g.remove() }},
		{"deleted from a silent node", owner.NodeSilent, func(g *guest) {
			g.vanish(g.target())
			g.vanish(g.pod)
			g.virt, g.nodes["node-a"] = virt{}, owner.Silent
		}},
		{"deleted, with a target on a silent node", owner.NodeSilent, func(g *guest) {
			g.vanish(g.target())
			g.vanish(g.pod)
			g.virt, g.nodes["node-b"] = virt{}, owner.Silent
		}},
		{"KubeVirt is missing", owner.OwnerNotKnown, func(g *guest) { g.remove(); g.virt.missing = true }},
		{"no UID is recorded", owner.OwnerNotKnown, func(g *guest) { g.remove(); g.set(g.addr, block.OwnerUpdate{Active: &block.Owner{VM: "db"}}) }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g := newGuest(t, vmGrace)
			tt.change(g)
			for range 3 {
				if _, seen := g.passes(time.Hour); len(seen.Suspects) > 0 {
					t.Fatalf("suspects: %+v", seen.Suspects)
				}
			}
			g.has(g.addr)
			node, owner := PresenceOf(g.seen, g.addr, g.slot(g.addr))
			if _, reason := Classify(block.VM, node, owner, Policy{}, time.Hour); reason != tt.reason {
				t.Errorf("kept as %s, want %s", reason, tt.reason)
			}
		})
	}
}

func TestAddressOfVMComesBack(t *testing.T) {
	for name, change := range map[string]func(*guest){
		"stopped, then deleted (case K44)": (*guest).remove,
		"deleted without a DEL":            func(g *guest) { g.vanish(g.pod); g.virt = virt{} },
		"deleted with its node":            func(g *guest) { g.lose("node-a"); g.virt = virt{} },
		"a restored VM runs without it":    func(g *guest) { g.stop(); g.virt = virt{vmUID: "vm-2", vmi: VMI{"vmi-2", "vm-2", true}} },
		"restarted without the address":    func(g *guest) { g.stop(); g.virt.vmi = VMI{"vmi-2", "vm-1", true} },
	} {
		for _, grace := range []time.Duration{0, time.Second, vmGrace} {
			t.Run(name+"/"+grace.String(), func(t *testing.T) {
				g := newGuest(t, grace)
				change(g)
				g.passes(max(grace, 5*time.Minute) - 1)
				g.has(g.addr)
				g.passes(1)
				g.has()
			})
		}
	}
}

// INV-9 holds for each interface of a VM (case K38). One instance must have run for the whole grace
// period.
func TestUnpluggedInterface(t *testing.T) {
	g := newGuest(t, vmGrace)
	first, second := g.plug("net1"), g.plug("net1")
	g.unplug(first)
	g.passes(vmGrace - 1)
	g.unplug(second)
	g.passes(vmGrace - 1)
	g.virt.vmi.UID = "vmi-2"
	g.passes(vmGrace - 1)
	g.has(g.addr, first, second)
	if plan, _ := g.passes(1); len(plan.Leaks) != 2 || plan.Leaks[0].Reason != owner.InterfaceGone {
		t.Errorf("planned %+v", plan.Leaks)
	}
	g.has(g.addr)
}

// After a time without persistence, an interface runs with a new address beside its old one.
func TestReplacedAddressComesBack(t *testing.T) {
	g := newGuest(t, vmGrace)
	old, used := g.plug("net1"), g.plug("net1")
	g.unplug(old)
	g.passes(vmGrace)
	g.has(g.addr, used)
}

// Each change comes after the caches were last updated, so the pass still plans the release.
func TestOutdatedReleaseOfVMIsSkipped(t *testing.T) {
	unplug := func(g *guest) { g.unplug(g.addr) }
	lostDEL := func(g *guest) { g.vanish(g.pod); g.virt = virt{} }
	for name, tt := range map[string]struct{ before, change func(*guest) }{
		"a pod has taken the address (case D18)": {unplug, func(g *guest) { g.target() }},
		"its launcher reports the address":       {unplug, func(g *guest) { g.virt.reported = append(g.virt.reported, g.addr) }},
		"the VM has stopped":                     {unplug, func(g *guest) { g.virt.vmi = VMI{} }},
		"the VM has restarted":                   {unplug, func(g *guest) { g.virt.vmi.UID = "vmi-2" }},
		"the VM exists":                          {(*guest).remove, func(g *guest) { g.virt.vmUID = "vm-1" }},
		"the VM runs":                            {(*guest).remove, func(g *guest) { g.virt.vmi = VMI{"vmi-2", "vm-1", true} }},
		"KubeVirt is missing":                    {(*guest).remove, func(g *guest) { g.virt.missing = true }},
		"the pod exists":                         {lostDEL, func(g *guest) { g.pods[g.pod.PodUID] = g.pod }},
		"the node is silent":                     {lostDEL, func(g *guest) { g.nodes["node-a"] = owner.Silent }},
	} {
		t.Run(name, func(t *testing.T) {
			g := newGuest(t, vmGrace)
			tt.before(g)
			g.collect()
			g.wait(vmGrace)
			tt.change(g)
			if plan, _ := g.pass(g.mem.Store()); len(plan.Leaks) != 1 {
				t.Fatalf("planned %+v", plan.Leaks)
			}
			g.has(g.addr)
		})
	}
}

func TestRefutedReleaseOfVMWaitsAnew(t *testing.T) {
	g := newGuest(t, vmGrace)
	g.unplug(g.addr)
	g.collect()
	g.wait(vmGrace)
	g.virt.vmi.Running = false
	g.pass(g.mem.Store())
	g.virt.vmi.Running = true
	g.passes(vmGrace - 1)
	g.has(g.addr)
}

func TestUseWithoutActivePod(t *testing.T) {
	g := newGuest(t, vmGrace)
	g.unplug(g.plug("net1"))
	g.target()
	g.stop()
	_, seen := g.collect()
	want := []NodeUse{{Pool: "v4", Node: NoNode, InUse: 1}, {Pool: "v4", Node: "node-a", Blocks: 1}, {Pool: "v4", Node: "node-b", InUse: 1, Borrowed: 1}}
	byNode := cmpopts.SortSlices(func(a, b NodeUse) bool { return a.Node < b.Node })
	if d := cmp.Diff(want, seen.Nodes, byNode, cmpopts.IgnoreFields(NodeUse{}, "Candidates")); d != "" {
		t.Errorf("use (-want +got):\n%s", d)
	}
}
