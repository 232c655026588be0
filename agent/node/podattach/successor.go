// SPDX-License-Identifier: Apache-2.0

package podattach

import (
	"context"

	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
)

// This file passes the address of a deleted VM to the interface whose MAC address has its reservation. The collector's grace
// period lets a deleted VM come back, but the reservation says who is to have the address now.

// isSuccessor reports whether the pod gets the address once its VM, which is deleted or being deleted, has ended.
func (c contest) isSuccessor() bool {
	return c.hasReservation && (c.vm == owner.Absent || c.vm == owner.Terminating)
}

// canTakeOver reports whether the pod may have the address now. A sandbox that has had no DEL may still run the guest (INV-1).
func (c contest) canTakeOver() bool {
	return c.isSuccessor() && c.vm == owner.Absent && len(c.record.Sandboxes()) == 0
}

// releaseForSuccessor releases the addresses that the pod can take over, unless their records have changed since they were read
// (INV-8). The reservation keeps them for the pod's next attempt. The collector removes them from the deleted VM's IPAMHandle.
func (a Attacher) releaseForSuccessor(ctx context.Context, contests []contest) error {
	var releases []ipam.Release
	for _, c := range contests {
		if c.canTakeOver() {
			releases = append(releases, ipam.Allocation{Addr: c.addr, Attributes: c.record}.Release())
			a.Log.InfoContext(ctx, "a pod takes over the reserved IP address of a deleted VM",
				"addr", c.addr, "namespace", c.pod.Namespace, "pod", c.pod.Name, "owner", c.record.DescribeOwner())
		}
	}
	_, err := a.IPAM.ReleaseIPs(ctx, releases)
	return err
}

// withHold adds to the refusal of a successor what the agent waits for within the ADD: first the VM's pods, and then the VM.
func (c contest) withHold(refusal error) error {
	switch sandboxes := c.record.Sandboxes(); {
	case !c.isSuccessor():
		return refusal
	case len(sandboxes) > 0:
		return block.OccupiedByRecord(refusal, c.addr, sandboxes[0])
	}
	return block.OccupiedByVM(refusal, c.addr, c.record.Active)
}
