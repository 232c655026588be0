// SPDX-License-Identifier: Apache-2.0

package block

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

var (
	source = Owner{Network: "net", IfName: "eth0", Namespace: "shop", Pod: "web-0", PodUID: "u1", ContainerID: "c1", Node: "node-a"}
	target = Owner{Network: "net", IfName: "eth0", Namespace: "shop", Pod: "web-1", PodUID: "u2", ContainerID: "c2", Node: "node-b"}
)

// blockWith returns a block whose first address is allocated with the type, the handle and the owners of s.
func blockWith(t *testing.T, s Slot) Block {
	t.Helper()
	b, got := mustNew(t, "10.0.0.0/30").Allocate(Request{N: 1, Type: s.Type, Handle: s.Handle, Owner: s.Active, Now: t0})
	b, _, err := b.SetOwner(got[0].Addr, OwnerUpdate{Alternate: &s.Alternate}, OwnerPrecondition{}, t0)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// The collector releases an address by the rules of its kind. A record that is released, or lacks a part of its
// owner, must be of no kind (INV-2).
func TestKindOfASlot(t *testing.T) {
	kinds := func(s Slot) string {
		var names []string
		for name, is := range map[string]bool{
			"vm": s.OfVM(), "service": s.OfService(), "foreign": s.IsForeign(), "sticky": s.IsSticky(), "retained": s.Retained(), "outlives": s.Outlives(),
		} {
			if is {
				names = append(names, name)
			}
		}
		slices.Sort(names)
		return strings.Join(names, " ")
	}
	for _, tt := range []struct {
		typ   Type
		owner Owner
		want  string
	}{
		{VM, Owner{VMUID: "vm1"}, "outlives vm"},
		{VM, Owner{VM: "db"}, ""},
		{LoadBalancer, Owner{ServiceUID: "s1"}, "service"},
		{LoadBalancer, Owner{SharingKey: "dns"}, "service"},
		{LoadBalancer, Owner{Service: "web"}, ""},
		{Foreign, Owner{}, "foreign"},
		{Sticky, Owner{Keeper: "Job/web", Node: "node-a"}, "outlives sticky"},
		{Sticky, Owner{Keeper: "Job/web"}, "outlives retained sticky"},
		{Sticky, Owner{Pod: "web"}, ""},
		{Workload, Owner{VMUID: "vm1", ServiceUID: "s1", Keeper: "Job/web"}, ""},
	} {
		s := Slot{State: Allocated, Type: tt.typ, Handle: "h", Active: tt.owner}
		released, withoutHandle, unreadable := s, s, s
		released.State, withoutHandle.Handle, unreadable.Raw = Cooling, "", "not a line"
		for slot, want := range map[Slot]string{s: tt.want, released: "", withoutHandle: "", unreadable: ""} {
			if got := kinds(slot); got != want {
				t.Errorf("%+v is %q, want %q", slot, got, want)
			}
		}
	}
}

// A DEL skips the blocks in which HasOwner finds nothing, so an owner that it misses would leak (INV-3).
func TestHasOwner(t *testing.T) {
	migrating, bare := blockWith(t, Slot{Type: VM, Handle: "h", Active: source, Alternate: target}), blockWith(t, Slot{Type: LoadBalancer, Handle: "h"})
	released, _ := migrating.ReleaseHandle("h", t0)
	for _, tt := range []struct {
		handle              HandleID
		containerID, podUID string
		want                bool
	}{
		{"h", "", "", true},
		{"", "c1", "", true},
		{"", "c2", "", true},
		{"", "", "u1", true},
		{"", "", "u2", true},
		{"other", "c3", "u3", false},
	} {
		if got := migrating.HasOwner(tt.handle, tt.containerID, tt.podUID); got != tt.want || released.HasOwner(tt.handle, tt.containerID, tt.podUID) {
			t.Errorf("%+v: got %t, or it is found after the release", tt, got)
		}
	}
	if bare.HasOwner("", "", "") {
		t.Error("empty arguments match an owner without a pod")
	}
}

// A store finds blocks by their labels. If one is missing, a DEL does not find its address (INV-3), or the next pod
// gets a second one.
func TestLabelsNameEveryOwner(t *testing.T) {
	sticky, vm, withClaim := source, source, target
	sticky.Keeper, vm.VM, vm.VMUID, withClaim.Keeper = NewKeeper(StatefulSetKind, "web"), "db", "vm1", NewKeeper(ClaimKind, "camera")
	for name, tt := range map[string]struct {
		slot  Slot
		keys  []HandleID
		nodes []string
	}{
		"an ordinary pod":       {Slot{Type: Workload, Active: source}, nil, []string{"node-a"}},
		"a sticky pod":          {Slot{Type: Sticky, Active: sticky}, []HandleID{"shop.web-0"}, []string{"node-a"}},
		"a target with a claim": {Slot{Type: VM, Active: vm, Alternate: withClaim}, []HandleID{"claim/shop/camera", "vm/shop/db"}, []string{"node-a", "node-b"}},
	} {
		tt.slot.Handle = "h"
		b := blockWith(t, tt.slot).WithAffinity(Affinity{}, t0)
		if got := b.Labels(); !slices.Equal(got.Sticky, tt.keys) || !slices.Equal(got.Nodes, tt.nodes) {
			t.Errorf("%s: %+v, want %v and %v", name, got, tt.keys, tt.nodes)
		}
		b, _ = b.ReleaseHandle("h", t0)
		if s, _ := b.Slot(b.Addr(0)); len(b.Labels().Sticky)+len(b.Nodes()) > 0 || s.Alternate != (Owner{}) {
			t.Errorf("%s, released: %+v with the record %+v", name, b.Labels(), s)
		}
	}
}

// A DEL takes only its own pod off an address that outlives it. The other pod may be running (INV-2).
func TestWithout(t *testing.T) {
	stopped := Owner{Network: "net", IfName: "eth0", Namespace: "shop"}
	retained := stopped
	retained.Pod, retained.PodUID = source.Pod, source.PodUID
	is := func(p Owner) func(Owner) bool { return func(o Owner) bool { return o == p } }
	anybody := func(Owner) bool { return true }
	migrating := Slot{Type: VM, Active: source, Alternate: target}
	for name, tt := range map[string]struct {
		slot              Slot
		match             func(Owner) bool
		active, alternate *Owner
	}{
		"the source":             {migrating, is(source), &stopped, nil},
		"the target":             {migrating, is(target), nil, &Owner{}},
		"neither":                {migrating, is(Owner{}), nil, nil},
		"a stopped VM":           {Slot{Type: VM, Active: stopped}, anybody, nil, nil},
		"a pod with only a UID":  {Slot{Type: VM, Active: Owner{PodUID: "u1"}}, anybody, &Owner{}, nil},
		"only a sandbox":         {Slot{Type: VM, Active: Owner{ContainerID: "c1"}}, anybody, &Owner{}, nil},
		"a node without any pod": {Slot{Type: VM, Active: Owner{Node: "node-a"}}, anybody, nil, nil},
		"a sticky pod":           {Slot{Type: Sticky, Active: source}, anybody, &retained, nil},
		"a retained address":     {Slot{Type: Sticky, Active: retained}, anybody, nil, nil},
	} {
		got := tt.slot.Without(tt.match)
		if diff := cmp.Diff(OwnerUpdate{Active: tt.active, Alternate: tt.alternate}, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

// Each field of a precondition alone must stop a change of owner (INV-8).
func TestSetOwnerComparesEachField(t *testing.T) {
	b := blockWith(t, Slot{Type: Workload, Handle: "h", Active: source, Alternate: target})
	for name, tt := range map[string]struct {
		p    OwnerPrecondition
		want error
	}{
		"as seen":   {OwnerPrecondition{Seq: b.Seq, Handle: "h", Active: &source, Alternate: &target}, nil},
		"sequence":  {OwnerPrecondition{Seq: b.Seq - 1}, ErrStale},
		"handle":    {OwnerPrecondition{Handle: "other"}, ErrStale},
		"active":    {OwnerPrecondition{Active: &target}, ErrStale},
		"alternate": {OwnerPrecondition{Alternate: &Owner{}}, ErrStale},
	} {
		next, _, err := b.SetOwner(b.Addr(0), OwnerUpdate{Type: new(VM)}, tt.p, t0)
		if s, _ := next.Slot(b.Addr(0)); !errors.Is(err, tt.want) || (s.Type == VM) != (tt.want == nil) {
			t.Errorf("%s: %v, and the type is %s", name, err, s.Type)
		}
	}
}

// An owner that uses an address already may replace another machine or end a cooldown, but displaces no other owner (INV-1).
func TestAssignOfAnAddressInUse(t *testing.T) {
	otherMachine, pod := blockWith(t, Slot{Type: Foreign, Handle: "h"}), blockWith(t, Slot{Type: Workload, Handle: "h", Active: source})
	cooling, _ := pod.ReleaseHandle("h", t0)
	for name, tt := range map[string]struct {
		b              Block
		inUse, notUsed error
	}{
		"a stranger's": {otherMachine, nil, ErrInUse},
		"a pod's":      {pod, ErrInUse, ErrInUse},
		"cooling":      {cooling, nil, ErrCooling},
	} {
		for inUse, want := range map[bool]error{true: tt.inUse, false: tt.notUsed} {
			if _, _, err := tt.b.Assign(tt.b.Addr(0), Request{Type: Workload, Handle: "new", Owner: target, Now: t0, InUse: inUse}); !errors.Is(err, want) {
				t.Errorf("%s, InUse %t: %v, want %v", name, inUse, err, want)
			}
		}
	}
}

// Clients still reach the address of a deleted Service, so it cools down even if the configuration sets no cooldown.
func TestAddressOfAServiceCoolsDownForAMinute(t *testing.T) {
	b, _ := blockWith(t, Slot{Type: LoadBalancer, Handle: "h", Active: Owner{ServiceUID: "s1"}}).ReleaseHandle("h", t0)
	for after, want := range map[time.Duration]int{ServiceCooldown - time.Second: 0, ServiceCooldown: 1} {
		if _, freed := b.Collect(t0.Add(after), 0); freed != want {
			t.Errorf("%d addresses are free after %v, want %d", freed, after, want)
		}
	}
}

// A rename that changes only the home, or only a record, is stored with a new sequence. So a write that was planned
// for the old name does nothing (INV-8).
func TestRenameOfAHomeOrARecordAlone(t *testing.T) {
	b := blockWith(t, Slot{Type: Workload, Handle: "h", Active: target})
	for _, from := range []string{"node-a", "node-b"} {
		if next, _, changed := b.Rename(Renaming{From: from, To: "node-c"}, t0); !changed || next.Seq <= b.Seq {
			t.Errorf("%s: changed is %t, and the sequence goes from %d to %d", from, changed, b.Seq, next.Seq)
		}
	}
}
