// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/internal/text/subject"
)

// reportUnreadableObjects reports the objects that do not decode.
func (a *audit) reportUnreadableObjects() {
	for _, u := range a.Unreadable {
		a.add(UnreadableObject, subject.ParseSubject(u.Object), "%v", u.Err)
	}
}

// reportUnreadableLines reports the lines of a block that do not parse.
func (a *audit) reportUnreadableLines(b snapshot.Block, object subject.Subject) {
	for _, p := range b.Problems() {
		a.add(UnreadableLine, object, "%s", p)
	}
}
