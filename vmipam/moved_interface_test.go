// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"errors"
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

func inPools(names ...string) option { return func(r *ipam.Request) { r.V4.Pools = names } }

// vmOnLAN returns a running VM whose only interface has an address of the pool lan.
func vmOnLAN(t *testing.T) (*world, *vm, netip.Addr) {
	w := newWorld(t)
	w.num6 = 0
	w.pool("lan", pool.Spec{CIDR: netip.MustParsePrefix("10.1.0.0/24"), AssignmentMode: pool.Manual})
	v := w.create("shop", "db")
	v.interfaces = map[string]string{"old": "pod1"}
	got, err := w.attach(w.plain, w.start(v, nodeA), "old", inPools("lan"))
	w.must(err)
	v.boot()
	return w, v, got[0]
}

// moveInterface migrates v to a node and a network, and returns the address of the target.
func (w *world) moveInterface(v *vm, node, network string, pools ...string) netip.Addr {
	v.interfaces = map[string]string{network: "pod1"}
	source, target := v.guest, w.migrate(v, node)
	got, err := w.attach(w.plain, target, network, inPools(pools...))
	w.must(err)
	v.switchOver()
	v.complete()
	w.end(source)
	w.do(w.monitor(target), w.del(source))
	return got[0]
}

func TestMovedInterfaceKeepsAnAddressThatItsNetworkMayHave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, v, had := vmOnLAN(t)
		if got := w.moveInterface(v, nodeB, "new", "lan"); got != had {
			t.Errorf("the target has got %s", got)
		}
		if now, err := w.plain.lib.AssignmentAttributes(t.Context(), had); err != nil || now.Alternate.HasPod() {
			t.Errorf("after the DEL of the source: %+v, %v", now, err)
		}
		w.do(w.stop(v))
		v.interfaces = map[string]string{"newer": "pod1"}
		if got, err := w.attach(w.plain, w.start(v, nodeC), "newer", inPools("lan")); err != nil || got[0] != had {
			t.Errorf("after a restart: %v, %v", got, err)
		}
	})
}

// After a restart a name such as net1 may stand for another interface, so only the record's network ties it to the address.
func TestMovedInterfaceWaitsForASourceWithoutADel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.num6 = 0
		v := w.create("shop", "db")
		v.interfaces = map[string]string{"red": "net1"}
		had, err := w.attach(w.plain, w.start(v, nodeA), "red")
		w.must(err)
		v.boot()
		v.interfaces = map[string]string{"blue": "net1"}
		source, target := v.guest, w.migrate(v, nodeB)
		_, err = w.attach(w.plain, target, "blue")
		w.must(err)
		v.switchOver()
		v.complete()
		w.do(w.monitor(target))
		w.nodes[nodeA] = owner.Silent
		w.do(w.stop(v))

		next := w.start(v, nodeC)
		if got, err := w.attach(w.plain, next, "blue"); !errors.Is(err, vmipam.ErrOwnerRuns) {
			t.Fatalf("while the source may run: got %v, %v", got, err)
		}
		w.end(source)
		w.do(w.del(source))
		if got, err := w.attach(w.plain, next, "blue"); err != nil || got[0] != had[0] {
			t.Errorf("got %v, %v; want %v", got, err, had)
		}
	})
}

func TestMigrationsReleaseNoAddressOfTheGuest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, v, had := vmOnLAN(t)
		if w.moveInterface(v, nodeB, "new") == had {
			t.Error("a network that names no pool has got an address of a Manual one")
		}
		w.moveInterface(v, nodeC, "old", "lan", "v4")
		if now, err := w.plain.lib.AssignmentAttributes(t.Context(), had); err != nil || !now.OfVM() {
			t.Errorf("%s is %+v, %v", had, now, err)
		}
	})
}

// A pool becomes a LAN pool when another one is made for the pod network. It may only lack its own mark.
func TestRoutedInterfaceLosesNoAddressOfALANPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.num6 = 0
		routed := func(r *ipam.Request) { r.Routing.ByNode = true }
		v := w.create("shop", "db")
		v.interfaces = map[string]string{"net": "eth0"}
		had, err := w.attach(w.plain, w.start(v, nodeA), "net", routed)
		w.must(err)
		v.boot()
		w.pool("pods", pool.Spec{CIDR: netip.MustParsePrefix("10.9.0.0/24"), PodNetwork: true})
		w.do(w.stop(v))
		launcher := w.start(v, nodeC)
		if got, err := w.attach(w.plain, launcher, "net", routed); !errors.Is(err, ipam.ErrCannotMove) {
			t.Errorf("on a routed interface: %v, %v", got, err)
		}
		if got, err := w.attach(w.plain, launcher, "net", inPools()); err != nil || got[0] != had[0] {
			t.Errorf("on a shared segment: %v, %v", got, err)
		}
	})
}

func TestAddressStaysWhileItsPoolIsRenamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, v, had := vmOnLAN(t)
		w.pool("office", pool.Spec{CIDR: netip.MustParsePrefix("10.1.0.0/24"), AssignmentMode: pool.Manual})
		w.do(w.stop(v))
		if got, err := w.attach(w.plain, w.start(v, nodeC), "old", inPools("office", "v4")); err != nil || got[0] != had {
			t.Errorf("after a restart: %v, %v", got, err)
		}
	})
}

// The old name of a pool keeps the VM's address only until another pool has that name.
func TestAddressFollowsTheFormerNameOfItsPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, v, had := vmOnLAN(t)
		_, err := w.plain.lib.SplitPool(t.Context(), ipam.SplitRequest{Pool: "lan", Into: 2})
		w.must(err)
		isKept := func(pools ...string) bool {
			w.do(w.stop(v))
			got, err := w.attach(w.plain, w.start(v, nodeC), "old", inPools(pools...))
			w.must(err)
			v.boot()
			return got[0] == had
		}
		if !isKept("lan") || !isKept("v4", "lan") {
			t.Error("the former name has lost the address")
		}
		w.pool("lan", pool.Spec{CIDR: netip.MustParsePrefix("10.2.0.0/24"), AssignmentMode: pool.Manual})
		if isKept("lan") {
			t.Error("the VM keeps an address of another subnet than that of its pool")
		}
	})
}
