// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"cmp"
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
// ended by what their pods show. The others end with their DEL.
func (a *adopter) dropEnded(ctx context.Context, remembered []ipam.Holding, pods []kube.PodState) []ipam.Holding {
	before := a.missingSince
	a.missingSince = map[string]time.Time{}
	return slices.DeleteFunc(remembered, func(h ipam.Holding) bool {
		o := h.Active
		switch i := slices.IndexFunc(pods, func(p kube.PodState) bool { return p.Is(o.PodUID) }); {
		case a.adds.mayBeStarting(o.ContainerID):
			return false
		case i >= 0:
			return pods[i].Terminal || (isReplacedIn(usage.OfHolding(h), pods[i]) && !a.adds.isNewest(o))
		case a.mayOutlastItsPod(ctx, o):
			return false
		}
		a.missingSince[o.PodUID] = cmp.Or(before[o.PodUID], time.Now())
		return time.Since(a.missingSince[o.PodUID]) > stopTimeout
	})
}

// mayOutlastItsPod reports whether the kubelet may not know that the pod of o is gone.
func (a *adopter) mayOutlastItsPod(ctx context.Context, o block.Owner) bool {
	if !o.HasPod() {
		return false
	}
	fate, err := a.Cluster.Fate(ctx, o)
	return err != nil || fate == vmipam.Silent
}
