// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"slices"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
)

// checkOverlappingBlocks reports blocks that share addresses. In the order of their addresses a block
// can only overlap the blocks that are still open: their last address has not been passed yet.
// CIDRs nest, so the open blocks form a stack.
func (a *audit) checkOverlappingBlocks() {
	blocks := slices.Clone(a.Blocks)
	slices.SortStableFunc(blocks, func(x, y snapshot.Block) int {
		if c := x.CIDR.Addr().Compare(y.CIDR.Addr()); c != 0 {
			return c
		}
		return x.CIDR.Bits() - y.CIDR.Bits()
	})
	var open []snapshot.Block
	for _, b := range blocks {
		for len(open) > 0 && !open[len(open)-1].CIDR.Contains(b.CIDR.Addr()) {
			open = open[:len(open)-1]
		}
		for _, outer := range open {
			a.add(OverlappingBlocks, problem.About("block", b.CIDR.String()), "it lies in block %s of pool %s; its own pool is %s", outer.CIDR, outer.Pool, b.Pool)
			a.checkDuplicateAddresses(outer, b)
		}
		open = append(open, b)
	}
}
