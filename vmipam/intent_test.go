// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"context"
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/vmipam"
)

// An intent must keep each address that may be its VM's (INV-2), and no other, or it is never deleted (INV-3).
func TestListed(t *testing.T) {
	vm := block.Owner{Network: podNet, Namespace: "a", VM: "b-c", VMUID: "vm1"}
	withoutUID, other := vm, vm
	withoutUID.VMUID, other.VM = "", "d"
	allocated := func(typ block.Type, h block.HandleID, o block.Owner) block.Slot {
		return block.Slot{State: block.Allocated, Type: typ, Handle: h, Active: o}
	}
	for name, tt := range map[string]struct {
		slot block.Slot
		want bool
	}{
		"the VM's":                   {allocated(block.VM, plainHandle, vm), true},
		"about to be the VM's":       {allocated(block.Workload, "sandbox", vm), true},
		"unreadable":                 {block.Slot{State: block.Allocated, Raw: "not a line"}, true},
		"under another handle":       {allocated(block.VM, "other", vm), false},
		"about to be another VM's":   {allocated(block.Workload, "sandbox", other), false},
		"a pod's, without VM UID":    {allocated(block.Workload, "sandbox", withoutUID), false},
		"released before it was its": {block.Slot{State: block.Cooling, Type: block.Workload, Active: vm}, false},
	} {
		if got := vmipam.Listed(plainHandle, tt.slot); got != tt.want {
			t.Errorf("%s: listed is %t", name, got)
		}
	}
}

// The collector is about to release everything under a marked handle, so no other VM may take it (INV-2, INV-9).
func TestMarkedHandleIsNotTaken(t *testing.T) {
	inWorld(t, func(w *world) {
		ctx, v := w.t.Context(), w.runningVM()
		had := v.guest.uses[podNet]
		w.do(w.stop(v))
		v.delete()
		w.must(w.plain.MarkReleasing(ctx, plainHandle))
		if in := w.read().intents[plainHandle]; !in.Releasing || !slices.Equal(in.Addrs, had) {
			t.Errorf("the marked intent is %+v, want it to list %v", in, had)
		}
		_, err := w.plain.lib.ReleaseByHandle(ctx, plainHandle, "")
		w.must(err)
		next := w.run(w.create("a-b", "c"))
		if h := w.read().slots[next.guest.uses[podNet][0]].Handle; h == plainHandle {
			t.Errorf("the next VM has the handle %s", h)
		}
		w.must(w.plain.SyncIntent(ctx, plainHandle))
		w.must(w.plain.MarkReleasing(ctx, plainHandle))
		if in, exists := w.read().intents[plainHandle]; exists {
			t.Errorf("the intent stays without addresses: %+v", in)
		}
	})
}

// A release is given up, or the VM starts again. Either ends the mark, and the VM keeps its handle.
func TestMarkEnds(t *testing.T) {
	for name, end := range map[string]func(*world, *vm){
		"SyncIntent": func(w *world, _ *vm) { w.must(w.plain.SyncIntent(w.t.Context(), plainHandle)) },
		"ADD":        func(w *world, v *vm) { w.run(v) },
	} {
		inWorld(t, func(w *world) {
			v := w.runningVM()
			w.do(w.stop(v))
			w.must(w.plain.MarkReleasing(w.t.Context(), plainHandle))
			end(w, v)
			if s := w.read(); len(s.intents) != 1 || s.intents[plainHandle].Releasing {
				t.Errorf("after %s the store has\n%s", name, s)
			}
		})
	}
}

// The collector releases by handle, so two VMs must not share one (INV-9).
func TestTwoVMsDoNotShareAHandle(t *testing.T) {
	inWorld(t, func(w *world) {
		first, second := w.runningVM(), w.run(w.create("a-b", "c"))
		handleOf := func(v *vm) block.HandleID { return w.read().slots[v.guest.uses[podNet][0]].Handle }
		own := handleOf(second)
		if own == handleOf(first) {
			t.Errorf("both VMs have the handle %s", own)
		}
		w.do(w.stop(first))
		first.delete()
		w.do(w.collect, w.stop(second))
		if got := handleOf(w.run(second)); got != own {
			t.Errorf("the handle of the second VM changes from %s to %s", own, got)
		}
	})
}

