// SPDX-License-Identifier: Apache-2.0

package activation

import "github.com/allod/allod/ipam/pool"

// IsEdit reports whether a change of a spec is a [pool.Edit]: the pool serves with active until activation accepts next.
func IsEdit(active, next pool.Spec) bool {
	return !active.HasSameAddresses(next) || active.Gateway != next.Gateway || active.NodeSubnets != next.NodeSubnets
}
