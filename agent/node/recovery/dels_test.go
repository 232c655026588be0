// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"testing"

	"github.com/allod/allod/agent/node/ledger"
)

// The sandbox still has the addresses of its other interfaces, also if they are on the same network (INV-10).
func TestDelEndsOnlyTheEntryOfItsInterface(t *testing.T) {
	for _, network := range []string{"net", "renamed"} {
		rec := newSpace(t).Recorder
		first, second := entryOf("u1", "10.0.0.2"), entryOf("u1", "10.0.0.3")
		second.IfName = "net1"
		del := delOf("u1")
		del.Network, del.AnyNetwork = network, true
		must(t, rec.Ledger.Put(first), rec.Ledger.Put(second), rec.BeginDel(del))
		left := rec.Ledger.Select(func(ledger.Entry) bool { return true })
		if len(left) != 1 || left[0].Key != second.Key {
			t.Errorf("the DEL of eth0 on the network %s has left %+v, want only the entry of net1", network, left)
		}
	}
}
