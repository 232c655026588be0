// SPDX-License-Identifier: Apache-2.0

package ipam

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

func (w *world) split(c *Client) error {
	_, err := c.SplitPool(w.t.Context(), SplitRequest{Pool: "v4", Into: 2})
	return err
}

// splittable is a pool with addresses in use on two nodes, on a store as an API server is.
func splittable(t *testing.T) *world {
	w := newWorld(t)
	w.activateLater()
	w.pool("v4", "10.0.0.0/28", size(31))
	w.reconcile()
	w.mustAttach(pod("node-a", "u1", "c1"), 1, 0)
	w.mustAttach(pod("node-b", "u2", "c2"), 2, 0)
	return w
}

// Before every call of a split, nodes ADD and DEL: from a block that they have, from one
// that they claim, and by lists of a moment ago. Each gets its address, none is told that a
// setting is wrong, and no address is given twice (INV-1).
func TestFaultPodsStartDuringASplit(t *testing.T) {
	calls := 0
	for _, stale := range []int{0, 1, 3, 8} {
		for k := 1; k == 1 || k <= calls; k++ {
			w := splittable(t)
			c, f := w.process("operator")
			n := 0
			f.Hook(func(context.Context, memstore.Op) error {
				if n++; n == k {
					w.podsStart(stale)
				}
				return nil
			})
			if err := w.split(c); err != nil {
				t.Fatalf("nodes come before call %d with lists from %d writes ago: %v", k, stale, err)
			}
			calls = n
			if stale > 0 { // the last to write may have been a node that knew nothing yet
				w.create(nil, w.split(w.c))
			}
			w.verify()
			w.claims()
			w.handedOver()
			if t.Failed() {
				t.Fatalf("nodes came before call %d with lists from %d writes ago", k, stale)
			}
		}
	}
	if calls < 15 {
		t.Errorf("a split makes only %d calls", calls)
	}
}

// podsStart has a node use what is left in its block, and another one claim a block.
func (w *world) podsStart(stale int) {
	w.t.Helper()
	for _, o := range []string{"node-a", "node-c"} {
		c, f := w.process(o)
		f.StaleBy(stale)
		if _, err := w.attach(c, request(pod(o, "s-"+o, "s-"+o), 1, 0)); err != nil {
			w.t.Errorf("ADD on %s: %v", o, err)
		}
	}
	if err := w.detach(w.c, pod("node-b", "u2", "c2")); err != nil {
		w.t.Errorf("DEL: %v", err)
	}
}

// An ADD that is stopped before any of its calls, while the pool is split, goes on and gets
// its address: also in a node agent, which decides by memory.
func TestFaultASplitDuringAnADD(t *testing.T) {
	for name, r := range map[string]AttachRequest{
		"from a block of the node": request(pod("node-a", "u3", "c3"), 1, 0),
		"from a new block":         request(pod("node-c", "u3", "c3"), 1, 0),
		"of two blocks":            request(pod("node-c", "u3", "c3"), 3, 0),
		"a given address":          with(request(pod("node-c", "u3", "c3"), 0, 0), splittable(t).unclaimed("10.0.0.0/28", 31).Addr().String()),
	} {
		for _, agent := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, agent %t", name, agent), func(t *testing.T) {
				for k, calls := 1, 1; k <= calls; k++ {
					w := splittable(t)
					c, f := w.process("node")
					if agent {
						a := w.watching(r.Host.Name)
						c, f = a.Client, a.faults
					}
					n := 0
					f.Hook(func(_ context.Context, op memstore.Op) error {
						if op.Verb == memstore.Watch {
							return nil
						}
						if n++; n == k {
							w.create(nil, w.split(w.c))
						}
						return nil
					})
					if _, err := w.attach(c, r); err != nil {
						t.Fatalf("split before call %d: %v", k, err)
					}
					f.Hook(nil)
					calls = max(calls, n)
					w.create(nil, w.split(w.c))
					w.verify()
					w.claims()
					w.handedOver()
					if t.Failed() {
						t.Fatalf("split before call %d of %d", k, n)
					}
				}
			})
		}
	}
}

