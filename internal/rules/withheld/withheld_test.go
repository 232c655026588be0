// SPDX-License-Identifier: Apache-2.0

package withheld

import (
	"net/netip"
	"testing"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// An operator's reservation, or that of another address space, withholds nothing.
func TestIsListedIn(t *testing.T) {
	cidr := netip.MustParsePrefix("10.0.0.5/32")
	for _, tt := range []struct {
		name, space string
		want        bool
	}{
		{"allod-withheld-addresses", "", true},
		{"allod-withheld-addresses-2", "", true},
		{"blue.allod-withheld-addresses", "blue", true},
		{"blue.allod-withheld-addresses", "", false},
		{"printer", "", false},
	} {
		r := pool.Reservation{Name: tt.name, AddressSpace: tt.space, CIDRs: []netip.Prefix{cidr}}
		if IsListedIn(r, cidr.Addr()) != tt.want || IsListedIn(r, cidr.Addr().Next()) || (len(List([]pool.Reservation{r})) == 1) != tt.want {
			t.Errorf("%+v: wrong answer", tt)
		}
	}
}

func TestIsRecordedIn(t *testing.T) {
	pod, other := block.Owner{PodUID: "u1", Node: "a"}, block.Owner{PodUID: "u2", Node: "b"}
	left := block.Owner{Network: "lan", IfName: "net1", Namespace: "shop", Pod: "db-0", PodUID: "u1", Keeper: "StatefulSet.apps/db"}
	for slot, want := range map[block.Slot]bool{
		{State: block.Allocated, Type: block.Workload, Active: pod}:                             true,
		{State: block.Allocated, Type: block.VM, Active: other, Alternate: pod}:                 true,
		{State: block.Allocated, Type: block.Workload, Active: other}:                           false,
		{State: block.Cooling, Type: block.Workload, Active: pod}:                               false,
		{State: block.Allocated, Type: block.Sticky, Handle: left.StickyHandle(), Active: left}: false,
	} {
		if got := (Report{Pod: pod}).IsRecordedIn(slot); got != want {
			t.Errorf("%+v: got %t", slot, got)
		}
	}
}