// SyncIntent deletes an intent that lists nothing (INV-3).
func TestEmptyIntentIsDeleted(t *testing.T) {
	for _, addrs := range [][]netip.Addr{nil, {netip.MustParseAddr("10.0.0.1")}} {
		inWorld(t, func(w *world) {
			_, err := w.plain.store.Handles.Create(w.t.Context(), plainHandle, datastore.Handle{Addrs: addrs})
			w.must(err)
			w.must(w.plain.SyncIntent(w.t.Context(), plainHandle))
			if s := w.read(); len(s.intents) > 0 {
				t.Errorf("the store has\n%s", s)
			}
		})
	}
}

// An unreadable record may be the address of the VM, which must not get another one in its place (INV-2).
func TestUnreadableAddressFailsTheADD(t *testing.T) {
	for _, hasPlainHandle := range []bool{true, false} {
		inWorld(t, func(w *world) {
			w.num6 = 0
			ctx, v := w.t.Context(), w.runningVM()
			if !hasPlainHandle {
				v = w.run(w.create("a-b", "c"))
			}
			addr := v.guest.uses[podNet][0]
			w.do(w.stop(v))
			v.promised = byNetwork{} // the oracle cannot read the record either
			e, err := w.plain.store.Blocks.Get(ctx, netip.PrefixFrom(addr, 30).Masked())
			w.must(err)
			wire := block.Encode(e.Value)
			wire.Slots[len(wire.Slots)-1] += " type=again"
			e.Value, err = block.Decode(wire)
			w.must(err)
			e.Value = e.Value.Relabel("v4", nil)
			_, err = w.plain.store.Blocks.Update(ctx, e)
			w.must(err)
			if got, err := w.attach(w.plain, w.start(v, nodeB), podNet); err == nil {
				t.Errorf("got %v, and the store has\n%s", got, w.read())
			}
		})
	}
}

// The collector has read an intent with an entry that a failed ADD has left, and is about to drop it. The address
// becomes the VM's meanwhile, and the intent must go on listing it (INV-2).
func TestLeftoverEntryIsListedAgain(t *testing.T) {
	inWorld(t, func(w *world) {
		w.num6 = 0
		ctx, v, collector := w.t.Context(), w.olderVM(), w.direct()
		_, err := w.plain.store.Handles.Create(ctx, plainHandle, datastore.Handle{Addrs: v.guest.uses[podNet]})
		w.must(err)
		collector.faults.Hook(func(_ context.Context, op memstore.Op) error {
			if op.Table == kv.Handles && op.Write == 1 {
				w.do(w.add(v.guest))
			}
			return nil
		})
		w.must(collector.SyncIntent(ctx, plainHandle))
		w.checkFollowed(v.guest)
	})
}

// SyncIntent runs before each call of an operation that hands an address to a VM. It must not drop the address
// from the intent, by which other nodes find it (INV-2).
func TestIntentKeepsAnAddressOnItsWayToTheVM(t *testing.T) {
	for name, prepare := range map[string]func(*world) operation{
		"from an ordinary source": operations["ADD of a target of an older VM"],
		"from another handle": func(w *world) operation {
			old := w.create("a", "old")
			w.do(w.addWithClaim(w.start(old, nodeA)))
			w.do(w.stop(old))
			return func(by process) error {
				_, err := w.attach(by, w.start(w.create("a", "b-c"), nodeA), podNet, withClaim("camera"))
				return err
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			for k, reached := 1, true; reached; k++ {
				inWorld(t, func(w *world) {
					w.num6 = 0
					reached = w.interleave(prepare(w), k, func(by process) error { return by.SyncIntent(w.t.Context(), plainHandle) })
				})
			}
		})
	}
}
