// SPDX-License-Identifier: Apache-2.0

package choice

import (
	"net/netip"
	"slices"

	"github.com/allod/allod/internal/rules/permit"
)

// InterfaceFacts describe one interface of a pod.
type InterfaceFacts struct {
	Request
	// Held are the IPs that its owner has already, except those that stay with another interface of the pod. The best
	// comes first. An ordinary pod has none at its first ADD, because the DEL of an earlier pod has released its IPs. A sticky
	// pod, an IPAMClaim and a VM still have them. In a migration they include all that is recorded for the source.
	Held []Held

	// The other fields are for the launcher of a VM.
	Persistence Persistence
	// GuestHasInterface says that the pod is the target of a migration, and that the running guest has this interface. It is
	// false for an interface that the migration adds.
	GuestHasInterface bool
	// Reported are the IPs in its network's pools that the source of the migration reports for it. They count only if they
	// are not recorded: the guest has them from the network's earlier IPAM plugin, or their records are lost.
	Reported []netip.Addr
	// IsReportKnown says that Reported has been read. That is done only if [Decision.NeedsReport]. It is impossible in direct
	// mode, and useless on a network that is no shared segment, such as a routed pod network.
	IsReportKnown bool
}

// Persistence says whether the IPs of a launcher belong to its VM. With the zero value they do.
type Persistence struct {
	// IsDisabled is the setting kubeVirtVMAddressPersistence. The other fields are exceptions from it.
	IsDisabled bool
	// HasClaim says that the interface names an IPAMClaim.
	HasClaim bool
	// PodHasIPOfVM says that an earlier ADD of this launcher has got an IP of the VM.
	PodHasIPOfVM bool
	// IsNamedInUse says that an IP which the interface names has an owner. That may be the VM's other launcher.
	IsNamedInUse bool
}

// LacksPersistence reports whether the launcher is served like an ordinary pod. It then gets nothing from its VM, even in a
// migration. But the IPs of an interface that asks for a reserved IP are always the VM's.
func (f InterfaceFacts) LacksPersistence() bool {
	p := f.Persistence
	return p.IsDisabled && !p.HasClaim && !p.PodHasIPOfVM && !p.IsNamedInUse && !f.Has(Reserved)
}

// withoutVM returns the facts of a launcher that is served like an ordinary pod.
func (f InterfaceFacts) withoutVM() InterfaceFacts {
	return InterfaceFacts{Request: f.Request, Held: slices.DeleteFunc(slices.Clone(f.Held), func(h Held) bool { return !h.IsOfPod })}
}

// Held is an IP that is recorded for the pod, for its VM, or for its sticky name or IPAMClaim.
type Held struct {
	Addr netip.Addr
	// IsOfInterface says that this same interface has had it last, perhaps under another name or on another network.
	// Otherwise it is a spare IP: the pod has no interface any more that has had it.
	IsOfInterface bool
	// IsSurelyOwn says that the record is certainly about this interface on this network. Only such an IP can the interface give up.
	IsSurelyOwn bool
	// IsInGuest says that the source of the migration has it, on this interface or on another.
	IsInGuest bool
	// IsOfPod says that this same launcher has it, in this sandbox or in an earlier one.
	IsOfPod bool
	// IsInSandbox says that this same sandbox has it from an earlier ADD of this interface, and so may be using it.
	IsInSandbox bool
	// IsReservedForOtherMAC says that a reservation lists it for another MAC address than that of the interface.
	IsReservedForOtherMAC bool
	// IsForOtherInterface says that Request.ForOtherInterfaces covers it, and that it is from an earlier sandbox.
	IsForOtherInterface bool
	// IsOfClaim says that the interface's IPAMClaim keeps it. Another interface can get it only after its release.
	IsOfClaim bool

	// Verdict says whether the request's pools and ranges allow it. It always grants what the guest has, unless the
	// interface has moved to a network with other pools.
	Verdict permit.Verdict
	// Obstacle says why a VM's IP does not work on this node, or is "". For a sticky pod, the library fails the ADD instead.
	Obstacle string
	// MayStayBehind says that a migration may replace it, because the guest is behind NAT and does not see it.
	MayStayBehind bool
}

// isGuestsOwn reports whether the running guest of a migration has h on this interface. It may have arrived since the
// target's earlier ADD.
func (f InterfaceFacts) isGuestsOwn(h Held) bool {
	return (h.IsInSandbox && f.GuestHasInterface) || (h.IsInGuest && h.IsOfInterface)
}
