// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// One block that cannot be written does not keep the others (case R14).
func TestRenameNodeGoesOnWithTheOthers(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/28", size(31))
	w.mustAttach(pod("node-a", "u1", "c1"), 6, 0) // three blocks
	bad := w.blocks()[0].Key.String()
	c, f := w.process("operator")
	broken := errors.New("the disk is full")
	f.Hook(func(_ context.Context, op memstore.Op) error {
		if op.Table == "blocks" && op.Verb == memstore.Update && op.Key == bad {
			return broken
		}
		return nil
	})
	got, err := c.RenameNode(t.Context(), RenameNodeRequest{From: "node-a", To: "node-z"})
	if !errors.Is(err, broken) || !strings.Contains(err.Error(), "block "+bad) || got.Blocks != 2 || got.Allocations != 4 {
		t.Errorf("%+v, %v", got, err)
	}
	var told []int
	got, err = w.c.RenameNode(t.Context(), RenameNodeRequest{From: "node-a", To: "node-z", Progress: func(done, _ int) { told = append(told, done) }})
	if err != nil || got != (RenamedNode{Blocks: 1, Claims: 1, Allocations: 2}) || len(told) != 2 {
		t.Errorf("again: %+v, %v, told %v", got, err, told)
	}
	w.verify()
	w.claims()
	w.renamed()
}

// However a renaming ends, the home of a block has an affinity, which keeps other hosts out of the range if the block
// is lost (INV-1). The other name has none unless it may still become the home.
func TestDisturbedRenameKeepsTheRightAffinity(t *testing.T) {
	const cidr = "10.0.0.0/30"
	beforeBlockWrite := func(act func(*world)) func(*world, *memstore.Faults) {
		return func(w *world, f *memstore.Faults) { w.interrupt(f, memstore.Update, "blocks", func() { act(w) }) }
	}
	failBlockWrites := func(err error) func(*world, *memstore.Faults) {
		return func(_ *world, f *memstore.Faults) {
			f.Hook(func(_ context.Context, op memstore.Op) error {
				if isCall(memstore.Update, "blocks")(op) {
					return err
				}
				return nil
			})
		}
	}
	changeBlock := func(change func(block.Block) block.Block) func(*world) {
		return func(w *world) {
			e := w.blocks()[0]
			e.Value = change(e.Value)
			w.create(w.mem.Store().Blocks.Update(w.t.Context(), e))
		}
	}
	for name, tt := range map[string]struct {
		disturb      func(*world, *memstore.Faults)
		ofOld, ofNew datastore.AffinityState // "": that name has no affinity
	}{
		"the write is refused":   {failBlockWrites(datastore.Refused(errMayNot)), datastore.Confirmed, ""},
		"the write has no reply": {failBlockWrites(memstore.ErrUnreachable), datastore.Confirmed, datastore.Pending},
		"the new affinity cannot be confirmed": {func(_ *world, f *memstore.Faults) {
			f.Hook(func(_ context.Context, op memstore.Op) error {
				if isCall(memstore.Update, "affinities")(op) && strings.Contains(op.Key, "node-z") {
					return datastore.Refused(errMayNot)
				}
				return nil
			})
		}, datastore.Confirmed, datastore.Pending},
		"the block is lost": {beforeBlockWrite((*world).loseBlocks), "", datastore.Confirmed},
		"the block gets another home": {
			beforeBlockWrite(changeBlock(func(b block.Block) block.Block { return b.WithAffinity(block.Host("node-b"), epoch) })), "", "",
		},
		"a request may still create the block": {func(w *world, _ *memstore.Faults) {
			w.loseBlocks()
			w.putAffinity("node-a", cidr, datastore.Affinity{State: datastore.Pending, Pool: "v4", PendingSince: epoch})
		}, datastore.Pending, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := smallWorld(t)
				w.mustAttach(pod("node-a", "u1", "c1"), 1, 0)
				c, f := w.process("operator")
				tt.disturb(w, f)
				_, err := c.RenameNode(t.Context(), RenameNodeRequest{From: "node-a", To: "node-z"})
				ofOld, _ := w.affinity("node-a", cidr)
				ofNew, _ := w.affinity("node-z", cidr)
				if (err == nil) != (tt.ofOld == "") || ofOld.State != tt.ofOld || ofNew.State != tt.ofNew {
					t.Errorf("got %v; the old name has %+v, and the new one %+v", err, ofOld, ofNew)
				}
			})
		})
	}
}

