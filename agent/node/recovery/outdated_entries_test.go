// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"net/netip"
	"testing"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/internal/records/rebuilt"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// Each case changes this one: the pod of the entry has a later record of another address, for another sandbox.
func TestWhichEntriesAreOutdated(t *testing.T) {
	otherBlock := netip.PrefixFrom(addr3, 32)
	for name, tt := range map[string]struct {
		change func(*ipam.Holding, *ledger.Ledger)
		want   bool
	}{
		"its next sandbox":         {func(*ipam.Holding, *ledger.Ledger) {}, true},
		"a sandbox that has ended": {func(h *ipam.Holding, l *ledger.Ledger) { l.NoteEnded(h.Active.Attachment()) }, false},
		"another interface":        {func(h *ipam.Holding, _ *ledger.Ledger) { h.Active.IfName = "net1" }, false},
		"its own sandbox": {func(h *ipam.Holding, _ *ledger.Ledger) {
			h.Active.ContainerID, h.Active.IfName, h.Addr = "u1", "net1", addr2
		}, false},
		"another pod":             {func(h *ipam.Holding, _ *ledger.Ledger) { h.Active = sandboxOwner("u2") }, false},
		"a pod with its address":  {func(h *ipam.Holding, _ *ledger.Ledger) { h.Active, h.Addr = sandboxOwner("u2"), addr2 }, true},
		"such a pod elsewhere":    {func(h *ipam.Holding, _ *ledger.Ledger) { h.Active, h.Addr = onNodeB("u2"), addr2 }, false},
		"the other launcher":      {func(h *ipam.Holding, _ *ledger.Ledger) { h.Active.PodUID, h.Active.VMIUID, h.Addr = "u2", "vmi", addr2 }, false},
		"from a report":           {func(h *ipam.Holding, _ *ledger.Ledger) { h.Handle = rebuilt.Handle("shop", h.Active.Pod) }, false},
		"older":                   {func(h *ipam.Holding, _ *ledger.Ledger) { h.Seq -= 2 }, false},
		"older, in another block": {func(h *ipam.Holding, _ *ledger.Ledger) { h.Block, h.Seq = otherBlock, h.Seq-2 }, false},
	} {
		agent, _ := newAgent(t)
		e, h := launcherEntry(), ipam.Holding{Addr: addr3}
		e.Addresses[0].Seq = uint64(time.Hour)
		h.Slot, h.Block = slotOf(nextSandbox()), testBlock
		h.Seq = e.Addresses[0].Seq + 1
		tt.change(&h, agent.Ledger)
		if got := isOutdated(agent.Ledger, "node-a", e, []ipam.Holding{h}); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

// newRolledBackSpace returns a space in which a version without a ledger has released addr2 of the sandbox u1, and has
// written a record.
func newRolledBackSpace(t *testing.T, addr netip.Addr, record block.Slot) testSpace {
	s := newSpace(t)
	s.pods = []kube.PodState{adoptPod("u1", addr.String(), nil)}
	must(t, s.add(sandboxOwner("u1"), addr2), s.release(addr2), s.book(addr, record))
	s.NoteOtherWriter()
	return s
}

func TestOutdatedEntryLeavesTheRecordToTheNextSandbox(t *testing.T) {
	for _, record := range []block.Slot{slotOf(nextSandbox()), stickySlot(slotOf(nextSandbox()), statefulSet)} {
		s := newRolledBackSpace(t, addr2, record)
		if s.Recorder.hidesEntry(s.readRecord(addr2)) {
			t.Error("a DEL would leave the record")
		}
		must(t, s.compare())
		s.wantHolders(addr2, "next", "next")
	}
}

func TestEntryOfARunningSandboxIsNotOutdated(t *testing.T) {
	for want, onInterfaces := range map[string][]netip.Addr{"": {addr3}, "u1": {addr2}} {
		s := newRolledBackSpace(t, addr3, slotOf(nextSandbox()))
		if want != "" {
			s.sandboxes = ready("u1")
		}
		must(t, s.compare())
		s.wantHolders(addr2, want, want)

		s = newRolledBackSpace(t, addr3, slotOf(nextSandbox()))
		_, err := s.Recorder.EndReleasedEntries(t.Context(), func(context.Context) ([]netip.Addr, bool) { return onInterfaces, true })
		must(t, err)
		s.wantHolders(addr2, "", want)
	}
}

// By a wrong clock the outdated entry looks later than the record of the running sandbox (INV-2).
func TestReportedRecordStaysUnlessItsSandboxHasEnded(t *testing.T) {
	s := newSpace(t)
	s.pods = []kube.PodState{adoptPod("u1", addr3.String(), nil)}
	e := entryOf("u1", addr2.String())
	e.Addresses[0].Seq = uint64(time.Now().Add(time.Hour).UnixNano())
	must(t, s.Recorder.Ledger.Put(e), s.book(addr3, slotOf(nextSandbox())), s.compare())
	s.wantHolders(addr3, "next", "")
	s.Recorder.FinishDel(delOf("next"))
	must(t, s.compare())
	s.wantHolders(addr3, "", "")
}

func TestEntryWithItsRecordIsNotOutdated(t *testing.T) {
	s := newSpace(t)
	must(t, s.add(sandboxOwner("u1"), addr2), s.book(addr3, slotOf(nextSandbox())))
	s.NoteOtherWriter()
	must(t, s.compare())
	s.wantHolders(addr2, "u1", "u1")
}
