// SPDX-License-Identifier: Apache-2.0

package rebuilt

import (
	"testing"

	"github.com/allod/allod/ipam/block"
)

// Only a rebuilt record is treated as a guess. The DEL of another network must not release what an ADD has written.
func TestOnlyARebuiltRecordIsAGuess(t *testing.T) {
	user := block.Owner{Network: "lan", ContainerID: "c1", IfName: "net1", Namespace: "shop", Pod: "web", PodUID: "u1"}
	for name, tt := range map[string]struct {
		edit               func(*block.Slot)
		holds, ofInterface bool
	}{
		"a guessed network": {func(*block.Slot) {}, true, true},
		"written by an ADD": {func(s *block.Slot) { s.Handle = "office.c1" }, false, true},
		"sticky":            {func(s *block.Slot) { s.Type, s.Active.ContainerID = block.Sticky, "" }, false, true},
		"released":          {func(s *block.Slot) { s.State = block.Cooling }, false, true},
		"no pod UID":        {func(s *block.Slot) { s.Active.PodUID = "" }, false, false},
		"another sandbox":   {func(s *block.Slot) { s.Active.ContainerID = "c0" }, false, true},
		"another interface": {func(s *block.Slot) { s.Active.Network, s.Active.IfName = "lan", "net2" }, false, false},
		"no network":        {func(s *block.Slot) { s.Active.Network = "" }, true, true},
		"no sandbox":        {func(s *block.Slot) { s.Active.ContainerID = "" }, false, true},
		"no interface":      {func(s *block.Slot) { s.Active.Network, s.Active.IfName = "lan", "" }, false, true},
	} {
		s := block.Slot{State: block.Allocated, Type: block.Workload, Handle: RebuiltHandle("shop", "web"), Active: user}
		s.Active.Network = "office"
		tt.edit(&s)
		holds, ofInterface := MayHold(s, user.Attachment()), IsOfInterface(s.Active, user.PodUID, user.Attachment())
		if holds != tt.holds || ofInterface != tt.ofInterface {
			t.Errorf("%s: holds %t, of the interface %t", name, holds, ofInterface)
		}
	}
}

// A rebuilt record must not hide an IP from its address space (INV-1), and an annotation must not end a record that
// names its sandbox (INV-2).
func TestWhatARecordProvesAndWhatEndsIt(t *testing.T) {
	for name, tt := range map[string]struct {
		state                       block.State
		handle                      block.HandleID
		sandbox, ifName             string
		provesSpace, endsWithReport bool
	}{
		"written by an ADD":        {block.Allocated, "lan.c1", "c1", "eth0", true, false},
		"released":                 {block.Cooling, "lan.c1", "c1", "eth0", false, false},
		"no sandbox":               {block.Allocated, "lan.c1", "", "eth0", false, false},
		"from a status":            {block.Allocated, "shop.web", "c1", "eth0", false, true},
		"from an annotation":       {block.Allocated, "shop.web", "c1", "net1", false, false},
		"the same with no sandbox": {block.Allocated, "shop.web", "", "net1", false, true},
	} {
		owner := block.Owner{Network: "lan", ContainerID: tt.sandbox, IfName: tt.ifName, Namespace: "shop", Pod: "web", PodUID: "u1"}
		s := block.Slot{State: tt.state, Type: block.Workload, Handle: tt.handle, Active: owner}
		if proves, ends := ProvesSpace(s, owner), EndsWithReport(s); proves != tt.provesSpace || ends != tt.endsWithReport {
			t.Errorf("%s: proves its space %t, ends with a report %t", name, proves, ends)
		}
	}
}
