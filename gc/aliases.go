// SPDX-License-Identifier: Apache-2.0

package gc

import "github.com/allod/allod/gc/internal/owner"

// The table of owner kinds uses these types, so package owner declares them and describes their fields.
type (
	// Presence says whether an owner or a node exists. The zero value is Unknown.
	Presence = owner.Presence
	// Reason explains a [Verdict]. The texts never change, because reports and scripts rely on them.
	Reason = owner.Reason
	// Holder is the owner that an allocation records, with the address.
	Holder = owner.Holder
	// Unit identifies the addresses that are released together or not at all (INV-9).
	Unit = owner.Unit
	// VM is the state of a virtual machine. The zero value means that nobody can tell whether it exists.
	VM = owner.VM
	// Keeping is the state of the objects that can keep an address after its pod has ended. The zero value
	// means that nobody can tell.
	Keeping = owner.Keeping
)

// The presences. Only Absent, Superseded and Unplugged mean that an address has no owner (INV-2).
const (
	Unknown      = owner.Unknown
	Present      = owner.Present
	Terminating  = owner.Terminating
	Unreported   = owner.Unreported
	NodeBound    = owner.NodeBound
	Absent       = owner.Absent
	Superseded   = owner.Superseded
	Stuck        = owner.Stuck
	Silent       = owner.Silent
	OutOfService = owner.OutOfService
	Unplugged    = owner.Unplugged
	Waiting      = owner.Waiting
)

// The reasons. The last five come with a Candidate or a Leaked, SiblingIsInUse comes with a Candidate, and
// the others come with a Kept.
const (
	Reserved         = owner.Reserved
	Unreadable       = owner.Unreadable
	UnknownType      = owner.UnknownType
	NodeExists       = owner.NodeExists
	NodeHasPods      = owner.NodeHasPods
	OwnerExists      = owner.OwnerExists
	OwnerEnding      = owner.OwnerEnding
	SandboxRuns      = owner.SandboxRuns
	OwnerNotKnown    = owner.OwnerNotKnown
	StaticPod        = owner.StaticPod
	NodeSilent       = owner.NodeSilent
	CollectionOff    = owner.CollectionOff
	Retained         = owner.Retained
	Expires          = owner.Expires
	SiblingIsInUse   = owner.SiblingIsInUse
	OwnerGone        = owner.OwnerGone
	OwnerHasAnother  = owner.OwnerHasAnother
	NodeGone         = owner.NodeGone
	NodeOutOfService = owner.NodeOutOfService
	InterfaceGone    = owner.InterfaceGone
)
