// SPDX-License-Identifier: Apache-2.0

package owner

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// NewVMAddress tells an operator how a VM gets rid of an address.
var NewVMAddress = problem.Textf(`to give a VM a new address, stop the VM, run "%s", and start the VM`, problem.OwnCommand("release --force ADDRESS"))

// vmGrace covers the time for which a VM has no pod while it restarts or migrates.
var vmGrace = ipam.RulesOf(block.VM).MinGrace

// virtualMachine is a KubeVirt VM. It keeps its addresses while it is stopped, and has two pods during a
// migration.
var virtualMachine = Kind{
	Noun:         ipam.OwnerVM,
	IsNamedBy:    block.Slot.OfVM,
	Observe:      observeVM,
	Unit:         unitOfVM,
	MinGrace:     vmGrace,
	GraceIfOff:   vmGrace,
	Explain:      explainVM,
	DescribeLeak: describeVMLeak,
	Advice: Advice{
		Stays:      "VMs keep their addresses without a pod",
		Restart:    "A VM keeps its address through a restart",
		NewAddress: NewVMAddress,
	},
}

// observeVM looks up the VM, then its pods, then its IPAMClaim. In this order no pod is missed, because a VM
// that is gone starts none.
func observeVM(l Lookup, a netip.Addr, s *block.Slot) Observation {
	if !s.OfVM() {
		return Observation{}
	}
	vm := l.VM(s.Active)
	launchers := SandboxesOf(l, a, s)
	seen := Observation{
		Node:     likeliestNode(launchers),
		Owner:    presenceOfVM(vm, launchers),
		Run:      vm.Running,
		Adopted:  vm.AdoptedBy != "",
		Reported: slices.Contains(vm.Reported, a),
	}
	if claim, ok := IPAMClaimOf(a, s); ok {
		seen.Owner = withIPAMClaim(seen.Owner, l.Keeping(claim).Keeper)
	}
	return seen
}

// likeliestNode returns the presence of the node on which a launcher most likely still runs. A Silent node goes
// before any other, and a node that is off counts only if all are off. Without launchers it returns Unknown.
func likeliestNode(launchers []Sandbox) Presence {
	node := Unknown
	for i, l := range launchers {
		isOff := node == Absent || node == OutOfService
		if i == 0 || isOff || l.NodeIs == Silent {
			node = l.NodeIs
		}
	}
	return node
}

// presenceOfVM returns the presence of a VM as the owner of one address. launchers are the pods that the
// allocation names. A running VM with no such pod is Unplugged if it has given the address up.
func presenceOfVM(vm VM, launchers []Sandbox) Presence {
	if vm.Is == Present && vm.Running != "" && len(launchers) == 0 {
		if vm.keepsIdle {
			return Waiting
		}
		return Unplugged
	}
	if vm.Is != Absent {
		return vm.Is
	}
	// A deleted VM still uses the address until all its launchers have ended.
	presence := Absent
	for _, l := range launchers {
		switch l.PodIs {
		case Absent:
		case Present, Terminating:
			return Terminating
		case Stuck:
			return Stuck
		default:
			presence = Unknown
		}
	}
	return presence
}

// withIPAMClaim returns the presence of a VM, given that of its IPAMClaim. The claim keeps an address that the
// VM would lose.
func withIPAMClaim(vm, claim Presence) Presence {
	wouldLose := vm == Absent || vm == Unplugged
	switch {
	case !wouldLose || claim == Absent:
		return vm
	case claim == Present:
		return Waiting
	}
	return Unknown
}

// unitOfVM makes each interface a unit, because a NIC can be unplugged (case K38).
func unitOfVM(s block.Slot) Unit {
	return Unit{Handle: s.Handle, IfName: s.Active.IfName, Idle: !s.Active.HasPod() && !s.Alternate.HasPod()}
}

func explainVM(r Reason, s block.Slot, _ problem.Program) string {
	switch r {
	case Retained:
		if s.Keeper() == "" { // the usual words are for an IPAMClaim
			return "Retained: the VM's pod runs without this IP, but the guest may still have it. Restart the VM, and an IP that it does not get again is released"
		}
	case OwnerEnding:
		return "Not released: the VM was deleted, but one of its pods has not finished"
	case SiblingIsInUse:
		return "Not released: this IP is released together with another IP of the same interface"
	case OwnerGone, NodeGone, NodeOutOfService: // the grace period holds, whatever became of the node
		if s.Keeper() != "" {
			return "Leaked: the VM and KEEPER were deleted. The IP is released GRACE after the later deletion"
		}
		return "Leaked: the VM was deleted. The IP is released GRACE after the deletion"
	}
	return ""
}

func describeVMLeak(r Reason, _ block.Slot) string {
	if r == InterfaceGone {
		return "that VM runs without the address"
	}
	return "that VM is deleted"
}
