// SPDX-License-Identifier: Apache-2.0

package node

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/agent/node/sweep"
	"github.com/allod/allod/gc/kubefacts"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/multus"
)

// with returns a changed copy of v.
func with[T any](v T, change func(*T)) T {
	change(&v)
	return v
}

// A record with the wrong owner is released by the wrong DEL (INV-2), or by none (INV-3).
func TestOwnerOfAnAddressInUse(t *testing.T) {
	addr := netip.MustParseAddr("10.0.0.1")
	running := adoptPod("u1", addr.String(), nil)
	annotated := adoptPod("u1", addr.String(), func(p *kube.PodState) {
		p.IPs, p.Secondary = nil, []kubefacts.ReportedAddress{{Addr: addr, Interface: "net1", Definition: "lan"}}
	})
	forger := with(annotated, func(p *kube.PodState) { p.UID = "u2" })
	ofPod := use{addr: addr, owner: block.Owner{Network: "net", Namespace: "shop", Pod: "pod-u1", PodUID: "u1", IfName: "eth0"}, isRebuilt: true}
	ofAnnotation := with(ofPod, func(u *use) { u.owner.Network, u.owner.IfName, u.isFromAnnotation = "lan", "net1", true })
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
		want      use
	}{
		"the newest sandbox":          {pods: pods{running}, sandboxes: sandboxes, want: with(ofPod, func(u *use) { u.owner.ContainerID = "newest" })},
		"an annotation":               {pods: pods{annotated}, sandboxes: sandboxes, want: with(ofAnnotation, func(u *use) { u.owner.ContainerID = "newest" })},
		"a status before annotations": {pods: pods{forger, running}, want: ofPod},
		"the later of two records":    {lost: []ipam.Holding{heldBy("u2", "c2", addr.String()), lost}, want: useOf(lost)},
		"a record from a report":      {pods: pods{running}, lost: []ipam.Holding{with(lost, func(h *ipam.Holding) { h.Active.Network = "" })}, want: ofPod},
		"a rebuilt record that is replaced": {pods: pods{annotated}, want: ofAnnotation, lost: []ipam.Holding{
			with(heldBy("u1", "", "10.0.0.9"), func(h *ipam.Holding) { h.Handle = ipam.WorkloadHandle("", "") }),
		}},
		"a record without a sandbox": {pods: pods{running}, lost: []ipam.Holding{with(lost, func(h *ipam.Holding) { h.Type = block.VXLANTunnel })}, want: ofPod},
		"an IPAMClaim": {
			pods: pods{with(annotated, func(p *kube.PodState) { p.Annotations = map[string]string{multus.NetworksKey: claimOnNet1} })},
			want: with(ofAnnotation, func(u *use) { u.owner.Keeper, u.mayOutlivePod = block.NewKeeper(block.ClaimKind, "db"), true }),
		},
	} {
		for range 10 { // the order of a map changes
			if got := keepMostCertain(listUses(tt.pods, tt.sandboxes, dropOutdatedReports(tt.lost, tt.pods), new(recentAdds).mayBeStarting, "net")); !slices.Equal(got, []use{tt.want}) {
				t.Fatalf("%s: got %+v, want %+v", name, got, tt.want)
			}
		}
	}
	if got := listUses(pods{running, annotated}, nil, nil, nil, ""); !slices.Equal(got, []use{ofAnnotation}) {
		t.Errorf("another plugin serves the first interface: got %+v", got)
	}
	for _, p := range (pods{with(running, func(p *kube.PodState) { p.Terminal = true }), with(running, func(p *kube.PodState) { p.HostNetwork = true })}) {
		if got := p.ListReported(); len(got) > 0 {
			t.Errorf("%+v uses %v", p, got)
		}
	}
}

const claimOnNet1 = `[{"name": "lan", "interface": "net1", "ipam-claim-reference": "db"}]`

