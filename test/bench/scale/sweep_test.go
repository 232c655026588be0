// SPDX-License-Identifier: Apache-2.0

//go:build integration

package scale

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"
)

var (
	onlyCalls = flag.String("calls", "", "regular expression that selects the commands of TestSweep")
	cutoff    = flag.Duration("cutoff", 3*time.Minute, "CPU time after which TestSweep ends a command")
)

// sweepBudget is the most that ten times the size may cost.
const sweepBudget = 12

// size has the dimensions of a cluster with LANs. reservations counts MAC reservations.
type size struct{ pools, ranges, networks, reservations, vms, services int }

// sweepSizes are the usual size, ten times that in each dimension, and ten times that in all of them.
var sweepSizes = []struct {
	name string
	size
}{
	{"usual", size{50, 500, 200, 4000, 500, 1000}},
	{"pools", size{500, 500, 200, 4000, 500, 1000}},
	{"ranges", size{50, 5000, 200, 4000, 500, 1000}},
	{"networks", size{50, 500, 2000, 4000, 500, 1000}},
	{"reservations", size{50, 500, 200, 40_000, 500, 1000}},
	{"vms", size{50, 500, 200, 4000, 5000, 1000}},
	{"services", size{50, 500, 200, 4000, 500, 10_000}},
	{"all", size{500, 5000, 2000, 40_000, 5000, 10_000}},
}

// spent is the CPU time of a call.
type spent struct {
	cpu      time.Duration
	isCutOff bool // the call would have taken longer
}

func (s spent) String() string {
	if s.isCutOff {
		return fmt.Sprint("cut off at ", s.cpu.Milliseconds())
	}
	return fmt.Sprint(s.cpu.Milliseconds())
}

// TestSweep measures the CPU time of everything that a user calls, at each of sweepSizes.
func TestSweep(t *testing.T) {
	bySize := map[string]map[string]spent{}
	for _, at := range sweepSizes {
		t.Run(at.name, func(t *testing.T) {
			s := newSite(t, at.size)
			bySize[at.name] = s.spent
			s.measureCollector()
			s.measureVerbs()
			s.measureInspections()
			s.measureChanges()
			s.measureEmbeddedStore()
		})
	}
	printSweep(bySize)
}

func (s *site) note(call string, cost spent) {
	printProgress("%s: %s: %s ms", s.Name(), call, cost)
	s.spent[call] = cost
}

func isSelected(call string) bool { return regexp.MustCompile(*onlyCalls).MatchString(call) }

// printSweep prints a row for each call, the worst ratio first.
func printSweep(bySize map[string]map[string]spent) {
	usual, header := bySize["usual"], "| call\t| usual, ms\t"
	cells, worst, isMissed := map[string]string{}, map[string]float64{}, map[string]bool{}
	for _, at := range sweepSizes[1:] {
		if bySize[at.name] == nil {
			continue
		}
		header += "| " + at.name + "\t"
		for call, base := range usual {
			cost, isMeasured := bySize[at.name][call]
			ratio := cost.cpu.Seconds() / base.cpu.Seconds()
			cell := fmt.Sprintf("%.1f×", ratio)
			switch {
			case !isMeasured:
				cell = "-"
			case cost.isCutOff || base.isCutOff:
				cell, ratio = "cut off at "+cell, max(ratio, sweepBudget+1)
			}
			cells[call] += "| " + cell + "\t"
			worst[call] = max(worst[call], ratio)
			isMissed[call] = isMissed[call] || (ratio > sweepBudget && at.name != "all")
		}
	}
	fmt.Printf("\nPrograms: %s\nThe budget is %d× the CPU time at the usual size.\n\n", programs.Bin, sweepBudget)
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 1, ' ', 0)
	fmt.Fprintf(table, "%s|\t|\n%s|\n", header, strings.Repeat("|---\t", strings.Count(header, "|")+1))
	byRatio := func(a, b string) int { return cmp.Or(cmp.Compare(worst[b], worst[a]), cmp.Compare(a, b)) }
	for _, call := range slices.SortedFunc(maps.Keys(usual), byRatio) {
		verdict := "met"
		if isMissed[call] {
			verdict = "MISSED"
		} else if worst[call] > sweepBudget {
			verdict = "over only with all"
		}
		fmt.Fprintf(table, "| %s\t| %s\t%s| %s\t|\n", call, usual[call], cells[call], verdict)
	}
	_ = table.Flush() // there is no other place to report to
}
