// SPDX-License-Identifier: Apache-2.0

package block

import "testing"

// Only a rebuilt record is treated as a guess. The DEL of another network must not release what an ADD has written.
func TestOnlyARebuiltRecordIsAGuess(t *testing.T) {
	user := Owner{Network: "lan", ContainerID: "c1", IfName: "net1", Namespace: "shop", Pod: "web", PodUID: "u1"}
	for name, tt := range map[string]struct {
		edit               func(*Slot)
		holds, ofInterface bool
	}{
		"a guessed network": {func(*Slot) {}, true, true},
		"written by an ADD": {func(s *Slot) { s.Handle = "office.c1" }, false, true},
		"sticky":            {func(s *Slot) { s.Type, s.Active.ContainerID = Sticky, "" }, false, true},
		"released":          {func(s *Slot) { s.State = Cooling }, false, true},
		"no pod UID":        {func(s *Slot) { s.Active.PodUID = "" }, false, false},
		"another sandbox":   {func(s *Slot) { s.Active.ContainerID = "c0" }, false, true},
		"another interface": {func(s *Slot) { s.Active.Network, s.Active.IfName = "lan", "net2" }, false, false},
		"no network":        {func(s *Slot) { s.Active.Network = "" }, true, true},
		"no sandbox":        {func(s *Slot) { s.Active.ContainerID = "" }, false, true},
		"no interface":      {func(s *Slot) { s.Active.Network, s.Active.IfName = "lan", "" }, false, true},
	} {
		s := Slot{State: Allocated, Type: Workload, Handle: RebuiltHandle("shop", "web"), Active: user}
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
		state                       State
		handle                      HandleID
		sandbox, ifName             string
		provesSpace, endsWithReport bool
	}{
		"written by an ADD":        {Allocated, "lan.c1", "c1", "eth0", true, false},
		"released":                 {Cooling, "lan.c1", "c1", "eth0", false, false},
		"no sandbox":               {Allocated, "lan.c1", "", "eth0", false, false},
		"from a status":            {Allocated, "shop.web", "c1", "eth0", false, true},
		"from an annotation":       {Allocated, "shop.web", "c1", "net1", false, false},
		"the same with no sandbox": {Allocated, "shop.web", "", "net1", false, true},
	} {
		owner := Owner{Network: "lan", ContainerID: tt.sandbox, IfName: tt.ifName, Namespace: "shop", Pod: "web", PodUID: "u1"}
		s := Slot{State: tt.state, Type: Workload, Handle: tt.handle, Active: owner}
		if proves, ends := ProvesSpace(s, owner), EndsWithReport(s); proves != tt.provesSpace || ends != tt.endsWithReport {
			t.Errorf("%s: proves its space %t, ends with a report %t", name, proves, ends)
		}
	}
}
