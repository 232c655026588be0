// SPDX-License-Identifier: Apache-2.0

package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"regexp"
	"time"
)

const (
	chances = 2 // number of further runs for a failed test, each alone
	// mostFlaky is the highest number of flaky tests in a whole run of several tiers. If one
	// tier has more failures, none of them runs again.
	mostFlaky = 5
	// leastForAgain is the time that the further runs of a tier may always take together. They
	// may take half the time of the tier if that is longer.
	leastForAgain = 5 * time.Minute
)

var dataRace = regexp.MustCompile(`WARNING: DATA RACE|race detected during execution of test`)

// finals are messages after which a failed test does not run again, because the fault can be
// very rare. Tests that judge addresses use the words "breaks INV-n": an address was given out
// twice (INV-1), freed while in use (INV-2) or leaked (INV-3).
var finals = []struct {
	what string
	says *regexp.Regexp
}{
	{"a data race", dataRace},
	{"a panic", regexp.MustCompile(`(?m)^\s*(panic|fatal error): |goroutine \d+ [^\n]*\[running|Observed a panic|\[PANICKED\]`)},
	{"an address given twice, freed in use or leaked", regexp.MustCompile(`breaks INV-[123]\b`)},
}

// final returns the reason why a test with this output must not run again, "" if there is none.
func final(output string) string {
	for _, f := range finals {
		if f.says.MatchString(output) {
			return f.what
		}
	}
	return ""
}

// secondChances runs the failed tests again, each alone, within the time limit. If a test then
// passes, the returned tally has it as flaky. No test runs again if the tier fails anyway.
func secondChances(ctx context.Context, s selection, t Tally, limit time.Duration, out io.Writer) Tally {
	failed := t.failedTests()
	if len(failed) == 0 {
		return t
	}
	if why := t.hopeless(); why != "" {
		fmt.Fprintf(out, "\nno failed test runs again: %s\n", why)
		return t
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for _, f := range failed {
		alone := s.only(f.Package, cmp.Or(f.Suite, f.Test))
		alone.focus = focus(t.Specs, func(o Spec) bool { return o.Package == f.Package && o.Name == f.Test })
		if passesAgain(ctx, alone, f, out) {
			t = t.forgive(f)
		}
	}
	return t
}

// passesAgain reports whether the failed test passes in one of its further runs. s selects the
// test. A final failure ends the further runs.
func passesAgain(ctx context.Context, s selection, f Failure, out io.Writer) bool {
	for i := range chances {
		fmt.Fprintf(out, "\nagain, alone (%d of %d): %s %s\n", i+1, chances, f.Package, f.Test)
		t, err := goTest(ctx, s, out)
		if t.Verdict(err) == nil {
			return true
		}
		if ctx.Err() != nil {
			fmt.Fprintln(out, "no time is left for further runs")
			return false
		}
		if why := t.hopeless(); why != "" {
			fmt.Fprintf(out, "it does not run again: %s\n", why)
			return false
		}
	}
	return false
}
