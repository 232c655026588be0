// SPDX-License-Identifier: Apache-2.0

//go:build integration

package main

import (
	"os"
	"strings"
	"testing"
)

// A real package with five specs and one Go test. The name of a case chooses the fault.
func TestSpecs(t *testing.T) {
	const (
		pkg = "github.com/allod/allod/test/tier/testdata/specs"
		odd = pkg + " pod a+b (c)/d"
	)
	tests := map[string]struct {
		flag, verdict string
		shown         map[string]int // parts of the output, with their number
	}{
		"count": {flag: "-count=2", shown: map[string]int{"tier: 12 passed, 0 failed\n": 1, " in 1 packages": 1, "pod a+b (c)/d too: 3 of 4\n": 2}},

		"flaky":             {verdict: "1 tests failed", shown: map[string]int{"5 passed, 1 failed\n": 1, odd + "\n": 1, "out of luck": 1, "-ginkgo.seed ": 1}},
		"ordered":           {verdict: "1 tests failed", shown: map[string]int{"4 passed, 1 failed\n": 1, "blocked " + pkg + " pod life ends\n": 1}},
		"invariant":         {verdict: "1 tests failed", shown: map[string]int{"out of luck": 1, ": breaks INV-3": 1}},
		"panic":             {verdict: "1 tests failed", shown: map[string]int{"fail  " + odd + "\n": 1}},
		"race":              {verdict: "1 tests failed", shown: map[string]int{"fail  " + odd + "\n": 1, "5 passed, 1 failed\n": 1}},
		"exit":              {verdict: "1 tests failed", shown: map[string]int{"fail  " + odd + "\n": 1}},
		"BeforeSuite fails": {verdict: "outside their tests", shown: map[string]int{"no cluster": 1}},
		"AfterSuite fails":  {verdict: "outside their tests"},

		"skip":              {verdict: "proves nothing: pod a+b (c)/d", shown: map[string]int{"5 passed, 0 failed, 1 skipped\n": 1}},
		"pending":           {verdict: "proves nothing: pod waits", shown: map[string]int{"6 passed, 0 failed, 1 skipped\n": 1}},
		"focus":             {verdict: "proves nothing: TestSpecs", shown: map[string]int{"programmatic focus": 1}},
		"BeforeSuite skips": {verdict: "proves nothing: TestSpecs"},

		"a spec and a test by name": {flag: "-run=^pod .*/d$|Plain", shown: map[string]int{"tier: 2 passed": 1, odd + "\n": 1, "TestPlain\n": 1}},
		"an ordered spec by name":   {flag: "-run=then runs", shown: map[string]int{"tier: 3 passed": 1, " pod life ": 3}},
		"the suite by name":         {flag: "-run=TestSpecs", shown: map[string]int{"tier: 5 passed": 1}},
		"no such name":              {flag: "-run=nothing", verdict: `no test or spec matches "nothing"`},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Setenv("ALLOD_TIER_MARKS", t.TempDir())
			t.Setenv("ALLOD_TIER_CASE", name)
			t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -count=1") // Go's cache does not see that variable, which is read before the tests.
			args := []string{"-name=tier", "-race", "-list"}
			if tt.flag != "" {
				args = append(args, tt.flag)
			}
			var out strings.Builder
			err := run(t.Context(), append(args, "./testdata/specs"), &out)
			if (err == nil) != (tt.verdict == "") || err != nil && !strings.Contains(err.Error(), tt.verdict) {
				t.Errorf("verdict %v, want %q", err, tt.verdict)
			}
			for part, want := range tt.shown {
				if got := strings.Count(out.String(), part); got != want {
					t.Errorf("the output has %q %d times, want %d", part, got, want)
				}
			}
			if t.Failed() {
				t.Log(out.String())
			}
		})
	}
}
