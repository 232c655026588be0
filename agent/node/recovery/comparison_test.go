// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/monitoring"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/vmipam"
)

// runningAdopter returns the adopter of a node on which pod u1 has the unrecorded address 10.0.0.1.
func runningAdopter(t *testing.T, l *adoptLibrary) testAdopter {
	a := adopterOn(t, l, entryOf("u1", "10.0.0.1"))
	a.sandboxes = ready("u1")
	return a
}

// A step that has failed proves nothing, so the pool stays shut and no loss is forgotten (INV-1, INV-14).
func TestFailedComparisonOpensNoPool(t *testing.T) {
	down := memstore.ErrUnreachable
	failLock := func(call int) func(testAdopter, *adoptLibrary) {
		return func(a testAdopter, _ *adoptLibrary) {
			calls := 0
			a.lockHost = func() error {
				if calls++; calls == call {
					return down
				}
				return nil
			}
		}
	}
	failIn := func(method string) func(testAdopter, *adoptLibrary) {
		return func(a testAdopter, _ *adoptLibrary) { a.errs[method] = context.DeadlineExceeded }
	}
	for name, fail := range map[string]func(testAdopter, *adoptLibrary){
		"the caches":             failIn("waitSynced"),
		"the lock for reading":   failLock(1),
		"the lock for writing":   failLock(2),
		"the records":            func(_ testAdopter, l *adoptLibrary) { l.faults = 1 },
		"the other spaces":       failIn("OpenUsed"),
		"the other sources":      failIn("ListOwn"),
		"the pools":              failIn("ListAllPools"),
		"the turn":               failIn("TakeTurn"),
		"the DEL queue":          failIn("IsDelQueued"),
		"the write":              func(_ testAdopter, l *adoptLibrary) { l.answers = map[string]error{"10.0.0.1": down} },
		"the read of the record": func(a testAdopter, l *adoptLibrary) { a.ipam = unreadableRecords{l} },
	} {
		t.Run(name, func(t *testing.T) {
			l := &adoptLibrary{}
			a, p := runningAdopter(t, l), activePool("a", "10.0.0.0/24")
			a.pools.seePool(p)
			a.noteLoss([]ipam.Allocation{deviceOf("u1", "10.8.0.1")})
			fail(a, l)
			if err := a.compareWithStore(t.Context()); err == nil || a.pools.isCompared(p) || len(a.lostDevices) != 1 {
				t.Errorf("got %v; the pool is open: %t, and the losses are %v", err, a.pools.isCompared(p), a.lostDevices)
			}
		})
	}
}

type unreadableRecords struct{ *adoptLibrary }

func (unreadableRecords) AssignmentAttributes(context.Context, netip.Addr) (ipam.Attributes, error) {
	return ipam.Attributes{}, memstore.ErrUnreachable
}

// The comparison has read the store before the second loss, so only the next one may open the gates (INV-1).
func TestLossDuringAComparisonNeedsAnother(t *testing.T) {
	l := &adoptLibrary{}
	a := runningAdopter(t, l)
	a.noteLoss([]ipam.Allocation{deviceOf("u1", "10.8.0.1")})
	a.lockHost = sync.OnceValue(func() error {
		a.noteLoss([]ipam.Allocation{deviceOf("u1", "10.0.0.2")})
		return nil
	})
	for _, isDone := range []bool{false, true} {
		err := a.compareWithStore(t.Context())
		if err != nil || a.gate.IsShut() == isDone || a.compared.IsShut() == isDone || slices.Contains(l.assigned, "10.0.0.2 dra.claim") != isDone {
			t.Fatalf("done: %t: %v; shut: %t and %t; assigned %v", isDone, err, a.gate.IsShut(), a.compared.IsShut(), l.assigned)
		}
	}
	if len(a.lostDevices) > 0 {
		t.Errorf("recorded addresses still count as lost: %v", a.lostDevices)
	}
	if a.noteLoss(nil); !a.gate.IsShut() || !a.compared.IsShut() {
		t.Error("a gate is open after a loss")
	}
}

