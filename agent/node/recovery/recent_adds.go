// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/allod/allod/agent/kube"
	"github.com/allod/allod/ipam/block"
)

// startTimeout is the longest time from an ADD until its sandbox is READY. The kubelet gives up after twice its
// runtimeRequestTimeout.
const startTimeout = 4 * time.Minute

// recentAdds remembers the sandboxes that may still be starting. Such a sandbox has its addresses, but no runtime
// lists it as READY and no pod reports them. It also remembers the newest sandbox of each pod, because the pod's
// report can be late for any length of time. The zero value is ready.
type recentAdds struct {
	mu       sync.Mutex
	began    map[string]time.Time // of the last ADD, by container ID
	newest   map[string]string    // the container ID of the last ADD, by the pod's UID
	prunedAt time.Time
}

// add notes an ADD. Now and then it calls listPods, and forgets the pods that are gone.
func (r *recentAdds) add(containerID, podUID string, listPods func() []kube.PodState) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.began == nil {
		r.began, r.newest = map[string]time.Time{}, map[string]string{}
	}
	if time.Since(r.prunedAt) > startTimeout {
		maps.DeleteFunc(r.began, func(_ string, at time.Time) bool { return time.Since(at) > startTimeout })
		pods := sync.OnceValue(listPods)
		maps.DeleteFunc(r.newest, func(uid, id string) bool {
			return r.began[id].IsZero() && !slices.ContainsFunc(pods(), func(p kube.PodState) bool { return p.Is(uid) })
		})
		r.prunedAt = time.Now()
	}
	r.began[containerID], r.newest[podUID] = time.Now(), containerID
}

// findLast returns when the last ADD of a sandbox began, or the zero time if there is none to remember.
func (r *recentAdds) findLast(containerID string) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.began[containerID]
}

func (r *recentAdds) mayBeStarting(containerID string) bool {
	return time.Since(r.findLast(containerID)) <= startTimeout
}

// isNewest reports whether the last ADD of the pod of o is known to be that of its sandbox.
func (r *recentAdds) isNewest(o block.Owner) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return o.ContainerID != "" && r.newest[o.PodUID] == o.ContainerID
}

// isLater reports whether the first sandbox is known to have had an ADD after the second one.
func (r *recentAdds) isLater(containerID, otherID string) bool {
	return r.findLast(containerID).After(r.findLast(otherID))
}
