// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"maps"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/internal/rules/choice"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/vmipam"
)

func withHost(addr netip.Addr) option {
	return func(r *ipam.Request) { r.Fixed = []choice.FixedIP{{Addr: addr, Source: choice.Reserved}} }
}

func TestHostTakesEffectAtTheNextStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, fixed := newWorld(t), netip.MustParseAddr("10.0.0.13")
		v := w.runningVM()
		before := v.guest.uses[podNet]
		target := w.migrate(v, nodeB)
		if got, err := w.attach(w.plain, target, podNet, withHost(fixed)); err != nil || !slices.Equal(got, before) {
			t.Fatalf("the target of a migration has got %v, %v; its guest has %v", got, err, before)
		}
		w.end(target)
		w.do(w.del(target), w.stop(v))
		if got, err := w.attach(w.plain, w.start(v, nodeC), podNet, withHost(fixed)); err != nil || !slices.Equal(got, []netip.Addr{fixed, before[1]}) {
			t.Errorf("after a restart the VM has %v, %v; it had %v", got, err, before)
		}
	})
}

func TestChangedHostDoesNotRenumberAMigrationWithoutPersistence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.togglePersistence()
		v := w.create("a", "b-c")
		source := w.start(v, nodeA)
		before, err := w.attach(w.plain, source, podNet, withHost(netip.MustParseAddr("10.0.0.13")))
		w.must(err)
		v.boot()
		got, err := w.attach(w.plain, w.migrate(v, nodeB), podNet, withHost(netip.MustParseAddr("10.0.0.14")))
		if err != nil || !slices.Equal(got, before) {
			t.Errorf("the target has got %v, %v; its guest has %v", got, err, before)
		}
	})
}

func TestInterfaceThatAMigrationPlugsInGetsTheIPOfItsHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, fixed := newWorld(t), netip.MustParseAddr("10.0.0.13")
		v := w.runningVM()
		v.interfaces["lan"] = "pod0123456789a"
		if got, err := w.attach(w.plain, w.migrate(v, nodeB), "lan", withHost(fixed)); err != nil || len(got) != 2 || got[0] != fixed {
			t.Errorf("got %v, %v", got, err)
		}
	})
}

func TestMACsOfAnInstance(t *testing.T) {
	vmi, err := vmipam.ParseInstance([]byte(`{"spec": {"networks": [{"name": "default", "pod": {}}, {"name": "a", "multus": {}}, {"name": "b", "multus": {}}],
		"domain": {"devices": {"interfaces": [{"name": "b", "macAddress": "B"}, {"name": "a"}, {"name": "default", "macAddress": "P"}]}}}}`))
	if want := map[string]string{"eth0": "P", "net2": "B", "pod3e23e816003": "B"}; err != nil || !maps.Equal(vmi.MACs, want) {
		t.Errorf("got %v, %v", vmi.MACs, err)
	}
}
