// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/rules/usage"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// gateOver returns the poolGate of a node that uses the addresses, and the number of comparisons that it requests.
func gateOver(used ...netip.Addr) (g *poolGate, requests *int) {
	open, requests := NewGate(), new(int)
	open.OpenUnless(nil)
	listUsed := func(cidr netip.Prefix) []netip.Addr {
		return slices.DeleteFunc(slices.Clone(used), func(a netip.Addr) bool { return !cidr.Contains(a) })
	}
	return newPoolGate(open, listUsed, func() { *requests++ }), requests
}

// A pool that opened earlier would give the address of a running pod to a new one (INV-1, INV-14).
func TestPoolOpensWhenItsAddressesAreRecorded(t *testing.T) {
	addr := netip.MustParseAddr("10.0.0.1")
	g, requests := gateOver(addr)
	used, unused := activePool("a", "10.0.0.0/24"), activePool("b", "10.1.0.0/24")
	inactive := used
	inactive.Status.Allocatable = false
	wantInactiveShut := func() {
		if g.isCompared(inactive) {
			t.Error("an inactive pool is open")
		}
	}
	search := g.listAwaited()
	for _, step := range []struct {
		name     string
		do       func()
		isOpen   bool
		requests int
	}{
		{"a request reads it before the watch", func() {}, false, 1},
		{"a search ends that began before", func() { g.setSurveyed(search, nil) }, false, 1},
		{"a search finds an address", func() { g.setSurveyed(g.listAwaited(), []netip.Addr{addr}) }, false, 1},
		{"its write fails", func() { g.setRecorded(addr, memstore.ErrUnreachable) }, false, 1},
		{"it is recorded", func() { g.setRecorded(addr, nil) }, true, 1},
		{"a later search finds it again", func() { g.setSurveyed(g.listAwaited(), []netip.Addr{addr}) }, false, 1},
		{"its pod has ended", func() { g.setSurveyed(g.listAwaited(), nil) }, true, 1},
		{"the write of a former conflict fails", func() { g.setRecorded(addr, memstore.ErrUnreachable) }, false, 1},
		{"the conflict is back", func() { g.setRecorded(addr, nil) }, true, 1},
		{"the pool is disabled and enabled", wantInactiveShut, false, 2},
		{"the same during a search", func() {
			search = g.listAwaited()
			g.seePool(inactive)
			g.setSurveyed(search, nil)
			wantInactiveShut()
		}, false, 3},
		{"a search finds nothing", func() { g.setSurveyed(g.listAwaited(), nil) }, true, 3},
		{"the pool is created again", func() { used.UID = "c" }, false, 4},
	} {
		step.do()
		if got := g.isCompared(used); got != step.isOpen || *requests != step.requests || !g.isCompared(unused) {
			t.Fatalf("%s: open: %t after %d requests, and the unused pool: %t", step.name, got, *requests, g.isCompared(unused))
		}
	}
	if g.gate.Shut(); g.isCompared(unused) {
		t.Error("a pool is open after a loss")
	}
}

func TestWidenedPoolWaitsOnlyIfTheNodeUsesItsNewPart(t *testing.T) {
	g, requests := gateOver(netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.2.1"))
	p := activePool("a", "10.0.0.0/24")
	g.seePool(p)
	earlier := g.listAwaited()
	g.setSurveyed(earlier, nil)
	for _, step := range []struct {
		name     string
		do       func()
		isOpen   bool
		requests int
	}{
		{"it gains an unused part", func() { p = activePool("a", "10.0.0.0/23") }, true, 1},
		{"it gains a used part", func() { p = activePool("a", "10.0.0.0/22") }, false, 2},
		{"a search ends that began before", func() { g.setSurveyed(earlier, nil) }, false, 2},
		{"a later search ends", func() { g.setSurveyed(g.listAwaited(), nil) }, true, 2},
	} {
		step.do()
		if got := g.isCompared(p); got != step.isOpen || *requests != step.requests {
			t.Fatalf("%s: open: %t after %d requests", step.name, got, *requests)
		}
	}
}

func TestAddWaitsUntilOneOfItsPoolsIsCompared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := netip.MustParseAddr("10.0.0.1")
		g, _ := gateOver(first, netip.MustParseAddr("10.1.0.1"))
		pools := []pool.Pool{activePool("a", "10.0.0.0/24"), activePool("b", "10.1.0.0/24")}
		time.AfterFunc(time.Second, func() { g.setError(memstore.ErrUnreachable) })
		if g.awaitCompared(t.Context(), pools) == nil {
			t.Error("the wait has succeeded without a comparison")
		}
		time.AfterFunc(time.Second, func() { g.setSurveyed(g.listAwaited(), []netip.Addr{first}) })
		if err := g.awaitCompared(t.Context(), pools); err != nil {
			t.Error(err)
		}
	})
}

// The pods of the other node still have the block's addresses (INV-1).
func TestVanishedBlockIsAvoidedUntilItCanBeRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, _ := gateOver()
		widened, activated := netip.MustParsePrefix("10.0.0.0/26"), netip.MustParsePrefix("10.1.0.0/26")
		g.seePool(activePool("a", "10.0.0.0/24"))
		g.setVanished(widened)
		g.setVanished(activated)
		g.seePool(activePool("a", "10.0.0.0/23"))
		g.seePool(activePool("b", "10.1.0.0/24"))
		if <-time.After(vanishedFor); !g.hasVanished(widened) || g.hasVanished(activated) {
			t.Errorf("avoided: %v, want only %s", g.vanished, widened)
		}
		if <-time.After(time.Second); g.hasVanished(widened) {
			t.Error("the block is avoided for ever")
		}
	})
}

// A pool in which the node uses nothing needs no comparison. One that is wrongly taken for such is open too early (INV-1).
func TestEachKindOfUseHoldsUpANewPool(t *testing.T) {
	addr := netip.MustParseAddr("10.0.0.1")
	report := func(p kube.PodState) func(testAdopter) {
		return func(a testAdopter) { a.pods = []kube.PodState{p} }
	}
	for name, prepare := range map[string]func(testAdopter){
		"a pod's status":     report(adoptPod("u1", addr.String(), nil)),
		"a second interface": report(kube.PodState{Secondary: []kube.ReportedAddress{{Addr: addr}}}),
		"a lost device":      func(a testAdopter) { a.lostDevices = []usage.Use{{Addr: addr}} },
		"an entry":           func(a testAdopter) { must(t, a.Ledger.Put(entryOf("u1", addr.String()))) },
		"another source": func(a testAdopter) {
			a.devices = []usage.Use{{Addr: addr}}
			_, _ = a.listOtherUses(t.Context(), nil, nil, nil)
		},
		"a cached block": func(a testAdopter) { a.cachedBlocks = []netip.Addr{addr} },
	} {
		a := adopterOn(t, nil)
		a.gate.OpenUnless(nil)
		prepare(a)
		if g := a.pools; g.isCompared(activePool("a", "10.0.0.0/24")) || !g.isCompared(activePool("b", "10.1.0.0/24")) {
			t.Errorf("%s: compared: %v, want only b", name, g.surveyed)
		}
	}
}
