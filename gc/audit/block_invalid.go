// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/internal/text/subject"
)

// checkBlockValid reports a block that breaks the rules of block.Check.
func (a *audit) checkBlockValid(b snapshot.Block, object subject.Subject) {
	if err := b.Check(); err != nil {
		a.add(BlockInvalid, object, "%s", oneLine(err))
	}
}
