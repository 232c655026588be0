// SPDX-License-Identifier: Apache-2.0

package usage

import "github.com/allod/allod/ipam/block"

// Relation is what the record of an address says about a use of it.
type Relation uint8

// The relations.
const (
	// Unrecorded: the address is free, cools down, or is another machine's. A pod whose record was lost answers probes too.
	Unrecorded Relation = iota
	// Recorded: the record names the user.
	Recorded
	// Incomplete: the record names the user, but another sandbox or interface.
	Incomplete
	// OfAnother: the record names somebody else, or waits for its next pod.
	OfAnother
)

// Compare returns the relation of the record s to u.
func (u Use) Compare(s block.Slot) Relation {
	isExact := func(o block.Owner) bool {
		differs := func(recorded, known string) bool { return recorded != "" && known != "" && recorded != known }
		isOtherInterface := u.IsOfSandbox() && differs(o.IfName, u.Owner.IfName)
		return u.IsUser(o) && !differs(o.ContainerID, u.Owner.ContainerID) && !isOtherInterface
	}
	switch {
	case s.State != block.Allocated || s.IsForeign():
		return Unrecorded
	case !u.IsNamedIn(s) || s.Retained(): // a retained record still names its last pod
		return OfAnother
	case isExact(s.Active) || isExact(s.Alternate):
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
	proves := func(o block.Owner) bool { return block.ProvesSpace(s, o) && u.IsInterface(o) }
	return proves(s.Active) || proves(s.Alternate)
}
