// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"errors"
	"math"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/internal/multus"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
	"github.com/allod/allod/vmipam"
)

func TestGuestIPOfAGuestOutlastsALoss(t *testing.T) {
	vm := block.Owner{Network: "old", IfName: "pod1", Namespace: "shop", VM: "db", VMUID: "vm", VMIUID: "vmi"}
	stopped := with(vm, func(o *block.Owner) { o.VM, o.VMIUID = "other", "other" })
	keepFor := func(s testSpace, o block.Owner) {
		b := ipam.Booking{Addr: addr2, Type: block.VM, Handle: vmipam.Handles(o)[0], Owner: o}
		must(s.t, s.operator.Book(s.t.Context(), pool.Node{Name: "node-a"}, []ipam.Booking{b})...)
	}
	inBackup := func(slot block.Slot) func(testSpace) {
		return func(s testSpace) {
			e := s.Recorder.Ledger.ListWithGuestIPs("")[0]
			must(s.t, s.book(addr2, slot), s.Recorder.Ledger.Put(e.WithGuestIPs([]ledger.GuestIP{{Addr: addr2, Network: "old", Seq: math.MaxUint64}})))
		}
	}
	for _, tt := range []struct {
		name              string
		change            func(testSpace)
		isBack, isGuestIP bool
	}{
		{"the guest runs", func(testSpace) {}, true, true},
		{"another VM has got it, and stopped", func(s testSpace) { keepFor(s, stopped) }, false, true},
		{"a backup has it for a stopped VM", func(s testSpace) {
			keepFor(s, stopped)
			e := s.Recorder.Ledger.ListWithGuestIPs("")[0]
			must(s.t, s.Recorder.Ledger.Put(e.WithGuestIPs([]ledger.GuestIP{{Addr: addr2, Network: "old", Seq: math.MaxUint64}})))
		}, true, true},
		{"it was lost at the ADD", func(s testSpace) {
			keepFor(s, vm)
			must(s.t, s.Recorder.Ledger.EndGuestIPs(s.Recorder.Ledger.ListWithGuestIPs("")[0].Key))
			s.pods = []kube.PodState{{Meta: kube.Meta{UID: "u1", Launcher: &vmipam.Launcher{MigrationUID: "m1"}}}}
			s.learnGuestIPs(s.t.Context(), nil)
			must(s.t, s.deleteBlock())
		}, true, true},
		{"another pod has got it", func(s testSpace) { must(s.t, s.book(addr2, slotOf(sandboxOwner("u2")))) }, false, true},
		{"the guest has migrated on", func(s testSpace) {
			s.vmi.Migration = vmipam.Migration{UID: "m2", TargetPod: "next"}
			must(s.t, s.Recorder.Ledger.EndByDel(ipam.DetachRequest{Attachment: block.Attachment{Network: "net", ContainerID: "u1", IfName: "pod1"}}))
			must(s.t, s.Recorder.Ledger.Load(), s.compare(), s.deleteBlock()) // a new agent, and a second loss
		}, true, false},
		{"the interface is unplugged", func(s testSpace) { s.vmi.BridgedLinks = nil }, false, false},
		{"the guest has stopped", func(s testSpace) { s.vmi.Finished = true }, false, false},
		{"the VM has restarted", func(s testSpace) { s.vmi.UID = "later" }, false, false},
		{"the instance is deleted", func(s testSpace) { s.vmi, s.errs["Instance"] = vmipam.Instance{}, kube.ErrNoInstance }, false, false},
		{"the instance cannot be read at first", func(s testSpace) {
			vmi := s.vmi
			s.vmi, s.errs["Instance"] = vmipam.Instance{}, memstore.ErrUnreachable
			if s.compare() == nil {
				s.t.Error("the comparison would not be repeated")
			}
			s.vmi, s.errs["Instance"] = vmi, nil
		}, true, true},
		{"it was released by force", func(s testSpace) { keepFor(s, vm); must(s.t, s.release(addr2)) }, true, true},
		{"a probe has found the guest", inBackup(block.Slot{Type: block.Foreign, Handle: "h", Active: block.Owner{Node: "node-a"}}), true, true},
		{"a backup has it for a running VM", inBackup(vmSlot(slotOf(sandboxOwner("u2")), "other")), false, true},
		{"a backup has it for a library's caller", inBackup(block.Slot{Type: block.Workload, Handle: "h", Active: block.Owner{Node: "node-a"}}), false, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newSpace(t)
			s.sandboxes, s.vmi = ready("u1"), vmipam.Instance{UID: "vmi", VMUID: "vm", BridgedLinks: []string{"pod1"}}
			keepFor(s, vm)
			target := requestOf(with(sandboxOwner("u1"), func(o *block.Owner) { o.IfName = "pod1" }))
			target.Meta = kube.Meta{Launcher: &vmipam.Launcher{VMI: "db", VMIUID: "vmi", MigrationUID: "m1"}}
			must(t, s.compare())
			must(t, s.serve(target), s.deleteBlock())
			tt.change(s)
			must(t, s.compare())
			if got := s.readRecord(addr2); (got.Active == vm) != tt.isBack {
				t.Errorf("the record is %+v", got)
			}
			if got := s.adopter.listConflicts(); (len(got) > 0) != (tt.isGuestIP && !tt.isBack) {
				t.Errorf("the conflicts are %v", got)
			}
			if err := s.Recorder.Ledger.CheckFree(ledger.Entry{}, addr2); (err != nil) != tt.isGuestIP {
				t.Errorf("the ledger says: %v", err)
			}
		})
	}
}

