// SPDX-License-Identifier: Apache-2.0

package kubewatch

import (
	"slices"
	"testing"
	"time"
)

var start = time.Unix(1e9, 0)

func TestNoListWithoutInterruption(t *testing.T) {
	var d RelistDeadline
	if got := d.Shorten(time.Hour, start); got != time.Hour || d.HasPassed(start) {
		t.Errorf("time-out %v, passed: %t", got, d.HasPassed(start))
	}
}

// The lists of many nodes are spread over a time that grows with the number of objects.
func TestListsAreSpread(t *testing.T) {
	for objects, latest := range map[int]time.Duration{0: 6 * time.Second, 100: 26 * time.Second, 5000: 17 * time.Minute, 1e6: 31 * time.Minute} {
		var timeouts []time.Duration
		for range 1000 {
			d := RelistDeadline{}.AfterInterruption(objects, start)
			timeout := d.Shorten(time.Hour, start)
			if d.HasPassed(start.Add(timeout-2*time.Second)) || !d.HasPassed(start.Add(timeout)) {
				t.Fatalf("%d objects: a WATCH of %v does not end at the deadline, after %v", objects, timeout, d.at.Sub(start))
			}
			timeouts = append(timeouts, timeout)
		}
		first, last := slices.Min(timeouts), slices.Max(timeouts)
		if first < 5*time.Second || first > 6*time.Second+latest/4 || last < latest*3/4 || last > latest {
			t.Errorf("%d objects: lists from %v to %v; want them from 5s to %v", objects, first, last, latest)
		}
	}
}

func TestFurtherInterruptionsDoNotPostponeTheList(t *testing.T) {
	later := start.Add(time.Minute)
	d := RelistDeadline{}.AfterInterruption(1, start).AfterInterruption(1, later)
	if got := d.Shorten(time.Hour, later); got != time.Second || !d.HasPassed(later) {
		t.Errorf("time-out %v, passed: %t", got, d.HasPassed(later))
	}
}

func TestListsBecomeRareWhileEveryWatchIsCut(t *testing.T) {
	var d RelistDeadline
	now, lists := start, 0
	for ; now.Before(start.Add(24 * time.Hour)); lists++ {
		d = d.AfterInterruption(1, now.Add(time.Minute))
		now = d.at
		d = d.AfterList(now)
	}
	if lists < 24 || lists > 60 {
		t.Errorf("%d lists in a day", lists)
	}
	now = now.Add(calmTime)
	if !d.AfterInterruption(1, now).HasPassed(now.Add(6 * time.Second)) {
		t.Error("the delay stays long after the cuts have ended")
	}
}

func TestWasInterrupted(t *testing.T) {
	for late, want := range map[time.Duration]bool{-2 * time.Second: true, -time.Millisecond: false, 5 * time.Second: false, time.Minute: true} {
		if got := WasInterrupted(start, start.Add(late)); got != want {
			t.Errorf("%v late: %t", late, got)
		}
	}
}
