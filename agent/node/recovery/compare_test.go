// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/monitoring"
	"github.com/allod/allod/agent/node/ledger"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// adoptLibrary answers AssignIP with planned errors.
type adoptLibrary struct {
	library
	held    []ipam.Allocation
	answers map[string]error // by address
	faults  int              // HostAllocations fails so often

	mu       sync.Mutex // guards the fields below
	assigned []string
	reported []monitoring.Adoption
}

func (l *adoptLibrary) HostAllocations(context.Context, string) ([]ipam.Allocation, error) {
	if l.faults > 0 {
		l.faults--
		return nil, errors.New("connection refused")
	}
	return l.held, nil
}

func (l *adoptLibrary) AssignIP(_ context.Context, r ipam.AssignIPRequest) (ipam.Assignment, error) {
	if !r.InUse || r.Owner.Node != "node-a" {
		return ipam.Assignment{}, errors.New("not what adoption asks for")
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.assigned = append(l.assigned, r.Addr.String()+" "+string(r.Handle))
	return ipam.Assignment{}, l.answers[r.Addr.String()]
}

func (l *adoptLibrary) AssignmentAttributes(_ context.Context, addr netip.Addr) (ipam.Attributes, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if errors.Is(l.answers[addr.String()], ipam.ErrAddressInUse) {
		return ipam.Attributes{Slot: slotOf(onNodeB("other"))}, nil
	}
	return ipam.Attributes{}, ipam.ErrNotAllocated
}

func onNodeB(uid string) block.Owner {
	return with(sandboxOwner(uid), func(o *block.Owner) { o.Node = "node-b" })
}

// TestAdopt has every result of a comparison. An ADD waits for the comparison (cases D7, D11).
func TestAdopt(t *testing.T) {
	l := &adoptLibrary{
		held:    []ipam.Allocation{heldBy("u1", "10.0.0.1")},
		answers: map[string]error{"10.0.0.3": ipam.ErrAddressInUse, "10.0.0.4": ipam.ErrNotInPool},
	}
	a := adopterOn(t, l, entryOf("u1", "10.0.0.1"), entryOf("u2", "10.0.0.2"), entryOf("u3", "10.0.0.3"), entryOf("u4", "10.0.0.4"),
		entryOf("in-no-pool", "192.0.2.1"), with(entryOf("u6", "10.0.0.6"), func(e *ledger.Entry) { e.Space = "blue" }))
	a.pods = append(a.pods, adoptPod("only-reports", "10.0.0.7", nil))
	must(t, a.compareWithStore(t.Context()))
	slices.Sort(l.assigned)
	if d := cmp.Diff([]string{"10.0.0.2 net.u2", "10.0.0.4 net.u4"}, l.assigned); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	for _, step := range []struct {
		del       string
		conflicts int
	}{{"u2", 1}, {"u3", 0}} {
		must(t, a.Ledger.End(func(e ledger.Entry) bool { return e.PodUID == step.del }), a.compareWithStore(t.Context()))
		if n := len(a.listConflicts()); n != step.conflicts {
			t.Errorf("%d conflicts after the DEL of %s", n, step.del)
		}
	}
	slices.Sort(l.reported)
	if d := cmp.Diff([]monitoring.Adoption{monitoring.Adopted, monitoring.Conflict}, l.reported); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
}

// The pod u1 is starting, u2 has ended, and the API server has forgotten u3.
func TestLostDevicesInUse(t *testing.T) {
	for name, tt := range map[string]struct {
		sandboxes map[string]sweep.Sandbox
		want      []string
	}{
		"no sandbox":       {ready(), []string{"10.8.0.1 dra.claim"}},
		"one in a sandbox": {ready("u3"), []string{"10.8.0.1 dra.claim", "10.8.0.3 dra.claim"}},
		"no runtime":       {nil, []string{"10.8.0.1 dra.claim", "10.8.0.3 dra.claim"}},
	} {
		l := &adoptLibrary{}
		a := adopterOn(t, l)
		a.pods, a.sandboxes = []kube.PodState{{Meta: kube.Meta{UID: "u1"}}, {Meta: kube.Meta{UID: "u2"}, Terminal: true}}, tt.sandboxes
		a.noteLoss([]ipam.Allocation{deviceOf("u1", "10.8.0.1"), deviceOf("u2", "10.8.0.2"), deviceOf("u3", "10.8.0.3"), heldBy("u1", "10.8.0.4")})
		must(t, a.compareWithStore(t.Context()))
		if slices.Sort(l.assigned); !slices.Equal(l.assigned, tt.want) {
			t.Errorf("%s: assigned %v", name, l.assigned)
		}
	}
}

func TestAdoptLeavesQueuedDELs(t *testing.T) {
	l := &adoptLibrary{}
	a := runningAdopter(t, l)
	a.isDelQueued = true
	if err := a.compareWithStore(t.Context()); err != nil || len(l.assigned) != 0 {
		t.Errorf("assigned %v, %v: its DEL has been answered", l.assigned, err)
	}
	a.isDelQueued = false
	s, err := a.findUnrecorded(t.Context())
	must(t, err, a.Ledger.End(isAny))
	if err := a.recordAll(t.Context(), s); err != nil || len(l.assigned) != 0 {
		t.Errorf("assigned %v, %v: its DEL has been done", l.assigned, err)
	}
}

func isAny(ledger.Entry) bool { return true }

// The gate opens after the store has answered, and shuts after the store has lost an allocation.
func TestAdoptGate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &adoptLibrary{faults: 3}
		a := adopterOn(t, l, entryOf("u1", "10.0.0.1"))
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- a.run(ctx) }()
		if err := a.gate.Wait(ctx, 100*time.Millisecond); err == nil {
			t.Error("open, and the store has not answered")
		}
		if err := a.gate.Wait(ctx, time.Minute); err != nil {
			t.Errorf("still shut: %v", err)
		}
		synctest.Wait()
		a.noteLoss([]ipam.Allocation{deviceOf("u1", "10.9.0.1")})
		if err := a.gate.Wait(ctx, time.Minute); err != nil {
			t.Errorf("still shut: %v", err)
		}
		if want := "10.9.0.1 dra.claim"; !slices.Contains(l.assigned, want) {
			t.Errorf("assigned %v, want %s: the pod still runs", l.assigned, want)
		}
		if len(a.lostDevices) != 0 {
			t.Errorf("%d holdings are still to be compared", len(a.lostDevices))
		}
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}
