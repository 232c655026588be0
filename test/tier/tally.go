// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Event is one line of `go test -json`.
type Event struct {
	Action      string
	Package     string
	ImportPath  string // of build-output and build-fail
	Test        string
	Output      string
	Elapsed     float64 // seconds
	FailedBuild string
	Key, Value  string // of attr, see testing.T.Attr
}

// Tally is the result of a tier. Top-level tests, specs, examples and fuzz seeds count as
// tests; subtests count only in Subtests.
type Tally struct {
	Passed, Skipped int
	Failures        []Failure
	Subtests        int
	Specs           []Spec   // the selected specs
	SkippedTests    []string // with subtests
	Packages        int      // packages in which a test ran
	Broken          []string // packages that failed without a failed test: in the build, in TestMain or BeforeSuite, or by a race after the last test
}

// Failure is a top-level test or a spec that failed.
type Failure struct{ Package, Test string }

// Tests returns the number of top-level tests that ran.
func (t Tally) Tests() int { return t.Passed + len(t.Failures) + t.Skipped }

// plus returns the sum of two runs.
func (t Tally) plus(o Tally) Tally {
	return Tally{
		Passed:       t.Passed + o.Passed,
		Skipped:      t.Skipped + o.Skipped,
		Subtests:     t.Subtests + o.Subtests,
		Packages:     t.Packages + o.Packages,
		Failures:     slices.Concat(t.Failures, o.Failures),
		Specs:        slices.Concat(t.Specs, o.Specs),
		SkippedTests: slices.Concat(t.SkippedTests, o.SkippedTests),
		Broken:       slices.Concat(t.Broken, o.Broken),
	}
}

// String returns the last line of a tier. A package that failed without a failed test counts as
// one failure, so that the line never looks like success.
func (t Tally) String() string {
	s := fmt.Sprintf("%d passed, %d failed", t.Passed, len(t.Failures)+len(t.Broken))
	if n := len(t.SkippedTests); n > 0 {
		s += fmt.Sprintf(", %d skipped", n)
	}
	return s
}

// Verdict returns the reason why the tier failed, nil if it passed. goErr is the error of go test.
func (t Tally) Verdict(goErr error) error {
	var errs []error
	if n := len(t.Failures); n > 0 {
		errs = append(errs, fmt.Errorf("%d tests failed", n))
	}
	if len(t.Broken) > 0 {
		errs = append(errs, fmt.Errorf("packages failed outside their tests: %s", strings.Join(t.Broken, ", ")))
	}
	if len(t.SkippedTests) > 0 {
		errs = append(errs, fmt.Errorf("tests were skipped, which proves nothing: %s", strings.Join(t.SkippedTests, ", ")))
	}
	if t.Tests() == 0 {
		errs = append(errs, errors.New("no test ran"))
	}
	if len(errs) == 0 {
		return goErr
	}
	return errors.Join(errs...)
}

// Read counts the events of one `go test -json` run. It writes a line for each package to out,
// and the output of each failed or skipped test. It passes on lines that are not JSON. The
// error comes from events. With list, Read also writes a line for each test.
func Read(events io.Reader, out io.Writer, list bool) (Tally, error) {
	r := reader{out: out, listing: list, packages: map[string]*packageRun{}}
	lines := bufio.NewReader(events)
	for {
		line, err := lines.ReadBytes('\n')
		if len(line) > 0 {
			var e Event
			if json.Unmarshal(line, &e) == nil {
				r.add(e)
			} else {
				_, _ = out.Write(line)
			}
		}
		if err == io.EOF {
			r.close()
			return r.tally, nil
		}
		if err != nil {
			return r.tally, fmt.Errorf("read go test's events: %w", err)
		}
	}
}

// reader is the state between two lines.
type reader struct {
	out      io.Writer
	listing  bool
	tally    Tally
	packages map[string]*packageRun
}

