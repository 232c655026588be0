// SPDX-License-Identifier: Apache-2.0

package history

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Moment is a time that the operator has named.
type Moment struct {
	time.Time
	// IsZoneAssumed is true if the text had no time zone, and the local one was used.
	IsZoneAssumed bool
}

// ParseMoment parses the value of --at. A time without a zone is in the zone of now, and a time without a date is
// on the day of now. It returns an error for a time that is ambiguous or in the future.
func ParseMoment(text string, now time.Time) (Moment, error) {
	m, err := parseAnyForm(strings.TrimSpace(text), now)
	if err != nil {
		return Moment{}, err
	}
	if m.After(now) {
		return Moment{}, fmt.Errorf("%q is in the future: it means %s, and now it is %s. For an earlier day, add the date: %q",
			text, m.In(now.Location()).Format(time.RFC3339), now.Format(time.RFC3339), yesterdayAt(m, now))
	}
	if m.Before(time.Unix(0, 0)) {
		return Moment{}, fmt.Errorf("%q is before 1970; check the year", text)
	}
	m.Time = m.Truncate(time.Second)
	return m, nil
}

// yesterdayAt returns the value of --at for the day before now, at the time of day of m.
func yesterdayAt(m Moment, now time.Time) string {
	layout := "15:04"
	if m.Second() != 0 {
		layout = time.TimeOnly
	}
	if !m.IsZoneAssumed {
		layout += "Z07:00"
	}
	return now.In(m.Location()).AddDate(0, 0, -1).Format(time.DateOnly) + " " + m.Format(layout)
}

func parseAnyForm(text string, now time.Time) (Moment, error) {
	if age, ok := parseAge(text); ok {
		return Moment{Time: now.Add(-age)}, nil
	}
	full := strings.Replace(text, " ", "T", 1)
	if !strings.Contains(full, "T") {
		full = now.Format(time.DateOnly) + "T" + full
	}
	for _, layout := range []string{"2006-01-02T15:04:05", "2006-01-02T15:04"} {
		if t, err := time.Parse(layout+"Z07:00", full); err == nil {
			return Moment{Time: t}, nil
		}
		if wallClock, err := time.Parse(layout, full); err == nil {
			t, err := placeInZone(wallClock, now.Location())
			return Moment{Time: t, IsZoneAssumed: true}, err
		}
	}
	return Moment{}, fmt.Errorf(`%q is not a clear point in time; write "14:05", "2026-12-27 14:05", "2026-12-27T14:05:00Z" or "1h ago"`, text)
}

// parseAge parses "1h30m ago", "2d ago" and "-1h".
func parseAge(text string) (time.Duration, bool) {
	amount, isAge := strings.CutSuffix(text, " ago")
	if !isAge {
		amount, isAge = strings.CutPrefix(text, "-")
	}
	if !isAge {
		return 0, false
	}
	if number, inDays := strings.CutSuffix(amount, "d"); inDays {
		days, err := strconv.ParseUint(number, 10, 16)
		return time.Duration(days) * 24 * time.Hour, err == nil
	}
	age, err := time.ParseDuration(amount)
	return age, err == nil && age >= 0
}

// placeInZone returns the instant at which the clocks of a zone showed wallClock, which is given as if it were UTC.
// Around a change of daylight saving time there can be two such instants, or none.
func placeInZone(wallClock time.Time, zone *time.Location) (time.Time, error) {
	var found []time.Time
	for _, days := range []int{-1, 1} {
		_, offset := wallClock.AddDate(0, 0, days).In(zone).Zone()
		t := wallClock.Add(-time.Duration(offset) * time.Second).In(zone)
		_, actual := t.Zone()
		isRepeat := len(found) > 0 && found[0].Equal(t)
		if actual == offset && !isRepeat {
			found = append(found, t)
		}
	}
	text := wallClock.Format(time.DateTime)
	switch len(found) {
	case 0:
		return time.Time{}, fmt.Errorf("%s does not exist in the local time zone, because the clocks went forward; give the time in UTC, with a Z at its end", text)
	case 1:
		return found[0], nil
	}
	return time.Time{}, fmt.Errorf("%s is ambiguous, because the clocks went back; write %s or %s", text, found[0].Format(time.RFC3339), found[1].Format(time.RFC3339))
}
