// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"net/netip"
	"time"

	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// HoldersOf returns the holder of an allocated address. For a VM, its active and its alternate pod
// follow as holders of the type block.Workload. So does the pod of a sticky address until its DEL.
func HoldersOf(a netip.Addr, s block.Slot) []Holder {
	first, _ := claimOf(a, &s)
	return append([]Holder{first}, launchersOf(a, &s)...)
}

// launchersOf returns the pods of an allocation that outlives them, the active one first.
func launchersOf(a netip.Addr, s *block.Slot) (pods []Holder) {
	for _, o := range []block.Owner{s.Active, s.Alternate} {
		if s.OfVM() && o.HasPod() || s.IsSticky() && o.Node != "" {
			pods = append(pods, Holder{Type: block.Workload, Owner: o, Addr: a})
		}
	}
	return pods
}

// PresenceOf returns the presences that [Classify] needs for an allocation.
func PresenceOf(f Facts, a netip.Addr, s block.Slot) (node, owner Presence) {
	h := HolderOf(a, s)
	if h.Type == block.VM {
		node, owner = vmPresence(cachedVM(f, &s), cachedLaunchers(f, a, &s))
		return node, withClaim(owner, cachedClaim(f, a, &s))
	}
	if node, owner = f.Node(h.Node), f.Owners(h)[0]; h.Type == block.Sticky {
		owner = stickyPresence(node, owner, cachedKeeping(f, h))
	}
	return node, owner
}

func cachedVM(f Facts, s *block.Slot) VM {
	if vms, ok := f.(VMFacts); ok && s.OfVM() {
		return vms.VM(s.Active)
	}
	return VM{}
}

// launcher is a pod in the allocation of a VM, with the presences of the pod and of its node.
type launcher struct {
	block.Owner
	node, pod Presence
}

func newLauncher(h Holder, node, pod Presence) launcher {
	if pod == Unreported { // a new sandbox replaces the old one in the allocation, so none is superseded
		pod = Present
	}
	return launcher{h.Owner, node, pod}
}

func cachedLaunchers(f Facts, a netip.Addr, s *block.Slot) (pods []launcher) {
	for _, h := range launchersOf(a, s) {
		pods = append(pods, newLauncher(h, f.Node(h.Node), f.Owners(h)[0]))
	}
	return pods
}

// vmPresence sums up a VM and the pods of one of its allocations for Classify. Of two nodes it
// returns the one on which a pod is more likely to run on.
func vmPresence(vm VM, pods []launcher) (node, owner Presence) {
	for i, l := range pods {
		if i == 0 || l.node == Silent || node == Absent || node == OutOfService {
			node = l.node
		}
	}
	switch {
	case vm.Is == Present && vm.Running != "" && len(pods) == 0:
		return node, Unplugged
	case vm.Is != Absent:
		return node, vm.Is
	}
	owner = Absent
	for _, l := range pods {
		switch l.pod {
		case Absent:
		case Present, Terminating:
			return node, Terminating
		default:
			owner = Unknown
		}
	}
	return node, owner
}

// classifyLauncher applies the rule for pods to a pod of a VM. Leaked means that the pod is cleared
// from the allocation. That releases no address, so it is done even if the grace period is 0.
func classifyLauncher(node, pod Presence, p Policy, gone time.Duration) (Verdict, Reason) {
	if p.Grace <= 0 {
		p.Grace = p.GraceOf(block.VM)
	}
	return Classify(block.Workload, node, pod, p, gone)
}

// FateOf applies the rule for pods to a pod that has had no DEL, and whose sticky or VM address the next pod
// asks for. An ADD cannot tell how long the pod has been gone. So on a Ready node it waits until the
// collector has measured the grace period and cleared the pod from the address.
func FateOf(node, pod Presence) vmipam.Fate {
	switch verdict, reason := classifyLauncher(node, pod, Policy{}, 0); {
	case verdict == Leaked:
		return vmipam.Ended
	case verdict == Candidate:
		return vmipam.Ending
	case reason == NodeSilent:
		return vmipam.Silent
	}
	return vmipam.Alive
}
