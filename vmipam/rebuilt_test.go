// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"net/netip"
	"testing"
	"testing/synctest"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// The record of a launcher was rebuilt under the name of its NetworkAttachmentDefinition. The guest still takes its
// IP along, and the DEL of the source does not release it (INV-2).
func TestMigrationWithAGuessedNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.num6 = 0
		v := w.create("a", "b-c")
		source, addr := w.start(v, nodeA), netip.MustParseAddr("10.0.0.2")
		o := source.owner(podNet)
		o.Network, o.ContainerID = "name-of-the-definition", ""
		b := ipam.Booking{Addr: addr, Handle: ipam.WorkloadHandle(o.Namespace, o.Pod), Type: block.Workload, Owner: o}
		w.must(w.plain.lib.Book(t.Context(), pool.Node{Name: nodeA}, []ipam.Booking{b})[0])
		v.boot()
		w.do(w.monitor(source))
		target := w.migrate(v, nodeB)
		if got, err := w.attach(w.plain, target, podNet); err != nil || got[0] != addr {
			t.Fatalf("the guest has %s, and its target gets %v: %v", addr, got, err)
		}
		w.do(w.del(source))
		at, err := w.plain.lib.AssignmentAttributes(t.Context(), addr)
		if pod := target.owner(podNet).PodUID; err != nil || at.Type != block.VM || (at.Active.PodUID != pod && at.Alternate.PodUID != pod) {
			t.Errorf("after the DEL of the source: %+v: %v", at, err)
		}
	})
}
