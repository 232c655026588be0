// SPDX-License-Identifier: Apache-2.0

package main

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var (
	sampleGroups     = []group{{name: "conformance", pattern: `\[Conformance\]`}, {name: "other"}, {name: "services", pattern: "^Services"}}
	sampleExclusions = []exclusion{{"over SCTP", "no SCTP"}}
	sampleSpecs      = []string{"Services answer [Conformance]", "Services answer over UDP", "Services answer over SCTP", "DNS resolves"}
)

// describeRuns returns a line for each spec, with its group and the reason for its exclusion.
func describeRuns(runs []*groupRun) []string {
	var lines []string
	for _, g := range runs {
		for _, name := range g.specs {
			lines = append(lines, g.name+": "+name)
		}
		for _, e := range g.excluded {
			lines = append(lines, g.name+": "+e.name+" ("+e.reason+")")
		}
	}
	return lines
}

func expectError(t *testing.T, err error, want string) {
	t.Helper()
	if want == "" && err != nil {
		t.Errorf("got the error %q, want none", err)
	}
	if want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
		t.Errorf("got the error %v, want one with %q", err, want)
	}
}

func TestSelectSpecs(t *testing.T) {
	all, err := sortSpecs(sampleSpecs, sampleGroups, sampleExclusions)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, groups, run string
		want              []string
		wantErr           string
	}{
		{name: "everything", want: []string{
			"conformance: Services answer [Conformance]", "other: DNS resolves",
			"services: Services answer over UDP", "services: Services answer over SCTP (no SCTP)",
		}},
		{name: "groups keep their order", groups: "other,conformance", want: []string{"conformance: Services answer [Conformance]", "other: DNS resolves"}},
		{name: "pattern", run: "UDP|DNS", want: []string{"other: DNS resolves", "services: Services answer over UDP"}},
		{name: "group and pattern", groups: "other", run: "UDP|DNS", want: []string{"other: DNS resolves"}},
		{name: "unknown group", groups: "other,service", wantErr: `no group "service"`},
		{name: "only excluded specs", run: "SCTP", wantErr: "matches no spec"},
		{name: "bad pattern", run: "[", wantErr: "no regular expression"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got, err := selectSpecs(all, c.groups, c.run)
			expectError(t, err, c.wantErr)
			if diff := cmp.Diff(c.want, describeRuns(got)); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestOutdatedTablesFail(t *testing.T) {
	_, err := sortSpecs(sampleSpecs, sampleGroups, []exclusion{{"over QUIC", "no QUIC"}})
	expectError(t, err, "`over QUIC` matches no spec")
	_, err = sortSpecs(sampleSpecs, sampleGroups, []exclusion{{"answer over", "no transport"}})
	expectError(t, err, "group services has no spec")
}

func TestJudgeResults(t *testing.T) {
	for _, c := range []struct {
		name    string
		states  []string // of the specs a and b
		wantErr string
	}{
		{"all passed", []string{passed, passed}, ""},
		{"one skipped itself", []string{passed, skipped}, ""},
		{"all skipped themselves", []string{skipped, skipped}, "every spec skipped itself"},
		{"one failed", []string{passed, "failed"}, "1 specs failed"},
		{"one timed out", []string{passed, "timedout"}, "1 specs failed"},
		{"one has no result", []string{passed}, "1 did not run"},
		{"the suite did not start", nil, "2 did not run"},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := &groupRun{specs: []string{"a", "b"}}
			for i, state := range c.states {
				g.results = append(g.results, result{Name: g.specs[i], State: state})
			}
			expectError(t, judgeResults([]*groupRun{g}), c.wantErr)
		})
	}
}
