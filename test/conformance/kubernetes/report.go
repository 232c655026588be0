// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// result is the end of one spec, as test/tools/kubernetes/suite writes it.
type result struct {
	Name     string
	State    string // Ginkgo's name. Every state other than passed and skipped is a failure.
	Duration time.Duration
	Message  string // why the spec failed or skipped itself
}

const (
	passed  = "passed"
	skipped = "skipped"
)

// counts has the number of a group's specs for each way to end.
type counts struct{ passed, failed, skipped, notRun int }

func (g *groupRun) countResults() counts {
	var n counts
	for _, r := range g.results {
		switch r.State {
		case passed:
			n.passed++
		case skipped:
			n.skipped++
		default:
			n.failed++
		}
	}
	for _, name := range g.specs {
		if !slices.ContainsFunc(g.results, func(r result) bool { return r.Name == name }) {
			n.notRun++
		}
	}
	return n
}

// judgeResults returns an error unless every spec has passed or skipped itself, and at least one
// spec of each group has passed.
func judgeResults(runs []*groupRun) error {
	var errs []error
	for _, g := range runs {
		switch n := g.countResults(); {
		case n.failed > 0 || n.notRun > 0:
			errs = append(errs, fmt.Errorf("group %s: %d specs failed and %d did not run", g.name, n.failed, n.notRun))
		case n.passed == 0:
			errs = append(errs, fmt.Errorf("group %s: every spec skipped itself", g.name))
		}
	}
	return errors.Join(errs...)
}

// printReport lists the excluded specs and those that did not pass, and ends with the counts.
func printReport(out io.Writer, runs []*groupRun) {
	var excluded []excludedSpec
	var skips, failures []result
	for _, g := range runs {
		excluded = append(excluded, g.excluded...)
		for _, r := range g.results {
			if r.State == skipped {
				skips = append(skips, r)
			} else if r.State != passed {
				failures = append(failures, r)
			}
		}
	}
	slices.SortStableFunc(excluded, func(a, b excludedSpec) int { return strings.Compare(a.reason, b.reason) })
	for i, e := range excluded {
		if i == 0 || e.reason != excluded[i-1].reason {
			fmt.Fprintf(out, "\nExcluded: %s\n", e.reason)
		}
		fmt.Fprintf(out, "  %s\n", e.name)
	}
	printResults(out, "Skipped by the spec itself", skips)
	printResults(out, "Failed", failures)

	fmt.Fprintln(out)
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "group\tpassed\tfailed\tnot run\tskipped\texcluded\tminutes")
	for _, g := range runs {
		n := g.countResults()
		fmt.Fprintf(table, "%s\t%d\t%d\t%d\t%d\t%d\t%.1f\n", g.name, n.passed, n.failed, n.notRun, n.skipped, len(g.excluded), g.duration.Minutes())
	}
	_ = table.Flush()
}

func printResults(out io.Writer, title string, results []result) {
	if len(results) > 0 {
		fmt.Fprintf(out, "\n%s:\n", title)
	}
	for _, r := range results {
		fmt.Fprintf(out, "  %s\n      %.300s\n", r.Name, strings.Join(strings.Fields(r.Message), " "))
	}
}
