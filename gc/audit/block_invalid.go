// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
)

// checkBlockValid reports a block that breaks the rules of block.Check.
func (a *audit) checkBlockValid(b snapshot.Block, object problem.Subject) {
	if err := b.Check(); err != nil {
		a.add(BlockInvalid, object, "%s", oneLine(err))
	}
}
