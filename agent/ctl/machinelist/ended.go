// SPDX-License-Identifier: Apache-2.0

package machinelist

import (
	"slices"
	"strings"
)

// The words with which lists say that an entry does not count, in the form of fold. "Inactive" and "offline" are not among
// them, because a machine that is switched off keeps its IP.
var (
	stateTitles = []string{"state", "status", "addressstate", "leasestate", "leasestatus", "leasetype", "bindingstate"}
	// endedWords count wherever they stand. endedStates could be names, and count only as the value of a state.
	endedWords  = []string{"expired", "released", "declined", "abandoned", "disabled", "ignore"}
	endedStates = []string{"free", "offered", "conflict", "deprecated", "deleted", "expiredreclaimed"}
	yes         = []string{"yes", "true", "1", "x"}
	no          = []string{"no", "false", "0", "null"}
)

// isAboutEnd reports whether a column with this folded title can say that an entry does not count.
func isAboutEnd(title string) bool {
	return title == "enabled" || slices.Contains(stateTitles, title) || slices.Contains(endedWords, title)
}

// findEnd returns why an entry with this field does not count, or "". Both arguments are folded.
func findEnd(key, value string) string {
	switch {
	case slices.Contains(stateTitles, key) && (slices.Contains(endedWords, value) || slices.Contains(endedStates, value)):
		return describeMark(value)
	case slices.Contains(endedWords, key) && slices.Contains(yes, value):
		return describeMark(key)
	case key == "enabled" && slices.Contains(no, value):
		return describeMark("disabled")
	}
	return ""
}

// findEndInWords is findEnd for a line without a header, in which each word may be the key of the next.
func findEndInWords(words []string) string {
	const routerOSDisabled = "X" // after the number of the entry
	if len(words) > 1 && strings.Trim(words[0], "0123456789") == "" && strings.TrimRight(words[1], "RDB") == routerOSDisabled {
		return describeMark("disabled")
	}
	var folded []string
	for _, word := range words {
		if f := fold(word); f != "" && !strings.HasPrefix(word, "/") { // not the closing tags of XML
			folded = append(folded, f)
		}
	}
	for i, key := range folded {
		value := cellAt(folded, i+1)
		if slices.Contains(endedWords, key) && !slices.Contains(no, value) {
			return describeMark(key)
		}
		if why := findEnd(key, value); why != "" {
			return why
		}
	}
	return ""
}

func describeMark(word string) string { return `it is marked "` + word + `"` }
