// SPDX-License-Identifier: Apache-2.0

package pool

import "fmt"

// collectorActivates is the advice for a pool that nobody has activated. Only a cluster has a collector.
const collectorActivates = `the collector (allod-gc) activates new and changed pools; if this lasts, run "kubectl allod status"`

// AreActive reports for each of the pools whether it allocates addresses. [Select] skips the others, whatever the request is.
func AreActive(pools []Pool) []bool {
	isActive := make([]bool, len(pools))
	for i, winner := range overlapWinners(pools, nil) {
		isActive[i] = checkActive(pools[i], winner) == ""
	}
	return isActive
}

// checkActive returns why p allocates no addresses, or "". winner is the overlapping pool that goes before p, or nil.
func checkActive(p Pool, winner *Pool) string {
	switch {
	case p.CheckFeatures() != nil:
		return p.CheckFeatures().Error()
	case p.Deleting:
		return "it is being deleted, and kubectl apply does not stop that; to keep it, see docs/troubleshooting.md#a-pool-was-deleted-by-mistake"
	case p.Spec.Disabled:
		return "it is disabled (spec.disabled)"
	case p.Status.ObservedGeneration != p.Generation:
		return "it is not active yet: " + collectorActivates
	case !p.Status.Allocatable:
		return fmt.Sprintf("it is not active (%s: %s)", p.Status.Reason, p.Status.Message)
	case !p.Status.Finalizer:
		return "it is not active yet (its finalizer is missing): " + collectorActivates
	case winner != nil && p.SuccessorOf(*winner):
		return fmt.Sprintf("it takes over from pool %s when that is deleted", winner.Name)
	case winner != nil:
		return fmt.Sprintf("it overlaps pool %s (%v), which takes precedence", winner.Name, winner.Spec.CIDR)
	}
	return ""
}
