// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

// checkDuplicateAddresses reports the addresses that are allocated in both of two blocks.
func (a *audit) checkDuplicateAddresses(outer, inner snapshot.Block) {
	for addr, innerSlot := range inner.All() {
		outerSlot, ok := outer.Slot(addr)
		if ok && innerSlot.State == block.Allocated && outerSlot.State == block.Allocated {
			a.add(DuplicateAddress, problem.AboutAddress(addr), "allocated to %s in block %s and to %s in block %s",
				outerSlot.Owner().String(), outer.CIDR, innerSlot.Owner().String(), inner.CIDR)
		}
	}
}
