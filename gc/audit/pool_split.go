// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"slices"
	"strings"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/pool"
)

// checkPoolSplit reports a split that is not complete.
func (a *audit) checkPoolSplit(p pool.Pool) {
	if parts := a.Successors(p); len(parts) > 0 && !pool.IsRename(p, a.byPool[parts[0]]) { // The collector completes a rename.
		a.add(PoolSplit, problem.AboutPool(p.Name), "it is being split into %s", strings.Join(parts, ", "))
	}
}

// isInSplit reports whether a split or a rename explains the status of p: p is a new part that waits until the
// split pool is deleted, or p is the split pool and is being deleted.
func (a *audit) isInSplit(p pool.Pool) bool {
	if p.Deleting && len(a.Successors(p)) > 0 {
		return true
	}
	return slices.ContainsFunc(a.Pools, func(whole pool.Pool) bool { return !whole.Deleting && p.SuccessorOf(whole) })
}

// isSameSplit reports whether one of two pools is a part of the other. During a split an affinity may
// name one of them and its block the other.
func (a *audit) isSameSplit(x, y string) bool {
	p, q := a.byPool[x], a.byPool[y]
	return p.SuccessorOf(q) || q.SuccessorOf(p)
}
