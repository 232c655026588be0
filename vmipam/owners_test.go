// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"errors"
	"net/netip"
	"testing"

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
