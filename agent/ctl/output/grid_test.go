// SPDX-License-Identifier: Apache-2.0

package output

import (
	"encoding/csv"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"

	"pgregory.net/rapid"
)

// A spreadsheet finds no formula, whether it splits at commas or at semicolons, and ordinary values arrive whole.
func TestCSVHasNoFormula(t *testing.T) {
	formula := regexp.MustCompile(`(^|;)[\s"]*[=+\-@]|[\t\r\n\x1b]`)
	ordinary := regexp.MustCompile(`^[a1][a1 ,"=+@-]*$`)
	rapid.Check(t, func(t *rapid.T) {
		cell := rapid.StringOf(rapid.RuneFrom([]rune("=+-@\t\r\n \u00a0\x1b\",;a1"))).Draw(t, "cell")
		long := strings.Repeat("x", 5000)
		var text strings.Builder
		if err := NewGrid("OWNER IN_USE", [][]string{{cell, long}}).WriteCSV(&text, true); err != nil {
			t.Fatal(err)
		}
		records, err := csv.NewReader(strings.NewReader(text.String())).ReadAll()
		if err != nil || len(records) != 2 || !strings.HasPrefix(text.String(), "owner,in_use\r\n") || records[1][1] != long {
			t.Fatalf("%q: %v", text.String(), err)
		}
		if got := records[1][0]; formula.MatchString(got) || (ordinary.MatchString(cell) && got != cell) {
			t.Fatalf("%q became %q", cell, got)
		}
	})
}

func TestGridFitsTerminal(t *testing.T) {
	colors := regexp.MustCompile("\x1b\\[[0-9]+m")
	rapid.Check(t, func(t *rapid.T) {
		owner := rapid.StringMatching(`[a-zä/]{1,300}`).Draw(t, "owner")
		g := NewGrid("ADDRESS STATE OWNER NODE", [][]string{{"fd00:64:0:a1b2:c3d4:e5f6:1234:5680", "cooling", owner, "node-a"}, {"10.0.0.1", "", "b", ""}})
		g.Columns[1].ColorOf = func(string) Color { return Red }
		g.Columns[2].CanShrink = true
		terminal := Terminal{Width: rapid.IntRange(80, 200).Draw(t, "width"), Interactive: true}
		text := g.Text(terminal, true)
		for line := range strings.SplitSeq(text, "\n") {
			if utf8.RuneCountInString(line) > terminal.Width {
				t.Fatalf("wider than %d:\n%s", terminal.Width, text)
			}
		}
		terminal.Colored = true
		if colored := g.Text(terminal, true); colored == text || colors.ReplaceAllString(colored, "") != text {
			t.Fatalf("colours are missing, or move the columns:\n%s", colored)
		}
		if piped := g.Text(Terminal{Width: DefaultWidth}, false); !strings.Contains(piped, owner) || strings.Contains(piped, "OWNER") {
			t.Fatalf("a pipe gets:\n%s", piped)
		}
	})
}
