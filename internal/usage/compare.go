// SPDX-License-Identifier: Apache-2.0

package usage

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/pool"
)

// firstInterface is the interface whose addresses the kubelet reports.
const firstInterface = "eth0"

// Relation is what the record of an address says about a use of it.
type Relation uint8

// The relations.
const (
	// Unrecorded: the address is free, cools down, or is a stranger's. A pod whose record was lost answers probes too.
	Unrecorded Relation = iota
	// Recorded: the record names the user, and the use knows nothing that it lacks.
	Recorded
	// Incomplete: the record names the user, but another sandbox or interface, or none. See [Use.Complete].
	Incomplete
	// OfAnother: the record names somebody else, or waits for its next pod. See [Use.Displace].
	OfAnother
)

// Compare returns the relation of the record s to u.
func (u Use) Compare(s block.Slot) Relation {
	isExact := func(o block.Owner) bool {
		differs := func(recorded, known string) bool { return recorded != "" && known != "" && recorded != known }
		isOtherInterface := u.IsOfSandbox() && u.Evidence == Proven && differs(o.IfName, u.Owner.IfName)
		return u.IsUser(o) && !differs(o.ContainerID, u.Owner.ContainerID) && !isOtherInterface
	}
	switch {
	case s.State != block.Allocated || s.IsForeign():
		return Unrecorded
	case !u.IsNamedIn(s) || s.Retained(): // a retained record still names its last pod
		return OfAnother
	case (isExact(s.Active) || isExact(s.Alternate)) && !rebuilt.CanComplete(s, u.recordedOwner()):
		return Recorded
	}
	return Incomplete
}

// IsNamedIn reports whether the user is one of the owners in s.
func (u Use) IsNamedIn(s block.Slot) bool {
	return s.State == block.Allocated && (u.IsUser(s.Active) || u.IsUser(s.Alternate))
}

// IsUser reports whether o is the pod or the sandbox that uses the address. A node uses what is recorded for it.
func (u Use) IsUser(o block.Owner) bool {
	if !u.IsOfPod() {
		return o.Node != "" && o.Node == u.Owner.Node
	}
	isSamePod := o.PodUID != "" && o.PodUID == u.Owner.PodUID
	isSameSandbox := o.ContainerID != "" && o.ContainerID == u.Owner.ContainerID
	isOtherNamespace := o.Namespace != u.Owner.Namespace && o.Namespace != "" && u.Owner.Namespace != ""
	return (isSamePod || isSameSandbox) && !isOtherNamespace // With the annotation of a mirror pod, any pod can claim any UID.
}

// IsInterface reports whether o is the user, and has the interface of u.
func (u Use) IsInterface(o block.Owner) bool { return u.IsUser(o) && o.IfName == u.Owner.IfName }

// IsProvenBy reports whether an ADD has written s for the pod and the interface of u. A report does not name its
// address space, so such a record is the only proof that the address belongs to the space of s, and to no other.
func (u Use) IsProvenBy(s block.Slot) bool {
	proves := func(o block.Owner) bool { return rebuilt.ProvesSpace(s, o) && u.IsInterface(o) }
	return proves(s.Active) || proves(s.Alternate)
}

// MayBeOfOtherSpace reports whether a report of addr may mean another address space than space. others are the pools of
// the other spaces. Outside the default space that is always so: the pod may have the address from another CNI plugin,
// or the pool of the default space may be lost.
func MayBeOfOtherSpace(addr netip.Addr, space string, others []pool.Pool) bool {
	return space != "" || slices.ContainsFunc(others, func(p pool.Pool) bool { return p.Spec.CIDR.Contains(addr) })
}

// Disputes reports whether the record s may name the wrong one of two pods. A pod without a sandbox goes on reporting
// its last address, so a rebuilt or restored record may have been made for that pod. The address of a VM is in two
// pods during a migration. An annotation can be forged, so it disputes no record of a first interface.
func (u Use) Disputes(s block.Slot) bool {
	isOfOnePod := s.Type == block.Workload || (s.IsSticky() && !s.Retained())
	mayBeForged := u.Evidence == Annotated && s.Active.IfName == firstInterface
	return u.IsOfPod() && u.Compare(s) == OfAnother && isOfOnePod && !mayBeForged
}
