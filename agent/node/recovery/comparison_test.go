// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore/memstore"
	"github.com/allod/allod/ipam/pool"
)

// runningAdopter returns the adopter of a node on which pod u1 has the unrecorded address 10.0.0.1 in sandbox c1.
func runningAdopter(l *adoptLibrary) testAdopter {
	a := adopterOn(l, adoptPod("u1", "10.0.0.1", nil))
	a.sandboxes = func(context.Context) (map[string]sweep.Sandbox, error) {
		return map[string]sweep.Sandbox{"c1": {ID: "c1", PodUID: "u1"}}, nil
	}
	return a
}

// A step that has failed proves nothing, so the pool stays shut and no loss is forgotten (INV-1, INV-14).
func TestFailedComparisonOpensNoPool(t *testing.T) {
	down := memstore.ErrUnreachable
	failLock := func(call int) func(testAdopter, *adoptLibrary) {
		return func(a testAdopter, _ *adoptLibrary) {
			calls := 0
			a.lockHost = func(context.Context) (func(), error) {
				if calls++; calls == call {
					return nil, down
				}
				return func() {}, nil
			}
		}
	}
	for name, fail := range map[string]func(testAdopter, *adoptLibrary){
		"the caches":           func(a testAdopter, _ *adoptLibrary) { a.waitSynced = func(context.Context) error { return down } },
		"the lock for reading": failLock(1),
		"the lock for writing": failLock(2),
		"the records":          func(_ testAdopter, l *adoptLibrary) { l.faults = 1 },
		"the other spaces": func(a testAdopter, _ *adoptLibrary) {
			a.readOtherSpaces = func(context.Context) (otherSpaces, error) { return otherSpaces{}, down }
		},
		"the other sources": func(a testAdopter, _ *adoptLibrary) {
			a.listOtherUses = func(context.Context, []kube.PodState) ([]usage.Use, error) { return nil, down }
		},
		"the pools": func(a testAdopter, _ *adoptLibrary) {
			a.listPools = func(context.Context) ([]pool.Pool, error) { return nil, down }
		},
		"the turn": func(a testAdopter, _ *adoptLibrary) {
			a.takeTurn = func(context.Context, agentapi.Attachment) (func(), error) { return nil, down }
		},
		"the DEL queue": func(a testAdopter, _ *adoptLibrary) {
			a.isDelQueued = func(agentapi.Attachment) (bool, error) { return false, down }
		},
		"the write": func(_ testAdopter, l *adoptLibrary) { l.answers = map[string]error{"10.0.0.1": down} },
		"the read of another owner's record": func(a testAdopter, l *adoptLibrary) {
			l.answers = map[string]error{"10.0.0.1": ipam.ErrAddressInUse}
			a.ipam = unreadableRecords{l}
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := &adoptLibrary{}
			a, p := runningAdopter(l), activePool("a", "10.0.0.0/24")
			a.pools.seePool(p)
			a.noteLoss([]ipam.Holding{heldBy("u1", "c1", "10.0.0.1")})
			fail(a, l)
			if err := a.compareWithStore(t.Context()); err == nil || a.pools.isCompared(p) || len(a.listLost()) != 1 {
				t.Errorf("got %v; the pool is open: %t, and the losses are %v", err, a.pools.isCompared(p), a.listLost())
			}
		})
	}
}

type unreadableRecords struct{ *adoptLibrary }

func (unreadableRecords) Locate(context.Context, ...netip.Addr) ([]ipam.Located, error) {
	return nil, memstore.ErrUnreachable
}

// The comparison has read the store before the second loss, so only the next one may open the gates (INV-1).
func TestLossDuringAComparisonNeedsAnother(t *testing.T) {
	l := &adoptLibrary{}
	a := runningAdopter(l)
	a.noteLoss([]ipam.Holding{heldBy("u1", "c1", "10.0.0.1")})
	a.listOtherUses = func(context.Context, []kube.PodState) ([]usage.Use, error) {
		a.listOtherUses = func(context.Context, []kube.PodState) ([]usage.Use, error) { return nil, nil }
		a.noteLoss([]ipam.Holding{heldBy("u1", "c1", "10.0.0.2")})
		return nil, nil
	}
	for _, isDone := range []bool{false, true} {
		err := a.compareWithStore(t.Context())
		if err != nil || a.gate.IsShut() == isDone || a.compared.IsShut() == isDone || slices.Contains(l.assigned, "10.0.0.2 net.c1") != isDone {
			t.Fatalf("done: %t: %v; shut: %t and %t; assigned %v", isDone, err, a.gate.IsShut(), a.compared.IsShut(), l.assigned)
		}
	}
	if len(a.listLost()) > 0 {
		t.Errorf("recorded addresses still count as lost: %v", a.listLost())
	}
	if a.noteLoss(nil); !a.gate.IsShut() || !a.compared.IsShut() {
		t.Error("a gate is open after a loss")
	}
}

