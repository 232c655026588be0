// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"github.com/allod/allod/gc/snapshot"
	"github.com/allod/allod/internal/text/subject"
	"github.com/allod/allod/ipam/pool"
)

// checkPoolAllocatable reports a pool that pool.Select skips although its operator wants it to serve.
func (a *audit) checkPoolAllocatable(p pool.Pool, standing snapshot.Standing) {
	if standing.Intended() || standing.Status == snapshot.NotAdmitted { // checkPoolStatus reports NotAdmitted
		return
	}
	found := a.add(PoolNotAllocatable, subject.Pool(p.Name), "%s: %s", standing.Status, standing.Message)
	if standing.Status == pool.ReasonWaitingForAgents || standing.Status == snapshot.UnknownFeature {
		found.Action = "complete the upgrade of Allod: its agents, its collector and this program"
	}
}