// What is in the way is told, and nothing is written.
func TestSplitRefusals(t *testing.T) {
	fixed := func(w *world) {
		w.pool("v4", "10.0.0.0/28", func(s *pool.Spec) { s.BlockSize, s.Gateway.Addr = 30, gatewayOf("10.0.0.1") })
		w.reconcile()
	}
	for name, tt := range map[string]struct {
		setup func(w *world)
		into  int
		says  string
	}{
		"too small": {func(w *world) { w.pool("v4", "10.0.0.0/28", size(30)) }, 8, "smaller than a block"},
		"it is being deleted": {func(w *world) {
			w.pool("v4", "10.0.0.0/28", size(30))
			w.reconcile()
			w.mustAttach(pod("node-a", "u1", "c1"), 1, 0)
			w.deletePool("v4")
		}, 2, "it is being deleted"},
		"it is not active": {func(w *world) {
			w.pool("v4", "10.0.0.0/28", size(30))
			w.reconcile()
			w.mustAttach(pod("node-a", "u1", "c1"), 1, 0)
			e, err := w.mem.Store().Pools.Get(w.t.Context(), "v4")
			w.create(nil, err)
			e.Value.Spec.BlockSize = 31
			w.create(w.mem.Store().Pools.Update(w.t.Context(), e))
			w.reconcile()
		}, 2, "it is not active (BlockSizeConflict: "},
		"the name of a part is taken": {func(w *world) {
			w.pool("v4", "10.0.0.0/28", size(30))
			w.pool("v4-1", "10.1.0.0/28", size(30))
		}, 2, "there is a pool v4-1 (10.1.0.0/28), which is not that part of it"},
		"another pool has the name and the range of a part": {func(w *world) {
			w.pool("v4", "10.0.0.0/28", size(30))
			w.pool("v4-1", "10.0.0.8/29", size(31))
		}, 2, "v4-1"},
		"a gateway that was asked for is in use": {func(w *world) {
			fixed(w)
			w.create(w.attach(w.c, with(request(pod("node-a", "u1", "c1"), 0, 0), "10.0.0.10")))
		}, 2, "10.0.0.10, which is the gateway of part v4-1, is in use by pod ns-u1/pod-u1 on node node-a; name another gateway"},
		"begun with other parts": {func(w *world) {
			fixed(w)
			c, f := w.process("operator")
			f.Plan(3, memstore.Crash)
			_, err := c.SplitPool(w.t.Context(), SplitRequest{Pool: "v4", Into: 4})
			if !errors.Is(err, memstore.ErrCrashed) {
				w.t.Fatal(err)
			}
		}, 2, "there is a pool v4-0 (10.0.0.0/30), which is not that part of it"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.activateLater()
			tt.setup(w)
			c, f := w.process("operator")
			r := SplitRequest{Pool: "v4", Into: tt.into}
			if strings.HasPrefix(name, "a gateway") {
				r.Gateways = append(r.Gateways, gatewayOf("10.0.0.10"))
			}
			_, err := c.SplitPool(t.Context(), r)
			if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), tt.says) {
				t.Errorf("%v; want %q in it", err, tt.says)
			}
			if f.Writes() != 0 {
				t.Errorf("%d writes", f.Writes())
			}
		})
	}
}

// Each part gets a gateway that nobody has, also when pods take what was chosen until the
// nodes know of it. From then on nobody is given it.
func TestSplitFindsGateways(t *testing.T) {
	w := newWorld(t)
	w.activateLater()
	w.pool("v4", "10.0.0.0/27", func(s *pool.Spec) { s.BlockSize, s.Gateway.Addr = 30, gatewayOf("10.0.0.1") })
	w.reconcile()
	take := func(a string) { w.create(w.attach(w.c, with(request(pod("node-a", a, a), 0, 0), a))) }
	take("10.0.0.17") // at the place that the gateway has in the other part
	w.reserve("r", "10.0.0.19/32")
	c, f := w.process("operator")
	f.Hook(once(func(op memstore.Op) bool { return op.Verb == memstore.Create && op.Key == "v4-1" }, func(context.Context, memstore.Op) {
		take("10.0.0.18") // the next choice
	}))
	got, err := c.SplitPool(t.Context(), SplitRequest{Pool: "v4", Into: 2})
	if err != nil || len(got.GatewaysInUse) > 0 {
		t.Fatalf("%+v, %v", got, err)
	}
	if a, b := got.Parts[0].Spec.Gateway.Addr, got.Parts[1].Spec.Gateway.Addr; a != gatewayOf("10.0.0.1") || b != gatewayOf("10.0.0.23") {
		t.Errorf("the gateways are %v and %v", a, b)
	}
	w.verify()
}

