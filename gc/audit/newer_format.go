// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/internal/text/subject"
)

// checkFormat reports a block that this version must not write.
func (a *audit) checkFormat(b snapshot.Block, object subject.Subject) {
	if err := b.Writable(); err != nil {
		a.add(NewerFormat, object, "%s", oneLine(err))
	}
}
