// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"cmp"
	"fmt"

	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/audit"
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/ipam/block"
)

// The states of a VM. Scripts may rely on them.
const (
	vmRunning   = "running"
	vmMigrating = "migrating"
	vmStopped   = "stopped"
	vmDeleted   = "deleted"
	vmUnknown   = "unknown"
	vmStarting  = "starting" // only in explain: the instance is on no node yet
	vmAbsent    = "absent"   // only in explain: neither the VM nor an address of it exists
)

// AlternateRow is the pod that shares the address of a VM with the active pod.
type AlternateRow struct {
	PodRow      `json:",inline"`
	ContainerID string `json:"containerID,omitempty"`
	IfName      string `json:"ifName,omitempty"`
	// MigrationUID is set while the pod waits for the guest. Without it, the guest has left the pod.
	MigrationUID string `json:"migrationUID,omitempty"`
}

func alternateRow(o block.Owner) *AlternateRow {
	if !o.HasPod() {
		return nil
	}
	return &AlternateRow{PodRow{Namespace: o.Namespace, Pod: o.Pod, PodUID: o.PodUID, Node: o.Node}, o.ContainerID, o.IfName, o.MigrationUID}
}

// alternate returns the alternate pod, or the zero value.
func (r AddressRow) alternate() AlternateRow { return *cmp.Or(r.Alternate, &AlternateRow{}) }

// ofVM reports whether the address is allocated to a VM.
func (r AddressRow) ofVM() bool {
	return r.State == snapshot.StateAllocated && r.Type == string(block.VM)
}

// podGone reports whether an owner of a VM's address has no pod, or a pod that is gone or has ended.
func (j judgement) podGone(o block.Owner) bool {
	return !o.HasPod() || j.facts.Owners(gc.Holder{Type: block.Workload, Owner: o})[0] == gc.Absent
}

// vmState returns the state of the VM that has an address, and the state with both pods in words.
func (j judgement) vmState(s block.Slot) (state, details string) {
	vm, vmi, other := j.facts.VM(s.Active), j.facts.Instance(s.Active), s.Alternate
	role, waits := "former pod", false
	switch m := vmi.Migration; {
	case other.MigrationUID == "":
	case m.Failed && m.UID == other.MigrationUID:
		role = "failed target"
	default:
		role, waits = "target", !j.podGone(other)
	}
	switch {
	case vm.Is == gc.Unknown:
		state = vmUnknown
	case vm.Is == gc.Absent:
		state = vmDeleted
	case waits:
		state, details = vmMigrating, " to "+other.Node
		if from := cmp.Or(s.Active.Node, vmi.Node); from != other.Node {
			details = words(" from ", from) + details
		}
	case vm.Running != "" || !j.podGone(s.Active):
		state = vmRunning
	default:
		state = vmStopped
	}
	return state, state + details + words(", pod ", j.launcher(s.Active)) + words(", "+role+" ", j.launcher(other))
}

// launcher names the pod of o and its node; "" without a pod.
func (j judgement) launcher(o block.Owner) string {
	text := o.Pod + words(" on ", o.Node)
	if o.HasPod() && j.podGone(o) {
		text += " (ended)"
	}
	return text
}

// keptByVMs returns the advice for the addresses that VMs have in the blocks of a pool; "" if they have
// none. To wait for the end of their pods would not help.
func keptByVMs(blocks []block.Block) string {
	vms := ownersIn(blocks, block.Slot.OfVM)
	if vms == "" {
		return ""
	}
	return fmt.Sprintf(". VMs keep their addresses without a pod (%s); %s", vms, audit.NewVMAddress)
}