// A full pool cannot give each part a gateway: it is said whose address must be freed for
// that, and how, and that helps.
func TestSplitOfAFullPool(t *testing.T) {
	w := newWorld(t)
	w.activateLater()
	w.pool("v4", "10.0.0.0/28", func(s *pool.Spec) { s.BlockSize, s.Gateway.Addr = 30, gatewayOf("10.0.0.1") })
	w.reconcile()
	for i := range 15 {
		id := fmt.Sprint(i)
		w.mustAttach(pod("node-a", id, id), 1, 0)
	}
	half := SplitRequest{Pool: "v4", Into: 2}
	_, err := w.c.SplitPool(t.Context(), half)
	at, _ := w.c.AssignmentAttributes(t.Context(), gatewayOf("10.0.0.9"))
	says := "10.0.0.9, which is the gateway of part v4-1, is in use by pod " + at.Active.PodName() +
		" on node node-a, and no other address there is free: exclude that one (IPReservation), delete the pod, then split again"
	if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), says) {
		t.Fatalf("%v; want %q in it", err, says)
	}
	w.reserve("gateway", "10.0.0.9/32")
	w.mustDetach(at.Active)
	got, err := w.c.SplitPool(t.Context(), half)
	if err != nil || got.Parts[1].Spec.Gateway.Addr != gatewayOf("10.0.0.9") {
		t.Errorf("%+v, %v", got, err)
	}
	w.verify()
}

// The router of a part answers probes, so it may be recorded as another machine.
func TestSplitTakesAnotherMachineForTheGateway(t *testing.T) {
	w, router := newWorld(t), addrOf("10.0.0.9")
	w.pool("v4", "10.0.0.0/28", func(s *pool.Spec) { s.BlockSize, s.Gateway.Addr = 30, gatewayOf("10.0.0.1") })
	w.create(nil, w.c.Book(t.Context(), pool.Node{Name: "node-a"}, []Booking{{Addr: router, Type: block.Foreign, Handle: "foreign.10.0.0.9"}})[0])
	got, err := w.c.SplitPool(t.Context(), SplitRequest{Pool: "v4", Into: 2, Gateways: []netip.Addr{router}})
	if err != nil || got.Parts[1].Spec.Gateway.Addr != router || len(got.GatewaysInUse) > 0 {
		t.Errorf("%+v, %v", got, err)
	}
}

// What will be a gateway is not handed out by the pool before it.
func TestSplitKeepsGatewaysFree(t *testing.T) {
	w := newWorld(t)
	w.activateLater()
	w.pool("v4", "10.0.0.0/29", func(s *pool.Spec) { s.BlockSize, s.Gateway.Addr = 30, gatewayOf("10.0.0.1") })
	w.reconcile()
	c, f := w.process("operator")
	f.Hook(once(func(op memstore.Op) bool { return op.Verb == memstore.Delete }, func(context.Context, memstore.Op) {
		w.mustAttach(pod("node-a", "u1", "c1"), 6, 0) // all that there is
	}))
	got, err := c.SplitPool(t.Context(), SplitRequest{Pool: "v4", Into: 2})
	if err != nil || len(got.GatewaysInUse) > 0 {
		t.Errorf("%+v, %v", got, err)
	}
	w.verify()
}

// A pod is given an address by name in the moment in which it becomes a gateway: that is told.
func TestSplitGatewayTakenMeanwhile(t *testing.T) {
	w := newWorld(t)
	w.activateLater()
	w.pool("v4", "10.0.0.0/28", func(s *pool.Spec) { s.BlockSize, s.Gateway.Addr = 30, gatewayOf("10.0.0.1") })
	w.reconcile()
	c, f := w.process("operator")
	f.Hook(once(func(op memstore.Op) bool { return op.Verb == memstore.Delete }, func(context.Context, memstore.Op) {
		w.create(w.attach(w.c, with(request(pod("node-a", "u1", "c1"), 0, 0), "10.0.0.9")))
	}))
	got, err := c.SplitPool(t.Context(), SplitRequest{Pool: "v4", Into: 2})
	if err != nil || len(got.GatewaysInUse) != 1 || got.GatewaysInUse[0].Part != "v4-1" {
		t.Errorf("%+v, %v", got.GatewaysInUse, err)
	}
	w.verify()
}

