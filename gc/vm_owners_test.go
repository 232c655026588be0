// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"testing"
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
)

// Case D18.
func TestDeadOwnersAreCleared(t *testing.T) {
	const never = 1000 * time.Hour
	for _, tt := range []struct {
		name         string
		alternate    bool
		node         owner.Presence
		grace, after time.Duration
	}{
		{"active", false, owner.Present, time.Minute, time.Minute},
		{"active, collection off", false, owner.Present, 0, 5 * time.Minute},
		{"active, silent node", false, owner.Silent, vmGrace, never},
		{"active, node out of service", false, owner.OutOfService, vmGrace, 0},
		{"active, node deleted", false, owner.Absent, 0, 0},
		{"alternate", true, owner.Present, vmGrace, vmGrace},
		{"alternate, silent node", true, owner.Silent, vmGrace, never},
		{"alternate, node deleted", true, owner.Absent, vmGrace, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			g := newGuest(t, tt.grace)
			target := g.target()
			dead, want := g.pod, [2]block.Owner{g.pod.WithoutPod(), target}
			if tt.alternate {
				dead, want = target, [2]block.Owner{g.pod}
			}
			g.vanish(dead)
			g.nodes[dead.Node] = tt.node
			if before := g.slot(g.addr); tt.after > 0 {
				if g.passes(tt.after - 1); g.slot(g.addr) != before {
					t.Fatal("cleared too early")
				}
			}
			g.passes(1)
			if s := g.slot(g.addr); ([2]block.Owner{s.Active, s.Alternate} == want) != (tt.after != never) {
				t.Errorf("the allocation is %+v", s)
			}
			g.has(g.addr)
		})
	}
}

func TestDeadOwnerIsConfirmed(t *testing.T) {
	for name, change := range map[string]func(*guest){
		"the pod exists":     func(g *guest) { g.pods[g.pod.PodUID] = g.pod },
		"the node is back":   func(g *guest) { g.nodes["node-a"] = owner.Present },
		"the node is silent": func(g *guest) { g.nodes["node-a"] = owner.Silent },
	} {
		g := newGuest(t, vmGrace)
		g.lose("node-a")
		g.hear()
		g.sees()
		change(g)
		if plan, _ := g.pass(g.mem.Store()); len(plan.DeadOwners) != 1 || g.slot(g.addr).Active != g.pod {
			t.Errorf("%s: planned %+v, and the allocation is %+v", name, plan.DeadOwners, g.slot(g.addr))
		}
	}
}

// A deleted node goes when no pod of a VM is left on it. Its block stays for the VM (case K37).
func TestNodeGoesAndVMStays(t *testing.T) {
	g := newGuest(t, 0)
	target := g.target()
	ofA, ofB := g.tunnelOn("node-a"), g.tunnelOn("node-b")
	g.virt.vmi = VMI{}
	g.lose("node-a")
	delete(g.nodes, "node-b")
	g.passes(time.Hour)
	if g.slot(ofA).State == block.Allocated || g.slot(ofB).State != block.Allocated {
		t.Fatalf("only the alternate's node must keep its tunnel: %+v, %+v", g.slot(ofA), g.slot(ofB))
	}
	g.vanish(target)
	g.passes(time.Hour)
	g.passes(time.Hour)
	if left := g.blocks(); len(left) != 1 || !left[0].Affinity.IsZero() || len(g.state.affinities.Items) != 0 {
		t.Errorf("left: %+v, %+v", left, g.state.affinities.Items)
	}
	g.has(g.addr)
}

func TestAdoptedInstanceKeepsItsAddress(t *testing.T) {
	g := newGuest(t, vmGrace)
	g.virt.vmUID, g.virt.vmi.VMUID = "vm-2", "vm-2"
	g.collect()
	g.stop()
	g.passes(time.Hour)
	g.has(g.addr)
}

// A record without a UID never shows that its VM is gone (INV-2). Only the recorded instance can be adopted.
func TestVMOf(t *testing.T) {
	for name, tt := range map[string]struct {
		recorded block.Owner
		vmi      VMI
		want     owner.VM
	}{
		"no UID is recorded":      {block.Owner{}, VMI{}, owner.VM{}},
		"the recorded instance":   {block.Owner{VMUID: "vm-1", VMIUID: "vmi-1"}, VMI{UID: "vmi-1", VMUID: "vm-2"}, owner.VM{Is: owner.Present, AdoptedBy: "vm-2"}},
		"a bare instance":         {block.Owner{VMUID: "vmi-1"}, VMI{UID: "vmi-1", VMUID: "vm-2"}, owner.VM{Is: owner.Present, AdoptedBy: "vm-2"}},
		"it still has its VM":     {block.Owner{VMUID: "vm-1", VMIUID: "vmi-1"}, VMI{UID: "vmi-1", VMUID: "vm-1"}, owner.VM{Is: owner.Present}},
		"the instance of another": {block.Owner{VMUID: "vm-1", VMIUID: "vmi-1"}, VMI{UID: "vmi-2", VMUID: "vm-2"}, owner.VM{Is: owner.Present}},
	} {
		if got := VMOf(tt.recorded, "", tt.vmi); got.Is != tt.want.Is || got.AdoptedBy != tt.want.AdoptedBy {
			t.Errorf("%s: %+v, want %+v", name, got, tt.want)
		}
	}
}

// The target of a migration does not inherit the grace period of its source, because it may still be stopping.
func TestEachDeadOwnerHasItsOwnGrace(t *testing.T) {
	g := newGuest(t, vmGrace)
	target := g.target()
	g.vanish(g.pod)
	g.passes(vmGrace - 1)
	g.vanish(target)
	g.passes(1)
	if s := g.slot(g.addr); s.Active.HasPod() || s.Alternate != target {
		t.Errorf("the allocation is %+v", s)
	}
}
