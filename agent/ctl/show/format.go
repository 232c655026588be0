// SPDX-License-Identifier: Apache-2.0

package show

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/ipam/plaintext"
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

// listing is the result of show in all its formats.
type listing struct {
	document any         // for JSON and YAML
	grid     output.Grid // for the other formats
	// footer is printed below an aligned table that has a header. The other formats but JSON and YAML print it as a note.
	footer string
	// ifEmpty is printed on standard error in place of an aligned table without rows, as kubectl does.
	ifEmpty string
	notes   []string // for standard error
}

// write prints l in the format of the flags.
func (o *showOptions) write(out, errOut io.Writer, l listing) error {
	var err error
	isEmpty := len(l.grid.Rows) == 0 && l.ifEmpty != ""
	switch {
	case o.format == formatJSON, o.format == formatYAML:
		err = output.Format(o.format).Write(out, l.document, nil)
		l.footer = "" // The document has its content.
	case !o.format.isForPeople():
		err = l.grid.WriteCSV(out, !o.noHeaders)
	case isEmpty && !o.isFlagForm:
	default:
		t := output.TerminalOf(out)
		if o.format == formatWide {
			t.Interactive = false // so that no cell is shortened
		}
		text := l.grid.Text(t, !o.noHeaders)
		if !o.noHeaders {
			text, l.footer = text+l.footer, ""
		}
		if _, err = io.WriteString(out, text); err != nil {
			err = fmt.Errorf("write output: %w", err)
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
		g.Rows[i] = make([]string, len(g.Columns))
		for j, column := range g.Columns {
			g.Rows[i][j] = c[column.Title](row)
		}
	}
	return g
}

// withSpaces adds a last column with the address space of each row of g, unless all are of the default space. NetBox
// calls a space a VRF, and takes an empty one for its global table.
func withSpaces[R any](g output.Grid, f format, rows []R, spaceOf func(R) string) output.Grid {
	if !slices.ContainsFunc(rows, func(r R) bool { return spaceOf(r) != "" }) {
		return g
	}
	title := "ADDRESS_SPACE"
	if f == formatNetBox {
		title = "VRF"
	}
	g.Columns = append(g.Columns, output.Column{Title: title})
	for i, r := range rows {
		g.Rows[i] = append(g.Rows[i], spaceOf(r))
	}
	return g
}

// netBoxGrid returns a table for the bulk import of NetBox, which refuses a column that it does not know. key is
// "ADDRESS" or "PREFIX", and each row has that value, a status of NetBox and a description.
func netBoxGrid(key string, rows [][]string) output.Grid {
	const maxDescription = 200 // NetBox's limit
	for _, row := range rows {
		// Each description starts with a word of ours. Without semicolons, CSV adds no character to it.
		row[2] = plaintext.Shorten(strings.ReplaceAll(row[2], ";", ","), maxDescription)
	}
	return output.NewGrid(key+" STATUS DESCRIPTION", rows)
}
