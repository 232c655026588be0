// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// reportLostBlock reports a confirmed affinity whose block is missing or has no home. state says which.
func (a *audit) reportLostBlock(affinity problem.Subject, k datastore.AffinityKey, state string) {
	if a.isOfClusterNode(k) {
		state += ", so the block is closed until node " + k.Owner.Name + " records it again"
	}
	a.add(BlockMissing, affinity, "it is confirmed and its block %s", state).adviseOnVirtualBlock(k.Owner)
}

func (a *audit) isOfClusterNode(k datastore.AffinityKey) bool {
	return !a.Embedded && k.Owner.Type == block.HostAffinity
}
