// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/owner"
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
)

// reportDeadOwners reports the pods that the collector would clear from addresses that outlive them (INV-13).
func (a *audit) reportDeadOwners(f ObjectLookup, dead []gc.DeadOwner) {
	isDead := map[block.Owner]bool{}
	for _, d := range dead {
		isDead[d.Owner] = true
	}
	for _, at := range a.Where(owner.Outlives) {
		pods := gc.HoldersOf(at.Addr, at.Slot)[1:] // the first holder is the owner, and its pods follow
		for _, pod := range pods {
			if !isDead[pod.Owner] {
				continue
			}
			holder := at.Slot.Owner().String()
			if owner.IsPod(at.Slot.Type) { // a sticky address: the dead pod is the owner itself, so name its keeper
				holder = pod.KeeperName()
			}
			found := a.add(DeadOwner, problem.AboutAddress(at.Addr), "allocated to %s, whose pod %s on node %s was deleted or has finished",
				holder, pod.PodName(), pod.Node)
			found.Addr, found.Allocation = at.Addr, &at
			a.softenIfRecent(found, lastOwned(f, pod, at.Slot))
		}
	}
}