// Only the pod tells whether eth0 is on the pod network. SR-IOV names no link, and the pod network may be a bridge.
func TestFirstInterfaceLeavesAGuestIPOnlyOnASecondaryNetwork(t *testing.T) {
	for firstNetwork, w := range map[string]ledger.Wiring{"": {Plugin: "bridge", Link: "cni0"}, "lan": {Plugin: "sriov"}} {
		s := newSpace(t)
		r := requestOf(sandboxOwner("u1"))
		r.Sent.MainPlugin, r.Sent.HostLink = w.Plugin, w.Link
		r.Meta = kube.Meta{FirstNetwork: multus.ParseNetworks(firstNetwork, "shop"), Launcher: &vmipam.Launcher{VMI: "db", VMIUID: "vmi"}}
		must(t, s.serve(r), s.Recorder.Ledger.Load(), s.Recorder.Ledger.EndByDel(ipam.DetachRequest{Attachment: block.Attachment(r.Sent.Attachment)}))
		if got := s.Recorder.Ledger.ListWithGuestIPs(""); (len(got) > 0) != (firstNetwork != "") {
			t.Errorf("on %s: got %+v", w.Plugin, got)
		}
	}
}

func TestMissingEntryGetsItsGuestIPs(t *testing.T) {
	s := newSpace(t)
	s.sandboxes, s.pods = ready("u1"), []kube.PodState{adoptPod("u1", "10.0.0.3", nil)}
	s.pods[0].FirstNetwork = multus.ParseNetworks("lan", "shop")
	s.pods[0].Launcher = &vmipam.Launcher{VMI: "db", VMIUID: "vmi", MigrationUID: "m1"}
	vm := block.Owner{Network: "old", IfName: "eth0", Namespace: "shop", VM: "db", VMUID: "vm", VMIUID: "vmi"}
	must(t, s.adopter.book(t.Context(), ipam.Booking{Addr: addr2, Type: block.VM, Handle: vmipam.Handles(vm)[0], Owner: vm}))
	must(t, s.book(addr3, slotOf(sandboxOwner("u1"))), s.compare())
	if got := s.Recorder.Ledger.ListWithGuestIPs(""); len(got) != 1 || got[0].GuestIPs[0].Addr != addr2 || !got[0].IsOnSecondaryNetwork() {
		t.Errorf("got %+v", got)
	}
}

