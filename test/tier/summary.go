// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"text/tabwriter"
	"time"
)

// step is a line of the summary file, in JSON. For steps without tests the Makefile writes the
// line, with name and seconds alone.
type step struct {
	Name    string  `json:"name"`
	Seconds float64 `json:"seconds"`
	Tests   *counts `json:"tests,omitempty"`
}

type counts struct {
	Passed  int `json:"passed"`
	Failed  int `json:"failed"`
	Skipped int `json:"skipped"`
}

func stepOf(name string, t Tally, took time.Duration) step {
	return step{
		Name: name, Seconds: took.Seconds(),
		Tests: &counts{Passed: t.Passed, Failed: len(t.Failures) + len(t.Broken), Skipped: len(t.SkippedTests)},
	}
}

func appendStep(file string, s step) error {
	line, err := json.Marshal(s)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(file, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(append(line, '\n'))
	return errors.Join(err, f.Close())
}

// printTable writes the lines of the summary file as a table with minutes and totals.
func printTable(out io.Writer, lines []byte) error {
	var total counts
	var seconds float64
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "\ntier\tpassed\tfailed\tskipped\tminutes\t")
	for line := range bytes.Lines(lines) {
		var s step
		if err := json.Unmarshal(line, &s); err != nil {
			return fmt.Errorf("summary line %q: %w", line, err)
		}
		seconds += s.Seconds
		if s.Tests == nil {
			fmt.Fprintf(w, "%s\t-\t-\t-\t%.1f\t\n", s.Name, s.Seconds/60)
			continue
		}
		total.Passed += s.Tests.Passed
		total.Failed += s.Tests.Failed
		total.Skipped += s.Tests.Skipped
		fmt.Fprintf(w, "%s\t%d\t%d\t%d\t%.1f\t\n", s.Name, s.Tests.Passed, s.Tests.Failed, s.Tests.Skipped, s.Seconds/60)
	}
	fmt.Fprintf(w, "total\t%d\t%d\t%d\t%.1f\t\n", total.Passed, total.Failed, total.Skipped, seconds/60)
	return w.Flush()
}
