// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/agent/obs"
	"github.com/allod/allod/cni/agentapi"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// READY sandboxes decide which addresses are in use. If no runtime can tell, pods decide that have
// not ended and are not being deleted.
func TestInUse(t *testing.T) {
	sandbox := func(id, uid string) map[string]sweep.Sandbox {
		return map[string]sweep.Sandbox{id: {ID: id, PodUID: uid, Ready: true}}
	}
	none := map[string]sweep.Sandbox{}
	running := adoptPod("u1", "10.0.0.1", nil)
	var devices []ipam.Holding // of a pod that is starting, a pod that has ended, and a pod that the API server has forgotten
	for i, uid := range []string{"u1", "u2", "u3"} {
		h := heldBy(uid, "", fmt.Sprint("10.8.0.", i+1))
		h.Type, h.Handle = block.DRA, "dra.claim"
		devices = append(devices, h)
	}
	withDevices := []kube.PodState{{Meta: kube.Meta{UID: "u1"}}, {Meta: kube.Meta{UID: "u2"}, Terminal: true}}
	for _, tt := range []struct {
		name      string
		pods      []kube.PodState
		sandboxes map[string]sweep.Sandbox // nil: no runtime can tell
		lost      []ipam.Holding
		want      []string // address, pod UID, container ID, interface
	}{
		{name: "a pod that runs", pods: []kube.PodState{running}, sandboxes: sandbox("c1", "u1"), want: []string{"10.0.0.1 u1 c1 eth0"}},
		{name: "one address on two interfaces", pods: []kube.PodState{adoptPod("u1", "10.0.0.1", func(p *kube.PodState) {
			p.Secondary = []kubefacts.ReportedAddress{{Addr: p.IPs[0], Interface: "net1"}}
		})}, want: []string{"10.0.0.1 u1  eth0", "10.0.0.1 u1  net1"}},
		{name: "its sandbox has ended", pods: []kube.PodState{running}, sandboxes: none},
		{name: "a sandbox that is starting, unless a status has its address", pods: []kube.PodState{running}, sandboxes: sandbox("c1", "u1"), lost: []ipam.Holding{
			heldBy("u2", "starting", "10.0.0.1"), heldBy("u2", "starting", "10.0.0.2"),
		}, want: []string{"10.0.0.1 u1 c1 eth0", "10.0.0.2 u2 starting net1"}},
		{name: "lost devices", pods: withDevices, sandboxes: none, lost: devices, want: []string{"10.8.0.1 u1  net1"}},
		{name: "lost devices, one in a sandbox", pods: withDevices, sandboxes: sandbox("c3", "u3"), lost: devices, want: []string{"10.8.0.1 u1  net1", "10.8.0.3 u3  net1"}},
		{name: "lost devices, no runtime", pods: withDevices, lost: devices, want: []string{"10.8.0.1 u1  net1", "10.8.0.3 u3  net1"}},
		{name: "no runtime", pods: []kube.PodState{running}, want: []string{"10.0.0.1 u1  eth0"}},
		{name: "no runtime, the pod has ended", pods: []kube.PodState{adoptPod("u1", "10.0.0.1", func(p *kube.PodState) { p.Terminal = true })}},
		{name: "no runtime, it is being deleted", pods: []kube.PodState{adoptPod("u1", "10.0.0.1", func(p *kube.PodState) { p.Deleting = true })}},
		{name: "being deleted, and its sandbox still runs", pods: []kube.PodState{adoptPod("u1", "10.0.0.1", func(p *kube.PodState) { p.Deleting = true })}, sandboxes: sandbox("c1", "u1"), want: []string{"10.0.0.1 u1 c1 eth0"}},
		{name: "the node's own address", pods: []kube.PodState{adoptPod("u1", "10.0.0.1", func(p *kube.PodState) { p.HostNetwork = true })}, sandboxes: sandbox("c1", "u1")},
		{name: "case S6: a static pod", pods: []kube.PodState{adoptPod("u1", "10.0.0.1", func(p *kube.PodState) {
			p.Annotations = map[string]string{"kubernetes.io/config.mirror": "hash", "kubernetes.io/config.hash": "hash"}
		})}, sandboxes: sandbox("c1", "hash"), want: []string{"10.0.0.1 hash c1 eth0"}},
		{name: "what the store had is known exactly", pods: []kube.PodState{running}, sandboxes: sandbox("c1", "u1"), lost: []ipam.Holding{
			heldBy("u1", "c1", "10.0.0.1"), heldBy("u1", "c1", "10.9.0.1"), heldBy("u2", "c2", "10.0.0.2"),
		}, want: []string{"10.0.0.1 u1 c1 net1", "10.9.0.1 u1 c1 net1"}},
		{
			name: "what the store had, no runtime: a pod that has ended uses nothing, one that is not known may",
			pods: []kube.PodState{running, adoptPod("u3", "10.0.0.3", func(p *kube.PodState) { p.Terminal = true })},
			lost: []ipam.Holding{heldBy("u1", "c1", "10.9.0.1"), heldBy("u2", "c2", "10.0.0.2"), heldBy("u3", "c3", "10.0.0.3")},
			want: []string{"10.9.0.1 u1 c1 net1", "10.0.0.2 u2 c2 net1", "10.0.0.1 u1  eth0"},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var got []string
			for _, u := range listUses(tt.pods, tt.sandboxes, tt.lost, &recentAdds{began: map[string]time.Time{"starting": time.Now()}}, "net") {
				got = append(got, u.Addr.String()+" "+u.Owner.PodUID+" "+u.Owner.ContainerID+" "+u.Owner.IfName)
			}
			if d := cmp.Diff(tt.want, got); d != "" {
				t.Errorf("(-want +got):\n%s", d)
			}
		})
	}
}