func TestGuestIPsAreFoundInOtherSpacesButNotOnThePodNetwork(t *testing.T) {
	s := newSpace(t)
	vm := block.Owner{Network: "old", IfName: "eth0", Namespace: "shop", VM: "db", VMUID: "vm", VMIUID: "vmi"}
	must(t, s.adopter.book(t.Context(), ipam.Booking{Addr: addr2, Type: block.VM, Handle: vmipam.Handles(vm)[0], Owner: vm}))
	e, target := ledger.EntryOf("blue", vm), kube.Meta{Launcher: &vmipam.Launcher{MigrationUID: "m1"}}
	if guestIPs, err := s.Recorder.GuestIPs.find(t.Context(), e, target); err != nil || len(guestIPs) > 0 {
		t.Errorf("on the pod network: %v, %v", guestIPs, err)
	}
	target.FirstNetwork, e.Addresses = multus.ParseNetworks("lan", "shop"), []ledger.Address{{Addr: addr3}}
	guestIPs, err := s.Recorder.GuestIPs.find(t.Context(), e, target)
	must(t, err, s.Recorder.Ledger.Put(e.WithGuestIPs(guestIPs)))
	for space, isTaken := range map[string]bool{"": true, "blue": false} {
		if err := s.Recorder.Ledger.CheckFree(ledger.EntryOf(space, sandboxOwner("u2")), addr2); (err != nil) != isTaken {
			t.Errorf("in the space %q: %v", space, err)
		}
	}
}

func TestEndedLauncherKeepsItsAddressUntilTheNextHasIt(t *testing.T) {
	for _, hasNext := range []bool{false, true} {
		s := newSpace(t)
		s.vmi = vmipam.Instance{UID: "vmi", VMUID: "vm", BridgedLinks: []string{"pod1"}}
		s.vmi.Migration = vmipam.Migration{UID: "m1", TargetPod: "next"}
		e := with(entryOf("u1", addr2.String()), func(e *ledger.Entry) { e.IfName, e.VM, e.VMIUID = "pod1", "db", "vmi" })
		if next := with(sandboxOwner("u2"), func(o *block.Owner) { o.VM, o.VMUID, o.VMIUID = "db", "vm", "vmi" }); hasNext {
			must(t, s.book(addr2, block.Slot{Type: block.VM, Handle: vmipam.Handles(next)[0], Active: next}))
		}
		must(t, s.Recorder.Ledger.Put(e), s.Recorder.Ledger.EndByDel(ipam.DetachRequest{Attachment: e.Attachment()}), s.compare())
		if got, kept := s.readRecord(addr2), s.Recorder.Ledger.ListWithGuestIPs(""); !got.OfVM() || (len(kept) == 0) != hasNext {
			t.Errorf("next launcher %t: the record is %+v, and the ledger keeps %v", hasNext, got, kept)
		}
	}
}

// A released address returns to the VM only if its guest may have had it.
func TestSandboxWithoutAGuestLeavesNoGuestIP(t *testing.T) {
	e := with(entryOf("u1", addr2.String()), func(e *ledger.Entry) { e.IfName, e.VM, e.VMIUID = "pod1", "db", "vmi" })
	starting := kube.PodState{Meta: kube.Meta{UID: "u1"}}
	running := with(starting, func(p *kube.PodState) { p.IPs = []netip.Addr{netip.MustParseAddr("192.0.2.1")} })
	finished := with(starting, func(p *kube.PodState) { p.Terminal = true })
	toOther, failed := vmipam.Migration{UID: "m", TargetPod: "other"}, vmipam.Migration{UID: "m", TargetPod: e.Pod, Failed: true}
	for name, tt := range map[string]struct {
		pods      []kube.PodState
		last      vmipam.Migration
		isGuestIP bool
	}{
		"the first launcher cannot start":       {pods: []kube.PodState{starting}},
		"a target cannot start":                 {pods: []kube.PodState{starting}, last: toOther},
		"a target is gone before its migration": {},
		"the migration has failed":              {pods: []kube.PodState{finished}, last: failed},
		"the source has finished":               {pods: []kube.PodState{finished}, last: toOther, isGuestIP: true},
		"the source is gone":                    {last: toOther, isGuestIP: true},
		"the source has lost its address":       {pods: []kube.PodState{starting}, last: vmipam.Migration{UID: "m", SourcePod: e.Pod}, isGuestIP: true},
		"a backup lacks the source's migration": {pods: []kube.PodState{running}, isGuestIP: true},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSpace(t)
			s.pods, s.vmi = tt.pods, vmipam.Instance{UID: "vmi", VMUID: "vm", BridgedLinks: []string{"pod1"}, Migration: tt.last}
			l := s.Recorder.Ledger
			must(t, l.Put(e), s.Recorder.Ledger.EndByDel(ipam.DetachRequest{Attachment: e.Attachment()}), l.Load(), s.compare(), l.Load())
			if got, kept := s.readRecord(addr2), l.ListWithGuestIPs(""); got.OfVM() != tt.isGuestIP || (len(kept) > 0) != tt.isGuestIP {
				t.Errorf("the record is %+v, and the ledger keeps %v", got, kept)
			}
		})
	}
}

