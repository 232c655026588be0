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
		edit                           func(*block.Slot)
		holds, ofInterface, isComplete bool
	}{
		"a guessed network": {func(*block.Slot) {}, true, true, true},
		"written by an ADD": {func(s *block.Slot) { s.Handle = "office.c1" }, false, true, true},
		"sticky":            {func(s *block.Slot) { s.Type, s.Active.ContainerID = block.Sticky, "" }, false, true, true},
		"released":          {func(s *block.Slot) { s.State = block.Cooling }, false, true, true},
		"no pod UID":        {func(s *block.Slot) { s.Active.PodUID = "" }, false, false, true},
		"another sandbox":   {func(s *block.Slot) { s.Active.ContainerID = "c0" }, false, true, true},
		"another interface": {func(s *block.Slot) { s.Active.Network, s.Active.IfName = "lan", "net2" }, false, false, true},
		"no network":        {func(s *block.Slot) { s.Active.Network = "" }, true, true, false},
		"no sandbox":        {func(s *block.Slot) { s.Active.ContainerID = "" }, false, true, false},
		"no interface":      {func(s *block.Slot) { s.Active.Network, s.Active.IfName = "lan", "" }, false, true, false},
	} {
		s := block.Slot{State: block.Allocated, Type: block.Workload, Handle: Handle("shop", "web"), Active: user}
		s.Active.Network = "office"
		tt.edit(&s)
		holds, ofInterface := Holds(s, user.Attachment()), IsOfInterface(s.Active, user.PodUID, user.Attachment())
		if holds != tt.holds || ofInterface != tt.ofInterface || CanComplete(s, user) == tt.isComplete {
			t.Errorf("%s: holds %t, of the interface %t, can be completed %t", name, holds, ofInterface, CanComplete(s, user))
		}
	}
}
