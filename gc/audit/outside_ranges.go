// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/ipam/pool"
)

// reportOutsideRanges reports the owners whose address is in none of the ranges of its pool.
func (a *audit) reportOutsideRanges(b snapshot.Block, p pool.Pool) {
	for _, at := range b.OutsideRanges(p) {
		found := a.add(OutsideRanges, "address "+at.Addr.String(), "it is in no range of pool %s, and is allocated to %s", p.Name, at.Slot.DescribeOwner())
		found.Addr, found.Allocation = at.Addr, &at
	}
}
