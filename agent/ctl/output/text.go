// SPDX-License-Identifier: Apache-2.0

package output

import (
	"fmt"
	"strings"
	"time"
)

// Time formats a time. The zero time is "".
func Time(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.UTC().Format(time.RFC3339)
}

// Duration formats a duration without zero parts: 15m, not 15m0s.
func Duration(d time.Duration) string {
	s := d.String()
	for _, zero := range []string{"m0s", "h0m"} {
		if strings.HasSuffix(s, zero) {
			s = s[:len(s)-2] // cuts "0s" or "0m", and keeps the unit before it
		}
	}
	return s
}

// Prefixed returns text behind prefix, or "" if text is empty.
func Prefixed(prefix, text string) string {
	if text == "" {
		return ""
	}
	return prefix + text
}

// OneLine returns the text of err on one line. Joined errors have a line each.
func OneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// Count returns n with a noun: "1 pool", "2 pools".
func Count(n int, what string) string { return CountIrregular(n, what, what+"s") }

// CountIrregular is Count for a noun whose plural does not just add an s.
func CountIrregular(n int, one, many string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %s", n, many)
}

// IsOrAre is the verb that goes with n things.
func IsOrAre(n int) string {
	if n == 1 {
		return "is"
	}
	return "are"
}

// DryRunMark returns the mark for the output of a dry run.
func DryRunMark(dryRun bool) string {
	if dryRun {
		return " (dry run)"
	}
	return ""
}

// YesOrNo returns b as a cell of a table.
func YesOrNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// InSpace returns the words that follow an address or a block of an address space, or "" for the default space.
func InSpace(name string) string { return Prefixed(" in address space ", name) }