// The other owner may release the address, and then it must be recorded before a new pod gets it (INV-1).
func TestConflictIsRetriedAndStopsNoAdd(t *testing.T) {
	for _, taken := range []error{ipam.ErrAddressInUse, ipam.ErrAddressCooling} {
		synctest.Test(t, func(t *testing.T) {
			l := &adoptLibrary{answers: map[string]error{"10.0.0.1": taken}}
			a := runningAdopter(l)
			go func() { _ = a.run(t.Context()) }()
			synctest.Wait()
			if !a.pools.isCompared(activePool("a", "10.1.0.0/24")) || a.countConflicts() != 1 {
				t.Errorf("%v: shut, or %d conflicts", taken, a.countConflicts())
			}
			l.mu.Lock()
			l.answers = nil
			l.mu.Unlock()
			<-time.After(time.Minute)
			if n := a.countConflicts(); n != 0 {
				t.Errorf("%v: %d conflicts after the address has become free", taken, n)
			}
		})
	}
}

// The store refuses a lost record at first. It is written later only if its pod still uses the address (INV-1, INV-3).
func TestLostRecordIsRememberedWhileItIsInUse(t *testing.T) {
	const addr = "10.9.0.1"
	for name, tt := range map[string]struct {
		since func(testAdopter)
		want  bool
	}{
		"its sandbox runs":                {func(testAdopter) {}, true},
		"the API server has lost its pod": {func(a testAdopter) { a.pods = func() []kube.PodState { return nil } }, true},
		"its sandbox has ended": {func(a testAdopter) {
			a.sandboxes = func(context.Context) (map[string]sweep.Sandbox, error) { return map[string]sweep.Sandbox{}, nil }
		}, false},
		"no runtime can tell, and its pod runs": {func(a testAdopter) {
			a.sandboxes = func(context.Context) (map[string]sweep.Sandbox, error) {
				return map[string]sweep.Sandbox{}, sweep.ErrUnproven
			}
		}, true},
		"no runtime can tell, and its pod is gone": {func(a testAdopter) {
			a.sandboxes, a.pods = adopterOn(nil).sandboxes, func() []kube.PodState { return nil }
		}, false},
		"it had a DEL": {func(a testAdopter) { a.hadDel = func(block.Owner) bool { return true } }, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := &adoptLibrary{answers: map[string]error{addr: ipam.ErrNoPool}}
			a := runningAdopter(l)
			a.noteLoss([]ipam.Holding{heldBy("u1", "c1", addr)})
			errFirst := a.compareWithStore(t.Context())
			l.answers, l.assigned = nil, nil
			tt.since(a)
			if err := a.compareWithStore(t.Context()); errFirst != nil || err != nil || slices.Contains(l.assigned, addr+" net.c1") != tt.want || len(a.listLost()) > 0 {
				t.Errorf("%v, %v: assigned %v, want it among them: %t; remembered: %v", errFirst, err, l.assigned, tt.want, a.listLost())
			}
		})
	}
}

// Without a runtime, either the lost record or the pod's other address may be the older one. So the record keeps its
// sandbox, also where a report would be a guess, and is remembered while the store refuses it (INV-1).
func TestLostRecordThatMayHaveEndedIsKept(t *testing.T) {
	const addr = "10.0.0.1"
	for _, space := range []string{"", "blue"} {
		l := &adoptLibrary{answers: map[string]error{addr: ipam.ErrNoPool}}
		a := adopterOn(l, adoptPod("u1", "10.0.0.2", nil))
		a.readOtherSpaces = func(context.Context) (otherSpaces, error) { return otherSpaces{own: space}, nil }
		a.noteLoss([]ipam.Holding{with(heldBy("u1", "c1", addr), func(h *ipam.Holding) { h.Active.IfName = "eth0" })})
		if err := a.compareWithStore(t.Context()); err != nil || !slices.Contains(l.assigned, addr+" net.c1") || len(a.listLost()) != 1 {
			t.Errorf("space %q: assigned %v, %v; remembered: %v", space, l.assigned, err, a.listLost())
		}
	}
}

func TestLostRecordThatMayHaveEndedIsForgottenOnceWritten(t *testing.T) {
	a := adopterOn(&adoptLibrary{}, adoptPod("u1", "10.0.0.2", nil))
	a.noteLoss([]ipam.Holding{with(heldBy("u1", "c1", "10.0.0.1"), func(h *ipam.Holding) { h.Active.IfName = "eth0" })})
	if err := a.compareWithStore(t.Context()); err != nil || len(a.listLost()) > 0 {
		t.Errorf("%v; remembered: %v", err, a.listLost())
	}
}

// A rebuilt record knows no more than the report that it came from. If it came back after that report, it would leak (INV-3).
func TestLostRecordOfAnOutdatedReportStaysLost(t *testing.T) {
	for name, change := range map[string]func(*ipam.Holding){
		"the collector's": func(h *ipam.Holding) { h.Active.Network = "" },
		"the agent's":     func(h *ipam.Holding) { h.Handle = ipam.WorkloadHandle("", "") },
	} {
		l := &adoptLibrary{}
		a := adopterOn(l, adoptPod("u1", "10.0.0.2", nil))
		lost := with(heldBy("u1", "", "10.0.0.1"), func(h *ipam.Holding) { h.Active.IfName = "eth0" })
		a.noteLoss([]ipam.Holding{with(lost, change)})
		if err := a.compareWithStore(t.Context()); err != nil || !slices.Equal(l.assigned, []string{"10.0.0.2 shop.pod-u1"}) || len(a.listLost()) > 0 {
			t.Errorf("%s: assigned %v, %v; remembered: %v", name, l.assigned, err, a.listLost())
		}
	}
}

