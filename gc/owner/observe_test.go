// SPDX-License-Identifier: Apache-2.0

package owner

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/ipam/block"
)

var addr = netip.MustParseAddr("10.0.0.1")

// launcher has the presences of a pod and of its node.
type launcher struct{ node, pod Presence }

// A VM loses its IP only if the VM, its launchers and its claim all agree (INV-2).
func TestObserveVM(t *testing.T) {
	gone, stopped, running := VM{Is: Absent}, VM{Is: Present}, VM{Is: Present, Running: "vmi-1"}
	dead := launcher{Present, Absent}
	for _, tt := range []struct {
		name      string
		vm        VM
		launchers []launcher
		claim     []Presence // empty if the VM has no claim
		want      Observation
	}{
		{"unknown", VM{}, nil, nil, Observation{}},
		{"unknown, and was seen running", VM{Running: "vmi-1"}, nil, nil, Observation{Run: "vmi-1"}},
		{"stopped", stopped, nil, nil, Observation{Owner: Present}},
		{"running", running, []launcher{dead}, nil, Observation{Node: Present, Owner: Present, Run: "vmi-1"}},
		{"running without the IP", running, nil, nil, Observation{Owner: Unplugged, Run: "vmi-1"}},
		{"adopted", VM{Is: Present, AdoptedBy: "vm-2"}, nil, nil, Observation{Owner: Present, Adopted: true}},
		{"its guest reports the IP", VM{Is: Present, Reported: []netip.Addr{addr}}, nil, nil, Observation{Owner: Present, Reported: true}},
		{"deleted", gone, nil, nil, Observation{Owner: Absent}},
		{"deleted with both launchers", gone, []launcher{dead, dead}, nil, Observation{Node: Present, Owner: Absent}},
		{"a launcher runs", gone, []launcher{dead, {Present, Present}}, nil, Observation{Node: Present, Owner: Terminating}},
		{"a launcher is ending", gone, []launcher{{Present, Terminating}, dead}, nil, Observation{Node: Present, Owner: Terminating}},
		{"a launcher reports another IP", gone, []launcher{{Present, Unreported}}, nil, Observation{Node: Present, Owner: Terminating}},
		{"a launcher is unknown", gone, []launcher{{Present, Unknown}, dead}, nil, Observation{Node: Present}},
		{"the first node is silent", gone, []launcher{{Silent, Absent}, dead}, nil, Observation{Node: Silent, Owner: Absent}},
		{"the second node is silent", gone, []launcher{dead, {Silent, Absent}}, nil, Observation{Node: Silent, Owner: Absent}},
		{"the first node is deleted", gone, []launcher{{Absent, Absent}, dead}, nil, Observation{Node: Present, Owner: Absent}},
		{"the first node is off", gone, []launcher{{OutOfService, Absent}, dead}, nil, Observation{Node: Present, Owner: Absent}},
		{"the second node is deleted", gone, []launcher{dead, {Absent, Absent}}, nil, Observation{Node: Present, Owner: Absent}},
		{"deleted, and its claim exists", gone, nil, []Presence{Present}, Observation{Owner: Waiting}},
		{"deleted, and its claim is unknown", gone, nil, []Presence{Unknown}, Observation{}},
		{"deleted with its claim", gone, nil, []Presence{Absent}, Observation{Owner: Absent}},
		{"unplugged, and its claim exists", running, nil, []Presence{Present}, Observation{Owner: Waiting, Run: "vmi-1"}},
		{"stopped, and its claim is unknown", stopped, nil, []Presence{Unknown}, Observation{Owner: Present}},
	} {
		s := block.Slot{State: block.Allocated, Type: block.VM, Handle: "h", Active: block.Owner{Namespace: "shop", VM: "db", VMUID: "vm-1"}}
		byName := map[string]launcher{}
		for i, l := range tt.launchers {
			o, name := []*block.Owner{&s.Active, &s.Alternate}[i], []string{"source", "target"}[i]
			o.Pod, o.Node, byName[name] = name, name, l
		}
		claim := block.NewKeeper(block.ClaimKind, "db.net")
		if len(tt.claim) > 0 {
			s.Alternate.Keeper = claim
		}
		var asked []string
		got := KindOf(block.VM).Observe(Lookup{
			VM:   func(block.Owner) VM { asked = append(asked, "VM"); return tt.vm },
			Node: func(name string) Presence { return byName[name].node },
			Owner: func(h Holder) Presence {
				if asked = append(asked, "pod"); h.Type != block.Workload || h.Addr != addr {
					return Absent
				}
				return byName[h.Pod].pod
			},
			Keeping: func(h Holder) Keeping {
				if len(tt.claim) == 0 {
					t.Errorf("%s: asked for a claim", tt.name)
				}
				if h.Keeper != claim || h.Namespace != "shop" {
					return Keeping{Keeper: Absent}
				}
				return Keeping{Keeper: tt.claim[0]}
			},
		}, addr, &s)
		if got != tt.want {
			t.Errorf("%s: %+v, want %+v", tt.name, got, tt.want)
		}
		if slices.Index(asked, "VM") != 0 { // a VM could start a pod between the two reads, and then be deleted
			t.Errorf("%s: asked for %v", tt.name, asked)
		}
	}
	withoutUID := block.Slot{State: block.Allocated, Type: block.VM, Handle: "h"}
	if got := observeVM(Lookup{VM: func(block.Owner) VM { return gone }}, addr, &withoutUID); got != (Observation{}) {
		t.Errorf("without a UID: %+v", got)
	}
}

