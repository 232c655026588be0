// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
)

// reportMissingPool reports a block whose pool does not exist.
func (a *audit) reportMissingPool(b snapshot.Block, object problem.Subject) {
	n, are := b.Counts().Allocated, "are"
	if n == 1 {
		are = "is"
	}
	a.add(PoolMissing, object, "its pool %q does not exist; %d of its addresses %s allocated", b.Pool, n, are)
}
