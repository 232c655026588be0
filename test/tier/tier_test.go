// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// Each recording in testdata is the output of `go test -json` for one small package.
func TestRead(t *testing.T) {
	const pkg = "example.org/rec/"
	tests := []struct {
		name    string
		want    Tally
		closing string
		verdict []string // parts of the error; none = the tier passes
		shown   []string
		hidden  string
	}{
		{
			name: "good", want: Tally{Passed: 3, Subtests: 3, Packages: 1},
			closing: "3 passed, 0 failed", shown: []string{"ok    " + pkg + "good"}, hidden: "quiet",
		},
		{
			name: "bad", want: Tally{Passed: 1, Failures: []Failure{{Package: pkg + "bad", Test: "TestBad"}}, Subtests: 1, Packages: 1},
			closing: "1 passed, 1 failed", verdict: []string{"1 tests failed"},
			shown: []string{"want 1, have 2", "--- FAIL: TestBad", "FAIL  " + pkg + "bad"}, hidden: "not shown",
		},
		{
			name: "broken", want: Tally{Broken: []string{pkg + "broken"}},
			closing: "0 passed, 1 failed", verdict: []string{"outside their tests: " + pkg + "broken", "no test ran"},
			shown: []string{"undefined: undefined", "[build failed]"},
		},
		{
			name: "exits", want: Tally{Broken: []string{pkg + "exits"}},
			closing: "0 passed, 1 failed", verdict: []string{"outside their tests", "no test ran"}, shown: []string{"no set-up"},
		},
		{
			name: "panics", want: Tally{Passed: 1, Packages: 1, Failures: []Failure{
				{Package: pkg + "panics", Test: "TestPanics"},
				{Package: pkg + "panics", Test: "TestWaits"}, // it was paused
			}},
			closing: "1 passed, 2 failed", verdict: []string{"2 tests failed"}, shown: []string{"panic: boom", "CONT  TestWaits"},
		},
		{
			name: "skips", want: Tally{Passed: 1, Skipped: 1, Subtests: 1, SkippedTests: []string{"TestSkipped", "TestSub/part"}, Packages: 1},
			closing: "1 passed, 0 failed, 2 skipped", verdict: []string{"skipped, which proves nothing: TestSkipped, TestSub/part"},
			shown: []string{"no root", "later"},
		},
		{name: "none", closing: "0 passed, 0 failed", verdict: []string{"no test ran"}, hidden: "none"},
		{name: "nothing", closing: "0 passed, 0 failed", verdict: []string{"no test ran"}, hidden: "good"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			recorded, err := os.ReadFile(filepath.Join("testdata", tt.name+".json"))
			if err != nil {
				t.Fatal(err)
			}
			var out strings.Builder
			got, err := Read(bytes.NewReader(recorded), &out, false)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("tally (-want +got):\n%s", diff)
			}
			if got.String() != tt.closing {
				t.Errorf("closing line %q, want %q", got.String(), tt.closing)
			}
			checkVerdict(t, got.Verdict(nil), tt.verdict)
			for _, part := range tt.shown {
				if !strings.Contains(out.String(), part) {
					t.Errorf("output lacks %q:\n%s", part, out.String())
				}
			}
			if tt.hidden != "" && strings.Contains(out.String(), tt.hidden) {
				t.Errorf("output shows %q:\n%s", tt.hidden, out.String())
			}
		})
	}
}

func checkVerdict(t *testing.T, err error, parts []string) {
	t.Helper()
	if len(parts) == 0 {
		if err != nil {
			t.Errorf("verdict %q, want none", err)
		}
		return
	}
	if err == nil {
		t.Fatalf("the tier passed, want %q", parts)
	}
	for _, part := range parts {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("verdict %q lacks %q", err, part)
		}
	}
}

// A test that would pass in a second run fails its tier, whatever its message is.
func TestFailedTestIsNotRetried(t *testing.T) {
	t.Setenv("ALLOD_TIER_MARKS", t.TempDir())
	args := []string{"-name=tier", "-count=1", "./testdata/once"}
	checkVerdict(t, run(t.Context(), args, t.Output()), []string{"1 tests failed"})
	checkVerdict(t, run(t.Context(), args, t.Output()), nil)
}

