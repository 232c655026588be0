// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"errors"
	"net/netip"
	"testing"
	"time"

	"github.com/allod/allod/agent/addresses/migration"
	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/internal/rules/usage"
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
	must(t, s.book(addr2, slotOf(nextSandbox())), s.Recorder.Ledger.Put(entryOf("u1", "10.0.0.2")))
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
		must(t, s.book(addr2, slotOf(onNodeB("u2"))), s.Recorder.Ledger.Put(launcherEntry()))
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
	must(t, s.book(addr2, vmSlot(slotOf(onNodeB("u2")), "vmi")), s.Recorder.Ledger.Put(launcherEntry()))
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
		owner       block.Owner
		holderState vmipam.HolderState
		hasEntry    bool
		conflicts   int
	}{
		"ended":           {sandboxOwner("u1"), vmipam.Ended, false, 0},
		"alive":           {sandboxOwner("u1"), vmipam.Alive, false, 1},
		"ending":          {sandboxOwner("u1"), vmipam.Ending, false, 0},
		"with an entry":   {sandboxOwner("u1"), vmipam.Ended, true, 1},
		"on another node": {onNodeB("u1"), vmipam.Ended, false, 1},
	} {
		s := newSpace(t)
		if s.holderState = tt.holderState; tt.hasEntry {
			must(t, s.Recorder.Ledger.Put(entryOf("u1", "10.0.0.2")))
		}
		s.adopter.noteLoss([]ipam.Allocation{deviceOf("u2", "10.0.0.2")})
		must(t, s.book(addr2, slotOf(tt.owner)), s.compare())
		got, err := s.listWithheld(t.Context(), Applicant{}, testBlock, "")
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

func TestDeviceTakesAStickyAddressOnlyIfItsPodIsKnownToHaveEnded(t *testing.T) {
	for _, fault := range []error{nil, memstore.ErrUnreachable} {
		s := newSpace(t)
		s.holderState, s.errs["Fate"] = vmipam.Ended, fault
		s.adopter.noteLoss([]ipam.Allocation{deviceOf("u2", "10.0.0.2")})
		must(t, s.book(addr2, stickySlot(slotOf(onNodeB("u1")), statefulSet)))
		if err := s.compare(); !errors.Is(err, fault) || s.readRecord(addr2).IsSticky() != (fault != nil) {
			t.Errorf("after the fault %v: %v, %+v", fault, err, s.readRecord(addr2))
		}
	}
}

func TestEachAddressOfADeviceIsRecorded(t *testing.T) {
	l := &adoptLibrary{held: []ipam.Allocation{deviceOf("u1", "10.8.0.1")}}
	a := adopterOn(t, l)
	a.noteLoss([]ipam.Allocation{l.held[0], deviceOf("u1", "10.8.0.2"), deviceOf("u1", "10.8.0.3")})
	if err := a.compareWithStore(t.Context()); err != nil || len(l.assigned) != 2 {
		t.Errorf("assigned %v, %v", l.assigned, err)
	}
}

// No runtime can tell, and only a clock says that the record of pod u2 is older than the entry of u1 (INV-1, INV-14).
func TestStickyRecordElsewhereIsTakenOnlyFromAPodThatIsGone(t *testing.T) {
	rival := func(change func(*kube.PodState)) func(testSpace) {
		return func(s testSpace) { s.livePods = []kube.PodState{adoptPod("u2", "10.0.0.2", change)} }
	}
	for name, tt := range map[string]struct {
		change func(testSpace)
		want   string
	}{
		"u2 is deleted":          {func(testSpace) {}, "u1"},
		"u2 runs":                {rival(nil), "u2"},
		"u2 has ended":           {rival(func(p *kube.PodState) { p.Terminal = true }), "u1"},
		"u2 cannot be read":      {func(s testSpace) { s.errs["ReadPod"] = memstore.ErrUnreachable }, "u2"},
		"u1 has ended":           {func(s testSpace) { s.pods[0].Terminal = true }, "u2"},
		"u1 was replaced":        {func(s testSpace) { s.pods[0].UID = "u3" }, "u2"},
		"u1 reports nothing yet": {func(s testSpace) { s.pods[0].IPs = nil }, "u1"},
	} {
		t.Run(name, func(t *testing.T) {
			s, e := newSpace(t), entryOf("u1", "10.0.0.2")
			s.pods, e.Addresses[0].Seq = []kube.PodState{adoptPod("u1", "10.0.0.2", nil)}, 1<<63
			tt.change(s)
			s.adopter.suspectLoss()
			must(t, s.book(addr2, stickySlot(slotOf(onNodeB("u2")), statefulSet)), s.Recorder.Ledger.Put(e), s.compare())
			s.wantHolders(addr2, tt.want, "u1")
		})
	}
}

func TestEntryDoesNotExpireInDoubt(t *testing.T) {
	for name, doubt := range map[string]func(testAdopter){
		"the grace period is off":     func(a testAdopter) { a.config.LeakGracePeriod = 0 },
		"the grace period is unknown": func(a testAdopter) { a.errs["readConfig"] = memstore.ErrUnreachable },
		"the pod may be ending":       func(a testAdopter) { a.errs["Fate"] = memstore.ErrUnreachable },
		"the pod may have ended":      func(a testAdopter) { a.holderState, a.errs["Fate"] = vmipam.Ended, memstore.ErrUnreachable },
		"the node still has the pod":  func(a testAdopter) { a.pods = []kube.PodState{adoptPod("u1", "10.0.0.1", nil)} },
	} {
		e := entryOf("u1", "10.0.0.1")
		a := adopterOn(t, &adoptLibrary{}, e)
		a.pods, a.holderState, a.goneSince[e.Key] = nil, vmipam.Ending, time.Unix(1, 0)
		doubt(a)
		if err := a.compareWithStore(t.Context()); err != nil || len(a.Ledger.Select(isAny)) != 1 {
			t.Errorf("%s: the entry has ended, or: %v", name, err)
		}
	}
}

func TestOnlyADisabledPoolOfWhereaboutsGetsNoRecord(t *testing.T) {
	for _, tt := range []struct {
		source     string
		isDisabled bool
		want       int
	}{{migration.Whereabouts, true, 0}, {migration.Whereabouts, false, 1}, {migration.HostLocal, true, 1}} {
		l := &adoptLibrary{}
		a := runningAdopter(t, l)
		p := &a.allPools[0]
		p.Name, p.Spec.Disabled = migration.PoolNameIn("", tt.source, p.Spec.CIDR), tt.isDisabled
		if err := a.compareWithStore(t.Context()); err != nil || len(l.assigned) != tt.want {
			t.Errorf("%+v: assigned %v, %v", tt, l.assigned, err)
		}
	}
}

func TestLateSignOfALossStillCounts(t *testing.T) {
	s := newSpace(t)
	must(t, s.Recorder.Ledger.Put(entryOf("u1", "10.0.0.2")))
	found, err := s.adopter.findUnrecorded(t.Context())
	s.adopter.suspectLoss()
	must(t, err, s.adopter.recordAll(t.Context(), found))
	s.wantHolders(addr2, "u1", "u1")
}

func TestReleaseEndsNoEntryOfAnotherSpace(t *testing.T) {
	s := newSpace(t)
	must(t, s.add(sandboxOwner("u1"), addr2), s.Recorder.Ledger.Put(with(entryOf("u2", "10.0.0.2"), inBlue)), s.release(addr2), s.compare())
	s.wantHolders(addr2, "", "u2")
}

func TestPostponedRecordDoesNotStopItsPool(t *testing.T) {
	a, p := runningAdopter(t, &adoptLibrary{answers: map[string]error{"10.0.0.1": ipam.ErrAddressInUse}}), activePool("a", "10.0.0.0/24")
	a.inFlight = "other"
	a.pools.seePool(p)
	if err := a.compareWithStore(t.Context()); !errors.Is(err, errPostponed) || !a.pools.isCompared(p) {
		t.Errorf("the pool is shut, or: %v", err)
	}
}

func TestTunnelDisplacesNobody(t *testing.T) {
	s := newSpace(t)
	s.holderState = vmipam.Ended
	s.devices = []usage.Use{{Addr: addr2, Type: block.VXLANTunnel, Handle: ipam.TunnelHandle(block.VXLANTunnel, "node-a"), Owner: block.Owner{Node: "node-a"}}}
	must(t, s.book(addr2, stickySlot(slotOf(sandboxOwner("u1")), statefulSet)), s.compare())
	s.wantHolders(addr2, "u1", "")
}

func TestDeviceDoesNotDisplaceATunnel(t *testing.T) {
	s := newSpace(t)
	s.adopter.noteLoss([]ipam.Allocation{deviceOf("u2", "10.0.0.2")})
	must(t, s.book(addr2, block.Slot{Type: block.VXLANTunnel, Handle: ipam.TunnelHandle(block.VXLANTunnel, "node-a"), Active: block.Owner{Node: "node-a"}}), s.compare())
	if h := s.readRecord(addr2); h.Type != block.VXLANTunnel {
		t.Errorf("the record is %+v", h)
	}
}

func TestLauncherJoinsBesideADeletedPartner(t *testing.T) {
	s := newSpace(t)
	s.sandboxes, s.vmi = ready("u1"), vmipam.Instance{UID: "vmi", Node: "node-a"}
	must(t, s.book(addr2, vmSlot(slotOf(onNodeB("u2")), "vmi")), s.Recorder.Ledger.Put(launcherEntry()), s.compare())
	s.wantHolders(addr2, "u1u2", "u1")
}

func TestRepairedLossUndoesNoLaterRelease(t *testing.T) {
	s := newSpace(t)
	s.pods = []kube.PodState{adoptPod("u1", "10.0.0.2", nil)}
	s.adopter.suspectLoss()
	must(t, s.Recorder.Ledger.Put(entryOf("u1", "10.0.0.2")), s.compare())
	s.wantHolders(addr2, "u1", "u1")
	must(t, s.release(addr2), s.compare())
	s.wantHolders(addr2, "", "u1")
}

// A source keeps the label of the migration that has brought its guest. With that in the record, it would take the IP back.
func TestSourceDoesNotWaitForItsOldMigration(t *testing.T) {
	s := newSpace(t)
	s.sandboxes = ready("u1")
	s.pods = []kube.PodState{adoptPod("u1", "10.0.0.2", func(p *kube.PodState) { p.Launcher = &vmipam.Launcher{MigrationUID: "old", Arrived: true} })}
	must(t, s.book(addr2, vmSlot(slotOf(onNodeB("u2")), "vmi")), s.Recorder.Ledger.Put(launcherEntry()), s.compare())
	if o := s.readRecord(addr2).Alternate; o.PodUID != "u1" || o.MigrationUID != "" {
		t.Errorf("the alternate owner is %+v", o)
	}
}

// The collector may record a device first. A conflict would tell the operator to delete a sound pod.
func TestDeviceIsInNoConflictWithItsOwnOrAnUnreadRecord(t *testing.T) {
	s, h := newSpace(t), deviceOf("u1", "10.0.0.2")
	u := usage.OfBooking(ipam.Booking{Addr: addr2, Type: h.Type, Handle: h.Handle, Owner: h.Active})
	must(t, s.book(addr2, h.Slot))
	for _, want := range []error{nil, memstore.ErrUnreachable} {
		s.adopter.ipam = takenAddress{s.IPAM, want}
		if err := s.adopter.recordUse(t.Context(), u); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

// takenAddress refuses each address. Reads of a record fail with errOfRead, unless that is nil.
type takenAddress struct {
	*ipam.Client
	errOfRead error
}

func (takenAddress) AssignIP(context.Context, ipam.AssignIPRequest) (ipam.Assignment, error) {
	return ipam.Assignment{}, ipam.ErrAddressInUse
}

func (l takenAddress) AssignmentAttributes(ctx context.Context, addr netip.Addr) (ipam.Attributes, error) {
	if l.errOfRead != nil {
		return ipam.Attributes{}, l.errOfRead
	}
	return l.Client.AssignmentAttributes(ctx, addr)
}
