// SPDX-License-Identifier: Apache-2.0

package machinelist

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The words with which lists say that an entry does not count, in the form of fold. "Inactive" and "offline" are not among
// them, because a machine that is switched off keeps its IP.
var (
	stateTitles = []string{"state", "status", "addressstate", "leasestate", "leasestatus", "leasetype", "bindingstate"}
	// endedWords can also be keys. The states could be names, and count only as the value of a state.
	endedWords  = []string{"expired", "released", "declined", "abandoned", "disabled", "deleted", "ignore"}
	endedStates = []string{"free", "offered", "expiredreclaimed"}
	// unsureStates can also describe a machine that runs.
	unsureStates = []string{"conflict", "deprecated", "backup", "release"}
	switches     = []string{"enabled", "usefixedip"}
	yes          = []string{"yes", "true", "1", "x"}
	no           = []string{"no", "false", "0", "null"}
)

// isAboutEnd reports whether a column with this folded title can say that an entry does not count.
func isAboutEnd(title string) bool {
	return slices.Contains(switches, title) || slices.Contains(stateTitles, title) || slices.Contains(endedWords, title)
}

// findEnd returns the word with which this field marks an entry that does not count, or "". Both arguments are folded.
func findEnd(key, value string) string {
	switch {
	case slices.Contains(stateTitles, key) && slices.Contains(slices.Concat(endedWords, endedStates, unsureStates), value):
		return value
	case slices.Contains(endedWords, key) && slices.Contains(yes, value):
		return key
	case slices.Contains(switches, key) && slices.Contains(no, value):
		return "disabled"
	}
	return ""
}

// loneEnd matches one of endedWords that fills a cell, or that follows an address and ends the cell.
var loneEnd = regexp.MustCompile(`(?i)(?:^|[,;|\t(\[<]|  |[.:][[:xdigit:]]+ )[ "']*(` + strings.Join(endedWords, "|") + `)["']? ?(?:$|[,;|\t)\]/]|  )`)

// findEndInLine is findEnd for a line without a header, in which each word may be the key of the next. mention is one of
// endedWords that seems to be about something else, as in "IPv6 disabled".
func findEndInLine(content string) (end, mention string) {
	const routerOSDisabled = "X" // after the number of the entry
	words := splitWords(content)
	if len(words) > 1 && strings.Trim(words[0], "0123456789") == "" && strings.TrimRight(words[1], "RDB") == routerOSDisabled {
		return "disabled", ""
	}
	var folded []string
	for _, word := range words {
		if f := fold(word); f != "" && !strings.HasPrefix(word, "/") { // not the closing tags of XML
			folded = append(folded, f)
		}
	}
	for i, key := range folded {
		value := cellAt(folded, i+1)
		if end := findEnd(key, value); end != "" {
			return end, ""
		}
		if slices.Contains(endedWords, key) && !slices.Contains(no, value) {
			mention = key
		}
	}
	if mention != "" && loneEnd.MatchString(content) {
		return mention, ""
	}
	return "", mention
}

func describeMark(word string) string { return `it is marked "` + word + `"` }

// expiryTitle matches the title of a column with the ends of leases.
var expiryTitle = regexp.MustCompile(`(?i)\b((lease ?)?(expir(es|y|ation)( ?time)?|ends?)|valid until)\b`)

// doubtExpiry returns a doubt if the cell begins with a time that has passed, or "". The lease is read all the same,
// because its machine has usually renewed it since the list was made.
func doubtExpiry(cell string, now time.Time) string {
	const dayInAnyZone = 36 * time.Hour
	word := cellAt(strings.Fields(cell), 0)
	var readings []time.Time
	if seconds, err := strconv.ParseInt(word, 10, 64); err == nil && len(word) == len("1800000000") {
		readings = append(readings, time.Unix(seconds, 0))
		word = readings[0].UTC().Format(time.DateTime + " MST")
	}
	for _, layout := range []string{"2006-1-2", "2006/1/2", "1/2/2006", "2/1/2006", "2.1.2006"} {
		if day, err := time.Parse(layout, strings.Split(word, "T")[0]); err == nil {
			readings = append(readings, day.Add(dayInAnyZone))
		}
	}
	if len(readings) == 0 || !slices.MaxFunc(readings, time.Time.Compare).Before(now) {
		return ""
	}
	return fmt.Sprintf("its lease has expired (%s); delete the row if the machine is gone, or export the list again", word)
}
