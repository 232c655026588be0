// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"time"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
)

// Policy holds the settings that decide about allocations without an owner.
type Policy struct {
	// Grace is how long the owner must have been gone. If it is 0, only allocations whose node
	// is gone or out of service are released, and those that no DEL releases.
	Grace time.Duration
}

// GraceOf returns how long the owner of an allocation must have been gone.
func (p Policy) GraceOf(t block.Type) time.Duration {
	kind := owner.KindOf(t)
	if kind.Lifetime > 0 {
		return kind.Lifetime
	}
	if p.Grace <= 0 {
		return kind.GraceIfOff
	}
	return max(p.Grace, kind.MinGrace)
}

// Verdict is the decision of [Classify] on an allocation.
type Verdict uint8

// The verdicts. The zero value keeps (INV-2).
const (
	Kept      Verdict = iota // the allocation has an owner, or may have one
	Candidate                // the owner is gone, and the grace period is not over
	Leaked                   // the owner is gone for good
)

func (v Verdict) String() string {
	switch v {
	case Candidate:
		return "candidate"
	case Leaked:
		return "leaked"
	}
	return "kept"
}

// Classify is the only rule for leaked addresses (INV-13). t is the type of the allocation, node
// and ownerIs are the presences of its [owner.Holder]. gone is the time since the owner was first seen
// Absent, Superseded or Unplugged. For a tunnel address, ownerIs is the presence of the node's pods,
// see classifyTunnel. For a VM, [PresenceOf] sums up the VM and its pods; for a sticky address
// the pod and its keeper.
//
// What happens to an address when its node dies:
//
//	                        the node is Ready  Silent        OutOfService       Absent
//	a pod that exists       kept               kept          kept               kept
//	a pod that is gone      after the grace    kept          at once            at once
//	a pod that has finished after the grace    kept          at once            at once
//	either, but it is Stuck kept               kept          at once            at once
//	a static pod, not shown kept               kept          kept               at once
//	a VM that is gone       after the grace    kept          after the grace    after the grace
//	a keeper that is gone   after the grace    kept          after the grace    after the grace
//	that, and its pool too  at once after the DEL of its pod, wherever that ran
//	a newer one is in use   after the grace    the same      the same           the same
//	a tunnel of the node    kept               kept          kept               after the pods'
//
// A pod that was deleted by force from a silent node may still run there. So may a pod that
// "has finished", because others than the kubelet can write its phase. OutOfService means that
// the machine is off; its static pods start again when it is back. If a pod reports a newer
// address, the kubelet itself has ended the sandbox of the older one. No DEL releases the address of
// a VM, so its grace period is at least 5 minutes, and 0 does not turn its collection off. A Service
// has no grace period. Its own controller releases its addresses: the lookup of a Runner knows no Services.
func Classify(t block.Type, node, ownerIs owner.Presence, p Policy, gone time.Duration) (Verdict, owner.Reason) {
	kind := owner.KindOf(t)
	switch {
	case t == "":
		return Kept, owner.Unreadable
	case kind.Noun == "":
		return Kept, owner.UnknownType
	case owner.IsHostReservation(t):
		return Kept, owner.Reserved
	case kind.Lifetime > 0 && gone < kind.Lifetime: // gone is the age of the allocation
		return Kept, owner.Expires
	case kind.Lifetime > 0:
		return Leaked, owner.Expires
	case owner.IsTunnel(t):
		return classifyTunnel(node, ownerIs)
	}

	switch ownerIs {
	case owner.Present, owner.Unreported:
		return Kept, owner.OwnerExists
	case owner.Terminating:
		return Kept, owner.OwnerEnding
	case owner.Stuck:
		return Kept, owner.SandboxRuns
	case owner.Waiting:
		return Kept, owner.Retained
	case owner.NodeBound:
		if node != owner.Absent {
			return Kept, owner.StaticPod
		}
	case owner.Absent, owner.Superseded, owner.Unplugged: // the address has no owner
	default:
		return Kept, owner.OwnerNotKnown
	}

	reason := owner.OwnerGone
	switch {
	case ownerIs == owner.Superseded:
		reason = owner.OwnerHasAnother
	case ownerIs == owner.Unplugged:
		reason = owner.InterfaceGone
	case node == owner.Silent:
		return Kept, owner.NodeSilent
	case node == owner.OutOfService:
		reason = owner.NodeOutOfService
	case node == owner.Absent:
		reason = owner.NodeGone
	}

	isMachineOff := reason == owner.NodeOutOfService || reason == owner.NodeGone
	grace := p.GraceOf(t)
	switch {
	case kind.OutlivesPod(): // the owner may come back on another node, so its grace period always holds
	case isMachineOff, kind.NoGrace:
		grace = 0
	case grace <= 0:
		return Kept, owner.CollectionOff
	}
	if gone < grace {
		return Candidate, reason
	}
	return Leaked, reason
}

// classifyTunnel decides on a tunnel address of a node. After the node was deleted, its pods may
// still run, and other nodes reach them through the tunnel address. pods is Present while a pod of
// the node keeps its address, Terminating while all addresses of the pods are candidates or leaked,
// and Absent when the pods have no address.
func classifyTunnel(node, pods owner.Presence) (Verdict, owner.Reason) {
	switch {
	case node == owner.Unknown:
		return Kept, owner.OwnerNotKnown
	case node != owner.Absent:
		return Kept, owner.NodeExists
	case pods == owner.Terminating:
		return Candidate, owner.NodeGone
	case pods == owner.Absent:
		return Leaked, owner.NodeGone
	}
	return Kept, owner.NodeHasPods
}

// reclassify calls Classify for l again, with the presences of its node and owner that live reads have just found.
func (l Leak) reclassify(p Policy, node, ownerIs owner.Presence) (Verdict, owner.Reason) {
	t := HolderOf(l.Addr, l.Slot).Type
	switch {
	case owner.IsTunnel(t):
		ownerIs = owner.Absent // no pod can have come to a node that is gone
	case ownerIs == owner.Unreported && l.Reason == owner.OwnerHasAnother:
		ownerIs = owner.Superseded // a live read never says Superseded, but it agrees with what the pass found
	}
	return Classify(t, node, ownerIs, p, countedAbsence(l.GoneFor, l.Reason, node))
}

// countedAbsence returns how much of gone counts towards the grace period. A pass has measured gone, and has given
// the reason found. If that reason was a node that is gone or out of service, and the node is back, nothing counts.
func countedAbsence(gone time.Duration, found owner.Reason, node owner.Presence) time.Duration {
	if node == owner.Present && (found == owner.NodeGone || found == owner.NodeOutOfService) {
		return 0
	}
	return gone
}
