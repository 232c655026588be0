// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/allod/allod/test/fixture/suite/spec"
)

var dataRace = regexp.MustCompile(`WARNING: DATA RACE|race detected during execution of test`)

// Spec is a Ginkgo spec with its result.
type Spec struct {
	spec.Report
	Package string
}

// focus returns the patterns of -ginkgo.focus for the wanted specs. A spec of an Ordered container
// selects the whole container: it needs the earlier specs, and its failure blocks the later ones.
func focus(specs []Spec, wanted func(Spec) bool) (patterns []string) {
	for _, s := range specs {
		needs := func(o Spec) bool { return o.Package == s.Package && o.RunsWith(s.Report) && wanted(o) }
		if slices.ContainsFunc(specs, needs) {
			patterns = append(patterns, s.Focus())
		}
	}
	slices.Sort(patterns)
	return slices.Compact(patterns)
}

// suiteRun is a Go test that runs specs. The specs count in place of the test.
type suiteRun struct {
	test, seed string
	// current is the latest spec. Ginkgo prints a failure after the spec's last report, so the
	// spec owns the output until the next spec begins.
	current  *Spec
	output   strings.Builder
	failed   bool // a spec failed
	raced    bool // the output of a spec has a data race
	finished bool // the suite ended, without a failure outside its specs
}

// attribute reads an attribute of a test.
func (r *reader) attribute(p *packageRun, e Event) {
	switch s := p.suite; {
	case e.Key == spec.SuiteBegins:
		p.suite = &suiteRun{test: e.Test, seed: e.Value}
	case e.Key == spec.Figures:
		name := e.Test
		if s != nil && s.current != nil {
			name = s.current.Name
		}
		fmt.Fprintf(r.out, "      %s: %s\n", name, e.Value)
	case s != nil && e.Key == spec.Changes:
		next := &Spec{Package: e.Package}
		if err := json.Unmarshal([]byte(e.Value), &next.Report); err != nil {
			p.write("", fmt.Sprintf("report of a spec %q: %v\n", e.Value, err))
			p.broken = true
			return
		}
		if next.State == spec.Running {
			r.endSpec(p)
		}
		s.current = next
	case s != nil && e.Key == spec.SuiteEnds:
		r.endSpec(p)
		s.finished = spec.State(e.Value) == spec.Passed
	}
}

// endSpec counts the current spec. A spec without a result has failed.
func (r *reader) endSpec(p *packageRun) {
	s, output := p.suite.current, p.suite.output.String()
	p.suite.current = nil
	p.suite.output.Reset()
	if s == nil || s.State == spec.Filtered {
		return
	}
	raced := dataRace.MatchString(output) // Ginkgo does not notice a data race
	if raced || s.State == spec.Running {
		s.State = spec.Failed
	}
	p.ran, p.suite.raced = true, p.suite.raced || raced
	r.tally.Specs = append(r.tally.Specs, *s)
	r.list(string(s.State), s.Package, s.Name)
	switch s.State {
	case spec.Passed:
		r.tally.Passed++
	case spec.Skipped:
		r.tally.Skipped++
		r.tally.SkippedTests = append(r.tally.SkippedTests, s.Name)
		fmt.Fprintf(r.out, "--- SKIP: %s\n%s", s.Name, output)
	case spec.Blocked: // The spec that blocked this one fails the tier.
	case spec.Failed:
		p.suite.failed = true
		p.failures = append(p.failures, Failure{Package: s.Package, Test: s.Name})
		fmt.Fprintf(r.out, "--- FAIL: %s (%s)\n%s", s.Name, p.suite.seed, output)
	}
}

// endSuite ends the Go test of a suite. A failure outside the specs, as in BeforeSuite, counts
// like a failure of TestMain.
func (r *reader) endSuite(p *packageRun, e Event) {
	s, output := p.suite, p.said(e.Test)
	diedInSpec := s.current != nil && s.current.State == spec.Running
	r.endSpec(p)
	onlySpecsFailed := s.failed && s.finished && s.raced == dataRace.MatchString(output)
	switch {
	case e.Action == "skip":
		r.tally.SkippedTests = append(r.tally.SkippedTests, e.Test)
		fmt.Fprint(r.out, output)
	case e.Action == "fail" && !diedInSpec && !onlySpecsFailed:
		p.broken = true
		fmt.Fprint(r.out, output)
	}
	p.suite = nil
	delete(p.output, e.Test)
}
