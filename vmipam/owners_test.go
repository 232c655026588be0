// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

func TestDue(t *testing.T) {
	source := block.Owner{Pod: "source", Node: nodeA, VMIUID: "vmi"}
	target := block.Owner{Pod: "target", Node: nodeB, VMIUID: "vmi", MigrationUID: "m"}
	type instance = vmipam.Instance
	for _, tt := range []struct {
		name         string
		alternate    block.Owner
		change       func(*instance) // of an instance whose guest has just arrived
		arrived, due bool
	}{
		{"ready", target, func(*instance) {}, false, true},
		{"not ready", target, func(i *instance) { i.Migration.Ready = false }, false, false},
		{"completed here", target, func(i *instance) { i.Migration.Ready, i.Migration.Completed, i.Node = false, true, nodeB }, false, true},
		{"ended on the source (case D19)", target, func(i *instance) { i.Migration.Ready, i.Migration.Completed = false, true }, false, false},
		{"failed in spite of the annotation (case D19)", target, func(i *instance) { i.Migration.Failed = true }, true, false},
		{"the migration before", target, func(i *instance) { i.Migration.UID = "old" }, false, false},
		{"already the next source", target, func(i *instance) { i.Node, i.Migration = nodeB, vmipam.Migration{UID: "next", SourcePod: "target"} }, false, true},
		{"another pod", target, func(i *instance) { i.Migration.TargetPod = "other" }, false, false},
		{"another node", target, func(i *instance) { i.Migration.TargetNode = nodeC }, false, false},
		{"another instance", target, func(i *instance) { i.UID = "other" }, false, false},
		{"no instance", target, func(i *instance) { *i = instance{} }, false, false},
		{"only the annotation", target, func(i *instance) { *i = instance{} }, true, true},
		{"a source with its old annotation", source, func(*instance) {}, true, false},
		{"a source after a failure", source, func(i *instance) { i.Migration.Failed = true }, false, true},
		{"a source after a failed post-copy", source, func(i *instance) { i.Migration.Failed, i.Migration.PostCopy = true, true }, false, false},
		{"a source of a finished instance", source, func(i *instance) { i.Migration.Failed, i.Finished = true, true }, false, false},
		{"a source on another node", source, func(i *instance) { i.Migration.Failed, i.Node = true, nodeC }, false, false},
		{"a source whose target is lost", source, func(i *instance) { i.Migration.Failed, i.Migration.TargetLost = true, time.Unix(1, 0) }, false, false},
		{"on the target's node before the switch", target, func(i *instance) { i.Migration.Ready, i.Node = false, nodeB }, false, false},
		{"the next source after its switch", target, func(i *instance) {
			i.Node, i.Migration = nodeB, vmipam.Migration{UID: "next", SourcePod: "target", Ready: true}
		}, false, false},
		{"the annotation after an earlier failure", target, func(i *instance) { i.Migration.UID, i.Migration.Failed = "old", true }, true, true},
		{"the annotation before the instance", target, func(i *instance) { i.Migration.Ready = false }, true, true},
		{"a source before the switch", source, func(i *instance) { i.Migration.Ready = false }, false, false},
		{"an earlier source after a failure", source, func(i *instance) { i.Migration.Failed, i.Migration.SourcePod = true, "other" }, false, false},
	} {
		vmi := instance{UID: "vmi", Node: nodeA, Migration: vmipam.Migration{UID: "m", SourcePod: "source", TargetPod: "target", TargetNode: nodeB, Ready: true}}
		tt.change(&vmi)
		if got := (vmipam.Launcher{Arrived: tt.arrived}).Due(tt.alternate, vmi); got != tt.due {
			t.Errorf("%s: due is %t", tt.name, got)
		}
	}
}

