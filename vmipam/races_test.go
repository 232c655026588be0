// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/kv"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// plainHandle is the first handle of the VMs a/b-c and a-b/c.
const plainHandle block.HandleID = podNet + ".a-b-c"

func (w *world) syncIntent(by process) error { return by.SyncIntent(w.t.Context(), plainHandle) }

// adoptedVM returns a running VM with a new UID. Its handle still ends with the old UID, and the plain
// handle is free.
func (w *world) adoptedVM() *vm {
	w.plant(datastore.Handle{Releasing: true})
	v := w.runningVM()
	w.do(w.syncIntent)
	v.changeOwner(w.id("vm"))
	return v
}

// plant writes the intent of plainHandle.
func (w *world) plant(intent datastore.Handle) {
	_, err := w.plain.store.Handles.Create(w.t.Context(), plainHandle, intent)
	w.must(err)
}

// Each pair prepares a world, and returns two operations that must both succeed.
var pairs = map[string]func(w *world) (a, b operation){
	"first ADDs of two VMs with one plain handle": func(w *world) (a, b operation) {
		w.num6 = 0
		return w.add(w.start(w.create("a", "b-c"), nodeA)), w.add(w.start(w.create("a-b", "c"), nodeB))
	},
	"first ADD and SyncIntent of leftover entries": func(w *world) (a, b operation) {
		w.num6 = 0
		before := w.mem.Snapshot()
		p := w.start(w.create("a", "b-c"), nodeA)
		next, err := w.attach(w.plain, p, podNet)
		w.must(err)
		w.mem.Restore(before)
		w.plant(datastore.Handle{Addrs: next})
		return w.add(p), w.syncIntent
	},
	"ADD of a re-created VM and the release of the deleted VM": func(w *world) (a, b operation) {
		w.num6 = 0
		v := w.runningVM()
		w.do(w.stop(v))
		v.delete()
		v.uid = w.id("vm")
		return w.add(w.start(v, nodeA)), w.collect
	},
	"ADD of an interface that is plugged again and its release": func(w *world) (a, b operation) {
		w.num6 = 0
		v := w.create("a", "b-c")
		v.interfaces["blue"] = "net1"
		w.do(w.stop(w.run(v)))
		delete(v.interfaces, "blue")
		w.run(v).interfaces["blue"] = "net1"
		return w.add(w.migrate(v, nodeB), "blue"), w.collect
	},
	"restart and the late DEL": func(w *world) (a, b operation) {
		v := w.runningVM()
		del := w.stop(v)
		w.nodes[nodeA] = owner.OutOfService
		return w.add(w.start(v, nodeB)), del
	},
	"restart and the clearing of the dead owner": func(w *world) (a, b operation) {
		v := w.runningVM()
		w.stop(v)
		w.nodes[nodeA] = owner.OutOfService
		return w.add(w.start(v, nodeB)), w.collect
	},
	"ADD of a target and Adopt": func(w *world) (a, b operation) {
		v := w.olderVM()
		return w.add(w.migrate(v, nodeB)), w.monitor(v.guest)
	},
	"ADD of a target and the DEL of an ordinary source": func(w *world) (a, b operation) {
		v := w.olderVM()
		w.end(v.guest)
		return w.add(w.migrate(v, nodeB)), w.del(v.guest)
	},
	"ADD of a target and Rebind": func(w *world) (a, b operation) {
		w.num6 = 0
		return w.add(w.migrate(w.adoptedVM(), nodeB)), w.collect
	},
	"ADD that changes the handle and SyncIntent": func(w *world) (a, b operation) {
		w.num6 = 0
		return w.add(w.migrate(w.adoptedVM(), nodeB)), w.syncIntent
	},
	"Adopt and SyncIntent": func(w *world) (a, b operation) {
		return w.monitor(w.olderVM().guest), w.syncIntent
	},
	"promotion and the DEL of the source": func(w *world) (a, b operation) {
		v := w.switchedVM()
		w.end(v.source)
		return w.monitor(v.target), w.del(v.source)
	},
	"promotion and the ADD of the next target": func(w *world) (a, b operation) {
		v := w.switchedVM()
		w.end(v.source)
		w.nodes[nodeA] = owner.OutOfService
		v.complete()
		return w.monitor(v.guest), w.add(w.migrate(v, nodeC))
	},
}

// Each operation of a pair is held up at each of its calls, while the other one runs.
func TestInterleavedPairs(t *testing.T) {
	t.Parallel()
	for name, prepare := range pairs {
		for _, held := range []string{"first", "second"} {
			t.Run(fmt.Sprintf("%s/%s waits", name, held), func(t *testing.T) {
				eachStep(t, func(w *world, k int) bool {
					a, b := prepare(w)
					if held == "second" {
						a, b = b, a
					}
					if !w.interleave(a, k, b) {
						return false
					}
					w.checkGuests()
					return true
				})
			})
		}
	}
}

// eachStep calls try in new worlds with k = 1, 2, …, until the operation has no step k.
func eachStep(t *testing.T, try func(w *world, k int) (reached bool)) {
	t.Helper()
	seen := map[string]bool{}
	for k, reached := 1, true; reached; k++ {
		inWorld(t, func(w *world) {
			reached = try(w, k)
			w.check()
			if result := w.read().String(); !seen[result] {
				seen[result] = true
				w.checkAllComesBack()
			}
		})
		if k == 1 && !reached {
			t.Fatal("the operation makes no such call")
		}
	}
}

// interleave runs b before call k of a. Only calls on blocks and intents count.
func (w *world) interleave(a operation, k int, b operation) (reached bool) {
	by := w.direct()
	var calls atomic.Int64
	var errB error
	by.faults.Hook(func(_ context.Context, op memstore.Op) error {
		if (op.Table == kv.Blocks || op.Table == kv.Handles) && calls.Add(1) == int64(k) {
			w.t.Logf("held up before %v", op)
			reached, errB = true, b(w.plain)
		}
		return nil
	})
	w.must(a(by))
	w.must(errB)
	return reached
}

// checkGuests demands that every guest is the active owner of its addresses.
func (w *world) checkGuests() {
	w.t.Helper()
	for _, v := range w.vms {
		if v.guest != nil {
			w.checkFollowed(v.guest)
		}
	}
}
