// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"slices"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// checkPoolFinalizer reports a pool that has blocks and no finalizer. If activation would put the finalizer back,
// the status is outdated, and other checks report that. An embedded store needs no finalizer.
func (a *audit) checkPoolFinalizer(p pool.Pool, want pool.Status) {
	isStatusCurrent := describeOutdatedStatus(p, want) == ""
	lacksFinalizer := !p.Status.Finalizer && !a.Embedded
	if isStatusCurrent && lacksFinalizer && a.hasBlocks(p) {
		a.add(PoolUnprotected, problem.AboutPool(p.Name), "its finalizer %s is missing and blocks of it exist", v1alpha1.FinalizerOf(p.Spec.AddressSpace))
	}
}

// hasBlocks reports whether a block or an affinity belongs to p.
func (a *audit) hasBlocks(p pool.Pool) bool {
	return slices.ContainsFunc(a.Blocks, func(b snapshot.Block) bool { return a.InPool(p, b.Pool, b.CIDR) }) ||
		slices.ContainsFunc(a.Affinities, func(f snapshot.Affinity) bool { return a.InPool(p, f.Pool, f.Key.CIDR) })
}
