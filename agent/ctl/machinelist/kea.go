// SPDX-License-Identifier: Apache-2.0

package machinelist

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// keaLifetime is the folded title by which the lease files of Kea are recognized.
const keaLifetime = "validlifetime"

// keaRow matches a row of these files: the IP, one or two identifiers, the lifetime and the time of expiry.
var keaRow = regexp.MustCompile(`(?m)^[[:xdigit:].:]+(,[[:xdigit:]:]*){1,2},\d+,\d{10},\d+,`)

// lease is what Kea's file says about a row.
type lease struct {
	// expiry is in seconds since 1970, and 0 if it is unknown.
	expiry    int64
	isExpired bool
}

// readLease notes in e whether the lease of a row has ended. Kea's files have numbers for the state and the type, and
// the dumps of its databases have words.
func (h header) readLease(e *entry, cells []string, now time.Time) {
	const infinite = "4294967295"
	field := func(title string) string {
		cell := cellAt(cells, slices.Index(h.folded, title))
		if number, err := strconv.ParseFloat(cell, 64); err == nil { // A spreadsheet may write 0.0.
			return strconv.FormatFloat(number, 'f', -1, 64)
		}
		return fold(cell)
	}
	expiry, err := strconv.ParseInt(cellAt(cells, slices.Index(h.folded, "expire")), 10, 64)
	e.lease = &lease{expiry: expiry, isExpired: err == nil && field(keaLifetime) != infinite && expiry < now.Unix()}
	switch {
	case field(keaLifetime) == "0" || !slices.Contains([]string{"", "0", "default", "assigned"}, field("state")):
		e.ignored = "its lease has ended"
	case !slices.Contains([]string{"", "0", "iana"}, field("leasetype")):
		e.ignored = "it leases a prefix or a temporary IP"
	}
}

// replayLeases drops the rows that a later one replaces, because Kea appends a row for each change of a lease. It puts
// the newest leases first, so that a machine with several gets the IP of that one.
func replayLeases(entries []entry) []entry {
	lastLine := map[string]int{}
	for _, e := range entries {
		if e.lease != nil {
			lastLine[e.ipText] = e.Line
		}
	}
	var leases, others []entry
	for _, e := range entries {
		switch {
		case e.lease == nil:
			others = append(others, e)
		case lastLine[e.ipText] == e.Line:
			leases = append(leases, e)
		}
	}
	slices.SortStableFunc(leases, func(a, b entry) int { return cmp.Compare(b.lease.expiry, a.lease.expiry) })
	return append(others, leases...)
}
