// SPDX-License-Identifier: Apache-2.0

package owner

import (
	"net/netip"

	"github.com/allod/allod/ipam/block"
)

// Lookup tells which objects exist, either from memory or by live reads. A function that cannot tell returns
// the zero value, which keeps the address (INV-2).
type Lookup struct {
	Node    func(name string) Presence
	Owner   func(Holder) Presence
	VM      func(block.Owner) VM
	Keeping func(Holder) Keeping
}

// Observation sums up the objects that decide about an address that outlives its pod.
type Observation struct {
	// Node and Owner are the arguments of gc.Classify.
	Node, Owner Presence
	// Run identifies the present run of the owner, for example the instance of a VM. The grace period starts
	// again when it changes.
	Run string
	// LikePod says that the pod has not ended, so the address is judged like that of an ordinary pod.
	LikePod bool
	// Adopted says that the allocation must be changed to name another object, which has taken over.
	Adopted bool
	// Reported says that a running pod reports the address, whatever the allocation says.
	Reported bool
	// Unwanted says that no pod waits for the address. If it is only retained, an operator may release it.
	Unwanted bool
}

// Sandbox is a sandbox in an allocation that outlives it, with the presences of its pod and its node.
type Sandbox struct {
	block.Owner
	NodeIs, PodIs Presence
}

// SandboxesOf looks up the sandboxes of an allocation that outlives them, the active one first.
func SandboxesOf(l Lookup, a netip.Addr, s *block.Slot) []Sandbox {
	var sandboxes []Sandbox
	for _, o := range s.Sandboxes() {
		node := l.Node(o.Node)
		pod := l.Owner(Holder{Type: block.Workload, Owner: o, Addr: a})
		if pod == Unreported { // a new sandbox replaces the old one in the allocation, so none is superseded
			pod = Present
		}
		sandboxes = append(sandboxes, Sandbox{Owner: o, NodeIs: node, PodIs: pod})
	}
	return sandboxes
}

// IPAMClaimOf returns a holder whose Keeper is the IPAMClaim of an address. ok is false if it has none.
func IPAMClaimOf(a netip.Addr, s *block.Slot) (h Holder, ok bool) {
	if !s.Keeper().IsClaim() || !s.Outlives() {
		return Holder{}, false
	}
	h = Holder{Type: s.Type, Owner: s.Active, Addr: a}
	h.Keeper = s.Keeper()
	return h, true
}