// A use that wrongly counts as recorded keeps no record, and a new pod gets its address (INV-1).
func TestWhichRecordCoversAUse(t *testing.T) {
	record := func(uid, container string) ipam.Holding { return heldBy(uid, container, "10.0.0.1") }
	for name, tt := range map[string]struct {
		user, held ipam.Holding
		isRecorded bool
	}{
		"its pod":                   {record("u1", ""), record("u1", "c0"), true},
		"its pod's earlier sandbox": {record("u1", "c1"), record("u1", "c0"), false},
		"a stranger with its UID": {
			with(record("u1", "c1"), func(h *ipam.Holding) { h.Active.Namespace = "shop" }),
			with(record("u1", "c1"), func(h *ipam.Holding) { h.Active.Namespace = "lab" }), false,
		},
		"its sandbox":                 {record("", "c1"), record("", "c1"), true},
		"another pod":                 {record("u1", ""), record("u2", ""), false},
		"another sandbox":             {record("", "c1"), record("", "c2"), false},
		"another address of its pod":  {record("u1", ""), heldBy("u1", "", "10.0.0.2"), false},
		"another sandbox's address":   {record("u1", "c1"), heldBy("u2", "c2", "10.0.0.2"), false},
		"the target of a migration":   {record("u1", "c1"), with(record("u2", "c2"), func(h *ipam.Holding) { h.Alternate.PodUID = "u1" }), true},
		"a report that it completes":  {record("u1", "c1"), with(record("u1", ""), func(h *ipam.Holding) { h.Handle = ipam.WorkloadHandle("", "") }), false},
		"a report that knows as much": {with(record("u1", ""), func(h *ipam.Holding) { h.Active.Network = "" }), with(record("u1", ""), func(h *ipam.Holding) { h.Active.Network = "" }), true},
	} {
		if got := dropRecorded([]use{useOf(tt.user)}, []ipam.Holding{tt.held}); (len(got) == 0) != tt.isRecorded {
			t.Errorf("%s: unrecorded: %v", name, got)
		}
	}
	kept, lost, other := record("u1", "c1"), heldBy("u1", "c1", "10.0.0.2"), heldBy("u2", "c2", "10.0.0.3")
	if got := dropRecorded([]use{useOf(kept), useOf(lost)}, []ipam.Holding{kept}); !slices.Equal(got, []use{useOf(lost)}) {
		t.Errorf("one of two addresses of an interface is lost: got %v", got)
	}
	lost = heldBy("u1", "c1", "fd00::1")
	if got := dropRecorded([]use{useOf(lost), useOf(other)}, []ipam.Holding{kept}); len(got) != 2 {
		t.Errorf("another pod's address has made a status outdated: got %v", got)
	}
}

// The status shows only the first interface, so it says nothing about the others.
func TestOtherStatusEndsOnlyTheUseOfTheFirstInterface(t *testing.T) {
	first := use{addr: netip.MustParseAddr("10.0.0.1"), owner: sandboxOwner("u1")}
	for u, want := range map[use]bool{
		first: false,
		with(first, func(u *use) { u.owner.IfName = "net1" }):  true,
		with(first, func(u *use) { u.deviceHandle = "dra.c" }): true,
	} {
		if got := u.isCurrent([]kube.PodState{adoptPod("u1", "10.0.0.2", nil)}); got != want {
			t.Errorf("%+v is current: %t", u, got)
		}
	}
}

// Without a runtime, the lost record of an unknown pod comes back as a rebuilt one, unless its ADD was just served.
func TestMarkUnknownPods(t *testing.T) {
	var uses []use
	for _, id := range []string{"known", "deleted", "starting"} {
		uses = append(uses, use{owner: block.Owner{PodUID: id, ContainerID: id}})
	}
	markUnknownPods(uses, []kube.PodState{adoptPod("known", "10.0.0.1", nil)}, func(id string) bool { return id == "starting" })
	for _, u := range uses {
		if u.isRebuilt != (u.owner.PodUID == "deleted") {
			t.Errorf("pod %s: isRebuilt is %t", u.owner.PodUID, u.isRebuilt)
		}
	}
}

// A backup names an earlier sandbox for two static addresses. The one that no status shows must not be released (INV-2).
func TestUnreportedAddressFollowsItsSandbox(t *testing.T) {
	held := []ipam.Holding{heldBy("u1", "old", "10.0.0.1"), heldBy("u1", "old", "10.0.0.2"), heldBy("u1", "old", "fd00::1"), heldBy("u1", "older", "10.0.0.3")}
	reported, further := useOf(heldBy("u1", "new", "10.0.0.1")), useOf(heldBy("u1", "new", "10.0.0.2"))
	if got := addUnreported([]use{reported}, held); !slices.Equal(got, []use{reported, further}) {
		t.Errorf("got %+v", got)
	}
	if reported.owner.ContainerID = ""; len(addUnreported([]use{reported}, held)) != 1 {
		t.Error("a further address has lost its sandbox")
	}
}

// The status is that of an earlier sandbox. That is no reason to forget what the cache knows of the present one (INV-1).
func TestOutdatedStatusDropsNoLostAllocation(t *testing.T) {
	reported, lost := useOf(heldBy("u1", "c1", "10.0.0.1")), useOf(heldBy("u1", "c1", "fd00::2"))
	reported.isRebuilt = true
	if got := dropRecorded([]use{lost, reported}, []ipam.Holding{heldBy("u1", "c1", "10.0.0.2")}); !slices.Equal(got, []use{lost}) {
		t.Errorf("got %+v", got)
	}
}
