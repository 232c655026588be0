// SPDX-License-Identifier: Apache-2.0

package delqueue

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// step advances now, starts the due entries, and ends their attempts with the verdicts of end.
func step(s *schedule, now *time.Time, later time.Duration, end func(name string) verdict) (tried, dead []string) {
	*now = now.Add(later)
	tried, _ = s.startDueEntries(*now)
	for _, name := range tried {
		if s.finishAttempt(name, end(name), *now) {
			dead = append(dead, name)
		}
	}
	return tried, dead
}

func all(v verdict) func(string) verdict { return func(string) verdict { return v } }

// Each success allows one more attempt at once. A failure resets the number.
func TestScheduleSpeed(t *testing.T) {
	now := time.Now()
	s := newSchedule()
	var names []string
	for i := range 200 {
		names = append(names, fmt.Sprint(i))
	}
	s.syncEntries(names, now)
	for i, c := range []struct {
		end  verdict
		want int
	}{{done, 4}, {done, 8}, {done, 16}, {done, 32}, {done, 32}, {failed, 32}, {gone, 4}, {refused, 4}, {done, 4}, {done, 8}} {
		if tried, _ := step(s, &now, firstDelay, all(c.end)); len(tried) != c.want {
			t.Errorf("step %d: %d at once, want %d", i, len(tried), c.want)
		}
	}
}

// An entry is dead after several refusals in a row, over minutes. Single refusals do not count,
// because an API server that restarts again and again refuses some requests.
func TestScheduleDeath(t *testing.T) {
	for name, c := range map[string]struct {
		ends []verdict // of successive attempts
		dies bool
	}{
		"refused":                    {[]verdict{refused}, true},
		"away":                       {[]verdict{failed}, false},
		"away, and refused at times": {[]verdict{refused, refused, refused, refused, failed}, false},
	} {
		t.Run(name, func(t *testing.T) {
			start := time.Now()
			now, n, died := start, 0, false
			s := newSchedule()
			for now.Sub(start) < 24*time.Hour && !died {
				s.syncEntries([]string{"a"}, now)
				_, dead := step(s, &now, firstDelay, func(string) verdict { n++; return c.ends[(n-1)%len(c.ends)] })
				died = len(dead) > 0
			}
			if died != c.dies || died && (n < deadAfter || now.Sub(start) < deadAfterAge) {
				t.Errorf("dead %v after %d attempts and %v", died, n, now.Sub(start))
			}
		})
	}
}

// Among the due entries, the one with the fewest failures comes first.
func TestScheduleOrder(t *testing.T) {
	now := time.Now()
	s := newSchedule()
	bad := []string{"a", "b", "c", "d", "e"}
	s.syncEntries(bad, now)
	for range 3 {
		step(s, &now, maxDelay, all(failed))
	}
	s.syncEntries(append(bad, "new"), now.Add(maxDelay))
	if tried, _ := step(s, &now, 2*maxDelay, all(done)); !slices.Equal(tried[:1], []string{"new"}) {
		t.Errorf("%v", tried)
	}
}
