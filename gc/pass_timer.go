// SPDX-License-Identifier: Apache-2.0

package gc

import (
	"time"

	"github.com/allod/allod/internal/loop"
)

// passTimer is the timer of the next pass. It belongs to one goroutine.
type passTimer struct {
	*time.Timer
	at   time.Time    // when the timer fires
	last time.Time    // when the last pass began
	rest loop.Backoff // shortest time between two passes, after the Plan of the first was carried out
}

func newPassTimer() *passTimer {
	return &passTimer{Timer: time.NewTimer(0), rest: loop.Backoff{First: minPassInterval, Max: maxPassInterval}}
}

func (t *passTimer) fireAfter(d time.Duration) {
	t.at = time.Now().Add(d)
	t.Reset(d)
}

// fireWithin makes the timer fire after d, unless it fires earlier. Repeated calls never delay a pass.
func (t *passTimer) fireWithin(d time.Duration) {
	if time.Until(t.at) > d {
		t.fireAfter(d)
	}
}

// fireEarly makes the next pass come after changeDelay, but no sooner than minGap after the last pass began.
func (t *passTimer) fireEarly(minGap time.Duration) {
	t.fireWithin(max(changeDelay, minGap-time.Since(t.last)))
}

// fireAfterWork makes the next pass come soon after a Plan was carried out, because there may be more to do now.
// The pause doubles each time, but starts again at the shortest if hasMoreToDo: the Plan achieved something, and
// had no room for all the work.
func (t *passTimer) fireAfterWork(hasMoreToDo bool) {
	if hasMoreToDo {
		t.rest.Reset()
	}
	t.fireEarly(t.rest.Next())
}
