// SPDX-License-Identifier: Apache-2.0

package delqueue

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/allod/allod/internal/loop"
)

const (
	firstDelay = time.Second
	maxDelay   = 5 * time.Minute
	// The number of entries tried at once. It starts with minRunning, grows by one with each
	// success up to maxRunning, and falls back to minRunning when the store may be down.
	minRunning, maxRunning = 4, 32
	// An entry is dead after deadAfter refusals in a row that span at least deadAfterAge. The time is
	// needed because a starting API server refuses all requests for a while.
	deadAfter    = 5
	deadAfterAge = 5 * time.Minute
)

// verdict is the result of an attempt.
type verdict int

const (
	done    verdict = iota
	gone            // the entry no longer exists
	failed          // the fault is not in the entry: the store is down, or a credential has expired
	refused         // the store answered, and does not accept this DEL
)

// schedule decides which entries are tried next. Nothing else about entries is in memory. Times
// use the monotonic clock.
type schedule struct {
	entries map[string]*attempts // by file name
	running int
	limit   int // highest number of running attempts
}

// attempts is the history of one entry.
type attempts struct {
	running      bool
	due          time.Time    // earliest time of the next attempt
	delay        loop.Backoff // before the next attempt; grows with every attempt
	refusals     int          // in a row
	refusedSince time.Time
}

func newSchedule() *schedule {
	return &schedule{entries: map[string]*attempts{}, limit: minRunning}
}

// syncEntries makes the schedule match the names of the queued entries, but keeps running attempts.
// A new entry is due after firstDelay and not at once, because the store did not answer a moment ago.
func (s *schedule) syncEntries(names []string, now time.Time) {
	seen := make(map[string]*attempts, len(names))
	for _, name := range names {
		a := s.entries[name]
		if a == nil {
			a = &attempts{delay: loop.Backoff{First: firstDelay, Max: maxDelay}}
			a.due = now.Add(jittered(a.delay.Next()))
		}
		seen[name] = a
	}
	for name, a := range s.entries {
		if a.running {
			seen[name] = a
		}
	}
	s.entries = seen
}

// startDueEntries returns the entries to try now, and the time until another entry is due. Entries with the
// fewest failures come first, so that a refused entry does not delay the others.
func (s *schedule) startDueEntries(now time.Time) (names []string, idle time.Duration) {
	idle = maxDelay
	for name, a := range s.entries {
		switch {
		case a.running:
		case a.due.After(now):
			idle = min(idle, a.due.Sub(now))
		default:
			names = append(names, name)
		}
	}
	slices.SortFunc(names, func(x, y string) int {
		a, b := s.entries[x], s.entries[y]
		return cmp.Or(cmp.Compare(a.delay.Last(), b.delay.Last()), a.due.Compare(b.due))
	})
	names = names[:min(len(names), max(0, s.limit-s.running))]
	for _, name := range names {
		s.entries[name].running = true
		s.running++
	}
	return names, idle
}

// finishAttempt records the result of an attempt, and adjusts how many attempts may run at once. A failed or refused
// entry is due again after a delay, and any other leaves the schedule. dead means that the store has refused the
// entry so often that it must not be tried again.
func (s *schedule) finishAttempt(name string, v verdict, now time.Time) (dead bool) {
	a := s.entries[name]
	a.running = false
	s.running--
	a.due = now.Add(jittered(a.delay.Next()))
	switch v {
	case done:
		s.limit = min(s.limit+1, maxRunning)
		s.retrySoon(now)
	case failed:
		s.limit = minRunning
		a.refusals = 0
		return false
	case refused:
		if a.refusals == 0 {
			a.refusedSince = now
		}
		a.refusals++
		dead = a.refusals >= deadAfter && now.Sub(a.refusedSince) >= deadAfterAge
		if !dead {
			return false
		}
	}
	delete(s.entries, name) // if the directory has the name again, it is a new entry
	return dead
}

// retrySoon makes the entries due soon, after a success has shown that the store is back. An entry that the store
// has refused keeps its delay.
func (s *schedule) retrySoon(now time.Time) {
	for _, a := range s.entries {
		if soon := now.Add(jittered(firstDelay)); a.refusals == 0 && a.due.After(soon) {
			a.due = soon
		}
	}
}

// jittered returns a random duration between half of d and d. Without the jitter, entries and
// nodes that failed together would also try again together.
func jittered(d time.Duration) time.Duration { return d/2 + rand.N(d/2) }