// adoptLibrary answers AssignIP with planned errors.
type adoptLibrary struct {
	held    []ipam.Holding
	answers map[string]error // by address
	faults  int              // HostHoldings fails so often

	mu       sync.Mutex // guards the fields below
	assigned []string
	reported []obs.Adoption
}

func (l *adoptLibrary) HostHoldings(context.Context, string) ([]ipam.Holding, error) {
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

// Locate finds no retained address. test/kube/sticky restores a store that has one.
func (l *adoptLibrary) Locate(context.Context, ...netip.Addr) ([]ipam.Located, error) {
	return nil, nil
}

func (l *adoptLibrary) SetOwner(context.Context, netip.Addr, block.OwnerUpdate, block.OwnerPrecondition) (ipam.Assignment, error) {
	return ipam.Assignment{}, errors.New("not what adoption asks for")
}

// TestAdopt has every result of a comparison. An ADD waits for the comparison (cases D7, D11).
func TestAdopt(t *testing.T) {
	l := &adoptLibrary{
		held:    []ipam.Holding{heldBy("u1", "c1", "10.0.0.1")},
		answers: map[string]error{"10.0.0.3": ipam.ErrAddressInUse, "10.0.0.4": ipam.ErrNotInPool},
	}
	a := adopterOn(l, adoptPod("u1", "10.0.0.1", nil), adoptPod("u2", "10.0.0.2", nil), adoptPod("u3", "10.0.0.3", nil), adoptPod("u4", "10.0.0.4", nil),
		adoptPod("u5", "192.0.2.1", nil)) // address of another CNI plugin: it costs no call
	if err := a.compareWithStore(t.Context()); err != nil {
		t.Fatal(err)
	}
	slices.Sort(l.assigned)
	if d := cmp.Diff([]string{"10.0.0.2 shop.pod-u2", "10.0.0.3 shop.pod-u3", "10.0.0.4 shop.pod-u4"}, l.assigned); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	slices.Sort(l.reported)
	if d := cmp.Diff([]obs.Adoption{obs.Adopted, obs.Conflict}, l.reported); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	for _, tt := range []struct {
		pod  kube.PodState
		want int
	}{
		{adoptPod("u3", "10.0.0.3", nil), 1},
		{adoptPod("u3", "10.0.0.3", func(p *kube.PodState) { p.Terminal = true }), 0},
		{adoptPod("u3", "10.0.0.9", nil), 0}, // the pod has a new sandbox
	} {
		a.pods = func() []kube.PodState { return []kube.PodState{tt.pod} }
		err := a.compareWithStore(t.Context())
		if n := a.countConflicts(); err != nil || n != tt.want {
			t.Errorf("%d conflicts while the pods are %+v, want %d: %v", n, tt.pod, tt.want, err)
		}
	}
}

// After a pod got a new sandbox, its status has the address of the old one for a while. The old
// address is not assigned to the pod again, and its new owner is no conflict.
func TestAdoptLateStatus(t *testing.T) {
	onEth0 := func(addr string) ipam.Holding {
		h := heldBy("u1", "c2", addr)
		h.Active.IfName = "eth0"
		return h
	}
	for name, tt := range map[string]struct {
		held []ipam.Holding
		want []string
	}{
		"the store has another for it":        {[]ipam.Holding{onEth0("10.0.0.9")}, nil},
		"the store has lost one of the two":   {[]ipam.Holding{onEth0("fd00::1")}, []string{"10.0.0.1 shop.pod-u1"}},
		"the store has nothing for it":        {nil, []string{"10.0.0.1 shop.pod-u1", "fd00::1 shop.pod-u1"}},
		"the store has the sandbox of before": {[]ipam.Holding{heldBy("u1", "c1", "10.0.0.7")}, []string{"10.0.0.1 shop.pod-u1", "fd00::1 shop.pod-u1"}},
	} {
		t.Run(name, func(t *testing.T) {
			l := &adoptLibrary{held: tt.held}
			a := adopterOn(l, adoptPod("u1", "10.0.0.1", func(p *kube.PodState) { p.IPs = append(p.IPs, netip.MustParseAddr("fd00::1")) }))
			a.sandboxes = func(context.Context) (map[string]sweep.Sandbox, error) {
				return map[string]sweep.Sandbox{"c2": {ID: "c2", PodUID: "u1", Ready: true}}, nil
			}
			if err := a.compareWithStore(t.Context()); err != nil {
				t.Fatal(err)
			}
			slices.Sort(l.assigned)
			if d := cmp.Diff(tt.want, l.assigned); d != "" {
				t.Errorf("(-want +got):\n%s", d)
			}
		})
	}
}

func TestAdoptLeavesQueuedDELs(t *testing.T) {
	l := &adoptLibrary{}
	a := adopterOn(l)
	a.sandboxes = func(context.Context) (map[string]sweep.Sandbox, error) {
		return map[string]sweep.Sandbox{"c1": {ID: "c1"}}, nil
	}
	a.isDelQueued = func(k agentapi.Attachment) (bool, error) { return k.ContainerID == "c1", nil }
	a.lost = []ipam.Holding{heldBy("u1", "c1", "10.0.0.1")}
	if err := a.compareWithStore(t.Context()); err != nil || len(l.assigned) != 0 {
		t.Errorf("assigned %v, %v: its DEL has been answered", l.assigned, err)
	}
	a.isDelQueued = func(agentapi.Attachment) (bool, error) { return false, nil } // the DEL found nothing to release
	a.hadDel = func(o block.Owner) bool { return o.ContainerID == "c1" }
	a.lost = []ipam.Holding{heldBy("u1", "c1", "10.0.0.1")}
	if err := a.compareWithStore(t.Context()); err != nil || len(l.assigned) != 0 {
		t.Errorf("assigned %v, %v: its DEL has been done", l.assigned, err)
	}
}

// The gate opens after the store has answered, and shuts after the store has lost an allocation.
func TestAdoptGate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &adoptLibrary{faults: 3}
		a := adopterOn(l, adoptPod("u1", "10.0.0.1", nil))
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
		a.noteLoss([]ipam.Holding{heldBy("u1", "c1", "10.9.0.1")})
		if err := a.gate.Wait(ctx, time.Minute); err != nil {
			t.Errorf("still shut: %v", err)
		}
		if want := "10.9.0.1 net.c1"; !slices.Contains(l.assigned, want) {
			t.Errorf("assigned %v, want %s: the pod still runs", l.assigned, want)
		}
		if len(a.lost) != 0 {
			t.Errorf("%d holdings are still to be compared", len(a.lost))
		}
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}
