// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
)

// reportUnknownOwners reports allocated addresses without a handle.
func (a *audit) reportUnknownOwners(b snapshot.Block, object problem.Subject) {
	for addr, s := range b.All() {
		// Decoding makes up a slot for a line that does not parse: reportUnreadableLines reports that line.
		isMadeUp := s.Raw != "" || s == (block.Slot{State: block.Allocated})
		if s.Unknown() && !isMadeUp {
			a.add(UnknownOwner, object, "address %s is allocated without a handle", addr)
		}
	}
}
