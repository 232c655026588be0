// SPDX-License-Identifier: Apache-2.0

//go:build integration

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The tests of a real package: some run again, and the tier passes or fails accordingly. The race
// detector needs a C compiler.
func TestSecondChances(t *testing.T) {
	const pkg = "github.com/allod/allod/test/tier/testdata/again"
	tests := []struct {
		run     string
		again   int // number of further runs
		verdict []string
		shown   []string
	}{
		{
			run: "Steady|Flaky", again: 2,
			shown: []string{
				"tier: 3 passed, 0 failed\n", "then passed alone: 2\n", "  " + pkg + " TestFlaky\n", "  " + pkg + " TestFlakyToo\n",
				"flaky: " + pkg + " TestFlaky failed first with\n-test.shuffle ", "out of luck\n", "out of luck, too\n",
			},
		},
		{run: "Steady|Always", again: 2, verdict: []string{"1 tests failed"}, shown: []string{"tier: 1 passed, 1 failed\n", "never in luck"}},
		{run: "Race", verdict: []string{"1 tests failed"}, shown: []string{"no failed test runs again: " + pkg + " TestRace: a data race"}},
		{run: "Exits", verdict: []string{"1 tests failed"}, shown: []string{"TestExits: its process ended before its tests did"}},
	}
	for _, tt := range tests {
		t.Run(tt.run, func(t *testing.T) {
			t.Setenv("ALLOD_TIER_MARKS", t.TempDir())
			t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -shuffle=on")
			summary := filepath.Join(t.TempDir(), "summary")
			var out strings.Builder
			err := run(t.Context(), []string{"-name=tier", "-race", "-summary=" + summary, "-run=" + tt.run, "./testdata/again"}, &out)
			checkVerdict(t, err, tt.verdict)
			if n := strings.Count(out.String(), "\nagain, alone "); n != tt.again {
				t.Errorf("%d further runs, want %d", n, tt.again)
			}
			lines, err := os.ReadFile(summary)
			if err != nil {
				t.Fatal(err)
			}
			var table strings.Builder
			if err := printTable(&table, lines); err != nil {
				t.Error(err)
			}
			for _, part := range tt.shown {
				if !strings.Contains(out.String(), part) {
					t.Errorf("output lacks %q", part)
				}
				if strings.Contains(part, "luck") && tt.verdict == nil && !strings.Contains(table.String(), part) {
					t.Errorf("the summary lacks %q:\n%s", part, table.String())
				}
			}
			if t.Failed() {
				t.Log(out.String())
			}
		})
	}
}
