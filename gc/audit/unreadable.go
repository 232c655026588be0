// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
)

// reportUnreadableObjects reports the objects that do not decode.
func (a *audit) reportUnreadableObjects() {
	for _, u := range a.Unreadable {
		a.add(UnreadableObject, u.Object, "%v", u.Err)
	}
}

// reportUnreadableLines reports the lines of a block that do not parse.
func (a *audit) reportUnreadableLines(b snapshot.Block, object problem.Subject) {
	for _, p := range b.Problems() {
		a.add(UnreadableLine, object, "%s", p)
	}
}
