// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
)

// checkMigrations reports the addresses of VMs whose guest has migrated to the pod that is still recorded as the
// alternate owner. The node agent should have made that pod the active owner, by the same rule (case D19).
func (a *audit) checkMigrations(f ObjectLookup) {
	for _, at := range a.vms {
		alternate := at.Slot.Alternate
		runsGuest := alternate.HasPod() && f.Instance(alternate).RunsAt(alternate, a.At)
		if !runsGuest || f.Owners(owner.Holder{Type: block.Workload, Owner: alternate, Addr: at.Addr})[0] == owner.Absent {
			continue
		}
		found := a.add(OwnersNotSwapped, problem.AboutAddress(at.Addr), "allocated to %s, and a migration has left the guest in pod %s on node %s",
			at.Slot.DescribeOwner(), alternate.PodName(), alternate.Node)
		found.Addr, found.Allocation = at.Addr, &at
	}
}
