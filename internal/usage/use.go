// SPDX-License-Identifier: Apache-2.0

// Package usage compares the addresses that are in use with their records (INV-13). The node agent, the collector,
// the recovery on one host and the audit turn what they see into a [Use], and obey the answers. They differ only in
// what they can see, and in which records they may write.
//
// On a cluster, agent/internal/inuse has the sources of uses.
package usage

import (
	"net/netip"

	"github.com/allod/allod/internal/rebuilt"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// Evidence says how it is known that somebody has an address. A greater value is more certain.
type Evidence uint8

// The kinds of evidence.
const (
	// Annotated is the annotation of a pod, which its author can forge.
	Annotated Evidence = iota + 1
	// Reported is the status of a pod, which may be that of an earlier sandbox.
	Reported
	// Proven is a record that an ADD has written, the node's journal, an interface, or the status of a device.
	Proven
)

// Use is a sign that somebody has an address.
type Use struct {
	Addr     netip.Addr
	Owner    block.Owner // as far as it is known
	Evidence Evidence
	// Type and Handle are those of the record, for an address that no sandbox has. For a sandbox both are "".
	Type   block.Type
	Handle block.HandleID
	// IsGuess says that the owner may not have the address here. It may mean the same address in another address space.
	IsGuess bool
	// IsInJournal says that the node's journal has the ADD. The network is then known, even if the sandbox is not.
	IsInJournal bool
	// MayHaveEnded says that the sandbox did have the address, but that its pod reports another one.
	MayHaveEnded bool
	// MayOutlivePod says that the record may become sticky or a VM's. It is then no longer known to be a rebuilt one.
	MayOutlivePod bool
}

// OfHolding returns the use that an allocation records.
func OfHolding(h ipam.Holding) Use {
	u := Use{Addr: h.Addr, Owner: h.Active, Evidence: Proven}
	if rebuilt.Is(h.Slot) {
		u.Evidence = Reported
	}
	if h.Type == block.DRA {
		u.Type, u.Handle = h.Type, h.Handle
	}
	return u
}

// IsFrom reports whether u is the use that the allocation h records.
func (u Use) IsFrom(h ipam.Holding) bool {
	u.MayHaveEnded = false
	return u == OfHolding(h)
}

// OfBooking returns the use that a booking reports.
func OfBooking(b ipam.Booking) Use {
	if b.Type == block.Workload {
		return Use{Addr: b.Addr, Owner: b.Owner, Evidence: Reported, IsGuess: b.IsUncertain}
	}
	return Use{Addr: b.Addr, Owner: b.Owner, Evidence: Proven, Type: b.Type, Handle: b.Handle, IsGuess: b.IsUncertain}
}

// IsOfSandbox reports whether a CNI ADD has given the address out.
func (u Use) IsOfSandbox() bool { return u.Type == "" }

// IsOfPod reports whether the address is that of a sandbox or of a pod's device.
func (u Use) IsOfPod() bool { return u.IsOfSandbox() || ipam.RulesOf(u.Type).Owner == ipam.OwnerPod }

// IsUncertain reports whether the owner may not have the address at all. Such a use displaces no owner.
func (u Use) IsUncertain() bool { return u.IsGuess || u.Evidence == Annotated }

// Booking returns the record that u gets. That of a sandbox is an ordinary one, even if the pod is sticky, so that
// the write takes nothing from a later pod with the same name.
func (u Use) Booking() ipam.Booking {
	b := ipam.Booking{Addr: u.Addr, Type: u.Type, Handle: u.Handle, Owner: u.Owner, IsUncertain: u.IsUncertain()}
	if !u.IsOfSandbox() {
		return b
	}
	o := u.recordedOwner()
	if o.VM == "" { // The address ends with its sandbox, so the owner loses the fields that would make it outlive the pod.
		o.Keeper, o.Retention, o.Named, o.Replaces = "", "", "", ""
	}
	b.Type, b.Handle, b.Owner = block.Workload, ipam.SandboxHandle(o.Network, o.ContainerID), o
	if u.Evidence != Proven || o.ContainerID == "" {
		b.Handle = rebuilt.Handle(o.Namespace, o.Pod)
	}
	return b
}

// recordedOwner returns the owner of u as it goes into a record. It gets no container ID if its address space is a
// guess, or if its network is one and the record may come to look as if an ADD had written it.
func (u Use) recordedOwner() block.Owner {
	if u.IsGuess || (u.Evidence == Annotated && u.MayOutlivePod) {
		u.Owner.ContainerID = ""
	}
	return u.Owner
}
