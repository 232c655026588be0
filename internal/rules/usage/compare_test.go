// SPDX-License-Identifier: Apache-2.0

package usage

import (
	"cmp"
	"testing"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

func sandboxOwner(uid string) block.Owner {
	return block.Owner{Network: "net", ContainerID: uid, IfName: "eth0", Namespace: "shop", Pod: "pod-" + uid, PodUID: uid, Node: "node-a"}
}

func recordOf(uid string) block.Slot {
	return block.Slot{State: block.Allocated, Type: block.Workload, Handle: ipam.SandboxHandle("net", uid), Active: sandboxOwner(uid)}
}

func with[T any](v T, change func(*T)) T {
	change(&v)
	return v
}

// Changes of a record.
func rebuild(s *block.Slot) {
	s.Handle, s.Active.Network, s.Active.ContainerID = block.RebuiltHandle(s.Active.Namespace, s.Active.Pod), "", ""
}

func retain(s *block.Slot) {
	s.Type, s.Active.Keeper, s.Active.Node, s.Active.ContainerID = block.Sticky, "StatefulSet.apps/db", "", ""
	s.Handle = s.Active.StickyHandle()
}

// The uses of pod u1, as each caller sees them.
var (
	byAgent     = Use{Owner: sandboxOwner("u1")}
	byCollector = with(byAgent, func(u *Use) { u.Owner.Network, u.Owner.ContainerID = "", "" })
	onOneHost   = Use{Owner: block.Owner{Network: "net", ContainerID: "u1", IfName: "eth0"}}
	ofTunnel    = Use{Owner: block.Owner{Node: "node-a"}, Type: block.VXLANTunnel, Handle: "tunnel"}
)

// A use that wrongly counts as recorded loses its address (INV-1).
func TestCompare(t *testing.T) {
	own, other := recordOf("u1"), recordOf("u2")
	for name, tt := range map[string]struct {
		u      Use
		record block.Slot
		want   Relation
	}{
		"free":                               {byAgent, block.Slot{}, Unrecorded},
		"cooling":                            {byAgent, with(own, func(s *block.Slot) { s.State = block.Cooling }), Unrecorded},
		"a stranger's":                       {byCollector, block.Slot{State: block.Allocated, Type: block.Foreign, Handle: "foreign.10.0.0.1"}, Unrecorded},
		"its own":                            {byAgent, own, Recorded},
		"its own, seen by the collector":     {byCollector, own, Recorded},
		"its own, seen on one host":          {onOneHost, own, Recorded},
		"the target of a migration":          {byCollector, with(other, func(s *block.Slot) { s.Alternate = own.Active }), Recorded},
		"an earlier sandbox":                 {byAgent, with(own, func(s *block.Slot) { s.Active.ContainerID = "earlier" }), Incomplete},
		"another interface":                  {onOneHost, with(own, func(s *block.Slot) { s.Active.IfName = "net1" }), Incomplete},
		"rebuilt":                            {byAgent, with(own, rebuild), Recorded},
		"rebuilt, seen by the collector":     {byCollector, with(own, rebuild), Recorded},
		"another pod's":                      {byAgent, other, OfAnother},
		"its UID in another namespace":       {byCollector, with(own, func(s *block.Slot) { s.Active.Namespace = "lab" }), OfAnother},
		"retained after its own sandbox":     {byAgent, with(own, retain), OfAnother},
		"a tunnel, recorded for its node":    {ofTunnel, block.Slot{State: block.Allocated, Type: block.IPIPTunnel, Active: ofTunnel.Owner}, Recorded},
		"a tunnel, recorded for other nodes": {ofTunnel, with(other, func(s *block.Slot) { s.Active.Node = "node-b" }), OfAnother},
	} {
		if got := tt.u.Compare(tt.record); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}

// A space that wrongly ignores a report gives the pod's address to a new pod (INV-1).
func TestOnlyAnAddProvesTheAddressSpace(t *testing.T) {
	own := recordOf("u1")
	for record, want := range map[block.Slot]bool{
		own:                true,
		recordOf("u2"):     false,
		with(own, rebuild): false,
		with(own, func(s *block.Slot) { s.Active.IfName = "net1" }):                      false,
		with(own, func(s *block.Slot) { s.Active, s.Alternate = s.Alternate, s.Active }): true,
	} {
		for _, u := range []Use{byCollector, onOneHost} {
			if got := u.IsProvenBy(record); got != want {
				t.Errorf("%+v is proven by %+v: %t", u, record, got)
			}
		}
	}
}

// A record from a report must be recognizable, because it proves neither its sandbox nor its address space (INV-1).
func TestBooking(t *testing.T) {
	for u, want := range map[Use]block.HandleID{byAgent: "net.u1", byCollector: block.RebuiltHandle("shop", "pod-u1"), ofTunnel: "tunnel"} {
		if got := u.Booking(); got.Type != cmp.Or(u.Type, block.Workload) || got.Handle != want || OfBooking(got) != u {
			t.Errorf("%+v: got %+v", u, got)
		}
	}
}