// The other owner may release the address, and then it must be recorded before a new pod gets it (INV-1).
func TestConflictIsRetriedAndStopsNoAdd(t *testing.T) {
	for taken, conflicts := range map[error]int{ipam.ErrAddressInUse: 1, ipam.ErrAddressCooling: 0} {
		synctest.Test(t, func(t *testing.T) {
			l := &adoptLibrary{answers: map[string]error{"10.0.0.1": taken}}
			a := runningAdopter(t, l)
			go func() { _ = a.run(t.Context()) }()
			synctest.Wait()
			if !a.pools.isCompared(activePool("a", "10.1.0.0/24")) || len(a.listConflicts()) != conflicts {
				t.Errorf("%v: shut, or %d conflicts", taken, len(a.listConflicts()))
			}
			l.mu.Lock()
			l.answers = nil
			l.mu.Unlock()
			<-time.After(time.Minute)
			synctest.Wait()
			if n := len(a.listConflicts()); n != 0 || !slices.Contains(l.reported, monitoring.Adopted) {
				t.Errorf("%v: %d conflicts after the address has become free; results: %v", taken, n, l.reported)
			}
		})
	}
}

// The store refuses a lost record at first. It is written later only if its pod may still use the address (INV-1, INV-3).
func TestLostRecordIsRememberedWhileItIsInUse(t *testing.T) {
	for name, tt := range map[string]struct {
		since func(testAdopter)
		want  bool
	}{
		"its sandbox runs":                         {func(testAdopter) {}, true},
		"the API server has lost its pod":          {func(a testAdopter) { a.pods, a.holderState = nil, vmipam.Ended }, true},
		"its sandbox has ended":                    {func(a testAdopter) { a.sandboxes = ready() }, false},
		"no runtime can tell, and its pod runs":    {func(a testAdopter) { a.sandboxes = nil }, true},
		"no runtime can tell, and its pod is gone": {func(a testAdopter) { a.sandboxes, a.pods, a.holderState = nil, nil, vmipam.Ended }, false},
		"it had a DEL":                             {func(a testAdopter) { must(t, a.Ledger.End(isAny)) }, false},
	} {
		l := &adoptLibrary{answers: map[string]error{"10.0.0.1": ipam.ErrNoPool}}
		a := runningAdopter(t, l)
		must(t, a.Ledger.MarkListed(func(string) bool { return true }), a.compareWithStore(t.Context()))
		l.answers, l.assigned = nil, nil
		tt.since(a)
		if err := a.compareWithStore(t.Context()); err != nil || slices.Contains(l.assigned, "10.0.0.1 net.u1") != tt.want {
			t.Errorf("%s: assigned %v, %v", name, l.assigned, err)
		}
	}
}

// The collector cannot release an address that is recorded for another pod, so the agent measures the grace period (INV-3).
func TestConflictOfAMissingPodEndsAfterAnUnbrokenGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &adoptLibrary{answers: map[string]error{"10.0.0.1": ipam.ErrAddressInUse}}
		a := adopterOn(t, l, entryOf("u1", "10.0.0.1"))
		a.pods = nil
		for i, step := range []struct {
			holderState     vmipam.HolderState
			faults, entries int
		}{
			{vmipam.Ending, 0, 1},
			{vmipam.Silent, 0, 1},
			{vmipam.Ending, 0, 1},
			{vmipam.Ending, 1, 1},
			{vmipam.Ending, 0, 1},
			{vmipam.Ending, 0, 1},
			{vmipam.Ending, 0, 0},
		} {
			a.holderState, l.faults = step.holderState, step.faults
			if err := a.compareWithStore(t.Context()); len(a.Ledger.Select(isAny)) != step.entries {
				t.Fatalf("step %d: want %d entries: %v", i, step.entries, err)
			}
			<-time.After(30 * time.Minute)
		}
	})
}

// A router may run in a pod. The store would refuse its address, and each comparison would count a failure.
func TestGatewayInAPodIsLeftAlone(t *testing.T) {
	l := &adoptLibrary{}
	a := adopterOn(t, l, entryOf("router", "10.0.0.1"), entryOf("u2", "10.0.0.2"))
	a.allPools[0].Spec.BlockSize, a.allPools[0].Spec.Gateway.Addr = 26, netip.MustParseAddr("10.0.0.1")
	if err := a.compareWithStore(t.Context()); err != nil || !slices.Equal(l.assigned, []string{"10.0.0.2 net.u2"}) {
		t.Errorf("assigned %v, %v", l.assigned, err)
	}
}
