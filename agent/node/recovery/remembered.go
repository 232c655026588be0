// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"context"
	"slices"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/internal/usage"
	"github.com/allod/allod/ipam"
	"github.com/allod/allod/ipam/block"
	"github.com/allod/allod/vmipam"
)

// stopTimeout is the time that a working kubelet gets to stop a pod which the API server no longer has.
const stopTimeout = 4 * time.Minute

// dropEnded is for an agent without a runtime. It returns the remembered allocations without those whose sandboxes have
// ended by what their pods show. The others end with their DEL. lost are the allocations that no comparison has seen yet.
func (a *adopter) dropEnded(ctx context.Context, remembered, lost []ipam.Holding, pods []kube.PodState) []ipam.Holding {
	lastRan := map[string]time.Time{}
	remembered = slices.DeleteFunc(remembered, func(h ipam.Holding) bool {
		o := h.Active
		lastRan[o.PodUID] = time.Now()
		switch i := slices.IndexFunc(pods, func(p kube.PodState) bool { return p.Is(o.PodUID) }); {
		case a.adds.mayBeStarting(o.ContainerID):
			return false
		case i >= 0:
			return pods[i].Terminal || (isReplacedIn(usage.OfHolding(h), pods[i]) && !a.adds.isAheadOfReport(o))
		case a.mayOutlastItsPod(ctx, o):
			return false
		}
		lastRan[o.PodUID] = a.lastRan[o.PodUID]
		return time.Since(lastRan[o.PodUID]) > stopTimeout
	})
	for _, h := range lost {
		lastRan[h.Active.PodUID] = time.Now()
	}
	a.lastRan = lastRan
	return remembered
}

// mayOutlastItsPod reports whether the kubelet may not know that the pod of o is gone.
func (a *adopter) mayOutlastItsPod(ctx context.Context, o block.Owner) bool {
	if !o.HasPod() {
		return false
	}
	fate, err := a.Cluster.Fate(ctx, o)
	return err != nil || fate == vmipam.Silent
}
