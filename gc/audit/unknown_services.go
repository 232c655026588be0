// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
)

// reportUnknownServices reports that Services cannot be read. Such Services never count as deleted (INV-2).
func (a *audit) reportUnknownServices(err error) {
	found := a.add(UnknownServices, problem.About("resource", "services"), "Services cannot be read: %s", oneLine(err))
	if len(a.Where(block.Slot.OfService)) == 0 {
		found.Severity = SeverityNotice
	}
}
