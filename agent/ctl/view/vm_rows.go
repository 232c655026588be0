// SPDX-License-Identifier: Apache-2.0

package view

import (
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

// AlternateRow is the pod that shares the address of a VM with the active pod.
type AlternateRow struct {
	PodRow      `json:",inline"`
	ContainerID string `json:"containerID,omitempty"`
	IfName      string `json:"ifName,omitempty"`
	// MigrationUID is set while the pod waits for the guest. Without it, the guest has left the pod.
	MigrationUID string `json:"migrationUID,omitempty"`
}

func newAlternateRow(o block.Owner) *AlternateRow {
	if !o.HasPod() {
		return nil
	}
	return &AlternateRow{PodRow{Namespace: o.Namespace, Pod: o.Pod, PodUID: o.PodUID, Node: o.Node}, o.ContainerID, o.IfName, o.MigrationUID}
}

// AlternateOrZero returns the alternate pod, or the zero value.
func (r AddressRow) AlternateOrZero() AlternateRow {
	if r.Alternate == nil {
		return AlternateRow{}
	}
	return *r.Alternate
}

// IsOfVM reports whether the address is allocated to a VM.
func (r AddressRow) IsOfVM() bool {
	return r.State == snapshot.StateAllocated && r.Type == string(block.VM)
}