// packageRun is a package under test. open has the tests without a verdict; the output of a
// test is kept until its verdict. The package itself is the test "".
type packageRun struct {
	open     []string
	output   map[string]*strings.Builder
	ran      bool
	failures []Failure
	suite    *suiteRun // nil outside the Go test of a suite
	broken   bool      // the suite failed outside its specs
}

func (r *reader) list(result, pkg, test string) {
	if r.listing {
		fmt.Fprintf(r.out, "%-5s %s %s\n", result, pkg, test)
	}
}

func (r *reader) add(e Event) {
	if e.Action == "build-output" {
		fmt.Fprint(r.out, e.Output)
		return
	}
	if e.Package == "" {
		return
	}
	p := r.packages[e.Package]
	if p == nil {
		p = &packageRun{output: map[string]*strings.Builder{}}
		r.packages[e.Package] = p
	}
	switch e.Action {
	case "run":
		p.open = append(p.open, e.Test)
	case "attr":
		r.attribute(p, e)
	case "output":
		if p.suite != nil {
			if strings.HasPrefix(e.Output, "=== ATTR ") {
				return
			}
			p.suite.output.WriteString(e.Output)
		}
		p.write(e.Test, e.Output)
	case "pass", "fail", "skip":
		if e.Test == "" {
			r.endPackage(p, e)
		} else {
			r.endTest(p, e)
		}
	}
}

func (r *reader) endTest(p *packageRun, e Event) {
	p.open = slices.DeleteFunc(p.open, func(t string) bool { return t == e.Test })
	if p.suite != nil && p.suite.test == e.Test {
		r.endSuite(p, e)
		return
	}
	p.ran = true
	r.list(e.Action, e.Package, e.Test)
	top, _, sub := strings.Cut(e.Test, "/")
	switch {
	case sub:
		r.tally.Subtests++
	case e.Action == "pass":
		r.tally.Passed++
	case e.Action == "skip":
		r.tally.Skipped++
	}
	switch e.Action {
	case "fail":
		if sub { // the top-level test says the same
			p.write(top, p.said(e.Test))
			break
		}
		fmt.Fprint(r.out, p.said(top))
		p.failures = append(p.failures, Failure{Package: e.Package, Test: top})
	case "skip":
		r.tally.SkippedTests = append(r.tally.SkippedTests, e.Test)
		fmt.Fprint(r.out, p.said(e.Test))
	}
	delete(p.output, e.Test)
}

// endPackage also ends the tests without a verdict, after a panic or a time-out. Subtests come
// first.
func (r *reader) endPackage(p *packageRun, e Event) {
	left := slices.Clone(p.open)
	for _, test := range slices.Backward(left) {
		r.endTest(p, Event{Action: "fail", Package: e.Package, Test: test})
	}
	if p.ran {
		r.tally.Packages++
	}
	if p.broken || e.Action == "fail" && len(p.failures) == 0 {
		r.tally.Broken = append(r.tally.Broken, e.Package)
	}
	switch e.Action {
	case "fail":
		fmt.Fprint(r.out, p.said(""))
		fmt.Fprintf(r.out, "FAIL  %s  %.1fs\n", e.Package, e.Elapsed)
	case "pass":
		if p.ran {
			fmt.Fprintf(r.out, "ok    %s  %.1fs\n", e.Package, e.Elapsed)
		}
	}
	r.tally.Failures = append(r.tally.Failures, p.failures...)
	delete(r.packages, e.Package)
}

// close ends the packages without a verdict: go test was killed.
func (r *reader) close() {
	names := make([]string, 0, len(r.packages))
	for name := range r.packages {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		r.endPackage(r.packages[name], Event{Action: "fail", Package: name})
	}
}

// said returns the output of a test so far.
func (p *packageRun) said(test string) string {
	if o := p.output[test]; o != nil {
		return o.String()
	}
	return ""
}

func (p *packageRun) write(test, text string) {
	if p.output[test] == nil {
		p.output[test] = &strings.Builder{}
	}
	p.output[test].WriteString(text)
}
