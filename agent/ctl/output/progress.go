// SPDX-License-Identifier: Apache-2.0

package output

import (
	"fmt"
	"io"
	"time"

	"github.com/allod/allod/internal/plaintext"
)

// Progress prints the progress of a command. It prints a running count only on a terminal, and
// other lines always.
type Progress struct {
	w            io.Writer
	isTerminal   bool
	isCountShown bool      // the current line shows a count
	next         time.Time // the earliest time for the next count
}

// countInterval is the least time between two counts.
const countInterval = 100 * time.Millisecond

// NewProgress returns a Progress that prints to w, usually the standard error.
func NewProgress(w io.Writer) *Progress {
	return &Progress{w: w, isTerminal: TerminalOf(w).Interactive}
}

// Say prints a line.
func (p *Progress) Say(format string, args ...any) {
	p.Clear()
	fmt.Fprintln(p.w, plaintext.Line(fmt.Sprintf(format, args...)))
}

// Count replaces the count on the terminal, at most once in countInterval. Without a terminal it prints nothing.
func (p *Progress) Count(format string, args ...any) {
	if now := time.Now(); p.isTerminal && !now.Before(p.next) {
		p.next = now.Add(countInterval)
		p.isCountShown = true
		fmt.Fprint(p.w, "\r\x1b[K", plaintext.Line(fmt.Sprintf(format, args...)))
	}
}

// Clear removes the count from the terminal.
func (p *Progress) Clear() {
	if p.isCountShown {
		p.isCountShown = false
		fmt.Fprint(p.w, "\r\x1b[K")
	}
}
