// SPDX-License-Identifier: Apache-2.0

//go:build integration

package bench

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

// table is printed in Markdown, its columns aligned.
type table [][]string

func (t *table) row(cells ...any) {
	row := make([]string, len(cells))
	for i, c := range cells {
		row[i] = fmt.Sprint(c)
	}
	*t = append(*t, row)
}

func (t table) print(w io.Writer) {
	width := make([]int, len(t[0]))
	for _, row := range t {
		for i, cell := range row {
			width[i] = max(width[i], len([]rune(cell)))
		}
	}
	line := func(row []string, fill string) {
		for i, cell := range row {
			fmt.Fprint(w, "|", fill, cell, strings.Repeat(fill, width[i]-len([]rune(cell))), fill)
		}
		fmt.Fprintln(w, "|")
	}
	line(t[0], " ")
	line(make([]string, len(width)), "-")
	for _, row := range t[1:] {
		line(row, " ")
	}
	fmt.Fprintln(w)
}

// budget is a measured figure with its limit.
type budget struct {
	what            string
	measured, limit float64
	unit            string
}

// budgets are printed in a table and fail no test, because a machine may be busy.
type budgets []budget

func (found *budgets) add(what string, measured, limit float64, unit string) {
	*found = append(*found, budget{what, measured, limit, unit})
}

func (found budgets) print(t *testing.T) {
	t.Helper()
	tab := table{{"budget", "measured", "limit", ""}}
	met := 0
	for _, b := range found {
		verdict := "MISSED"
		if b.measured <= b.limit {
			met, verdict = met+1, "met"
		}
		tab.row(b.what, figure(b.measured)+b.unit, "≤ "+figure(b.limit)+b.unit, verdict)
	}
	tab.print(t.Output())
	t.Attr("figures", fmt.Sprintf("budgets of a node: %d of %d met", met, len(found)))
}

func figure(f float64) string {
	if f == float64(int(f)) {
		return fmt.Sprint(int(f))
	}
	return fmt.Sprintf("%.2f", f)
}
