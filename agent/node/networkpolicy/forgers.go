// SPDX-License-Identifier: Apache-2.0

package networkpolicy

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// forgerMemory is how long a pod is reported after its last forged packet.
const forgerMemory = 10 * time.Minute

// forgers remembers which pods have sent packets that the source filter dropped.
type forgers struct {
	counters map[string]uint64    // by link, as last read
	lastSeen map[string]time.Time // by the sender's name
}

// recordCounters takes the kernel's counters by link, and returns the senders that were not reported so far.
func (f *forgers) recordCounters(counters map[string]uint64, known owners, now time.Time) (added []string) {
	if f.lastSeen == nil {
		f.lastSeen = map[string]time.Time{}
	}
	maps.DeleteFunc(f.lastSeen, func(_ string, at time.Time) bool { return now.Sub(at) >= forgerMemory })
	for link, packets := range counters {
		// A pod that is not known yet may still get a grant.
		if pod, isKnown := known[link]; isKnown && packets > f.counters[link] {
			name := pod.namespace + "/" + pod.name
			if f.lastSeen[name].IsZero() {
				added = append(added, name)
			}
			f.lastSeen[name] = now
		}
	}
	f.counters = counters
	return added
}

// describe returns "" if no pod is reported.
func (f *forgers) describe() string {
	const maxNames = 3
	names := slices.Sorted(maps.Keys(f.lastSeen))
	if len(names) == 0 {
		return ""
	}
	list := strings.Join(names[:min(len(names), maxNames)], ", ")
	if len(names) > maxNames {
		list += fmt.Sprintf(" and %d more", len(names)-maxNames)
	}
	return "Packets with a source address that is not the pod's own were dropped, from: " + list +
		". If a pod routes on purpose, add its range to ALLOD_ALLOWED_SOURCES (with Helm: networkPolicy.allowedSources)."
}
