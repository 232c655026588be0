// SPDX-License-Identifier: Apache-2.0

package history

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func TestParseMoment(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2026, 12, 27, 15, 0, 0, 0, berlin)
	for _, tt := range []struct {
		text, utc, refusal string
		isZoneAssumed      bool
	}{
		{text: "2026-12-27T13:05:07.9Z", utc: "2026-12-27 13:05:07"},
		{text: "2026-12-27 14:05+02:00", utc: "2026-12-27 12:05:00"},
		{text: "2026-12-27 14:05", utc: "2026-12-27 13:05:00", isZoneAssumed: true},
		{text: "2026-07-01 14:05", utc: "2026-07-01 12:05:00", isZoneAssumed: true},
		{text: "14:05", utc: "2026-12-27 13:05:00", isZoneAssumed: true},
		{text: "9:05:30", utc: "2026-12-27 08:05:30", isZoneAssumed: true},
		{text: "1h ago", utc: "2026-12-27 13:00:00"},
		{text: "-1h30m", utc: "2026-12-27 12:30:00"},
		{text: "2d ago", utc: "2026-12-25 14:00:00"},
		{text: "0001-01-01T00:00:00Z", refusal: "1970"},
		{text: "15:01", refusal: "future"},
		{text: "23:00", refusal: `"2026-12-26 23:00"`},
		{text: "23:00:30Z", refusal: `"2026-12-26 23:00:30Z"`},
		{text: "2026-10-25 02:30", refusal: "2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01:00"},
		{text: "2026-03-29 02:30", refusal: "does not exist"},
		{text: "1h", refusal: "not a clear"},
		{text: "-1h ago", refusal: "not a clear"},
		{text: "2026-12-27", refusal: "not a clear"},
		{text: "01/02/2026 14:05", refusal: "not a clear"},
		{text: "14:05 CST", refusal: "not a clear"},
		{text: "", refusal: "not a clear"},
	} {
		m, err := ParseMoment(tt.text, now)
		switch {
		case tt.refusal != "":
			if err == nil || !strings.Contains(err.Error(), tt.refusal) {
				t.Errorf("%q: %v, %v; want an error with %q", tt.text, m, err, tt.refusal)
			}
		case err != nil || m.UTC().Format(time.DateTime) != tt.utc || m.IsZoneAssumed != tt.isZoneAssumed:
			t.Errorf("%q: %v (assumed: %t), %v; want %s", tt.text, m.UTC(), m.IsZoneAssumed, err, tt.utc)
		}
	}
}
