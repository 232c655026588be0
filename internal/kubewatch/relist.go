// SPDX-License-Identifier: Apache-2.0

package kubewatch

import (
	"math/rand/v2"
	"time"
)

// This file says when a watch that has resumed after an interruption must list all objects again.
//
// The API server may have a restored backup since, and may already have passed the watch's revision. Then it resumes
// the watch without an error, and only a list shows what the restore has undone (case D11).

const (
	minDelay = 5 * time.Second
	// Thousands of nodes lose an API server at the same moment. The longer their lists are, the more they are spread out.
	spreadPerObject = 200 * time.Millisecond
	// maxDelay limits both the fixed and the random part of a delay.
	maxDelay = 30 * time.Minute
	// calmTime is the time after a list within which the next interruption doubles the delay. Some proxies cut every WATCH.
	calmTime = 30 * time.Minute
)

// WasInterrupted reports whether a WATCH that has just ended has missed its planned end. A server that shuts down ends
// the stream without an error, so only the time tells. A late end counts too, because a paused process cannot know when
// the stream ended.
func WasInterrupted(plannedEnd, now time.Time) bool {
	late := now.Sub(plannedEnd)
	return late < -time.Second || late > 10*time.Second
}

// RelistDeadline is the time of the next list. The zero value means that no list is needed.
type RelistDeadline struct {
	at time.Time
	// The fixed and the random part of the last delay, and the time of the list that ended it.
	delay, spread time.Duration
	listed        time.Time
}

// AfterInterruption returns the deadline of an interrupted watch with this many objects. A further interruption does
// not move it.
func (d RelistDeadline) AfterInterruption(objects int, now time.Time) RelistDeadline {
	if !d.at.IsZero() {
		return d
	}
	delay, spread := minDelay, spreadPerObject*time.Duration(1+objects)
	if now.Before(d.listed.Add(calmTime)) {
		delay, spread = 2*d.delay, 2*d.spread
	}
	delay, spread = min(delay, maxDelay), min(spread, maxDelay)
	return RelistDeadline{at: now.Add(delay + rand.N(spread)), delay: delay, spread: spread}
}

// AfterList returns the deadline of a watch that starts again with a list, for any reason.
func (d RelistDeadline) AfterList(now time.Time) RelistDeadline {
	if !d.HasPassed(now) {
		return RelistDeadline{}
	}
	return RelistDeadline{delay: d.delay, spread: d.spread, listed: now}
}

// HasPassed reports whether the watch must list now.
func (d RelistDeadline) HasPassed(now time.Time) bool { return !d.at.IsZero() && !now.Before(d.at) }

// Shorten returns the time-out for a WATCH, so that it ends within a second after the deadline. A shortened time-out
// is a positive number of whole seconds, because the API server takes 0 for its default.
func (d RelistDeadline) Shorten(timeout time.Duration, now time.Time) time.Duration {
	if d.at.IsZero() {
		return timeout
	}
	left := max(0, d.at.Sub(now))
	return min(timeout, left.Truncate(time.Second)+time.Second)
}
