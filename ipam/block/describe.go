// SPDX-License-Identifier: Apache-2.0

package block

import (
	"cmp"
	"strconv"

	"github.com/allod/allod/internal/plaintext"
)

// OwnerRef names the object that has an address. It is a view of the fields of a [Slot], and is not stored.
type OwnerRef struct {
	// Kind is one of the constants below, or the kind of a [Keeper] without its group. It is "" if the
	// record cannot be read.
	Kind      string
	Namespace string
	Name      string
	UID       string // "" if the kind has none, or if none was recorded
}

// The usual values of [OwnerRef.Kind].
const (
	KindPod          = "pod"
	KindVM           = "VM"
	KindService      = "Service"
	KindSharingGroup = "sharing group"
	KindOtherMachine = "the unknown machine" // its name is its MAC address
	KindHandle       = "handle"              // the record names no object; a tunnel address is an example
)

// String names the owner for people, for example "pod shop/web-0". The text is safe for a terminal.
func (r OwnerRef) String() string {
	switch {
	case r.Kind == "":
		return "an unknown owner"
	case r.Kind == KindSharingGroup:
		return plaintext.Line(r.Kind + " " + strconv.Quote(r.Name) + " in namespace " + r.Namespace)
	case r.Namespace == "":
		return plaintext.Line(r.Kind + " " + r.Name)
	}
	return plaintext.Line(r.Kind + " " + r.Namespace + "/" + r.Name)
}

// Owner returns the object that has the address, or that had a cooling address last. The owner of a sticky
// address is its pod, also between two pods of that name; see [Slot.Keeper] for the object that keeps it.
func (s Slot) Owner() OwnerRef {
	o := s.Active
	switch {
	case s.Unknown():
		return OwnerRef{}
	case s.Type == VM && o.VM != "":
		return OwnerRef{KindVM, o.Namespace, o.VM, o.VMUID}
	case s.Type == Foreign:
		return OwnerRef{Kind: KindOtherMachine, Name: o.MAC}
	case s.namesService():
		return o.serviceRef()
	case o.Pod != "":
		return OwnerRef{KindPod, o.Namespace, o.Pod, o.PodUID}
	case o.Keeper != "":
		return o.keeperRef()
	}
	return OwnerRef{Kind: KindHandle, Name: string(cmp.Or(s.Handle, s.LastHandle))}
}

// DescribeOwner names the owner and the node of its active sandbox, for example "pod shop/web-0 on node a".
func (s Slot) DescribeOwner() string {
	if s.Active.Node == "" {
		return s.Owner().String()
	}
	return s.Owner().String() + " on node " + plaintext.Line(s.Active.Node)
}

// Sandboxes returns the sandboxes that have the address, the active one first. A VM has two during a
// migration. A stopped VM, a retained sticky address, a Service and a tunnel have none.
func (s Slot) Sandboxes() []Owner {
	if s.State != Allocated || s.Unknown() {
		return nil
	}
	var sandboxes []Owner
	for _, o := range [...]Owner{s.Active, s.Alternate} {
		isSandbox := o.HasPod()
		if s.Type.PassesToNextPod() { // the DEL clears the node, and leaves the name of the pod for its successor
			isSandbox = o.Node != ""
		}
		if isSandbox {
			sandboxes = append(sandboxes, o)
		}
	}
	return sandboxes
}

// Keeper returns the object that keeps the address without a pod, or "". The target of a VM's migration can
// bring an IPAMClaim that the source lacks.
func (s Slot) Keeper() Keeper { return cmp.Or(s.Alternate.Keeper, s.Active.Keeper) }

// KeeperName names [Slot.Keeper] for people, for example "StatefulSet shop/web". It is "" without a keeper.
func (s Slot) KeeperName() string { return cmp.Or(s.Alternate.KeeperName(), s.Active.KeeperName()) }
