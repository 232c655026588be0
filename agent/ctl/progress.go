// SPDX-License-Identifier: Apache-2.0

package ctl

import (
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/allod/allod/ipam/plaintext"
)

// progress prints the progress of a command. It prints a running count only on a terminal, and
// other lines always.
type progress struct {
	w        io.Writer
	terminal bool
	shown    bool      // the current line shows a count
	next     time.Time // the earliest time for the next count
}

// showEvery is the least time between two counts.
const showEvery = 100 * time.Millisecond

func newProgress(w io.Writer) *progress {
	p := &progress{w: w}
	if f, ok := w.(*os.File); ok {
		_, err := unix.IoctlGetTermios(int(f.Fd()), unix.TCGETS)
		p.terminal = err == nil
	}
	return p
}

// say prints a line.
func (p *progress) say(format string, args ...any) {
	p.done()
	fmt.Fprintln(p.w, plaintext.Line(fmt.Sprintf(format, args...)))
}

// count replaces the count on the terminal.
func (p *progress) count(format string, args ...any) {
	if now := time.Now(); p.terminal && !now.Before(p.next) {
		p.next, p.shown = now.Add(showEvery), true
		fmt.Fprint(p.w, "\r\x1b[K", plaintext.Line(fmt.Sprintf(format, args...)))
	}
}

// done removes the count from the terminal.
func (p *progress) done() {
	if p.shown {
		p.shown = false
		fmt.Fprint(p.w, "\r\x1b[K")
	}
}
