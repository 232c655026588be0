// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"net/netip"
	"testing"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// reportedSlot returns the record that a pool's activation makes from the report of pod u1.
func reportedSlot() block.Slot {
	return with(slotOf(sandboxOwner("u1")), func(s *block.Slot) {
		s.Handle, s.Active.Network, s.Active.ContainerID = block.RebuiltHandle("shop", "pod-u1"), "", ""
	})
}

func nextSandbox() block.Owner {
	return with(sandboxOwner("u1"), func(o *block.Owner) { o.ContainerID = "next" })
}

func TestMissingEntries(t *testing.T) {
	added := slotOf(sandboxOwner("u1"))
	stopped := func(s testSpace) { s.sandboxes["u1"] = sweep.Sandbox{ID: "u1", PodUID: "u1"} }
	hasOther := func(change func(*ledger.Entry)) func(testSpace) {
		return func(s testSpace) { must(s.t, s.Recorder.Ledger.Put(with(entryOf("u1", "10.0.0.3"), change))) }
	}
	replacedAt := func(seq uint64, running ...string) func(testSpace) {
		return func(s testSpace) {
			s.sandboxes = ready(running...)
			hasOther(func(e *ledger.Entry) { e.ContainerID, e.Addresses[0].Seq = "next", seq })(s)
		}
	}
	const earlier, later = 1, 1 << 63
	annotated := func(on string, addr netip.Addr) func(testSpace) {
		return func(s testSpace) {
			hasOther(func(*ledger.Entry) {})(s)
			s.pods[0].IPs[0], s.pods[0].Secondary = addr3, []kube.ReportedAddress{{Addr: addr, Interface: on}}
		}
	}
	for _, tt := range []struct {
		name          string
		slot          block.Slot
		change        func(testSpace)
		record, entry string
	}{
		{"its sandbox runs", added, func(s testSpace) { s.pods = nil }, "u1", "u1"},
		{"its sandbox has stopped", added, stopped, "u1", ""},
		{"only the report confirms it", added, func(s testSpace) { s.sandboxes = nil }, "u1", "u1"},
		{"nothing confirms it", added, func(s testSpace) { s.sandboxes, s.pods[0].IPs = nil, nil }, "u1", ""},
		{"it had a DEL", added, func(s testSpace) { s.hadDel = true }, "u1", ""},
		{"its DEL is queued", added, func(s testSpace) { s.isDelQueued = true }, "u1", ""},
		{"a later sandbox has an entry", added, replacedAt(later), "", ""},
		{"the same for a sticky address", stickySlot(added, statefulSet), replacedAt(later), "", ""},
		{"the same during a request", added, func(s testSpace) { replacedAt(later)(s); s.inFlight = "u1" }, "u1", ""},
		{"the same while it runs", added, replacedAt(later, "u1"), "u1", "u1"},
		{"an earlier sandbox has an entry", added, replacedAt(earlier), "u1", ""},
		{"from a report", reportedSlot(), func(testSpace) {}, "u1", "u1?"},
		{"from a report, stopped", reportedSlot(), stopped, "unnamed", ""},
		{"from an outdated report", reportedSlot(), func(s testSpace) { s.pods[0].IPs = nil }, "unnamed", ""},
		{"from a report against an entry", reportedSlot(), hasOther(func(*ledger.Entry) {}), "", ""},
		{"from a report that now lacks a network", reportedSlot(), func(s testSpace) {
			hasOther(func(*ledger.Entry) {})(s)
			s.pods[0].IPs[0], s.pods[0].LacksNetwork = addr3, true
		}, "unnamed", ""},
		{"from a report for another interface", reportedSlot(), hasOther(func(e *ledger.Entry) { e.IfName = "net1" }), "u1", "u1?"},
		{"from a report against a guess", reportedSlot(), hasOther(asGuess), "u1", ""},
		{"from a report beside another pod", reportedSlot(), func(s testSpace) { must(s.t, s.add(sandboxOwner("u2"), addr3)) }, "u1", "u1?"},
		{"from a report against an entry, without a runtime", reportedSlot(), func(s testSpace) { hasOther(func(*ledger.Entry) {})(s); s.sandboxes = nil }, "", ""},
		{"from the report of an earlier pod", reportedSlot(), func(s testSpace) { s.pods[0].UID, s.sandboxes = "u2", ready("u2") }, "unnamed", ""},
		{"from an annotation for any interface", reportedSlot(), annotated("", addr2), "unnamed", ""},
		{"from an annotation for the entry's interface", reportedSlot(), annotated("eth0", addr2), "", ""},
		{"from an annotation that has changed", reportedSlot(), annotated("", addr3.Next()), "", ""},
		{"its own entry lacks the address", added, func(s testSpace) { stopped(s); hasOther(func(e *ledger.Entry) { e.Addresses[0].Seq = later })(s) }, "u1", ""},
		{"it looks later, but has ended", added, func(s testSpace) { replacedAt(earlier)(s); s.Recorder.Ledger.NoteEnded(delOf("u1").Attachment) }, "", ""},
		{"replaced, but another pod has the address", added, func(s testSpace) {
			replacedAt(later, "u2")(s)
			must(s.t, s.Recorder.Ledger.Put(with(entryOf("u2", "10.0.0.2"), asGuess)))
		}, "u1", "u2?"},
		{"its entry is in another space", added, hasOther(func(e *ledger.Entry) { e.Space, e.Addresses[0].Addr = "blue", addr2 }), "u1", "u1u1"},
		{"a device's", deviceOf("u1", "10.0.0.2").Slot, func(testSpace) {}, "unnamed", ""},
		{"it names no sandbox, and is from no report", with(added, func(s *block.Slot) { s.Active.ContainerID = "" }), replacedAt(later), "unnamed", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newSpace(t)
			s.pods, s.sandboxes = []kube.PodState{adoptPod("u1", "10.0.0.2", nil)}, ready("u1")
			tt.change(s)
			must(t, s.book(addr2, tt.slot), s.compare(), s.compare())
			s.wantHolders(addr2, tt.record, tt.entry)
			if h := s.readRecord(addr2); h.IsSticky() != tt.slot.IsSticky() || (h.State == block.Allocated) != (tt.record != "" || h.IsSticky()) {
				t.Errorf("the record is %+v", h)
			}
		})
	}
}