// Each change of owners gets a new sequence, and no other call writes (case D18).
func TestOwnerChanges(t *testing.T) {
	inWorld(t, func(w *world) {
		v := w.switchedVM()
		addr, free := v.guest.uses[podNet][0], netip.MustParseAddr("192.0.2.1")
		source, waiting, none := w.read().slots[addr].Active, w.read().slots[addr].Alternate, block.Owner{}
		target, oldSandbox := waiting, waiting
		target.MigrationUID, oldSandbox.ContainerID = "", "old"
		promote, remove := w.plain.EnsureActiveVMOwnerAttrs, w.plain.ClearOwner
		ctx := w.t.Context()
		for _, step := range []struct {
			name              string
			do                func() error
			err               error
			active, alternate block.Owner
		}{
			{"promote on a free address", func() error { return promote(ctx, free, waiting) }, vmipam.ErrNoAlternate, source, waiting},
			{"promote an old sandbox", func() error { return promote(ctx, addr, oldSandbox) }, vmipam.ErrOtherAlternate, source, waiting},
			{"clear an old sandbox", func() error { return remove(ctx, addr, oldSandbox) }, nil, source, waiting},
			{"promote", func() error { return promote(ctx, addr, waiting) }, nil, target, source},
			{"promote again", func() error { return promote(ctx, addr, waiting) }, nil, target, source},
			{"swap back", func() error { return promote(ctx, addr, source) }, nil, source, target},
			{"promote late", func() error { return promote(ctx, addr, waiting) }, vmipam.ErrOtherAlternate, source, target},
			{"clear the active owner", func() error { return remove(ctx, addr, source) }, nil, source.WithoutPod(), target},
			{"clear again", func() error { return remove(ctx, addr, source) }, nil, source.WithoutPod(), target},
			{"promote without an active pod", func() error { return promote(ctx, addr, target) }, nil, target, none},
			{"promote a cleared pod", func() error { return promote(ctx, addr, source) }, vmipam.ErrNoAlternate, target, none},
		} {
			was := w.read().slots[addr]
			err := step.do()
			is := w.read().slots[addr]
			if !errors.Is(err, step.err) || is.Active != step.active || is.Alternate != step.alternate {
				w.t.Fatalf("%s: %v, owners %v and %v; want %v, %v and %v", step.name, err, is.Active, is.Alternate, step.err, step.active, step.alternate)
			}
			if changed := is.Active != was.Active || is.Alternate != was.Alternate; changed != (is.Seq > was.Seq) {
				w.t.Errorf("%s: the sequence goes from %d to %d", step.name, was.Seq, is.Seq)
			}
		}
		w.end(v.source)
	})
}

// A DEL succeeds without VM and VMI, and releases nothing (case S4).
func TestDELOfADeletedVM(t *testing.T) {
	inWorld(t, func(w *world) {
		v := w.runningVM()
		addrs, del := v.guest.uses.all(), w.stop(v)
		v.delete()
		w.do(del, del)
		for _, addr := range addrs {
			if s := w.read(); !s.belongsTo(addr, v) || s.slots[addr].Active.HasPod() {
				w.t.Errorf("want %s with the VM and without a pod, have\n%s", addr, s)
			}
		}
	})
}

// The source of a migration whose target is lost has the guest only if it outlives the time that it needs to exit.
func TestSourceResumesAfterAMinute(t *testing.T) {
	lost, source := time.Unix(1000, 0), block.Owner{Pod: "source", Node: nodeA, VMIUID: "vmi"}
	vmi := vmipam.Instance{UID: "vmi", Node: nodeA, Migration: vmipam.Migration{UID: "m", SourcePod: "source", Failed: true, TargetLost: lost}}
	for after, want := range map[time.Duration]bool{time.Minute - time.Second: false, time.Minute: true} {
		if got := vmi.RunsAt(source, lost.Add(after)); got != want {
			t.Errorf("after %v the source has the guest: %t", after, got)
		}
	}
}

// Only a pod that has certainly ended gives way, so neither does one whose state is unknown (INV-1, INV-2).
func TestOnlyAnEndedPodIsNoObstacle(t *testing.T) {
	for _, state := range []vmipam.HolderState{0, vmipam.Silent, vmipam.Ended, vmipam.Ending, 99} {
		if obstacle := state.Obstacle(block.Owner{}); (obstacle == "") != (state == vmipam.Ended) {
			t.Errorf("fate %d: the obstacle is %q", state, obstacle)
		}
	}
}

