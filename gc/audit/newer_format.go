// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
)

// checkFormat reports a block that this version must not write.
func (a *audit) checkFormat(b snapshot.Block, object problem.Subject) {
	if err := b.Writable(); err != nil {
		a.add(NewerFormat, object, "%s", oneLine(err))
	}
}
