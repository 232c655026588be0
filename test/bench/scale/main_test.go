// SPDX-License-Identifier: Apache-2.0

//go:build integration

package scale

import (
	"context"
	"flag"
	"fmt"
	"os"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/allod/allod/test/fixture"
)

var (
	shrink    = flag.Int("shrink", 1, "divide the large sizes by this number, for a quick try")
	samples   = flag.Int("samples", 40, "measurements of which a median is taken")
	churnTime = flag.Duration("churn", 10*time.Minute, "duration of the churn on one node")
	idleTime  = flag.Duration("idle", 10*time.Minute, "time for which the idle agent is measured; it should include several resyncs")
	dels      = flag.Int("dels", 120_000, "DELs after which an ADD is measured again, including those of the churn")
	profiles  = flag.String("profiles", "", "directory for CPU and heap profiles of the agent, the collector and the API server")
)

var (
	programs fixture.Programs
	began    = time.Now()
	results  []string // the rows of the final table
)

func TestMain(m *testing.M) {
	flag.Parse()
	var remove func()
	var err error
	programs, remove, err = fixture.FindPrograms(context.Background(), "bench-scale", "ptp", "loopback")
	code := 1
	if err != nil {
		fmt.Fprintln(os.Stderr, "test/bench/scale:", err)
	} else {
		code = m.Run()
		printResults()
	}
	remove()
	os.Exit(code)
}

func printResults() {
	if len(results) == 0 {
		return // TestSweep has a table of its own
	}
	fmt.Printf("\nPrograms: %s\n\n", programs.Bin)
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 1, ' ', 0)
	fmt.Fprintln(table, "| what\t| measured\t| budget\t|\t|\n|---\t|---\t|---\t|---\t|")
	for _, row := range results {
		fmt.Fprintln(table, row)
	}
	_ = table.Flush() // there is no other place to report to
}

// shrunk returns a large size of the budgets, divided by -shrink, but at least the small size.
func shrunk(size, smallest int) int { return max(size / *shrink, smallest) }

func printProgress(format string, args ...any) {
	fmt.Printf("%6.0fs  %s\n", time.Since(began).Seconds(), fmt.Sprintf(format, args...))
}

// record adds a figure without a budget to the results.
func record(what, measured string) {
	printProgress("%s: %s", what, measured)
	results = append(results, fmt.Sprintf("| %s\t| %s\t|\t|\t|", what, measured))
}

// recordBudget adds a figure with its budget to the results.
func recordBudget(what, measured, budget string, isMet bool) {
	verdict := "MISSED"
	if isMet {
		verdict = "met"
	}
	printProgress("%s: %s (%s: %s)", what, measured, budget, verdict)
	results = append(results, fmt.Sprintf("| %s\t| %s\t| %s\t| %s\t|", what, measured, budget, verdict))
}

// recordLimit is recordBudget for an upper limit.
func recordLimit(what string, measured, limit float64, unit string) {
	recordBudget(what, fmt.Sprintf("%.2f %s", measured, unit), fmt.Sprintf("≤ %g %s", limit, unit), measured <= limit)
}

// recordRatio is recordBudget for a limit on large divided by small.
func recordRatio(what string, large, small, limit float64, unit string) {
	measured := fmt.Sprintf("%.2f× (%.2f against %.2f %s)", large/small, large, small, unit)
	recordBudget(what, measured, fmt.Sprintf("≤ %g×", limit), large <= limit*small)
}
