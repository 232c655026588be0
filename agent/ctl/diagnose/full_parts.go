// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"regexp"
	"slices"
	"strconv"

	"github.com/allod/allod/internal/problem"
	"github.com/allod/allod/ipam/pool"
)

// fullParts are the pools and ranges that refused ADDs have found full.
type fullParts []problem.FullPart

// listFullParts reads the open refusals in the journal, and those in the Events of waiting pods.
func (f HealthFacts) listFullParts() (parts fullParts) {
	for _, e := range f.journal.value.Refusals {
		parts = append(parts, readFullParts(e.Refusal, e.Error)...)
	}
	for _, pod := range f.pods.value {
		e := ParseSandboxError(pod.event)
		parts = append(parts, readFullParts(e.Refusal, e.Cause)...)
	}
	return parts
}

// isStillFull reports whether a part was found full, and as many IPs are still taken. A network may be unable to use IPs
// that the records show as free, such as the network and broadcast address on a bridge.
func (parts fullParts) isStillFull(part poolPart, u pool.Usage) bool {
	return slices.Contains(parts, problem.FullPart{Pool: part.pool, Range: part.addressRange, Usable: u.Allocated.Int64() + u.Cooling.Int64()})
}

// storedFullSentence matches the refusals that 04ad5e65 and earlier releases have stored. They have the figures only as text.
var storedFullSentence = regexp.MustCompile(`(?:range (.+?)(?: \(\+\d+ more\))? of )?pool (\S+) is full: \d+ of (\d+) IPs`)

func readFullParts(cause problem.Cause, text string) (parts fullParts) {
	if len(cause.Full) > 0 {
		return cause.Full
	}
	for _, match := range storedFullSentence.FindAllStringSubmatch(text, -1) {
		usable, _ := strconv.ParseInt(match[3], 10, 64)
		parts = append(parts, problem.FullPart{Pool: match[2], Range: match[1], Usable: usable})
	}
	return parts
}
