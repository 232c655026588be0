// SPDX-License-Identifier: Apache-2.0

package tunnel

import (
	"cmp"
	"hash/crc32"
	"maps"
	"slices"
	"time"
)

const (
	// lingerTime is the time for which a tunnel stays active after its last route has moved. The packets
	// that are under way arrive within it.
	lingerTime = time.Second
	// waitGracePeriod is the time after which a wait is a problem. WireGuard tries a handshake every five
	// seconds. Without it each new node would make all nodes write their endpoints twice.
	waitGracePeriod = 20 * time.Second
	// Silent peers are reported only if at least one peer in silentShare is silent. In a large cluster
	// the reboot of one node must not make all others write their endpoints.
	silentShare = 10
)

// History remembers across the plans of one node when each tunnel was last used, and how long each
// wait has lasted. The zero value is ready for use. Losing a History, as in a restart, drops no packet.
type History struct {
	inUse  Set                // in the last plan
	left   map[Type]time.Time // when each type was last in use
	since  map[wait]time.Time
	heard  map[string]Traffic // by node, as of its last answer
	silent []wait             // as of the last plan for the whole cluster
}

// Recent returns the value for [NodeFacts.Recent].
func (h *History) Recent(now time.Time) Set {
	return h.inUse | allTypes.filter(func(t Type) bool { return now.Sub(h.left[t]) < lingerTime })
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
	h.inUse = d.inUse
	unsettled = d.Endpoint.Active&^d.inUse != 0 // a tunnel lingers

	if !d.isExcerpt {
		h.silent = h.findSilentPeers(d.encryption)
	}
	since, lasting := make(map[wait]time.Time, len(d.waits)), map[Reason][]wait{}
	for _, w := range slices.Concat(h.silent, d.waits) {
		began, known := h.since[w]
		// At the first call, a wait that was published before keeps the zero time, so it counts as lasting.
		wasReported := h.since == nil && slices.ContainsFunc(published, func(p Problem) bool { return p.Reason == d.describeWait(w, 1).Reason })
		if !known && !wasReported {
			began = now
		}
		since[w] = began
		if now.Sub(began) >= waitGracePeriod {
			lasting[w.reason] = append(lasting[w.reason], w)
		} else if w.reason != PeerSilent { // a short silence is normal for packets that need no reply
			unsettled = true
		}
	}
	h.since = since
	d.reportWaits(lasting)
	return unsettled
}

// findSilentPeers returns a wait for each WireGuard peer that was sent too many bytes since it last answered. For
// the next call it remembers the counters as of each peer's last answer.
func (h *History) findSilentPeers(e encryption) (waits []wait) {
	heard := make(map[string]Traffic, len(e.sessions))
	for _, s := range e.sessions {
		last, known := h.heard[s.node]
		if !known || s.Received != last.Received {
			last = s.Traffic
		}
		heard[s.node] = last
		if s.Sent-last.Sent > e.maxUnansweredBytes() {
			waits = append(waits, wait{reason: PeerSilent, name: s.node})
		}
	}
	h.heard = heard
	return waits
}

// reportWaits adds a problem for one wait of each reason to the endpoint, so that the message seldom changes. It
// picks the wait by a hash of the name: operators repair nodes in alphabetical order, so the first name would
// change with every repair. It also counts the silent peers, and reports none if they are few; see silentShare.
func (d *Desired) reportWaits(lasting map[Reason][]wait) {
	rank := func(w wait) uint32 { return crc32.ChecksumIEEE([]byte(w.name)) }
	d.Silent = len(lasting[PeerSilent])
	if d.Silent*silentShare < d.encryption.peers {
		delete(lasting, PeerSilent)
	}
	for _, reason := range slices.Sorted(maps.Keys(lasting)) {
		first := slices.MinFunc(lasting[reason], func(a, b wait) int { return cmp.Compare(rank(a), rank(b)) })
		d.Endpoint.Report(d.describeWait(first, len(lasting[reason])))
	}
}
