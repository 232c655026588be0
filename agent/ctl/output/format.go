// SPDX-License-Identifier: Apache-2.0

package output

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"iter"
	"strings"
	"text/tabwriter"
	"unicode"
	"unicode/utf16"

	"github.com/spf13/cobra"
	"sigs.k8s.io/yaml"

	"github.com/allod/allod/internal/plaintext"
)

// Format is the value of the output flag.
type Format string

// The output formats.
const (
	Table Format = "table"
	JSON  Format = "json"
	YAML  Format = "yaml"
)

// String implements pflag.Value.
func (f *Format) String() string { return string(*f) }

// Type implements pflag.Value. The help prints it as the type of the flag.
func (f *Format) Type() string { return "format" }

// Set implements pflag.Value.
func (f *Format) Set(s string) error {
	switch Format(s) {
	case Table, JSON, YAML:
		*f = Format(s)
		return nil
	}
	return fmt.Errorf("want %s, %s or %s", Table, JSON, YAML)
}

// AddFlag adds the flag --output to cmd, with Table as its default.
func (f *Format) AddFlag(cmd *cobra.Command) {
	*f = Table
	cmd.Flags().VarP(f, "output", "o", "table, json or yaml")
}

// Write prints v in the format f. For a table it calls table. If v cannot be encoded, Write prints nothing.
func (f Format) Write(w io.Writer, v any, table func(io.Writer)) error {
	var buf bytes.Buffer
	var text string
	switch f {
	case JSON:
		enc := json.NewEncoder(&buf)
		enc.SetIndent("", "  ")
		enc.SetEscapeHTML(false)
		if err := enc.Encode(v); err != nil {
			return fmt.Errorf("format as JSON: %w", err)
		}
		text = escapeJSON(buf.String())
	case YAML:
		y, err := yaml.Marshal(v)
		if err != nil {
			return fmt.Errorf("format as YAML: %w", err)
		}
		text = string(y)
	default:
		table(&buf)
		text = plaintext.Lines(buf.String())
	}
	_, err := io.WriteString(w, text)
	return describeWriteError(err)
}

// WriteList prints the JSON or YAML document whose only field is a list of the items. The text is that of
// [Format.Write], but only a few items are in memory at a time.
func WriteList[T any](w io.Writer, f Format, field string, items iter.Seq[T]) error {
	// Each batch is formatted as a whole document. Only the first keeps its head, and only the last its tail.
	head, separator, tail := field+":\n", "", ""
	if f == JSON {
		head, separator, tail = "{\n  \""+field+"\": [\n", ",\n", "\n  ]\n}\n"
	}
	const batchSize = 500
	batch, before := make([]T, 0, batchSize), head
	writeBatch := func() error {
		var text strings.Builder
		if err := f.Write(&text, map[string][]T{field: batch}, nil); err != nil {
			return err
		}
		_, err := io.WriteString(w, before+strings.TrimSuffix(strings.TrimPrefix(text.String(), head), tail))
		batch, before = batch[:0], separator
		return describeWriteError(err)
	}
	for item := range items {
		if len(batch) == batchSize {
			if err := writeBatch(); err != nil {
				return err
			}
		}
		batch = append(batch, item)
	}
	if len(batch) == 0 {
		return f.Write(w, map[string][]T{field: batch}, nil)
	}
	if err := writeBatch(); err != nil {
		return err
	}
	_, err := io.WriteString(w, tail)
	return describeWriteError(err)
}

func describeWriteError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("write output: %w", err)
}

// WriteColumns prints aligned rows. Each word of header is the title of a column; "_" becomes a blank.
// Empty cells show "-".
func WriteColumns(w io.Writer, header string, rows [][]string) {
	var buf bytes.Buffer
	tw := tabwriter.NewWriter(&buf, 0, 0, 3, ' ', 0)
	fmt.Fprintln(tw, strings.ReplaceAll(strings.Join(strings.Fields(header), "\t"), "_", " "))
	for _, r := range rows {
		cells := make([]string, len(r))
		for i, c := range r {
			cells[i] = formatCell(c)
		}
		fmt.Fprintln(tw, strings.Join(cells, "\t"))
	}
	_ = tw.Flush() // a write to memory does not fail
	for line := range strings.Lines(buf.String()) {
		fmt.Fprintln(w, strings.TrimRight(line, " \n"))
	}
}

// formatCell returns s as a cell of a table. Stored text may contain line ends and control sequences for
// a terminal.
func formatCell(s string) string {
	if s == "" {
		return "-"
	}
	return plaintext.Shorten(plaintext.Line(s), maxCellLength)
}

// maxCellLength limits a cell, because the longest cell widens every row of its table.
const maxCellLength = 600

// escapeJSON escapes the characters that encoding/json leaves in strings although they are not
// printable. The values stay the same.
func escapeJSON(text string) string {
	var out strings.Builder
	for _, r := range text {
		if r == '\n' || unicode.IsPrint(r) {
			out.WriteRune(r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			fmt.Fprintf(&out, `\u%04x`, unit)
		}
	}
	return out.String()
}
