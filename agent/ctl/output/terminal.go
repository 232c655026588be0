// SPDX-License-Identifier: Apache-2.0

package output

import (
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/term"

	"github.com/allod/allod/agent/config"
)

// DefaultWidth is the width of output that does not go to a terminal.
const DefaultWidth = 120

// Terminal describes where the output goes.
type Terminal struct {
	Width       int  // in columns
	Interactive bool // the output is a terminal
	Colored     bool
}

// file is an *os.File, or a writer that passes its text on to one.
type file interface{ Fd() uintptr }

// TerminalOf returns the Terminal behind w. A file or pipe has DefaultWidth and no colour.
func TerminalOf(w io.Writer) Terminal {
	f, isFile := w.(file)
	if !isFile || !term.IsTerminal(int(f.Fd())) {
		return Terminal{Width: DefaultWidth}
	}
	t := Terminal{Width: DefaultWidth, Interactive: true, Colored: config.AllowsColor()}
	if width, _, err := term.GetSize(int(f.Fd())); err == nil && width > 0 {
		t.Width = width
	}
	return t
}

// Color is the parameter of an ANSI escape sequence for a colour.
type Color string

// The colours of the output.
const (
	Red    Color = "31"
	Green  Color = "32"
	Yellow Color = "33"
	Faint  Color = "2"
)

// Paint returns text in colour c, if t has colours. Format.Write escapes control characters, so painted text must be
// written directly. Escape stored text with package plaintext before it is mixed with painted text.
func (t Terminal) Paint(c Color, text string) string {
	if !t.Colored {
		return text
	}
	return "\x1b[" + string(c) + "m" + text + "\x1b[0m"
}

// Wrap breaks text at blanks into lines of at most width characters. A longer word gets a line of its own.
func Wrap(text string, width int) []string {
	var lines []string
	line := ""
	for word := range strings.FieldsSeq(text) {
		switch {
		case line == "":
			line = word
		case utf8.RuneCountInString(line)+1+utf8.RuneCountInString(word) <= width:
			line += " " + word
		default:
			lines = append(lines, line)
			line = word
		}
	}
	return append(lines, line)
}
