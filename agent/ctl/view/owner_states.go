// SPDX-License-Identifier: Apache-2.0

package view

import (
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
)

// The states of a sticky address. Scripts may rely on them.
const (
	StickyInUse    = "used"
	StickyRetained = "retained"
	StickyLeaked   = "leaked"
	StickyUnknown  = "unknown"
)

// addOwnerState adds the state of the owner, for the kinds of owners that have states.
func (r *HolderRow) addOwnerState(s block.Slot, j owners.Judgement, verdict gc.Verdict, reason owner.Reason) {
	switch {
	case s.OfVM():
		r.VMState, r.VMDetails = j.VMState(s)
	case s.IsSticky():
		r.Sticky, r.StickyDetails = stickyState(s, verdict, reason)
	}
}

// stickyState returns the state of a sticky address, and the state with its keeper in words.
func stickyState(s block.Slot, verdict gc.Verdict, reason owner.Reason) (state, details string) {
	switch {
	case verdict != gc.Kept && reason != owner.SiblingIsInUse:
		state = StickyLeaked
	case reason == owner.OwnerNotKnown:
		state = StickyUnknown
	case s.Retained():
		state = StickyRetained
	default:
		state = StickyInUse
	}
	return state, state + ", " + s.Active.KeeperName()
}

// TableState is the state for a table: "retained" or "leaked" says more about a sticky address than
// "allocated".
func (r AddressRow) TableState() string {
	if r.Sticky == StickyRetained || r.Sticky == StickyLeaked {
		return r.Sticky
	}
	return r.State
}