// Each case changes this one: the launcher u2 has a later record of the address of the ended launcher u1.
func TestWhenAGuestIPIsNotHandedOver(t *testing.T) {
	for name, change := range map[string]func(*ledger.Entry){
		"nothing":            func(*ledger.Entry) {},
		"another instance":   func(e *ledger.Entry) { e.VMIUID = "other" },
		"the same launcher":  func(e *ledger.Entry) { e.PodUID = "u2" },
		"an earlier record":  func(e *ledger.Entry) { e.GuestIPs[0].Seq = math.MaxUint64 },
		"another space":      func(e *ledger.Entry) { e.Space, e.GuestIPs[0].Space = "blue", "blue" },
		"an earlier network": func(e *ledger.Entry) { e.Addresses[0].Addr = addr3 },
	} {
		s, e := newSpace(t), launcherEntry()
		e.GuestIPs = []ledger.GuestIP{{Addr: addr2}}
		must(t, s.book(addr2, vmSlot(slotOf(onNodeB("u2")), "vmi")))
		if got := s.adopter.isHandedOver(t.Context(), with(e, change)); got != (name == "nothing") {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestWithoutPersistenceOnlyAClaimKeepsAGuestIP(t *testing.T) {
	for _, tt := range []struct {
		claim block.Keeper
		err   error
		ends  bool
	}{{"", nil, true}, {"claim", nil, false}, {"", memstore.ErrUnreachable, false}} {
		a, e := adopterOn(t, &adoptLibrary{}), launcherEntry()
		e.GuestIPs, e.Claim, a.errs["readConfig"] = []ledger.GuestIP{{Addr: addr2}}, tt.claim, tt.err
		if got := a.isHandedOver(t.Context(), e); got != tt.ends {
			t.Errorf("%+v: got %t", tt, got)
		}
	}
}

func TestTargetFailsWithoutItsGuestIPsUnlessTheirSpaceServesNoAdd(t *testing.T) {
	for fault, want := range map[error]error{
		memstore.ErrUnreachable:                                 memstore.ErrUnreachable,
		apierrors.NewForbidden(schema.GroupResource{}, "", nil): nil,
		apierrors.NewNotFound(schema.GroupResource{}, ""):       nil,
	} {
		s := newSpace(t)
		store, faults := s.mem.Client("blue")
		faults.Hook(func(context.Context, memstore.Op) error { return fault })
		s.Recorder.GuestIPs.Store = &datastore.Spaces{Open: func(string) datastore.Store { return store }}
		target := requestOf(sandboxOwner("u1"))
		target.Meta = kube.Meta{FirstNetwork: multus.ParseNetworks("lan", "shop"), Launcher: &vmipam.Launcher{VMI: "db", VMIUID: "vmi", MigrationUID: "m1"}}
		if err := s.serve(target); !errors.Is(err, want) {
			t.Errorf("after %v: got %v", fault, err)
		}
	}
}

func TestGuestIPsOfTheSpaceAreComparedEachMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, e, inOtherSpace := newSpace(t), launcherEntry(), addr3.Next()
		s.sandboxes, s.vmi = ready("u1"), vmipam.Instance{UID: "vmi", VMUID: "vm", BridgedLinks: []string{"eth0"}}
		e.GuestIPs = []ledger.GuestIP{{Addr: addr3, Network: "old"}, {Addr: inOtherSpace, Network: "old", Space: "blue"}, {Addr: netip.MustParseAddr("192.0.2.1"), Network: "deleted"}}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		if must(t, s.Recorder.Ledger.Put(e), s.compareEachMinute(ctx)); !s.Compared.IsShut() {
			t.Error("no comparison is due")
		}
		if must(t, s.compare()); !s.readRecord(addr3).OfVM() || s.readRecord(inOtherSpace).OfVM() {
			t.Errorf("the records are %+v and %+v", s.readRecord(addr3), s.readRecord(inOtherSpace))
		}
	})
}
