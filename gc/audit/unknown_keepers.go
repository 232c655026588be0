// SPDX-License-Identifier: Apache-2.0

package audit

import "github.com/allod/allod/internal/problem"

// reportUnknownKeepers reports that keepers have addresses and cannot be read. Such keepers never count as deleted
// (INV-2).
func (a *audit) reportUnknownKeepers(f ObjectLookup) {
	if keepers, ok := f.(interface{ KeeperFault() error }); ok && keepers.KeeperFault() != nil {
		a.add(UnknownKeepers, problem.About("sticky", "addresses"), "the controllers or claims that own them cannot be read: %s", oneLine(keepers.KeeperFault()))
	}
}