func TestMissingEntryKnowsItsClaimAndItsVM(t *testing.T) {
	s := newSpace(t)
	s.sandboxes, s.pods = ready("u1"), []kube.PodState{adoptPod("u1", "192.0.2.1", func(p *kube.PodState) {
		p.Annotations, p.Launcher = map[string]string{"k8s.v1.cni.cncf.io/networks": claimOnNet1}, &vmipam.Launcher{VMI: "vm", VMIUID: "vmi"}
	})}
	must(t, s.book(addr2, slotOf(with(sandboxOwner("u1"), func(o *block.Owner) { o.IfName = "net1" }))), s.compare())
	if got := s.Recorder.Ledger.Select(isAny); len(got) != 1 || got[0].Claim.Name() != "db" || got[0].VMIUID != "vmi" {
		t.Errorf("got %+v", got)
	}
}

// The sandbox ends before the sweep has seen it, and its DEL goes to the previous plugin. It cannot be starting (INV-3).
func TestMissingEntryOfASandboxThatIsGoneWritesNothing(t *testing.T) {
	s := newSpace(t)
	s.sandboxes = ready("u1")
	must(t, s.book(addr2, slotOf(sandboxOwner("u1"))), s.compare(), s.deleteBlock())
	s.sandboxes = ready()
	must(t, s.compare())
	s.wantHolders(addr2, "", "u1")
}

