// SPDX-License-Identifier: Apache-2.0

package vmipam_test

import (
	"testing"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/datastore/memstore"
)

// Each function prepares a world with one VM, and returns an operation.
var operations = map[string]func(w *world) operation{
	"first ADD": func(w *world) operation {
		w.do(w.add(w.newPod(nodeA))) // claims the blocks; package ipam tests those writes
		return w.add(w.start(w.create("a", "b-c"), nodeA))
	},
	"restart without DEL": func(w *world) operation {
		v := w.runningVM()
		w.stop(v)
		w.nodes[nodeA] = owner.OutOfService
		return w.add(w.start(v, nodeB))
	},
	"restart with addresses to give up": func(w *world) operation {
		v := w.runningVM()
		w.do(w.stop(v))
		w.togglePersistence()
		w.run(v)
		w.togglePersistence()
		w.do(w.monitor(v.guest))
		w.checkFollowed(v.guest)
		w.do(w.stop(v))
		return w.add(w.start(v, nodeB))
	},
	"ADD of a target":                func(w *world) operation { return w.add(w.migrate(w.runningVM(), nodeB)) },
	"ADD of a target of an older VM": func(w *world) operation { return w.add(w.migrate(w.olderVM(), nodeB)) },
	"Adopt":                          func(w *world) operation { return w.monitor(w.olderVM().guest) },
	"promotion":                      func(w *world) operation { return w.monitor(w.switchedVM().guest) },
	"DEL":                            func(w *world) operation { return w.stop(w.runningVM()) },
	"ClearOwner":                     func(w *world) operation { w.stop(w.runningVM()); return w.collect },
	"Rebind":                         func(w *world) operation { w.adoptedVM(); return w.collect },
	"release": func(w *world) operation {
		v := w.runningVM()
		w.stop(v)
		v.delete()
		return w.collect
	},
}

// Each write of each operation fails in each way. The rules hold at once, and a second attempt leaves
// the VM with exactly its addresses. A conflict needs no second attempt.
func TestEveryWriteFails(t *testing.T) {
	t.Parallel()
	faults := []memstore.Fault{memstore.Conflict, memstore.Crash, memstore.LostReply, memstore.LateRequest}
	for name, prepare := range operations {
		t.Run(name, func(t *testing.T) {
			eachStep(t, func(w *world, step int) bool {
				k, fault := (step-1)/len(faults)+1, faults[(step-1)%len(faults)]
				op, by := prepare(w), w.direct()
				by.faults.Plan(k, fault)
				err := op(by)
				w.t.Logf("%v at write %d: %v", fault, k, err)
				w.check()
				if fault != memstore.Conflict {
					err = op(w.plain)
				}
				w.must(err)
				by.faults.Deliver()
				w.checkGuests()
				w.checkNothingElse(w.vms[0])
				return by.faults.Writes() >= k
			})
		})
	}
}

// checkNothingElse demands that v has only the promised addresses, under its present UID and without
// an ended pod.
func (w *world) checkNothingElse(v *vm) {
	w.t.Helper()
	s, n := w.read(), 0
	for addr, slot := range s.slots {
		if slot.Active.VM != v.name {
			continue
		}
		if n++; slot.Active.VMUID != v.uid || slot.Active.HasPod() != (v.guest != nil) {
			w.t.Fatalf("%s has an outdated owner\n%s", addr, s)
		}
	}
	if n != len(v.promised.all()) {
		w.t.Fatalf("breaks INV-3: VM %v has %d addresses, want %v\n%s", v, n, v.promised, s)
	}
}
