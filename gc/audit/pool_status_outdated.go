// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"fmt"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/internal/snapshot"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// checkPoolStatus reports a pool whose stored status is not want, which pool.DecideStatus decides now.
func (a *audit) checkPoolStatus(p pool.Pool, want pool.Status) {
	if what := describeOutdatedStatus(p, want); what != "" && !p.Deleting {
		a.add(PoolStatusOutdated, problem.AboutPool(p.Name), "%s", what)
	}
}

// describeOutdatedStatus describes the difference between the stored status of p and want, "" if they agree.
func describeOutdatedStatus(p pool.Pool, want pool.Status) string {
	have := p.Status
	switch {
	case have.Reason == "":
		return fmt.Sprintf("%s; its status should be %s", snapshot.Undecided(have), want.Reason)
	case want.Allocatable != have.Allocatable || want.Reason != have.Reason || have.ObservedGeneration != p.Generation:
		return fmt.Sprintf("status is %s for generation %d; it should be %s for generation %d",
			have.Reason, have.ObservedGeneration, want.Reason, p.Generation)
	case want.Finalizer && !have.Finalizer:
		return "its finalizer " + v1alpha1.FinalizerOf(p.Spec.AddressSpace) + " is missing"
	}
	return ""
}
