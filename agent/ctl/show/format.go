// SPDX-License-Identifier: Apache-2.0

package show

import (
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/internal/plaintext"
)

// format is the value of show's output flag. It has three values more than output.Format.
type format string

const (
	formatTable  = format(output.Table)
	formatJSON   = format(output.JSON)
	formatYAML   = format(output.YAML)
	formatWide   = format("wide")
	formatCSV    = format("csv")
	formatNetBox = format("netbox")
)

var formatNames = []string{"table", "wide", "json", "yaml", "csv", "netbox"}

// String implements pflag.Value.
func (f *format) String() string { return string(*f) }

// Type implements pflag.Value.
func (f *format) Type() string { return "format" }

// Set implements pflag.Value.
func (f *format) Set(s string) error {
	if !slices.Contains(formatNames, s) {
		return fmt.Errorf("want one of %s", strings.Join(formatNames, ", "))
	}
	*f = format(s)
	return nil
}

// isForPeople reports whether the format is an aligned table.
func (f *format) isForPeople() bool { return *f == formatTable || *f == formatWide }

// spaceTitle returns the title of the column with the address space. NetBox calls a space a VRF, and takes an empty
// one for its global table.
func (f *format) spaceTitle() string {
	if *f == formatNetBox {
		return "VRF"
	}
	return "ADDRESS_SPACE"
}

// listing is the result of show in all its formats.
type listing struct {
	document any // for JSON and YAML
	// writeDocument, unless nil, writes a document that is too long to keep.
	writeDocument func(io.Writer, output.Format) error
	grid          output.Grid // for the other formats
	// footer is printed below an aligned table that has a header. The other formats but JSON and YAML print it as a note.
	footer string
	// ifEmpty is printed on standard error in place of an aligned table without rows, as kubectl does.
	ifEmpty string
	notes   []string // for standard error
}

// write prints l in the format of the flags.
func (o *showOptions) write(out, errOut io.Writer, l listing) error {
	var err error
	isEmpty := l.ifEmpty != "" && l.grid.IsEmpty()
	switch {
	case o.format == formatJSON, o.format == formatYAML:
		if l.writeDocument != nil {
			err = l.writeDocument(out, output.Format(o.format))
		} else {
			err = output.Format(o.format).Write(out, l.document, nil)
		}
		l.footer = "" // The document has its content.
	case !o.format.isForPeople():
		err = l.grid.WriteCSV(out, !o.noHeaders)
	case isEmpty && !o.isFlagForm:
	default:
		t := output.TerminalOf(out)
		if o.format == formatWide {
			t.Interactive = false // so that no cell is shortened
		}
		if err := l.grid.WriteText(out, t, !o.noHeaders); err != nil {
			return err
		}
		if !o.noHeaders {
			if _, err := io.WriteString(out, l.footer); err != nil {
				return fmt.Errorf("write output: %w", err)
			}
			l.footer = ""
		}
	}
	if err != nil {
		return err
	}
	fmt.Fprint(errOut, l.footer)
	if isEmpty {
		l.notes = append([]string{l.ifEmpty}, l.notes...)
	}
	for _, note := range l.notes {
		fmt.Fprintln(errOut, plaintext.Lines(note))
	}
	return nil
}

// columns has the cells of rows of type R, by the title of their column.
type columns[R any] map[string]func(R) string

// grid returns a table with the columns that the words of header name.
func (c columns[R]) grid(header string, rows []R) output.Grid {
	g := output.NewGrid(header, make([][]string, len(rows)))
	for i, row := range rows {
		g.Rows[i] = c.fill(g.Columns, row)
	}
	return g
}

// lazyGrid is like grid for rows that are too many to keep.
func (c columns[R]) lazyGrid(header string, rows iter.Seq[R]) output.Grid {
	g := output.NewGrid(header, nil)
	g.LazyRows = func(yield func([]string) bool) {
		for row := range rows {
			if !yield(c.fill(g.Columns, row)) {
				return
			}
		}
	}
	return g
}

// fill returns the cells of one row.
func (c columns[R]) fill(shown []output.Column, row R) []string {
	cells := make([]string, len(shown))
	for i, column := range shown {
		cells[i] = c[column.Title](row)
	}
	return cells
}

// withSpaces adds a last column with the address space of each row of g, unless all are of the default space.
func withSpaces[R any](g output.Grid, f format, rows []R, spaceOf func(R) string) output.Grid {
	if !slices.ContainsFunc(rows, func(r R) bool { return spaceOf(r) != "" }) {
		return g
	}
	g.Columns = append(g.Columns, output.Column{Title: f.spaceTitle()})
	for i, r := range rows {
		g.Rows[i] = append(g.Rows[i], spaceOf(r))
	}
	return g
}

// netBoxGrid returns a table for the bulk import of NetBox, which refuses a column that it does not know. Each row has
// a prefix, a status of NetBox and a description.
func netBoxGrid(rows [][]string) output.Grid {
	for _, row := range rows {
		row[2] = fitNetBoxDescription(row[2])
	}
	return output.NewGrid("PREFIX STATUS DESCRIPTION", rows)
}

func fitNetBoxDescription(text string) string {
	const maxDescription = 200 // NetBox's limit
	// Each description starts with a word of ours. Without semicolons, CSV adds no character to it.
	return plaintext.Shorten(strings.ReplaceAll(text, ";", ","), maxDescription)
}
