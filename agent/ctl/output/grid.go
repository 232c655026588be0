// SPDX-License-Identifier: Apache-2.0

package output

import (
	"bufio"
	"encoding/csv"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/allod/allod/internal/plaintext"
)

// Grid is a table that can be written for a terminal or as CSV.
type Grid struct {
	Columns []Column
	Rows    [][]string
	// LazyRows, unless nil, takes the place of Rows. It makes the rows again for each pass, so that a long table
	// takes no memory.
	LazyRows iter.Seq[[]string]
}

// All yields the rows.
func (g Grid) All() iter.Seq[[]string] {
	if g.LazyRows != nil {
		return g.LazyRows
	}
	return slices.Values(g.Rows)
}

// IsEmpty reports whether g has no rows.
func (g Grid) IsEmpty() bool {
	for range g.All() {
		return false
	}
	return true
}

// Column describes a column of a Grid.
type Column struct {
	Title string // in capitals, with "_" for a blank
	// CanShrink lets a terminal that is too narrow show shortened cells. A file or pipe always gets whole cells.
	CanShrink bool
	// ColorOf returns the colour of a cell, or "" for none. It may be nil.
	ColorOf func(cell string) Color
}

// NewGrid returns a Grid with a plain column for each word of header.
func NewGrid(header string, rows [][]string) Grid {
	g := Grid{Rows: rows}
	for title := range strings.FieldsSeq(header) {
		g.Columns = append(g.Columns, Column{Title: title})
	}
	return g
}

const (
	wideGap, narrowGap = 3, 2 // blanks between two columns
	minShrunkWidth     = 16
)

// Text returns what WriteText writes.
func (g Grid) Text(t Terminal, withHeader bool) string {
	var text strings.Builder
	_ = g.WriteText(&text, t, withHeader) // a write to memory does not fail
	return text.String()
}

// WriteText writes the aligned rows. Empty cells show "-".
func (g Grid) WriteText(w io.Writer, t Terminal, withHeader bool) error {
	formatTitle := func(title string) string { return strings.ReplaceAll(title, "_", " ") }
	lines := g.formatLines(withHeader, formatTitle, formatCell)
	widths, gap := g.fitColumns(lines, t)

	out := bufio.NewWriter(w) // it keeps the first error for Flush
	isHeader := withHeader
	for cells := range lines {
		for i, cell := range cells {
			shown := plaintext.Shorten(cell, widths[i])
			padding := widths[i] - utf8.RuneCountInString(shown) + gap
			if colorOf := g.Columns[i].ColorOf; colorOf != nil && !isHeader && colorOf(cell) != "" {
				shown = t.Paint(colorOf(cell), shown)
			}
			if i == len(cells)-1 {
				padding = 0
			}
			fmt.Fprint(out, shown, strings.Repeat(" ", padding))
		}
		fmt.Fprintln(out)
		isHeader = false
	}
	return describeWriteError(out.Flush())
}

// formatLines yields the formatted cells of the header, if it is wanted, and of each row.
func (g Grid) formatLines(withHeader bool, formatTitle, formatCell func(string) string) iter.Seq[[]string] {
	return func(yield func([]string) bool) {
		var titles []string
		for _, c := range g.Columns {
			titles = append(titles, formatTitle(c.Title))
		}
		if withHeader && !yield(titles) {
			return
		}
		for row := range g.All() {
			cells := make([]string, len(row))
			for i, cell := range row {
				cells[i] = formatCell(cell)
			}
			if !yield(cells) {
				return
			}
		}
	}
}

// fitColumns returns the width of each column and the gap between them. If the lines are too wide for t, it first
// narrows the gap, and then the widest of the columns that can shrink.
func (g Grid) fitColumns(lines iter.Seq[[]string], t Terminal) (widths []int, gap int) {
	widths = make([]int, len(g.Columns))
	for cells := range lines {
		for i, cell := range cells {
			widths[i] = max(widths[i], utf8.RuneCountInString(cell))
		}
	}
	room := t.Width
	for _, width := range widths {
		room -= width
	}
	gaps := len(widths) - 1
	if room >= gaps*wideGap {
		return widths, wideGap
	}
	for excess := gaps*narrowGap - room; excess > 0 && t.Interactive; excess-- {
		widest, widestWidth := -1, minShrunkWidth
		for i, c := range g.Columns {
			if c.CanShrink && widths[i] > widestWidth {
				widest, widestWidth = i, widths[i]
			}
		}
		if widest < 0 {
			break
		}
		widths[widest]--
	}
	return widths, narrowGap
}

// WriteCSV writes the rows in the format of RFC 4180, with the titles in lower case. No cell is shortened.
func (g Grid) WriteCSV(w io.Writer, withHeader bool) error {
	out := csv.NewWriter(w)
	out.UseCRLF = true
	for cells := range g.formatLines(withHeader, strings.ToLower, formatCSVCell) {
		if err := out.Write(cells); err != nil {
			return describeWriteError(err)
		}
	}
	out.Flush()
	return describeWriteError(out.Error())
}

// formatCSVCell returns s as text that neither steers a terminal nor starts a formula in a spreadsheet. Tabs, line
// ends and other unprintable characters become question marks. A formula gets an apostrophe before it. That also holds
// after a semicolon, where a spreadsheet with a European locale starts a new cell.
func formatCSVCell(s string) string {
	parts := strings.Split(s, ";")
	for i, part := range parts {
		part = strings.Map(func(r rune) rune {
			if unicode.IsPrint(r) {
				return r
			}
			return '?'
		}, part)
		first, _ := utf8.DecodeRuneInString(strings.TrimLeft(part, ` "`))
		if strings.ContainsRune("=+-@＝＋－＠", first) {
			part = "'" + part
		}
		parts[i] = part
	}
	return strings.Join(parts, ";")
}
