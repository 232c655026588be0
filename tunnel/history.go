// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"cmp"
	"slices"
	"time"
)

const (
	// linger is the time for which a tunnel stays active after its last route has moved. The packets
	// that are under way arrive within it.
	linger = time.Second
	// patience is the time after which a wait is a problem. WireGuard tries a handshake every five
	// seconds. Without patience each new node would make all nodes write their endpoints twice.
	patience = 20 * time.Second
)

// History adds time to the plans of one node. The zero value is ready for use. A lost History costs
// no packet.
type History struct {
	inUse Set                // in the last plan
	left  map[Type]time.Time // when each type was last in use
	since map[wait]time.Time
}

// Recent returns the value for [Node.Recent].
func (h *History) Recent(now time.Time) Set {
	return h.inUse | allTypes.only(func(t Type) bool { return now.Sub(h.left[t]) < linger })
}

// Record notes a plan that was carried out, and adds its lasting waits to its endpoint. published are
// the problems of the node's stored endpoint, so that a restart hides none. Record reports whether the
// next plan may differ without any event: the kernel announces no handshake.
func (h *History) Record(d *Desired, published []Problem, now time.Time) (unsettled bool) {
	if h.left == nil {
		h.left = map[Type]time.Time{}
	}
	for t := range h.inUse.All {
		h.left[t] = now
	}
	h.inUse, unsettled = d.inUse, d.Endpoint.Active&^d.inUse != 0

	slices.SortFunc(d.waits, func(a, b wait) int { return cmp.Or(cmp.Compare(a.reason, b.reason), cmp.Compare(a.name, b.name)) })
	since := make(map[wait]time.Time, len(d.waits))
	var reported Reason
	for _, w := range d.waits {
		began, known := h.since[w]
		if !known && (h.since != nil || !slices.Contains(published, w.problem())) {
			began = now
		}
		if since[w] = began; now.Sub(began) < patience {
			unsettled = true
		} else if w.reason != reported { // one node stands for all, so that the message seldom changes
			d.Endpoint.Report(w.problem())
			reported = w.reason
		}
	}
	h.since = since
	return unsettled
}
