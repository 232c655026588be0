// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"math"
	"testing"

	"github.com/allod/allod/agent/internal/ledger"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

func TestLeaseOfAGuestOutlastsALoss(t *testing.T) {
	vm := block.Owner{Network: "old", IfName: "pod1", Namespace: "shop", VM: "db", VMUID: "vm", VMIUID: "vmi"}
	stopped := with(vm, func(o *block.Owner) { o.VM, o.VMIUID = "other", "other" })
	keepFor := func(s testSpace, o block.Owner) {
		b := ipam.Booking{Addr: addr2, Type: block.VM, Handle: vmipam.Handles(o)[0], Owner: o}
		must(s.t, s.operator.Book(s.t.Context(), pool.Node{Name: "node-a"}, []ipam.Booking{b})...)
	}
	for _, tt := range []struct {
		name             string
		change           func(testSpace)
		isBack, isLeased bool
	}{
		{"the guest runs", func(testSpace) {}, true, true},
		{"another VM has got it, and stopped", func(s testSpace) { keepFor(s, stopped) }, false, true},
		{"a backup has it for a stopped VM", func(s testSpace) {
			keepFor(s, stopped)
			e := s.Books.Ledger.ListWithLeases("")[0]
			must(s.t, s.Books.Ledger.Put(e.WithLeases([]ledger.Lease{{Addr: addr2, Network: "old", Seq: math.MaxUint64}})))
		}, true, true},
		{"it was lost at the ADD", func(s testSpace) {
			keepFor(s, vm)
			must(s.t, s.Books.Ledger.EndLeases(s.Books.Ledger.ListWithLeases("")[0].Key))
			s.pods = []kube.PodState{{Meta: kube.Meta{UID: "u1", Launcher: &vmipam.Launcher{MigrationUID: "m1"}}}}
			s.learnLeases(s.t.Context(), nil)
			must(s.t, s.deleteBlock())
		}, true, true},
		{"another pod has got it", func(s testSpace) { must(s.t, s.book(addr2, slotOf(sandboxOwner("u2")))) }, false, true},
		{"the guest has migrated on", func(s testSpace) {
			must(s.t, s.Books.endEntries(agentapi.Attachment{Network: "net", ContainerID: "u1", IfName: "pod1"}))
			must(s.t, s.Books.Ledger.Load(), s.compare(), s.deleteBlock()) // a new agent, and a second loss
		}, true, false},
		{"the interface is unplugged", func(s testSpace) { s.vmi.BridgedLinks = nil }, false, false},
		{"the guest has stopped", func(s testSpace) { s.vmi.Finished = true }, false, false},
		{"the VM has restarted", func(s testSpace) { s.vmi.UID = "later" }, false, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newSpace(t)
			s.sandboxes, s.vmi = ready("u1"), vmipam.Instance{UID: "vmi", VMUID: "vm", BridgedLinks: []string{"pod1"}}
			keepFor(s, vm)
			r := ipam.AttachRequest{Accept: func(ipam.Assigned) error { return nil }}
			r.Host.Name, r.Use, r.Num4, r.Owner = "node-a", pool.UseWorkload, 1, with(sandboxOwner("u1"), func(o *block.Owner) { o.IfName = "pod1" })
			target := kube.Meta{Launcher: &vmipam.Launcher{VMI: "db", VMIUID: "vmi", MigrationUID: "m1"}}
			must(t, s.compare())
			_, err := s.Books.supervise(target, "", ledger.Wiring{}, s.IPAM.Attach)(t.Context(), r)
			must(t, err, s.deleteBlock())
			tt.change(s)
			must(t, s.compare())
			if got := s.readRecord(addr2); (got.Active == vm) != tt.isBack {
				t.Errorf("the record is %+v", got)
			}
			if got := s.adopter.listConflicts(); (len(got) > 0) != (tt.isLeased && !tt.isBack) {
				t.Errorf("the conflicts are %v", got)
			}
			if err := s.Books.Ledger.CheckFree(ledger.Entry{}, addr2); (err != nil) != tt.isLeased {
				t.Errorf("the ledger says: %v", err)
			}
		})
	}
}

