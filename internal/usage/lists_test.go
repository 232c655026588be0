// SPDX-License-Identifier: Apache-2.0

package usage

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// with returns a changed copy of v.
func with[T any](v T, change func(*T)) T {
	change(&v)
	return v
}

func heldBy(uid, container, addr string) ipam.Holding {
	return ipam.Holding{Addr: netip.MustParseAddr(addr), Attributes: ipam.Attributes{Slot: block.Slot{
		State: block.Allocated, Type: block.Workload, Active: block.Owner{Network: "net", PodUID: uid, ContainerID: container, IfName: "net1"},
	}}}
}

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
		if got := DropRecorded([]Use{OfHolding(tt.user)}, []ipam.Holding{tt.held}); (len(got) == 0) != tt.isRecorded {
			t.Errorf("%s: unrecorded: %v", name, got)
		}
	}
}

// A backup names an earlier sandbox for two static addresses. The one that no status shows must not be released (INV-2).
func TestUnreportedAddressFollowsItsSandbox(t *testing.T) {
	held := []ipam.Holding{heldBy("u1", "old", "10.0.0.1"), heldBy("u1", "old", "10.0.0.2"), heldBy("u1", "old", "fd00::1"), heldBy("u1", "older", "10.0.0.3")}
	reported, further := OfHolding(heldBy("u1", "new", "10.0.0.1")), OfHolding(heldBy("u1", "new", "10.0.0.2"))
	if got := AddUnreported([]Use{reported}, held); !slices.Equal(got, []Use{reported, further}) {
		t.Errorf("got %+v", got)
	}
	if reported.Owner.ContainerID = ""; len(AddUnreported([]Use{reported}, held)) != 1 {
		t.Error("a further address has lost its sandbox")
	}
}

// The status is that of an earlier sandbox. That is no reason to forget what the cache knows of the present one (INV-1).
func TestOutdatedStatusDropsNoLostAllocation(t *testing.T) {
	reported := with(OfHolding(heldBy("u1", "c1", "10.0.0.1")), func(u *Use) { u.Evidence = Reported })
	for _, addr := range []string{"10.0.0.3", "fd00::2"} {
		lost := OfHolding(heldBy("u1", "c1", addr))
		if got := DropOutdated([]Use{lost, reported}, []Use{reported}, []ipam.Holding{heldBy("u1", "c1", "10.0.0.2")}); !slices.Equal(got, []Use{lost}) {
			t.Errorf("got %+v", got)
		}
	}
}

// The store loses blocks one by one, and an interface can have several addresses (INV-1).
func TestWhichRecordsOutdateAReport(t *testing.T) {
	recordOf := func(addr string) ipam.Holding { return heldBy("u1", "c1", addr) }
	reports := []Use{with(OfHolding(recordOf("10.0.0.1")), func(u *Use) { u.Evidence = Reported })}
	for name, tt := range map[string]struct {
		records    []ipam.Holding
		isOutdated bool
	}{
		"another address":   {[]ipam.Holding{recordOf("10.0.0.2")}, true},
		"both addresses":    {[]ipam.Holding{recordOf("10.0.0.2"), recordOf("10.0.0.1")}, false},
		"the other family":  {[]ipam.Holding{recordOf("fd00::1")}, false},
		"another sandbox":   {[]ipam.Holding{heldBy("u1", "c2", "10.0.0.2")}, false},
		"another interface": {[]ipam.Holding{with(recordOf("10.0.0.2"), func(h *ipam.Holding) { h.Active.IfName = "net2" })}, false},
		"a rebuilt record":  {[]ipam.Holding{with(recordOf("10.0.0.2"), func(h *ipam.Holding) { h.Handle = ipam.WorkloadHandle("", "") })}, false},
	} {
		if got := DropOutdated(reports, reports, tt.records); (len(got) == 0) != tt.isOutdated {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

// What the agent learns about a lost allocation must not hide where the use came from, or the agent would go on remembering it.
func TestUseIsFromItsAllocation(t *testing.T) {
	h := heldBy("u1", "c1", "10.0.0.1")
	u := with(OfHolding(h), func(u *Use) { u.MayHaveEnded = true })
	if !u.IsFrom(h) || u.IsFrom(heldBy("u1", "c2", "10.0.0.1")) {
		t.Errorf("%+v is not told by its allocation", u)
	}
}
