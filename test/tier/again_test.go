// SPDX-License-Identifier: Apache-2.0

package main

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/allod/allod/test/fixture"
)

// The messages of this project's tests, and of the Go runtime, for which no test runs again.
func TestFinal(t *testing.T) {
	a, other := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	web, db := fixture.Sandbox{Pod: "web", ContainerID: "c1"}, fixture.Sandbox{Pod: "db", ContainerID: "c2"}
	holding := func(s fixture.Sandbox, a netip.Addr) fixture.Holding {
		return fixture.Holding{Address: a, State: fixture.Allocated, Pod: s.Pod, ContainerID: s.ContainerID, IfName: "eth0"}
	}
	judged := func(stored []fixture.Holding, given ...fixture.Sandbox) string {
		var l fixture.Ledger
		for _, s := range given {
			l.Added(s, a)
		}
		return "    x_test.go:1: " + l.Judge(stored).Err().Error()
	}
	const address = "an address given twice, freed in use or leaked"
	tests := map[string]struct{ output, want string }{
		"given twice":    {judged([]fixture.Holding{holding(web, a), holding(db, a)}, web, db), address},
		"leaked":         {judged([]fixture.Holding{holding(web, a), holding(db, other)}, web), address},
		"freed in use":   {judged(nil, web), address},
		"race":           {"==================\nWARNING: DATA RACE\nWrite at", "a data race"},
		"panic":          {"--- FAIL: TestX (0.00s)\npanic: boom [recovered, repanicked]\n", "a panic"},
		"time-out":       {"panic: test timed out after 1s\n", "a panic"},
		"of a program":   {"    x_test.go:1: agent has ended (exit status 2): panic\n        fatal error: all goroutines are asleep\n", "a panic"},
		"of a handler":   {"http: panic serving 127.0.0.1:1: boom\ngoroutine 7 [running]:\n", "a panic"},
		"out of time":    {"    x_test.go:1: not so after 2m0s: the agent is ready\n", ""},
		"said by check":  {"    x_test.go:1: two pods may be using one address: traffic reaches either of them (INV-1)\n", ""},
		"another rule":   {"    x_test.go:1: breaks INV-16\n", ""},
		"a waiting leak": {"found unexpected goroutines:\n[Goroutine 7 in state select, with x on top of the stack:\n", ""},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			if got := final(tt.output); got != tt.want {
				t.Errorf("%q, want %q", got, tt.want)
			}
		})
	}
}

// If the tier fails anyway, no test runs again.
func TestHopeless(t *testing.T) {
	failures := func(n int) (fs []Failure) {
		for i := range n {
			fs = append(fs, Failure{Package: "p", Test: "Test" + string(rune('A'+i))})
		}
		return fs
	}
	tests := map[string]struct {
		tally Tally
		want  string
	}{
		"five":                      {Tally{Failures: failures(5)}, ""},
		"six":                       {Tally{Failures: failures(6)}, "6 tests failed"},
		"one, six times by -count":  {Tally{Failures: append(failures(1), append(failures(1), append(failures(1), failures(3)...)...)...)}, ""},
		"one for good":              {Tally{Failures: append(failures(1), Failure{Package: "p", Test: "TestX", Final: "a panic"})}, "p TestX: a panic"},
		"one, and a broken package": {Tally{Failures: failures(1), Broken: []string{"q"}}, "q"},
		"one, and a skipped one":    {Tally{Failures: failures(1), SkippedTests: []string{"TestY"}}, "TestY"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			if got := tt.tally.hopeless(); (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
				t.Errorf("%q, want %q", got, tt.want)
			}
		})
	}
}