// A sticky IP has no owner only if its pod has ended, and neither its keeper nor a later pod may want it (INV-2).
func TestObserveStickyPod(t *testing.T) {
	for _, tt := range []struct {
		node, pod, keeper, successor Presence
		want                         Observation
	}{
		{Present, Present, Absent, Present, Observation{Owner: Present, LikePod: true}},
		{Absent, Terminating, Absent, Present, Observation{Owner: Terminating, LikePod: true}},
		{Unknown, Unknown, Absent, Unknown, Observation{Owner: Unknown, LikePod: true}},
		{Present, Absent, Absent, Absent, Observation{Owner: Absent, Unwanted: true}},
		{Present, Absent, Present, Absent, Observation{Owner: Waiting, Unwanted: true}},
		{Present, Absent, Unknown, Absent, Observation{Owner: Unknown, Unwanted: true}},
		{Present, Absent, Absent, Present, Observation{Owner: Waiting}},
		{Present, Absent, Absent, Unknown, Observation{Owner: Unknown}},
		{Present, Absent, Present, Unplugged, Observation{Owner: Unplugged}},
		{Silent, Absent, Present, Unplugged, Observation{Owner: Waiting}},
	} {
		s := block.Slot{Type: block.Sticky, Active: block.Owner{Pod: "web-0", Node: "node-a"}}
		got := KindOf(block.Sticky).Observe(Lookup{
			Node: func(string) Presence { return tt.node },
			Owner: func(h Holder) Presence {
				if h != (Holder{s.Type, s.Active, addr}) {
					t.Errorf("asked for %+v", h)
				}
				return tt.pod
			},
			Keeping: func(Holder) Keeping { return Keeping{tt.keeper, tt.successor} },
		}, addr, &s)
		if tt.want.Node = tt.node; got != tt.want {
			t.Errorf("%+v: got %+v", tt, got)
		}
	}
}

// A unit that is too small splits the IPs of an interface (INV-9). One that is too large never is released (INV-3).
func TestUnitOf(t *testing.T) {
	pod := block.Owner{Network: "net", Pod: "web", PodUID: "u1", ContainerID: "c1", IfName: "eth0", Node: "node-a", VMUID: "vm-1", Keeper: "StatefulSet.apps/web"}
	all, outliving, sticky := []block.Type{block.Workload, block.VM, block.Sticky}, []block.Type{block.VM, block.Sticky}, []block.Type{block.Sticky}
	for name, tt := range map[string]struct {
		change func(*block.Slot)
		splits []block.Type
	}{
		"nothing":       {func(*block.Slot) {}, nil},
		"the handle":    {func(s *block.Slot) { s.Handle = "other" }, all},
		"the interface": {func(s *block.Slot) { s.Active.IfName = "net1" }, outliving},
		"the network":   {func(s *block.Slot) { s.Active.Network = "other" }, sticky},
		"the pod":       {func(s *block.Slot) { s.Active.PodUID = "u2" }, sticky},
		"the sandbox":   {func(s *block.Slot) { s.Active.ContainerID = "c2" }, sticky},
		"no pod":        {func(s *block.Slot) { s.Active = pod.WithoutPod() }, outliving},
		"only a target": {func(s *block.Slot) { s.Active, s.Alternate = pod.WithoutPod(), pod }, sticky},
	} {
		for _, of := range all {
			s := block.Slot{State: block.Allocated, Type: of, Handle: "h", Active: pod}
			other := s
			tt.change(&other)
			if got := UnitOf(s) != UnitOf(other); got != slices.Contains(tt.splits, of) {
				t.Errorf("%s, %s: the units are %+v and %+v", of, name, UnitOf(s), UnitOf(other))
			}
		}
	}
}

// The collector chooses its rule by these answers. A record that names no owner is judged as its whole handle.
func TestKindOfARecord(t *testing.T) {
	type answers struct{ isPod, outlives, canLackNode, isTunnel, isReserved, hasClaim bool }
	named := block.Owner{Namespace: "shop", IfName: "eth0", VMUID: "vm-1", Keeper: block.NewKeeper(block.ClaimKind, "c"), SharingKey: "k"}
	for of, want := range map[block.Type]answers{
		block.Workload:        {isPod: true},
		block.DRA:             {isPod: true},
		block.Sticky:          {isPod: true, outlives: true, canLackNode: true, hasClaim: true},
		block.VM:              {outlives: true, canLackNode: true, hasClaim: true},
		block.LoadBalancer:    {canLackNode: true},
		block.VXLANTunnel:     {isTunnel: true},
		block.WindowsReserved: {isReserved: true},
		"of a newer version":  {},
	} {
		s := block.Slot{State: block.Allocated, Type: of, Handle: "h", Active: named}
		_, hasClaim := IPAMClaimOf(addr, &s)
		if got := (answers{IsPod(of), Outlives(s), CanLackNode(&s), IsTunnel(of), IsHostReservation(of), hasClaim}); got != want {
			t.Errorf("%s: %+v, want %+v", of, got, want)
		}
		if s.Active = (block.Owner{IfName: "eth0"}); Outlives(s) || CanLackNode(&s) || UnitOf(s) != (Unit{Handle: "h"}) {
			t.Errorf("%s: a record without an owner can be looked up", of)
		}
	}
}
