// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/multus"
)

// A record with the wrong owner is released by the wrong DEL (INV-2), or by none (INV-3).
func TestOwnerOfAnAddressInUse(t *testing.T) {
	addr := netip.MustParseAddr("10.0.0.1")
	running := adoptPod("u1", addr.String(), nil)
	annotated := adoptPod("u1", addr.String(), func(p *kube.PodState) {
		p.IPs, p.Secondary = nil, []kubefacts.ReportedAddress{{Addr: addr, Interface: "net1", Definition: "lan"}}
	})
	forger := with(annotated, func(p *kube.PodState) { p.UID = "u2" })
	ofPod := usage.Use{Addr: addr, Owner: block.Owner{Network: "net", Namespace: "shop", Pod: "pod-u1", PodUID: "u1", IfName: "eth0"}, Evidence: usage.Reported}
	ofAnnotation := with(ofPod, func(u *usage.Use) { u.Owner.Network, u.Owner.IfName, u.Evidence = "lan", "net1", usage.Annotated })
	lost := heldBy("u3", "c3", addr.String())
	sandboxes := map[string]sweep.Sandbox{"other": {ID: "other", PodUID: "u2", Created: time.Unix(99, 0)}}
	for i, id := range []string{"a", "b", "c", "d", "e", "f", "g", "h", "i", "newest"} {
		sandboxes[id] = sweep.Sandbox{ID: id, PodUID: "u1", Created: time.Unix(int64(i), 0)}
	}
	type pods = []kube.PodState
	for name, tt := range map[string]struct {
		pods      pods
		sandboxes map[string]sweep.Sandbox
		lost      []ipam.Holding
		want      usage.Use
	}{
		"the newest sandbox":          {pods: pods{running}, sandboxes: sandboxes, want: with(ofPod, func(u *usage.Use) { u.Owner.ContainerID = "newest" })},
		"an annotation":               {pods: pods{annotated}, sandboxes: sandboxes, want: with(ofAnnotation, func(u *usage.Use) { u.Owner.ContainerID = "newest" })},
		"a status before annotations": {pods: pods{forger, running}, want: ofPod},
		"the later of two records":    {lost: []ipam.Holding{heldBy("u2", "c2", addr.String()), lost}, want: usage.OfHolding(lost)},
		"a record from a report":      {pods: pods{running}, lost: []ipam.Holding{with(lost, func(h *ipam.Holding) { h.Active.Network = "" })}, want: ofPod},
		"a rebuilt record that is replaced": {pods: pods{annotated}, want: ofAnnotation, lost: []ipam.Holding{
			with(heldBy("u1", "", "10.0.0.9"), func(h *ipam.Holding) { h.Handle = ipam.WorkloadHandle("", "") }),
		}},
		"a record without a sandbox": {pods: pods{running}, lost: []ipam.Holding{with(lost, func(h *ipam.Holding) { h.Type = block.VXLANTunnel })}, want: ofPod},
		"an IPAMClaim": {
			pods: pods{with(annotated, func(p *kube.PodState) { p.Annotations = map[string]string{multus.NetworksKey: claimOnNet1} })},
			want: with(ofAnnotation, func(u *usage.Use) { u.Owner.Keeper, u.MayOutlivePod = block.NewKeeper(block.ClaimKind, "db"), true }),
		},
	} {
		for range 10 { // the order of a map changes
			if got := usage.KeepMostCertain(listUses(tt.pods, tt.sandboxes, dropOutdatedReports(tt.lost, tt.pods), new(recentAdds), "net")); !slices.Equal(got, []usage.Use{tt.want}) {
				t.Fatalf("%s: got %+v, want %+v", name, got, tt.want)
			}
		}
	}
	if got := listUses(pods{running, annotated}, nil, nil, nil, ""); !slices.Equal(got, []usage.Use{ofAnnotation}) {
		t.Errorf("another plugin serves the first interface: got %+v", got)
	}
	for _, p := range (pods{with(running, func(p *kube.PodState) { p.Terminal = true }), with(running, func(p *kube.PodState) { p.HostNetwork = true })}) {
		if got := p.ListReported(); len(got) > 0 {
			t.Errorf("%+v uses %v", p, got)
		}
	}
}

// Without a runtime, the lost record of an earlier sandbox must not take an address from the pod that has it now (INV-2).
func TestLostRecordOfAPodThatReportsAnotherAddress(t *testing.T) {
	const addr = "10.0.0.1"
	lost := []ipam.Holding{with(heldBy("u1", "c1", addr), func(h *ipam.Holding) { h.Active.IfName = "eth0" })}
	moved, successor := adoptPod("u1", "10.0.0.2", nil), adoptPod("u2", addr, nil)
	for name, tt := range map[string]struct {
		pods             []kube.PodState
		adds             *recentAdds
		wantUID          string
		wantMayHaveEnded bool
	}{
		"its pod reports it":       {[]kube.PodState{adoptPod("u1", addr, nil), successor}, new(recentAdds), "u1", false},
		"its ADD was just served":  {[]kube.PodState{moved, successor}, &recentAdds{began: map[string]time.Time{"c1": time.Now()}}, "u1", false},
		"it is the newest sandbox": {[]kube.PodState{moved, successor}, &recentAdds{newest: map[string]string{"u1": "c1"}}, "u1", false},
		"its pod reports another":  {[]kube.PodState{moved}, new(recentAdds), "u1", true},
		"another pod reports that": {[]kube.PodState{moved, successor}, new(recentAdds), "u2", false},
	} {
		uses := usage.KeepMostCertain(listUses(tt.pods, nil, lost, tt.adds, "net"))
		i := slices.IndexFunc(uses, func(u usage.Use) bool { return u.Addr.String() == addr })
		if i < 0 || uses[i].Owner.PodUID != tt.wantUID || uses[i].MayHaveEnded != tt.wantMayHaveEnded {
			t.Errorf("%s: got %+v", name, uses)
		}
	}
}