// The collector releases the IPs of the old name once that Node is deleted. So a renaming must fail if any is left (INV-2).
func TestRenameFailsWhileTheOldNameIsInUse(t *testing.T) {
	w := newWorld(t)
	w.pool("v4", "10.0.0.0/26", size(26))
	c, f := w.process("operator")
	f.Hook(func(_ context.Context, op memstore.Op) error {
		if isCall(memstore.List, "blocks")(op) {
			id := fmt.Sprint("p", op.Index)
			w.mustAttach(pod("node-a", id, id), 1, 0)
		}
		return nil
	})
	if _, err := c.RenameNode(t.Context(), RenameNodeRequest{From: "node-a", To: "node-z"}); !errors.Is(err, ErrContention) {
		t.Errorf("got %v", err)
	}
}

func TestRenameNodeRefuses(t *testing.T) {
	w := newWorld(t)
	for _, r := range []RenameNodeRequest{{}, {From: "a"}, {To: "a"}, {From: "a", To: "a"}, {From: "a", To: strings.Repeat("b", 254)}} {
		if _, err := w.c.RenameNode(t.Context(), r); !errors.Is(err, ErrInvalid) {
			t.Errorf("%+v: %v", r, err)
		}
	}
}

// Before every call of the renaming the node serves ADDs and DELs under its new name, by what
// its agent remembers. No address is given twice (INV-1), and in the end every claim stands.
func TestFaultPodsStartDuringARenaming(t *testing.T) {
	for k, calls := 1, 1; k <= calls; k++ {
		w := newWorld(t)
		w.pool("v4", "10.0.0.0/28", size(30))
		w.mustAttach(pod("node-a", "u1", "c1"), 2, 0)
		for a := range w.blocks()[0].Value.Free() { // the node with the new name has borrowed here
			w.create(w.attach(w.c, with(request(pod("node-z", "u2", "c2"), 0, 0), a.String())))
			break
		}
		agent := w.watching("node-z")
		w.create(w.attach(agent.Client, request(pod("node-z", "u3", "c3"), 1, 0)))
		c, f := w.process("operator")
		n := 0
		f.Hook(func(context.Context, memstore.Op) error {
			if n++; n == k {
				w.create(w.attach(agent.Client, request(pod("node-z", "u4", "c4"), 2, 0)))
				w.create(nil, w.detach(agent.Client, pod("node-z", "u2", "c2")))
			}
			return nil
		})
		if _, err := c.RenameNode(t.Context(), RenameNodeRequest{From: "node-a", To: "node-z"}); err != nil {
			t.Errorf("%v", err)
		}
		calls = max(calls, n)
		was := pod("node-a", "u1", "c1") // its DEL comes from the node with the new name
		was.Node = "node-z"
		w.create(nil, w.detach(agent.Client, was))
		w.create(w.attach(agent.Client, request(pod("node-z", "u5", "c5"), 1, 0)))
		w.verify()
		w.claims()
		w.stray()
		w.renamed()
		if t.Failed() {
			t.Fatalf("before call %d of %d", k, calls)
		}
	}
}

// The five forms of the design, which other programs look for.
func TestTunnelHandles(t *testing.T) {
	for typ, want := range map[block.Type]block.HandleID{
		block.IPIPTunnel: "ipip-tunnel-addr-node-a", block.VXLANTunnel: "vxlan-tunnel-addr-node-a",
		block.VXLANV6Tunnel: "vxlan-v6-tunnel-addr-node-a", block.WireguardTunnel: "wireguard-tunnel-addr-node-a",
		block.WireguardV6: "wireguard-v6-tunnel-addr-node-a", block.Workload: "",
	} {
		if got := TunnelHandle(typ, "node-a"); got != want {
			t.Errorf("%s: %q, want %q", typ, got, want)
		}
	}
}
