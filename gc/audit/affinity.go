// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"fmt"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/ipam/datastore"
)

// checkAffinityOfBlock reports a block whose owner has no valid affinity for it.
func (a *audit) checkAffinityOfBlock(b snapshot.Block, object problem.Subject) {
	if b.Affinity.IsZero() {
		return
	}
	affinity, ok := a.byKey[datastore.AffinityKey{Owner: b.Affinity, CIDR: b.CIDR}]
	switch {
	case !ok:
		a.add(AffinityMissing, object, "it names %s, which has no affinity for it", b.Affinity).adviseOnVirtualBlock(b.Affinity)
	case affinity.State == datastore.PendingDeletion:
		a.add(AffinityReleasing, object, "it names %s, whose affinity is pendingDeletion", b.Affinity)
	}
}

// checkAffinity compares an affinity with its block.
func (a *audit) checkAffinity(affinity snapshot.Affinity) {
	object := problem.About("affinity", fmt.Sprintf("%s of %s", affinity.Key.CIDR, affinity.Key.Owner))
	b, ok := a.byCIDR[affinity.Key.CIDR]
	if !ok {
		switch affinity.State {
		case datastore.Confirmed:
			a.reportLostBlock(object, affinity.Key, "does not exist")
		case datastore.Pending:
			a.add(AffinityPending, object, "it is pending and its block does not exist yet")
		default:
			a.add(AffinityStale, object, "it is %s and its block is gone", affinity.State)
		}
		return
	}
	if affinity.BlockSeq > b.Seq {
		a.add(AffinityAhead, object, "it was claimed at sequence %d, the block is at %d", affinity.BlockSeq, b.Seq)
	}
	if affinity.Pool != b.Pool && !a.isSameSplit(affinity.Pool, b.Pool) {
		a.add(AffinityPool, object, "it names pool %q, the block pool %q", affinity.Pool, b.Pool)
	}
	if b.Affinity == affinity.Key.Owner {
		if affinity.State == datastore.Pending {
			a.add(AffinityPending, object, "it is pending although its block names it")
		}
		return // checkAffinityOfBlock reports every other disagreement
	}
	a.checkForeignAffinity(affinity, b, object)
}

// checkForeignAffinity reports an affinity whose owner is not the owner in the block.
func (a *audit) checkForeignAffinity(foreign snapshot.Affinity, b block.Block, object problem.Subject) {
	holder := "nobody"
	if !b.Affinity.IsZero() {
		holder = b.Affinity.String()
	}
	current := a.byKey[datastore.AffinityKey{Owner: b.Affinity, CIDR: b.CIDR}] // of the owner that the block names
	areBothConfirmed := foreign.State == datastore.Confirmed && current.State == datastore.Confirmed
	switch {
	case foreign.State == datastore.Pending:
		a.add(AffinityPending, object, "it is pending, the block names %s", holder)
	case foreign.State == datastore.Confirmed && b.Affinity.IsZero() && a.isOfClusterNode(foreign.Key):
		a.reportLostBlock(object, foreign.Key, "belongs to no node")
	case areBothConfirmed && foreign.BlockSeq >= current.BlockSeq:
		a.add(AffinityAmbiguous, object, "it is confirmed at sequence %d, the block names %s, confirmed at %d",
			foreign.BlockSeq, holder, current.BlockSeq)
	default:
		a.add(AffinityStale, object, "it is %s, the block names %s", foreign.State, holder)
	}
}
