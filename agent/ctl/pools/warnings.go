// SPDX-License-Identifier: Apache-2.0

package pools

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// This file lists the notes and warnings of apply and of its dry run, by what must be known for them. before is the
// content of the store before the writes.

// describeWrites adds what holds as soon as the objects are written to a cluster, even if apply then fails.
func describeWrites(done []Applied, before snapshot.Snapshot, objects []v1alpha1.Object) {
	noteRestored(done, listToRestore(before, objects))
	warnOfLostNetwork(done, before, objects)
}

// describeOutcome adds what follows in any store from the pools of the affected address spaces after their activation.
func describeOutcome(done []Applied, before snapshot.Snapshot, objects []v1alpha1.Object, pools []pool.Pool) {
	warnOfInactivePools(done, pools)
	noteChangedGateways(done, poolsByName(before), pools)
	noteHoldersOutsideRanges(done, before, poolsAmong(objects))
	after := poolsByName(before)
	for _, p := range pools {
		after[p.Name] = p
	}
	byName := func(p, q pool.Pool) int { return strings.Compare(p.Name, q.Name) }
	allPools, reservations := slices.SortedFunc(maps.Values(after), byName), reservationsAfter(before, objects)
	warnOfOtherSpaces(done, allPools, reservations)
	warnOfMACReservations(done, allPools, reservations)
	warnOfDroppedIPs(done, before.AllReservations(), reservations)
}

// describeConflicts adds what only the nodes, Services and pods of a cluster can tell.
func (c ClusterEditor) describeConflicts(ctx context.Context, done []Applied, before snapshot.Snapshot, objects []v1alpha1.Object) {
	c.warnOfOverlaps(ctx, done, objects)
	c.warnOfOtherHolders(ctx, done, before, objects)
}
