// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

// checkBlockInPool reports a block that p would not cut: it is outside the CIDR or has another
// size.
func (a *audit) checkBlockInPool(b snapshot.Block, p pool.Pool, object problem.Subject) {
	if !p.HasBlock(b.CIDR) {
		a.add(BlockOutsidePool, object, "pool %s is %s in blocks of /%d", p.Name, p.Spec.CIDR, p.Spec.BlockSize)
	}
}
