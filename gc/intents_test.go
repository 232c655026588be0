// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
)

func TestIntentsAreRepaired(t *testing.T) {
	free := netip.MustParseAddr("10.0.0.255")
	for name, change := range map[string]func(*datastore.Handle){
		"deleted":          nil,
		"left marked":      func(h *datastore.Handle) { h.Releasing = true },
		"lacks an address": func(h *datastore.Handle) { h.Addrs = h.Addrs[:1] },
		"lists a free one": func(h *datastore.Handle) { h.Addrs = append(h.Addrs, free) },
	} {
		t.Run(name, func(t *testing.T) {
			g := newGuest(t, vmGrace)
			second, intents := g.plug("net1"), g.mem.Store().Handles
			e, err := intents.Get(t.Context(), vmHandle)
			g.must(err)
			if change == nil {
				err = intents.Delete(t.Context(), e)
			} else {
				change(&e.Value)
				_, err = intents.Update(t.Context(), e)
			}
			g.must(err)
			g.passes(intentDelay)
			g.has(g.addr, second)
			if plan, _ := g.passes(time.Hour); len(plan.Intents) > 0 {
				t.Errorf("planned again: %+v", plan.Intents)
			}
		})
	}
}

func TestIntentOfAnADDIsLeftAlone(t *testing.T) {
	g := newGuest(t, vmGrace)
	g.set(g.addr, block.OwnerUpdate{Type: new(block.Workload), Handle: new(handleOf(g.pod))})
	if plan, _ := g.passes(time.Hour); len(plan.Intents) > 0 {
		t.Errorf("planned %+v", plan.Intents)
	}
}

// Each call of the store during a release is the first to fail in turn. No address is released under
// an unmarked intent, and the next collector completes the release.
func TestReleaseOfVMIsCompleted(t *testing.T) {
	for good, cut := 0, true; cut; good++ {
		g := newGuest(t, vmGrace)
		g.remove()
		g.collect()
		g.wait(vmGrace)
		s, faults := g.mem.Client("collector")
		calls := 0
		faults.Hook(func(_ context.Context, op memstore.Op) error {
			if calls++; calls > good && (op.Table == kv.Handles || calls == good+1) {
				return errors.New("forbidden")
			}
			return nil
		})
		g.pass(s)
		cut = calls > good
		if e, err := g.mem.Store().Handles.Get(t.Context(), vmHandle); err == nil && !e.Value.Releasing {
			g.has(g.addr)
		}
		g.state = NewState()
		g.passes(vmGrace)
		g.has()
	}
}

// An intent is repaired only if the blocks prove it wrong. An unreadable record may be the VM's (INV-2), and the
// intent of a Service is written before its slots.
func TestWhichIntentsAreRepaired(t *testing.T) {
	listsFirst := datastore.Handle{Addrs: []netip.Addr{addrAt(0)}}
	for name, tt := range map[string]struct {
		handle block.HandleID
		intent datastore.Handle
		slot   block.Slot
		want   int
	}{
		"it is empty":               {vmHandle, datastore.Handle{}, podSlot("c1"), 1},
		"it lists a tunnel":         {vmHandle, listsFirst, tunnelSlot(), 1},
		"it lists an unreadable IP": {vmHandle, datastore.Handle{Addrs: listsFirst.Addrs, Releasing: true}, block.Slot{State: block.Allocated, Raw: "?"}, 0},
		"its handle is not a VM's":  {"tunnel", datastore.Handle{Addrs: listsFirst.Addrs, Releasing: true}, tunnelSlot(), 0},
		"it is of a Service":        {ipam.ServiceHandle(block.Owner{}), listsFirst, podSlot("c1"), 0},
	} {
		for _, isSynced := range []bool{false, true} {
			s := NewState()
			putBlocks(t, s, "b1", allocated{Slot: tt.slot})
			s.ApplyHandle(put(tt.handle, "h1", tt.intent))
			want := 0
			if isSynced {
				s.ApplyHandle(datastore.Change[block.HandleID, datastore.Handle]{Kind: datastore.Synced})
				want = tt.want
			}
			first, _ := s.Scan(same{}, epoch)
			if plan, _ := s.Scan(same{}, epoch.Add(intentDelay)); len(first.Intents) > 0 || len(plan.Intents) != want {
				t.Errorf("%s, in sync: %t: planned %v, and then %v", name, isSynced, first.Intents, plan.Intents)
			}
		}
	}
}
