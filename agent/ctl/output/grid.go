// SPDX-License-Identifier: Apache-2.0

package output

import (
	"encoding/csv"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/allod/allod/ipam/plaintext"
)

// Grid is a table that can be written for a terminal or as CSV.
type Grid struct {
	Columns []Column
	Rows    [][]string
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

// Text returns the aligned rows. Empty cells show "-".
func (g Grid) Text(t Terminal, withHeader bool) string {
	var lines [][]string
	if withHeader {
		var titles []string
		for _, c := range g.Columns {
			titles = append(titles, strings.ReplaceAll(c.Title, "_", " "))
		}
		lines = append(lines, titles)
	}
	for _, row := range g.Rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = formatCell(cell)
		}
		lines = append(lines, cells)
	}
	widths, gap := g.fitColumns(lines, t)

	var text strings.Builder
	for n, cells := range lines {
		isHeader := withHeader && n == 0
		for i, cell := range cells {
			shown := plaintext.Shorten(cell, widths[i])
			padding := widths[i] - utf8.RuneCountInString(shown) + gap
			if colorOf := g.Columns[i].ColorOf; colorOf != nil && !isHeader && colorOf(cell) != "" {
				shown = t.Paint(colorOf(cell), shown)
			}
			text.WriteString(shown)
			if i < len(cells)-1 {
				text.WriteString(strings.Repeat(" ", padding))
			}
		}
		text.WriteByte('\n')
	}
	return text.String()
}

// fitColumns returns the width of each column and the gap between them. If the lines are too wide for t, it first
// narrows the gap, and then the widest of the columns that can shrink.
func (g Grid) fitColumns(lines [][]string, t Terminal) (widths []int, gap int) {
	widths = make([]int, len(g.Columns))
	for _, cells := range lines {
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
	var records [][]string
	if withHeader {
		var titles []string
		for _, c := range g.Columns {
			titles = append(titles, strings.ToLower(c.Title))
		}
		records = append(records, titles)
	}
	for _, row := range g.Rows {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = formatCSVCell(cell)
		}
		records = append(records, cells)
	}
	out := csv.NewWriter(w)
	out.UseCRLF = true
	if err := out.WriteAll(records); err != nil {
		return fmt.Errorf("write output: %w", err)
	}
	return nil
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
