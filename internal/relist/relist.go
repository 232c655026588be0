// SPDX-License-Identifier: Apache-2.0

// Package relist says when a watch that has resumed after an interruption must list all objects again.
//
// The API server may have a restored backup since, and may already have passed the watch's revision. Then it resumes
// the watch without an error, and only a list shows what the restore has undone (case D11).
package relist

import (
	"math/rand/v2"
	"time"
)

const (
	// minDelay limits the lists if a server or a proxy ends every WATCH at once.
	minDelay = 5 * time.Second
	// Thousands of nodes lose an API server at the same moment. The longer their lists are, the more they are spread out.
	spreadPerObject = 200 * time.Millisecond
	maxSpread       = 30 * time.Minute
)

// Deadline is the time of the next list. The zero value means that no list is needed.
type Deadline struct{ at time.Time }

// AfterInterruption returns the deadline of an interrupted watch with this many objects. A further interruption does
// not move it.
func (d Deadline) AfterInterruption(objects int, now time.Time) Deadline {
	if !d.at.IsZero() {
		return d
	}
	spread := min(spreadPerObject*time.Duration(1+objects), maxSpread)
	return Deadline{now.Add(minDelay + rand.N(spread))}
}

// HasPassed reports whether the watch must list now.
func (d Deadline) HasPassed(now time.Time) bool { return !d.at.IsZero() && !now.Before(d.at) }

// Shorten returns the time-out for a WATCH, so that it ends within a second after the deadline. A shortened time-out
// is a positive number of whole seconds, because the API server takes 0 for its default.
func (d Deadline) Shorten(timeout time.Duration, now time.Time) time.Duration {
	if d.at.IsZero() {
		return timeout
	}
	left := max(0, d.at.Sub(now))
	return min(timeout, left.Truncate(time.Second)+time.Second)
}