// Blocks of another size could not be the parts': a pool that is changed under way stays open.
func TestSplitOfAPoolThatIsChanged(t *testing.T) {
	w := newWorld(t)
	w.activateLater()
	w.pool("v4", "10.0.0.0/28", size(30))
	w.reconcile()
	c, f := w.process("operator")
	f.Hook(once(func(op memstore.Op) bool { return op.Verb == memstore.Delete }, func(context.Context, memstore.Op) {
		e, err := w.mem.Store().Pools.Get(t.Context(), "v4")
		w.create(nil, err)
		e.Value.Spec.BlockSize = 31
		w.create(w.mem.Store().Pools.Update(t.Context(), e))
		w.reconcile()
	}))
	if err := w.split(c); err == nil || !strings.Contains(err.Error(), "changed during the split") {
		t.Errorf("%v", err)
	}
	w.wantStatus(map[string]string{"v4": pool.ReasonOK, "v4-0": pool.ReasonCIDROverlap, "v4-1": pool.ReasonCIDROverlap})
	w.mustAttach(pod("node-a", "u1", "c1"), 1, 0)
	w.verify()
}

// An operator interferes while the parts are created. The split must not delete a pool whose blocks would then
// belong to no part, or to a pool with other blocks (INV-1).
func TestDisturbedSplitLeavesThePoolOpen(t *testing.T) {
	for name, disturb := range map[string]func(*world){
		"a part is deleted":           func(w *world) { w.deletePool("v4-0") },
		"a part gets other blocks":    func(w *world) { w.editPool("v4-0", size(30)) },
		"another pool takes its name": func(w *world) { w.pool("v4-1", "10.1.0.0/29", size(31)) },
	} {
		t.Run(name, func(t *testing.T) {
			w := splittable(t)
			c, f := w.process("operator")
			f.Hook(once(func(op memstore.Op) bool { return op.Verb == memstore.Create && op.Key == "v4-1" }, func(context.Context, memstore.Op) { disturb(w) }))
			if err := w.split(c); err == nil {
				t.Error("the split has succeeded")
			}
			w.wantStatus(map[string]string{"v4": pool.ReasonOK})
		})
	}
}

// The split deletes only the pool that it has planned for, and not a new one with that name.
func TestSplitLeavesAReplacedPool(t *testing.T) {
	w := newWorld(t)
	w.activateLater()
	w.pool("v4", "10.0.0.0/28", size(30))
	w.create(nil, w.split(w.interrupted(memstore.Delete, "pools", func() {
		w.deletePool("v4")
		w.reconcile()
		w.pool("v4", "10.1.0.0/28", size(30))
	})))
	w.wantStatus(map[string]string{"v4": pool.ReasonOK, "v4-0": pool.ReasonOK, "v4-1": pool.ReasonOK})
}

// The same call completes a split that has stopped before or after the pool was marked as deleted.
func TestStoppedSplitIsCompleted(t *testing.T) {
	for _, isRefused := range []func(memstore.Op) bool{isCall(memstore.Delete, "pools"), isCall(memstore.Update, "blocks")} {
		w := splittable(t)
		c, f := w.process("operator")
		f.Hook(func(_ context.Context, op memstore.Op) error {
			if isRefused(op) {
				return datastore.Refused(errMayNot)
			}
			return nil
		})
		if err := w.split(c); !errors.Is(err, errMayNot) {
			t.Fatalf("got %v", err)
		}
		w.create(nil, w.split(w.c))
		w.handedOver()
		w.verify()
	}
}

// The parts of a disabled pool are disabled, and no other pool gets the range.
func TestSplitDisabled(t *testing.T) {
	w := newWorld(t)
	w.activateLater()
	p := w.pool("v4", "10.0.0.0/28", func(s *pool.Spec) { s.BlockSize, s.Disabled = 30, true })
	w.pass(time.Second)
	var told []string
	got, err := w.c.SplitPool(t.Context(), SplitRequest{Pool: "v4", Into: 2, Progress: func(done, of int) { told = append(told, fmt.Sprint(done, "/", of)) }})
	w.create(nil, err)
	if len(got.Parts) != 2 || got.Parts[1].Spec.CIDR.String() != "10.0.0.8/29" || got.Parts[1].Succeeds != p.UID || told != nil {
		t.Errorf("%+v, progress %v", got, told)
	}
	w.wantStatus(map[string]string{"v4": "", "v4-0": pool.ReasonDisabled, "v4-1": pool.ReasonDisabled})
	list, err := w.mem.Store().Pools.List(t.Context(), datastore.Query{})
	if w.create(nil, err); len(list) != 2 {
		t.Errorf("%d pools", len(list))
	}
}

func gatewayOf(a string) netip.Addr { return netip.MustParseAddr(a) }
