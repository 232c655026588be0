// SPDX-License-Identifier: Apache-2.0

// Package usage tells whether a record names the user of an address (INV-13). The node agent, the collector, the recovery
// on one host and the audit turn what they see into a [Use], and obey the answer.
//
// On a cluster, agent/addresses/inuse has the sources of uses.
package usage

import (
	"net/netip"

	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// Use is a sign that somebody has an address.
type Use struct {
	Addr  netip.Addr
	Owner block.Owner // as far as it is known
	// Type and Handle are those of the record, for an address that no sandbox has. For a sandbox both are "".
	Type   block.Type
	Handle block.HandleID
}

// OfBooking returns the use that a booking reports.
func OfBooking(b ipam.Booking) Use {
	if b.Type == block.Workload {
		return Use{Addr: b.Addr, Owner: b.Owner}
	}
	return Use{Addr: b.Addr, Owner: b.Owner, Type: b.Type, Handle: b.Handle}
}

// IsOfSandbox reports whether a CNI ADD has given the address out.
func (u Use) IsOfSandbox() bool { return u.Type == "" }

// IsOfPod reports whether the address is that of a sandbox or of a pod's device.
func (u Use) IsOfPod() bool { return u.IsOfSandbox() || ipam.RulesOf(u.Type).Owner == ipam.OwnerPod }

// Booking returns the record that u gets. That of a sandbox is an ordinary one, even if the pod is sticky, so that
// the write takes nothing from a later pod with the same name.
func (u Use) Booking() ipam.Booking {
	b := ipam.Booking{Addr: u.Addr, Type: u.Type, Handle: u.Handle, Owner: u.Owner}
	switch o := u.Owner; {
	case !u.IsOfSandbox():
	case o.ContainerID == "":
		b.Type, b.Handle = block.Workload, block.RebuiltHandle(o.Namespace, o.Pod)
	default:
		b.Type, b.Handle = block.Workload, ipam.SandboxHandle(o.Network, o.ContainerID)
	}
	return b
}