func TestMissingEntryGetsItsLeases(t *testing.T) {
	s := newSpace(t)
	s.sandboxes, s.pods = ready("u1"), []kube.PodState{adoptPod("u1", "10.0.0.3", nil)}
	s.pods[0].NamesFirstNetwork = true
	s.pods[0].Launcher = &vmipam.Launcher{VMI: "db", VMIUID: "vmi", MigrationUID: "m1"}
	vm := block.Owner{Network: "old", IfName: "eth0", Namespace: "shop", VM: "db", VMUID: "vm", VMIUID: "vmi"}
	must(t, s.adopter.book(t.Context(), ipam.Booking{Addr: addr2, Type: block.VM, Handle: vmipam.Handles(vm)[0], Owner: vm}))
	must(t, s.book(addr3, slotOf(sandboxOwner("u1"))), s.compare())
	if got := s.Books.Ledger.ListWithLeases(""); len(got) != 1 || got[0].Leases[0].Addr != addr2 {
		t.Errorf("got %+v", got)
	}
}

func TestLeasesAreFoundInOtherSpacesButNotOnThePodNetwork(t *testing.T) {
	s := newSpace(t)
	vm := block.Owner{Network: "old", IfName: "eth0", Namespace: "shop", VM: "db", VMUID: "vm", VMIUID: "vmi"}
	must(t, s.adopter.book(t.Context(), ipam.Booking{Addr: addr2, Type: block.VM, Handle: vmipam.Handles(vm)[0], Owner: vm}))
	e, target := ledger.EntryOf("blue", vm), kube.Meta{Launcher: &vmipam.Launcher{MigrationUID: "m1"}}
	if leases, err := s.Books.Leases.find(t.Context(), e, target); err != nil || len(leases) > 0 {
		t.Errorf("on the pod network: %v, %v", leases, err)
	}
	target.NamesFirstNetwork, e.Addresses = true, []ledger.Address{{Addr: addr3}}
	leases, err := s.Books.Leases.find(t.Context(), e, target)
	must(t, err, s.Books.Ledger.Put(e.WithLeases(leases)))
	for space, isTaken := range map[string]bool{"": true, "blue": false} {
		if err := s.Books.Ledger.CheckFree(ledger.EntryOf(space, sandboxOwner("u2")), addr2); (err != nil) != isTaken {
			t.Errorf("in the space %q: %v", space, err)
		}
	}
}

func TestEndedLauncherKeepsItsAddressUntilTheNextHasIt(t *testing.T) {
	for _, hasNext := range []bool{false, true} {
		s := newSpace(t)
		s.vmi = vmipam.Instance{UID: "vmi", VMUID: "vm", BridgedLinks: []string{"pod1"}}
		e := with(entryOf("u1", addr2.String()), func(e *ledger.Entry) { e.IfName, e.VM, e.VMIUID = "pod1", "db", "vmi" })
		if next := with(sandboxOwner("u2"), func(o *block.Owner) { o.VM, o.VMUID, o.VMIUID = "db", "vm", "vmi" }); hasNext {
			must(t, s.book(addr2, block.Slot{Type: block.VM, Handle: vmipam.Handles(next)[0], Active: next}))
		}
		must(t, s.Books.Ledger.Put(e), s.Books.endEntries(agentapi.Attachment(e.Attachment())), s.compare())
		if got, kept := s.readRecord(addr2), s.Books.Ledger.ListWithLeases(""); !got.OfVM() || (len(kept) == 0) != hasNext {
			t.Errorf("next launcher %t: the record is %+v, and the ledger keeps %v", hasNext, got, kept)
		}
	}
}