// ClearOwner must not take the pod off an ordinary address, whose DEL would then release nothing (INV-3).
func TestClearOwnerLeavesAnOrdinaryAddress(t *testing.T) {
	inWorld(t, func(w *world) {
		p := w.newPod(nodeA)
		w.do(w.add(p))
		w.must(w.plain.ClearOwner(w.t.Context(), p.uses[podNet][0], p.owner(podNet)))
		w.checkActive(p)
	})
}

// A new sandbox takes the place of the old one between the read and the write of ClearOwner, and stays (INV-8).
func TestClearOwnerLeavesANewerSandbox(t *testing.T) {
	for _, isTarget := range []bool{false, true} {
		for k, reached := 1, true; reached; k++ {
			inWorld(t, func(w *world) {
				w.num6 = 0
				v := w.runningVM()
				p := v.guest
				if isTarget {
					p = w.migrate(v, nodeB)
					w.do(w.add(p))
				}
				addr, old := p.uses[podNet][0], p.owner(podNet)
				w.newSandbox(p)
				reached = w.interleave(func(by process) error { return by.ClearOwner(w.t.Context(), addr, old) }, k, w.add(p))
			})
		}
	}
}

// Adopt and Rebind work from a record that was read earlier, and leave it alone if it has changed since (INV-8).
func TestAdoptLeavesAChangedRecord(t *testing.T) {
	for name, change := range map[string]func(*block.Slot){
		"handle": func(s *block.Slot) { s.Handle = "earlier" },
		"owner":  func(s *block.Slot) { s.Active.PodUID = "earlier" },
	} {
		inWorld(t, func(w *world) {
			guest, ctx := w.olderVM().guest, w.t.Context()
			held, err := w.plain.lib.HostAllocations(ctx, nodeA)
			w.must(err)
			before := w.read().String()
			change(&held[0].Slot)
			w.must(w.plain.Adopt(ctx, w, guest.Launcher, held[0]))
			w.must(w.plain.Rebind(ctx, held[0], "other"))
			w.togglePersistence()
			w.must(w.plain.Adopt(ctx, w, guest.Launcher, held[1]))
			if after := w.read().String(); after != before {
				t.Errorf("another %s: the store went from\n%s\nto\n%s", name, before, after)
			}
		})
	}
}

// The ADD of a migration's target has named the VM in the record, and has failed. The VM has been created again since,
// and the monitor's cache shows neither.
func TestAdoptAfterAnotherNodeHasNamedAnEarlierVM(t *testing.T) {
	inWorld(t, func(w *world) {
		v, ctx := w.olderVM(), w.t.Context()
		held, err := w.plain.lib.HostAllocations(ctx, nodeA)
		w.must(err)
		h, named := held[0], held[0].Active
		named.VM, named.VMIUID, named.VMUID = v.name, v.vmi.UID, "earlier"
		_, err = w.plain.lib.SetOwner(ctx, h.Addr, block.OwnerUpdate{Active: &named}, block.OwnerPrecondition{Seq: h.Seq, Handle: h.Handle})
		w.must(err)
		w.must(w.plain.Adopt(ctx, w, v.guest.Launcher, h))
		if s := w.read(); !s.belongsTo(h.Addr, v) || s.slots[h.Addr].Active.VMUID != v.uid {
			w.t.Errorf("%s is not the address of the VM %s:\n%s", h.Addr, v.uid, s)
		}
	})
}

// The collector judges an address by the UID of its VM, so both owners must get the new one (INV-2).
func TestRebindDuringAMigration(t *testing.T) {
	inWorld(t, func(w *world) {
		v := w.switchedVM()
		found, err := w.plain.lib.Locate(w.t.Context(), v.guest.uses[podNet]...)
		w.must(err)
		w.must(w.plain.Rebind(w.t.Context(), found[0].Allocation, "new"))
		rebound, other := w.read().slots[found[0].Addr], w.read().slots[found[1].Addr]
		if rebound.Active.VMUID != "new" || rebound.Alternate.VMUID != "new" || other != found[1].Slot {
			t.Errorf("only %s was handed over, and the store has\n%s", found[0].Addr, w.read())
		}
	})
}
