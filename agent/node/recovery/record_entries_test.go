// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"errors"
	"testing"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/vmipam"
)

func TestEntryUndoesAReleaseOnlyIfItsSandboxRuns(t *testing.T) {
	for want, sandboxes := range map[string]map[string]sweep.Sandbox{"u1": ready("u1"), "": nil} {
		s := newSpace(t)
		s.sandboxes = sandboxes
		must(t, s.add(sandboxOwner("u1"), addr2), s.release(addr2), s.compare())
		s.wantHolders(addr2, want, want)
	}
}

// The ADD of the recorded sandbox may be about to replace the entry.
func TestRecordIsNotReplacedDuringItsRequest(t *testing.T) {
	s := newSpace(t)
	s.adopter.suspectLoss()
	must(t, s.book(addr2, slotOf(nextSandbox())), s.Books.Ledger.Put(entryOf("u1", "10.0.0.2")))
	s.inFlight, s.pods = "next", []kube.PodState{adoptPod("u1", "10.0.0.2", nil)}
	if err := s.compare(); !errors.Is(err, errPostponed) || s.Ready.IsShut() {
		t.Errorf("got %v; ADDs wait: %t", err, s.Ready.IsShut())
	}
	s.wantHolders(addr2, "next", "u1")
	s.inFlight = "none"
	must(t, s.compare())
	s.wantHolders(addr2, "u1", "u1")
}

func TestOtherLauncherIsNoConflict(t *testing.T) {
	for partner, want := range map[string]int{"u2": 0, "u3": 1} {
		s := newSpace(t)
		s.sandboxes, s.vmi = ready("u1"), vmipam.Instance{UID: "vmi", Pods: []string{"u1", partner}}
		must(t, s.book(addr2, slotOf(onNodeB("u2"))), s.Books.Ledger.Put(launcherEntry()))
		if err := s.compare(); s.node.CountConflicts() != want || errors.Is(err, errPostponed) != (want == 0) {
			t.Errorf("with the partner %s: %d conflicts, %v", partner, s.node.CountConflicts(), err)
		}
		s.wantHolders(addr2, "u2", "u1")
	}
}

func TestLauncherJoinsItsVMOnceTheInstanceIsRead(t *testing.T) {
	s := newSpace(t)
	s.sandboxes, s.errs["Instance"] = ready("u1"), memstore.ErrUnreachable
	s.pods = []kube.PodState{adoptPod("u1", "10.0.0.2", func(p *kube.PodState) { p.Launcher = &vmipam.Launcher{MigrationUID: "m"} })}
	must(t, s.book(addr2, vmSlot(slotOf(onNodeB("u2")), "vmi")), s.Books.Ledger.Put(launcherEntry()))
	if err := s.compare(); !errors.Is(err, errPostponed) {
		t.Errorf("got %v", err)
	}
	clear(s.errs)
	must(t, s.compare())
	if h := s.readRecord(addr2); h.Active.PodUID != "u2" || h.Alternate.PodUID != "u1" || h.Alternate.MigrationUID != "m" {
		t.Errorf("got %+v", h)
	}
}

func TestDeviceReplacesOnlyAnEndedPodOfItsNode(t *testing.T) {
	for name, tt := range map[string]struct {
		owner     block.Owner
		fate      vmipam.Fate
		hasEntry  bool
		conflicts int
	}{
		"ended":           {sandboxOwner("u1"), vmipam.Ended, false, 0},
		"alive":           {sandboxOwner("u1"), vmipam.Alive, false, 1},
		"with an entry":   {sandboxOwner("u1"), vmipam.Ended, true, 1},
		"on another node": {onNodeB("u1"), vmipam.Ended, false, 1},
	} {
		s := newSpace(t)
		if s.fate = tt.fate; tt.hasEntry {
			must(t, s.Books.Ledger.Put(entryOf("u1", "10.0.0.2")))
		}
		s.adopter.noteLoss([]ipam.Holding{deviceOf("u2", "10.0.0.2")})
		must(t, s.book(addr2, slotOf(tt.owner)), s.compare())
		got, err := s.listWithheld(t.Context(), testBlock, "")
		if h := s.readRecord(addr2); err != nil || len(got) != tt.conflicts || (h.Type == block.DRA) != (tt.conflicts == 0) {
			t.Errorf("%s: withheld: %v, %v; the record is %+v", name, got, err, h)
		}
	}
}

// The sweep sees the sandbox after the comparison has asked the runtime (INV-1).
func TestSandboxThatStartsDuringAComparisonIsRecorded(t *testing.T) {
	l := &adoptLibrary{}
	a := runningAdopter(t, l)
	a.sandboxes = ready()
	a.lockHost = func() error { return a.Ledger.MarkListed(func(string) bool { return true }) }
	if err := a.compareWithStore(t.Context()); err != nil || len(l.assigned) != 1 {
		t.Errorf("assigned %v, %v", l.assigned, err)
	}
}