// Without a runtime, the record of a pod that does not exist comes back only once. Otherwise it would leak (INV-3).
func TestLostRecordOfAnUnknownPodReturnsOnce(t *testing.T) {
	h := heldBy("u1", "c1", "10.0.0.1")
	l := &adoptLibrary{}
	a := adopterOn(l)
	for _, h.Handle = range []block.HandleID{"net.c1", ipam.WorkloadHandle("", "")} {
		a.noteLoss([]ipam.Holding{h})
		if err := a.compareWithStore(t.Context()); err != nil || !slices.Equal(l.assigned, []string{"10.0.0.1 ."}) {
			t.Errorf("after the loss of %s: assigned %v, %v", h.Handle, l.assigned, err)
		}
	}
}

// A record for a VM that runs elsewhere would name the wrong node.
func TestLostRecordOfAVMReturnsOnlyOnItsNode(t *testing.T) {
	here, elsewhere := heldBy("u1", "c1", "10.0.0.1"), heldBy("u2", "c2", "10.0.0.2")
	here.Type, here.Active.Node = block.VM, "node-a"
	elsewhere.Type, elsewhere.Active.Node = block.VM, "node-b"
	l := &adoptLibrary{}
	a := adopterOn(l, kube.PodState{Meta: kube.Meta{UID: "u1"}})
	a.noteLoss([]ipam.Holding{here, elsewhere})
	if err := a.compareWithStore(t.Context()); err != nil || !slices.Equal(l.assigned, []string{"10.0.0.1 net.c1"}) {
		t.Errorf("assigned %v, %v", l.assigned, err)
	}
}

// Another plugin serves the network of a disabled pool, so no DEL would release the record (INV-3).
func TestAnnotationCountsOnlyInAnActivePool(t *testing.T) {
	l := &adoptLibrary{}
	a := adopterOn(l, adoptPod("u1", "10.0.0.1", func(p *kube.PodState) {
		p.Secondary = []kubefacts.ReportedAddress{{Addr: netip.MustParseAddr("10.0.0.2"), Interface: "net1", Definition: "lan"}}
	}))
	if err := a.compareWithStore(t.Context()); err != nil || !slices.Equal(l.assigned, []string{"10.0.0.1 shop.pod-u1"}) {
		t.Errorf("assigned %v, %v", l.assigned, err)
	}
}

// A router may run in a pod. The store would refuse its address, and each comparison would count a failure.
func TestGatewayInAPodIsLeftAlone(t *testing.T) {
	l := &adoptLibrary{}
	a := adopterOn(l, adoptPod("router", "10.0.0.1", nil), adoptPod("u2", "10.0.0.2", nil))
	a.listPools = func(context.Context) ([]pool.Pool, error) {
		return []pool.Pool{with(activePool("lan", "10.0.0.0/24"), func(p *pool.Pool) { p.Spec.BlockSize, p.Spec.Gateway.Addr = 26, netip.MustParseAddr("10.0.0.1") })}, nil
	}
	if err := a.compareWithStore(t.Context()); err != nil || !slices.Equal(l.assigned, []string{"10.0.0.2 shop.pod-u2"}) {
		t.Errorf("assigned %v, %v", l.assigned, err)
	}
}

// The report of an earlier sandbox would be recorded for the present one, and stay as long as that runs (INV-3). But an
// interface with several addresses keeps all of them (INV-1).
func TestLostRecordOutdatesTheReportOfItsInterface(t *testing.T) {
	const first, second = "10.0.0.1", "10.0.0.2" // the pod reports the first
	recordOf := func(addr string) ipam.Holding {
		return with(heldBy("u1", "c1", addr), func(h *ipam.Holding) { h.Active.IfName = "eth0" })
	}
	for name, tt := range map[string]struct {
		held, lost []ipam.Holding
		want       []string
	}{
		"the report is older":      {nil, []ipam.Holding{recordOf(second)}, []string{second + " net.c1"}},
		"it has both, one is lost": {[]ipam.Holding{recordOf(first)}, []ipam.Holding{recordOf(second)}, []string{second + " net.c1"}},
		"the reported one is lost": {[]ipam.Holding{recordOf(second)}, []ipam.Holding{recordOf(first)}, []string{first + " net.c1"}},
		"both are lost":            {nil, []ipam.Holding{recordOf(first), recordOf(second)}, []string{first + " net.c1", second + " net.c1"}},
	} {
		l := &adoptLibrary{held: tt.held}
		a := runningAdopter(l)
		a.noteLoss(tt.lost)
		err := a.compareWithStore(t.Context())
		if slices.Sort(l.assigned); err != nil || !slices.Equal(l.assigned, tt.want) {
			t.Errorf("%s: assigned %v, %v", name, l.assigned, err)
		}
	}
}
