// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"cmp"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/pool"
)

// checkPoolAllocatable reports a pool that pool.Select skips although its operator wants it to serve.
func (a *audit) checkPoolAllocatable(p pool.Pool, standing snapshot.Standing) {
	if standing.Intended() || standing.Status == snapshot.NotActivated { // checkPoolStatus reports NotActivated
		return
	}
	cause, todo := problem.CutAdvice(standing.Message)
	found := a.add(PoolNotAllocatable, problem.AboutPool(p.Name), "%s: %s", standing.Status, cause)
	found.Action = cmp.Or(problem.Plain(todo), found.Action)
	if standing.Status == snapshot.UnknownFeature {
		found.Action = problem.Plain("complete the upgrade of Allod: its agents, its collector and this program")
	}
}