// The status shows only the first interface, so it says nothing about the others.
func TestOtherStatusEndsOnlyTheUseOfTheFirstInterface(t *testing.T) {
	first := usage.Use{Addr: netip.MustParseAddr("10.0.0.1"), Owner: sandboxOwner("u1")}
	for u, want := range map[usage.Use]bool{
		first: true,
		with(first, func(u *usage.Use) { u.Owner.IfName = "net1" }):               false,
		with(first, func(u *usage.Use) { u.Type, u.Handle = block.DRA, "dra.c" }): false,
	} {
		if got := isReplacedIn(u, adoptPod("u1", "10.0.0.2", nil)); got != want {
			t.Errorf("%+v is replaced: %t", u, got)
		}
	}
}

// Without a runtime, the lost record of an unknown pod comes back as a rebuilt one, unless its ADD was just served.
func TestMarkUnknownPods(t *testing.T) {
	var uses []usage.Use
	for _, id := range []string{"known", "deleted", "starting"} {
		uses = append(uses, usage.Use{Owner: block.Owner{PodUID: id, ContainerID: id}, Evidence: usage.Proven})
	}
	markUnknownPods(uses, []kube.PodState{adoptPod("known", "10.0.0.1", nil)}, func(id string) bool { return id == "starting" })
	for _, u := range uses {
		if (u.Evidence == usage.Reported) != (u.Owner.PodUID == "deleted") {
			t.Errorf("pod %s: the evidence is %d", u.Owner.PodUID, u.Evidence)
		}
	}
}

// Only the same pod's use of the same address makes a claim's report needless (INV-1).
func TestClaimAddsItsAddressToOtherUses(t *testing.T) {
	claimed := with(usage.OfHolding(heldBy("u1", "", "10.0.0.1")), func(u *usage.Use) { u.Type, u.Handle = block.DRA, "dra.c1.u1" })
	a := adopterOn(nil)
	a.listOtherUses = func(context.Context, []kube.PodState) ([]usage.Use, error) { return []usage.Use{claimed}, nil }
	for known, want := range map[usage.Use]int{claimed: 1, usage.OfHolding(heldBy("u2", "", "10.0.0.1")): 2, usage.OfHolding(heldBy("u1", "", "10.0.0.2")): 2} {
		if got, err := a.addOtherUses(t.Context(), []usage.Use{known}, nil, nil); err != nil || len(got) != want {
			t.Errorf("beside %+v: got %v, %v", known, got, err)
		}
	}
}

// The collector takes the later record of an interface for that of the running sandbox (INV-2).
func TestLostRecordOfAnEarlierSandboxStaysLost(t *testing.T) {
	earlier := with(heldBy("u1", "c1", "10.0.0.1"), func(h *ipam.Holding) { h.Seq = 1 })
	later := with(heldBy("u1", "c2", "10.0.0.2"), func(h *ipam.Holding) { h.Seq = 2 })
	for name, tt := range map[string]struct {
		other  ipam.Holding
		ready  map[string]sweep.Sandbox
		newest map[string]string
		want   bool
	}{
		"a later sandbox":         {other: later},
		"an earlier sandbox":      {other: with(later, func(h *ipam.Holding) { h.Seq = 0 }), want: true},
		"the same sandbox":        {other: with(later, func(h *ipam.Holding) { h.Active.ContainerID = "c1" }), want: true},
		"no sandbox":              {other: with(later, func(h *ipam.Holding) { h.Active.ContainerID = "" }), want: true},
		"another pod":             {other: with(later, func(h *ipam.Holding) { h.Active.PodUID = "u2" }), want: true},
		"another interface":       {other: with(later, func(h *ipam.Holding) { h.Active.IfName = "net2" }), want: true},
		"the runtime knows more":  {other: later, ready: map[string]sweep.Sandbox{"c1": {}}, want: true},
		"the last ADD tells more": {other: later, newest: map[string]string{"u1": "c1"}, want: true},
	} {
		adds := &recentAdds{newest: tt.newest}
		ifHeld := dropEarlierSandboxes([]ipam.Holding{earlier}, []ipam.Holding{tt.other}, tt.ready, adds)
		ifLost := dropEarlierSandboxes([]ipam.Holding{earlier, tt.other}, nil, tt.ready, adds)
		if slices.Contains(ifHeld, earlier) != tt.want || slices.Contains(ifLost, earlier) != tt.want {
			t.Errorf("%s: kept %v and %v", name, ifHeld, ifLost)
		}
	}
}