// go test can fail although every test in its output passed.
func TestVerdictKeepsGoTestsFailure(t *testing.T) {
	killed := errors.New("signal: killed")
	if err := (Tally{Passed: 1}).Verdict(killed); !errors.Is(err, killed) {
		t.Errorf("verdict %v, want %v", err, killed)
	}
}

// If go test was killed, a test without a verdict has failed.
func TestReadCut(t *testing.T) {
	recorded, err := os.ReadFile(filepath.Join("testdata", "good.json"))
	if err != nil {
		t.Fatal(err)
	}
	at := bytes.Index(recorded, []byte(`"Action":"run","Package":"example.org/rec/good","Test":"TestB"`))
	end := at + bytes.IndexByte(recorded[at:], '\n') + 1
	got, err := Read(bytes.NewReader(recorded[:end]), &strings.Builder{}, false)
	if err != nil {
		t.Fatal(err)
	}
	if got.Passed != 1 || len(got.Failures) != 1 {
		t.Errorf("%+v, want TestA passed and TestB failed", got)
	}
}

func TestReadPassesOnWhatIsNoEvent(t *testing.T) {
	var out strings.Builder
	if _, err := Read(strings.NewReader("go: downloading x\n{\"Action\":\"start\",\"Package\":\"a\"}\n{\"Action\":\"pass\",\"Package\":\"a\"}"), &out, false); err != nil {
		t.Fatal(err)
	}
	if out.String() != "go: downloading x\n" {
		t.Errorf("output %q", out.String())
	}
}

func TestSummaryTable(t *testing.T) {
	file := filepath.Join(t.TempDir(), "summary")
	if err := os.WriteFile(file, []byte(`{"name":"verify","seconds":30}`+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	add := func(name string, t Tally) error { return appendStep(file, stepOf(name, t, 90*time.Second)) }
	err := errors.Join(
		add("unit", Tally{Passed: 7, SkippedTests: []string{"TestA/b"}, Broken: []string{"p"}}),
		add("kube", Tally{Passed: 1}))
	lines, errRead := os.ReadFile(file)
	if err := errors.Join(err, errRead); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := printTable(&out, lines); err != nil {
		t.Fatal(err)
	}
	want := `
    tier  passed  failed  skipped  minutes
  verify       -       -        -      0.5
    unit       7       1        1      1.5
    kube       1       0        0      1.5
   total       8       1        1      3.5
`
	if diff := cmp.Diff(want, out.String()); diff != "" {
		t.Errorf("table (-want +got):\n%s", diff)
	}
	if err := printTable(&strings.Builder{}, []byte("unit\t1\n")); err == nil {
		t.Error("a line that is no JSON was accepted")
	}
}

// The measurements of a test are shown although the test passes. Other attributes are not
// shown.
func TestReadShowsFigures(t *testing.T) {
	events := `{"Action":"run","Package":"a","Test":"TestX"}
{"Action":"attr","Package":"a","Test":"TestX","Key":"figures","Value":"3 of 4"}
{"Action":"attr","Package":"a","Test":"TestX","Key":"other","Value":"hidden"}
{"Action":"pass","Package":"a","Test":"TestX"}
{"Action":"pass","Package":"a"}
`
	var out strings.Builder
	if _, err := Read(strings.NewReader(events), &out, false); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), "TestX: 3 of 4\n") || strings.Contains(out.String(), "hidden") {
		t.Errorf("printed:\n%s", out.String())
	}
}

func TestCompileCountsOnlyWhatTheCacheLacks(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{"go.mod": "module example.org/fresh", "fresh.go": "package fresh // " + rand.Text()} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, isCached := range []bool{false, true} {
		var out strings.Builder
		compile(t.Context(), selection{packages: []string{"."}}, &out, 0)
		if strings.Contains(out.String(), "1 of 1") == isCached {
			t.Errorf("cached: %v, printed %q", isCached, &out)
		}
	}
}
