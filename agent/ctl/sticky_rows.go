// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/ipam/block"
)

// The states of a sticky address. Scripts may rely on them.
const (
	stickyInUse    = "used"
	stickyRetained = "retained"
	stickyLeaked   = "leaked"
	stickyUnknown  = "unknown"
)

// stickyState returns the state of a sticky address, and the state with its keeper in words.
func stickyState(s block.Slot, verdict gc.Verdict, reason gc.Reason) (state, details string) {
	switch {
	case verdict != gc.Kept && reason != gc.SiblingIsInUse:
		state = stickyLeaked
	case reason == gc.OwnerNotKnown:
		state = stickyUnknown
	case s.Retained():
		state = stickyRetained
	default:
		state = stickyInUse
	}
	return state, state + ", " + s.Active.KeeperName()
}

// shownState is the state for a table: "retained" or "leaked" says more about a sticky address than
// "allocated".
func (r AddressRow) shownState() string {
	if r.Sticky == stickyRetained || r.Sticky == stickyLeaked {
		return r.Sticky
	}
	return r.State
}

// keeperGoneReason is the same whatever became of the pod's node: the grace period always holds.
const keeperGoneReason = "goes: its pod is gone, and KEEPER FATE; released when that has been so for GRACE (leakGracePeriod)"

// stickyReasons replace reasons for a sticky address.
var stickyReasons = map[gc.Reason]string{
	gc.Retained:         `kept: KEEPER keeps it for the next pod; "allod-agent release ADDRESS" frees it`,
	gc.OwnerNotKnown:    "kept: whether its pod or KEEPER exists cannot be told",
	gc.InterfaceGone:    "goes: a later pod with this name runs without it; released when that has been so for GRACE (leakGracePeriod)",
	gc.OwnerGone:        keeperGoneReason,
	gc.NodeGone:         keeperGoneReason,
	gc.NodeOutOfService: keeperGoneReason,
}

// claimReason is the reason Retained for the address of a claim, also of a VM's.
const claimReason = "kept: KEEPER keeps it for the next pod; delete the claim to free it"

// stickyReason returns the words of a reason for a sticky address, or "" if those of any pod will do.
func stickyReason(r gc.Reason, s block.Slot) string {
	switch {
	case r == gc.Retained && !s.Retained():
		return "kept: its pod is gone, but has had no DEL and may still run; KEEPER keeps it for the next pod"
	case r == gc.Retained && s.Active.Keeper.IsClaim():
		return claimReason
	}
	return strings.ReplaceAll(stickyReasons[r], "FATE", audit.KeeperFate(s.Active))
}

// keptByKeepers returns the advice for the sticky addresses in the blocks of a pool; "" if it has none. To
// wait for the end of their pods would not help.
func keptByKeepers(blocks []block.Block) string {
	pods := ownersIn(blocks, block.Slot.IsSticky)
	if pods == "" {
		return ""
	}
	return fmt.Sprintf(". Sticky addresses stay without a pod (%s); %s", pods, audit.NewStickyAddress)
}

// keeperOf names the keeper of an allocation for people.
func keeperOf(s block.Slot) string { return cmp.Or(s.Alternate.KeeperName(), s.Active.KeeperName()) }
