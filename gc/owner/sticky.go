// SPDX-License-Identifier: Apache-2.0

package owner

import (
	"fmt"
	"net/netip"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// NewStickyAddress tells an operator how a sticky pod gets rid of an address.
var NewStickyAddress = problem.Textf(`to give a sticky pod a new address, name another pool for it, or stop it and run "%s"`, problem.OwnCommand("release ADDRESS"))

// stickyPod is a pod whose address a keeper retains for the next pod. The keeper is a controller such as a
// StatefulSet, or an IPAMClaim.
var stickyPod = Kind{
	Noun:         ipam.OwnerPod,
	IsNamedBy:    block.Slot.IsSticky,
	Observe:      observeStickyPod,
	Unit:         unitOfStickyPod,
	GraceIfOff:   vmGrace,
	Explain:      explainStickyPod,
	DescribeLeak: describeStickyLeak,
	Advice: Advice{
		Stays:      "Sticky IPs stay even after their pod has ended",
		Restart:    "A sticky pod keeps its address through a restart",
		NewAddress: NewStickyAddress,
	},
}

// observeStickyPod looks up the pod of a sticky address. While that pod has not ended, the address is judged like
// that of any pod. Afterwards the keeper decides, and the successor: a later pod with the same name.
func observeStickyPod(l Lookup, a netip.Addr, s *block.Slot) Observation {
	h := Holder{Type: s.Type, Owner: s.Active, Addr: a}
	node := Unknown
	if h.Node != "" {
		node = l.Node(h.Node)
	}
	podIs := l.Owner(h)
	keeping := l.Keeping(h) // also while the pod exists, so that the keepers are watched before they are needed
	seen := Observation{Node: node, Unwanted: keeping.Successor == Absent}

	// The API server need not list a static pod. It has ended after its DEL, or together with its node.
	staticPodEnded := podIs == NodeBound && (node == Unknown || node == Absent)
	switch {
	case podIs != Absent && !staticPodEnded:
		seen.Owner = podIs
		seen.LikePod = true
	case keeping.Successor == Unplugged && node != Silent:
		seen.Owner = Unplugged
	case keeping.Successor == Present, keeping.Keeper == Present:
		seen.Owner = Waiting
	case keeping.Successor == Unknown, keeping.Keeper == Unknown:
		seen.Owner = Unknown
	default:
		seen.Owner = Absent
	}
	return seen
}

// unitOfStickyPod makes each interface of each sandbox a unit, because the handle can also have the addresses
// of an earlier pod.
func unitOfStickyPod(s block.Slot) Unit {
	o := s.Active
	return Unit{Handle: s.Handle, IfName: o.IfName, Network: o.Network, Sandbox: o.PodUID + "/" + o.ContainerID}
}

func explainStickyPod(r Reason, s block.Slot, program problem.Program) string {
	switch r {
	case Retained:
		if !s.Retained() {
			return "Retained: the pod no longer exists, but may still run because its node has seen no CNI DEL; KEEPER keeps the IP for the next pod"
		}
		if !s.Active.Keeper.IsClaim() { // the usual words are for an IPAMClaim
			return fmt.Sprintf(`Retained: KEEPER keeps the IP for the next pod; "%s release ADDRESS" releases it while no such pod exists`, program)
		}
	case OwnerNotKnown:
		return "Not released: it is unknown whether the pod or KEEPER exists"
	case InterfaceGone:
		return "Leaked: a later pod with this name runs without this IP. The IP is released after GRACE (leakGracePeriod)"
	case OwnerGone, NodeGone, NodeOutOfService: // the grace period holds, whatever became of the node
		return "Leaked: the pod no longer exists, and KEEPER " + KeeperState(s.Active) + ". The IP is released after GRACE (leakGracePeriod)"
	}
	return ""
}

func describeStickyLeak(r Reason, s block.Slot) string {
	switch r {
	case InterfaceGone:
		return "a later pod with this name runs without the address"
	case OwnerHasAnother:
		return ""
	}
	return "that pod no longer exists, and " + s.Active.KeeperName() + " " + KeeperState(s.Active)
}

// KeeperState says how the keeper of o can have given up its address.
func KeeperState(o block.Owner) string {
	switch {
	case o.Keeper.IsClaim():
		return "is deleted or names another network"
	case o.Retention == block.ReleaseWhenScaled:
		return "is scaled down or deleted"
	}
	return "is deleted"
}
