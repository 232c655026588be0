// SPDX-License-Identifier: Apache-2.0

package owner

import (
	"net/netip"

	"github.com/allod/allod/ipam/block"
)

// Holder is the owner that an allocation records, with the address.
type Holder struct {
	Type block.Type // "" if the record cannot be read
	block.Owner
	Addr netip.Addr
}

// VM is the state of the virtual machine that an allocation names. The zero value means that
// nobody can tell whether the VM exists.
type VM struct {
	Is Presence // Present, also while it is stopped; Absent; or Unknown
	// Running is the UID of the VM's instance while the guest runs, and else "".
	Running string
	// AdoptedBy is the UID of another VirtualMachine that owns the instance now, or "".
	AdoptedBy string
	// Reported has the addresses that the running launcher reports. Only a live read knows them.
	Reported []netip.Addr

	keepsIdle bool
}

// KeepingIdle returns vm as one that has not given the address up, even if it runs in a pod without it.
func KeepingIdle(vm VM) VM {
	vm.keepsIdle = true
	return vm
}

// Keeping is the state of the objects that can keep an address after its pod has ended. The zero value
// means that nobody can tell.
type Keeping struct {
	// Keeper is Present while the keeper exists and wants the address, see gc.Keeper.Wants.
	Keeper Presence
	// Successor is the presence of the pod that has the name of the address's pod. It is Unplugged if that
	// pod has given the address up, and Present while it may take the address. A claim has no successor.
	Successor Presence
}

// Unit identifies the addresses that are released together or not at all (INV-9): those of a
// handle, and for a VM or a sticky pod those of one interface of a handle (case K38).
type Unit struct {
	Handle block.HandleID
	IfName string // only for a VM and a sticky address
	// Network and Sandbox are set for a sticky address. Its handle can also have the addresses of an earlier
	// pod or sandbox. For a rebuilt record, Sandbox is the UID of the pod.
	Network, Sandbox string
	// Idle: no pod of the VM has the address. An interface can run with other addresses, which it got
	// while persistence was disabled.
	Idle bool
}
