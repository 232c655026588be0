// SPDX-License-Identifier: Apache-2.0

package status

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/internal/plaintext"
)

// maxFindings keeps the output near one screen.
const maxFindings = 8

// label returns the word for a state on the screen.
func label(s diagnose.State) string {
	switch s {
	case diagnose.Failed:
		return "FAIL"
	case diagnose.Warning:
		return "WARN"
	case diagnose.Unused:
		return "-"
	}
	return string(s)
}

// paintLabel returns the label of a state in its colour, with blanks up to width.
func paintLabel(t output.Terminal, s diagnose.State, width int) string {
	color := output.Faint
	switch s {
	case diagnose.Failed:
		color = output.Red
	case diagnose.Warning, diagnose.Unknown:
		color = output.Yellow
	case diagnose.OK:
		color = output.Green
	}
	return t.Paint(color, label(s)) + strings.Repeat(" ", width-len(label(s)))
}

// formatScreen returns the report for people. It escapes all text, because users and nodes have written some of it.
func formatScreen(r Report, t output.Terminal) string {
	var b strings.Builder
	writeParts(&b, r.Parts, t)
	shown := r.Findings[:min(len(r.Findings), maxFindings)]
	labelWidth := 0
	for _, f := range shown {
		labelWidth = max(labelWidth, len(label(f.State)))
	}
	for _, f := range shown {
		b.WriteString("\n")
		writeFinding(&b, f, t, labelWidth)
	}
	if more := len(r.Findings) - len(shown); more > 0 {
		fmt.Fprintf(&b, "\nThe flag -o yaml shows %s.\n", output.Count(more, "more finding"))
	}
	return b.String()
}

// column is the layout of one column of parts.
type column struct{ name, label, summary int }

func (c column) width() int { return c.name + 2 + c.label + 2 + c.summary }

func measureColumns(parts []Part, count int) []column {
	columns := make([]column, count)
	for i, p := range parts {
		c := &columns[i%count]
		c.name = max(c.name, len(p.Name))
		c.label = max(c.label, len(label(p.State)), len(label(diagnose.Failed)))
		c.summary = max(c.summary, utf8.RuneCountInString(plaintext.Line(p.Summary)))
	}
	return columns
}

// writeParts writes two parts on a line if they fit, and otherwise one.
func writeParts(b *strings.Builder, parts []Part, t output.Terminal) {
	const gap = 4
	columns := measureColumns(parts, 2)
	if columns[0].width()+gap+columns[1].width() > t.Width {
		columns = measureColumns(parts, 1)
	}
	for i, p := range parts {
		c, summary := columns[i%len(columns)], plaintext.Line(p.Summary)
		fmt.Fprintf(b, "%-*s  %s  ", c.name, p.Name, paintLabel(t, p.State, c.label))
		if endsLine := (i+1)%len(columns) == 0 || i == len(parts)-1; endsLine {
			fmt.Fprintln(b, summary)
		} else {
			fmt.Fprintf(b, "%-*s", c.summary+gap, summary)
		}
	}
}

// writeFinding writes cause and evidence as one paragraph, and the next step below. It never breaks a command, so
// that the command can be copied.
func writeFinding(b *strings.Builder, f Finding, t output.Terminal, labelWidth int) {
	indent := strings.Repeat(" ", labelWidth+2)
	width := min(t.Width, output.DefaultWidth) - len(indent)
	lines := output.Wrap(plaintext.Line(f.Cause+" "+strings.Join(f.Evidence, " ")), width)
	if f.Next != "" {
		lines = append(lines, output.Wrap(plaintext.Line(f.Next), width)...)
	}
	if command := plaintext.Line(f.Command); command != "" {
		last := &lines[len(lines)-1]
		if utf8.RuneCountInString(*last+" "+command) <= width {
			*last += " " + command
		} else {
			lines = append(lines, command)
		}
	}
	fmt.Fprintf(b, "%s  %s\n", paintLabel(t, f.State, labelWidth), strings.Join(lines, "\n"+indent))
}