// With a sandbox, the record would hide the report from the address space that really has the address (INV-1).
func TestGuessThatMayOutliveItsPodNamesNoSandbox(t *testing.T) {
	for _, change := range []func(*kube.PodState){
		func(p *kube.PodState) { p.Launcher = &vmipam.Launcher{} },
		func(p *kube.PodState) { p.Annotations = map[string]string{"k8s.v1.cni.cncf.io/networks": claimOnNet1} },
	} {
		s := newSpace(t)
		s.pods, s.sandboxes = []kube.PodState{adoptPod("u1", "192.0.2.1", change)}, ready("u1")
		s.pods[0].Secondary = []kube.ReportedAddress{{Addr: addr2, Interface: "net2", Definition: "lab"}, {Addr: addr2, Interface: "net1", Definition: "lan"}}
		must(t, s.book(addr2, with(reportedSlot(), func(s *block.Slot) { s.Active.IfName = "net1" })), s.compare())
		s.wantHolders(addr2, "unnamed", "u1?")
		if got := s.readRecord(addr2).Active.Network; got != "lan" {
			t.Errorf("the network is %q", got)
		}
	}
}

// A report tells no address space. So only in the default one is the record of a launcher's eth0 no guess.
func TestRecordOfThePodNetworkNamesItsSandboxOnlyInTheDefaultSpace(t *testing.T) {
	for space, want := range map[string]string{"": "u1", "blue": "unnamed"} {
		s := newSpace(t)
		s.adopter.name, s.sandboxes = space, ready("u1")
		s.pods = []kube.PodState{adoptPod("u1", "10.0.0.2", func(p *kube.PodState) { p.Launcher = &vmipam.Launcher{} })}
		must(t, s.book(addr2, reportedSlot()), s.compare())
		s.wantHolders(addr2, want, "u1?")
	}
}

// By a wrong clock an entry from records looks later than the record of the running sandbox (INV-2).
func TestReportedRecordStaysUnlessItsSandboxHasEnded(t *testing.T) {
	s := newSpace(t)
	s.pods = []kube.PodState{adoptPod("u1", addr3.String(), nil)}
	e := entryOf("u1", addr2.String())
	e.Addresses[0].Seq = uint64(time.Now().Add(time.Hour).UnixNano())
	must(t, s.Recorder.Ledger.Put(e), s.book(addr3, slotOf(nextSandbox())), s.compare())
	s.wantHolders(addr3, "next", "")
	s.Recorder.Ledger.NoteEnded(delOf("next").Attachment)
	must(t, s.compare())
	s.wantHolders(addr3, "", "")
}

// The record has a higher sequence number than the entry. That protects it from an entry that comes from records (INV-2),
// but not from that of an ADD, whose clock has gone back (INV-3).
func TestEntryOfAnADDDisprovesARecordWhateverTheClockSays(t *testing.T) {
	for wiring, want := range map[ledger.Wiring]string{{}: "next", {Plugin: "ptp"}: ""} {
		s := newSpace(t)
		s.pods = []kube.PodState{adoptPod("u1", addr2.String(), nil)}
		e := entryOf("u1", addr2.String())
		e.Wiring = wiring
		must(t, s.Recorder.Ledger.Put(e), s.book(addr3, slotOf(nextSandbox())), s.compare())
		s.wantHolders(addr3, want, "")
	}
}

// The ledger was lost too, so the entry comes from records, and a wrong clock makes the other record look later (INV-3).
func TestALastingReportDisprovesARecordWhateverTheClockSays(t *testing.T) {
	for reported, want := range map[netip.Addr]string{addr2: "", addr3: "next"} {
		s := newSpace(t)
		s.pods = []kube.PodState{adoptPod("u1", reported.String(), func(p *kube.PodState) { p.HasSandbox = true })}
		must(t, s.Recorder.Ledger.Put(entryOf("u1", addr2.String())), s.book(addr3, slotOf(nextSandbox())))
		if reported == addr2 {
			must(t, s.compare())
			s.wantHolders(addr3, "next", "")
		}
		s.adopter.started = time.Now().Add(-2 * settleTime)
		must(t, s.compare())
		s.wantHolders(addr3, want, want)
	}
}
