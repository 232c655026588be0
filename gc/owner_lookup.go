// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"context"
	"net/netip"
	"strconv"
	"strings"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam/block"
)

// HolderOf returns the holder of an allocated address.
func HolderOf(a netip.Addr, s block.Slot) owner.Holder {
	if s.Unknown() {
		return owner.Holder{Addr: a}
	}
	return owner.Holder{Type: s.Type, Owner: s.Active, Addr: a}
}

// OwnerLookup tells from memory which nodes and owners exist. A pass asks about every allocation, from
// one goroutine, so it must not do I/O.
//
// The UID identifies a pod: if another pod has its name, the pod is Absent (case D2). If the record
// has no UID, the name decides. A finished pod is Absent (case R10). The API server does not know
// the UID of a static pod; while no mirror pod carries this UID, the pod is NodeBound (case S6).
type OwnerLookup interface {
	Node(name string) owner.Presence
	// Owners returns the presence of each holder. A pass asks about a whole block at once, because
	// most of the time is spent waiting for memory, and the lookups of one call wait together.
	Owners(of ...owner.Holder) []owner.Presence
}

// Each implements OwnerLookup.Owners with a function that answers for one holder.
func Each(of []owner.Holder, presenceOf func(owner.Holder) owner.Presence) []owner.Presence {
	is := make([]owner.Presence, len(of))
	for i, h := range of {
		is[i] = presenceOf(h)
	}
	return is
}

// LiveLookup asks the API server, right before an address is released. With an error, which says
// why there is no answer, the Presence is Unknown. Methods are safe for concurrent use.
type LiveLookup interface {
	Node(ctx context.Context, name string) (owner.Presence, error)
	Owner(ctx context.Context, h owner.Holder) (owner.Presence, error)
}

// SandboxLookup is an [OwnerLookup] that knows which sandboxes outlast their pods. With another one no pod is Stuck.
type SandboxLookup interface {
	// StuckPods must not do I/O.
	StuckPods(node string) StuckPods
}

// LiveSandboxLookup is a [LiveLookup] that knows which sandboxes outlast their pods.
type LiveSandboxLookup interface {
	StuckPods(ctx context.Context, node string) (StuckPods, error)
}

// StuckPods are the pods that are gone or finished, although the running agent of their node reports their sandbox as ready.
// A node without such an agent has none.
type StuckPods struct {
	UIDs       []string
	AreUnknown bool // the report or its agent could not be read
}

// InterfaceLookup is an [OwnerLookup] that knows for which interface a pod reports an address.
type InterfaceLookup interface {
	// IsOnOtherInterface reports whether the pod of h reports the address of h, but only for other interfaces
	// than that of h. It must not do I/O.
	IsOnOtherInterface(h owner.Holder) bool
}

// labelLookup is an [OwnerLookup] that knows the labels of nodes.
type labelLookup interface {
	// NodeLabels returns nil if the labels are unknown. It must not do I/O.
	NodeLabels(name string) map[string]string
}

// VMLookup is an [OwnerLookup] that knows virtual machines. With another one every VM is Unknown.
type VMLookup interface {
	// VM returns the state of the VM that o names. It must not do I/O.
	VM(o block.Owner) owner.VM
}

// LiveVMLookup is a [LiveLookup] that knows virtual machines.
type LiveVMLookup interface {
	// VM reads the state of the VM that o names.
	VM(ctx context.Context, o block.Owner) (owner.VM, error)
}

// VMI has the fields of a VirtualMachineInstance that [VMOf] needs.
type VMI struct {
	UID   string
	VMUID string // of the VirtualMachine that owns the instance; "" if none does
	// Running: the guest runs, so the ADDs of all its interfaces have succeeded.
	Running bool
}

// VMOf returns the state of the VM that o names. vmUID and vmi describe the VirtualMachine and the
// instance with the name of that VM. Each is the zero value if there is no such object. Either object
// keeps the addresses, whatever its UID, because the next start under this name gets them.
func VMOf(o block.Owner, vmUID string, vmi VMI) owner.VM {
	switch {
	case o.VMUID == "":
		return owner.VM{}
	case vmUID == "" && vmi.UID == "":
		return owner.VM{Is: owner.Absent}
	}
	vm := owner.VM{Is: owner.Present}
	if vmi.Running {
		vm.Running = vmi.UID
	}
	// If the recorded instance now belongs to another VirtualMachine, that one has adopted it.
	isRecordedInstance := vmi.UID != "" && (vmi.UID == o.VMIUID || vmi.UID == o.VMUID)
	if isRecordedInstance && vmi.VMUID != o.VMUID {
		vm.AdoptedBy = vmi.VMUID
	}
	return vm
}

// KeeperLookup is an [OwnerLookup] that knows keepers. With another one every keeper is Unknown.
type KeeperLookup interface {
	// Keeping returns the state of the keeper that h names. It must not do I/O.
	Keeping(h owner.Holder) owner.Keeping
}

// LiveKeeperLookup is a [LiveLookup] that knows keepers.
type LiveKeeperLookup interface {
	// Keeping reads the state of the keeper that h names.
	Keeping(ctx context.Context, h owner.Holder) (owner.Keeping, error)
}

// Keeper has the fields of an existing keeper that decide about its addresses.
type Keeper struct {
	Start, Replicas int64  // of a StatefulSet: its ordinals
	Network         string // of an IPAMClaim
}

// Wants reports whether k keeps the address of o while no pod has the name of o. An IPAMClaim does so while it
// names the network of o. A controller always does, unless the retention is ReleaseWhenScaled. Then only a
// StatefulSet keeps the address, and only while the pod's ordinal is among its replicas.
func (k Keeper) Wants(o block.Owner) bool {
	switch {
	case o.Keeper.IsClaim():
		return k.Network == o.Network
	case o.Retention != block.ReleaseWhenScaled:
		return true
	case o.Keeper.Kind() != block.StatefulSetKind:
		return false
	}
	ordinal, err := strconv.ParseInt(strings.TrimPrefix(o.Pod, o.Keeper.Name()+"-"), 10, 64)
	if err != nil {
		return true // a name without an ordinal proves nothing (INV-2)
	}
	return k.Start <= ordinal && ordinal < k.Start+k.Replicas
}
