// SPDX-License-Identifier: Apache-2.0

package recovery

import (
	"maps"
	"sync"
	"time"
)

// startTimeout is the longest time from an ADD until its sandbox is READY. The kubelet gives up after twice its
// runtimeRequestTimeout.
const startTimeout = 4 * time.Minute

// recentAdds remembers the sandboxes that may still be starting. Such a sandbox has its addresses, but no runtime
// lists it as READY and no pod reports them. The zero value is ready.
type recentAdds struct {
	mu       sync.Mutex
	began    map[string]time.Time // of the last ADD, by container ID
	prunedAt time.Time
}

func (r *recentAdds) add(containerID string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.began == nil {
		r.began = map[string]time.Time{}
	}
	if time.Since(r.prunedAt) > startTimeout {
		maps.DeleteFunc(r.began, func(_ string, at time.Time) bool { return time.Since(at) > startTimeout })
		r.prunedAt = time.Now()
	}
	r.began[containerID] = time.Now()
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

// isLater reports whether the first sandbox is known to have had an ADD after the second one.
func (r *recentAdds) isLater(containerID, otherID string) bool {
	return r.findLast(containerID).After(r.findLast(otherID))
}
