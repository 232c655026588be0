// SPDX-License-Identifier: Apache-2.0

package status

import (
	"context"
	"errors"
	"io"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/agent/ctl/cli"
	"github.com/allod/allod/agent/ctl/diagnose"
	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/internal/problem"
)

// diagnosisOf returns a report with eight parts and these findings.
func diagnosisOf(found ...diagnose.Finding) diagnose.Report {
	r := diagnose.Report{Findings: found}
	for _, p := range []Part{
		{diagnose.Agents, diagnose.OK, "3/3 ready, v0.1.0"},
		{diagnose.Collector, diagnose.OK, "leader on n1"},
		{diagnose.Pools, diagnose.Failed, "1 of 2 full"},
		{diagnose.Network, diagnose.OK, "VXLAN, 3/3 paths work"},
		{diagnose.Pods, diagnose.Failed, "1 waits for an IP"},
		{diagnose.Services, diagnose.OK, "none is pending"},
		{diagnose.Records, diagnose.OK, "0 IPs allocated"},
		{diagnose.KubeProxy, diagnose.Unused, "not found"},
	} {
		r.Parts = append(r.Parts, diagnose.Part{Name: p.Name, State: p.State, Summary: p.Summary})
	}
	return r
}

// brokenReport has a full pool with a waiting pod.
func brokenReport() Report {
	return newReport(diagnosisOf(diagnose.Finding{
		State: diagnose.Failed, Cause: "Pool tiny is full (6/6).", Evidence: []string{"Pod shop/f8 has waited for 26s.", "Used by namespace shop (6)."},
		Next: "Add a pool, or see who uses it:", Command: problem.OwnCommand("show addresses --pool %s", "tiny"),
	}), "kubectl allod", false)
}

func TestScreen(t *testing.T) {
	const want = `Agents   ok    3/3 ready, v0.1.0    Collector   ok    leader on n1
Pools    FAIL  1 of 2 full          Network     ok    VXLAN, 3/3 paths work
Pods     FAIL  1 waits for an IP    Services    ok    none is pending
Records  ok    0 IPs allocated      kube-proxy  -     not found

FAIL  Pool tiny is full (6/6). Pod shop/f8 has waited for 26s. Used by namespace
      shop (6).
      Add a pool, or see who uses it: kubectl allod show addresses --pool tiny
`
	r := brokenReport()
	if diff := cmp.Diff(want, formatScreen(r, output.Terminal{Width: 80})); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	colored := formatScreen(r, output.Terminal{Width: 80, Colored: true})
	if !strings.Contains(colored, "\x1b[31mFAIL") || regexp.MustCompile("\x1b\\[[0-9]+m").ReplaceAllString(colored, "") != want {
		t.Errorf("colours must change nothing else:\n%q", colored)
	}
	narrow := formatScreen(r, output.Terminal{Width: 60})
	if !strings.Contains(narrow, "\nCollector ") || !strings.Contains(narrow, "\n      kubectl allod show addresses --pool tiny\n") {
		t.Errorf("want one part on a line, and the command in one piece:\n%s", narrow)
	}
}

func TestWaitEndsOnlyWhenNoChangeIsUnderWay(t *testing.T) {
	starting := diagnosisOf(diagnose.Finding{Part: diagnose.Agents, State: diagnose.Note, IsAwaited: true})
	if !newReport(starting, "", false).Healthy {
		t.Error("a note fails a single look")
	}
	for timeout, want := range map[time.Duration]error{time.Minute: nil, time.Second: cli.ErrProblems} {
		synctest.Test(t, func(t *testing.T) {
			ready := time.Now().Add(10 * time.Second)
			m := monitor{format: output.JSON, out: io.Discard, progress: output.NewProgress(io.Discard), interval: time.Second, look: func(context.Context) Report {
				if time.Now().Before(ready) {
					return newReport(starting, "", true)
				}
				return newReport(diagnosisOf(diagnose.Finding{State: diagnose.Note}), "", true)
			}}
			if err := m.wait(t.Context(), timeout); !errors.Is(err, want) || (err == nil && time.Now().Before(ready)) {
				t.Errorf("with the timeout %s: %v", timeout, err)
			}
		})
	}
}

func TestFindingWithoutAdviceEndsWithItsCause(t *testing.T) {
	d := diagnosisOf(diagnose.Finding{State: diagnose.Failed, Cause: "The cause."})
	if screen := formatScreen(newReport(d, "", false), output.Terminal{Width: 120}); !strings.HasSuffix(screen, "The cause.\n") {
		t.Errorf("got %q", screen)
	}
}

func TestTextOfOthersStaysText(t *testing.T) {
	const hostile = "bad\x1b]0;title\a\nFAIL forged"
	d := diagnosisOf(diagnose.Finding{State: diagnose.Failed, Cause: hostile, Evidence: []string{hostile, `Run "allod-agent check".`}, Next: hostile})
	d.Parts[0].Summary = hostile
	screen := formatScreen(newReport(d, "kubectl allod", false), output.Terminal{Width: 120})
	if strings.ContainsAny(screen, "\x1b\a") || strings.Contains(screen, "\nFAIL forged") || !strings.Contains(screen, "allod-agent check") {
		t.Errorf("got %q", screen)
	}
}

func TestWatchPrintsOnlyChanges(t *testing.T) {
	healthy, broken := newReport(diagnosisOf(), "", false), brokenReport()
	older := brokenReport()
	older.Findings[0].Evidence = []string{"Only the age differs."}
	reports := []Report{healthy, healthy, broken, older, healthy}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var out strings.Builder
	m := monitor{format: output.JSON, out: &out, progress: output.NewProgress(io.Discard), look: func(context.Context) Report {
		if len(reports) == 0 {
			cancel()
			return Report{}
		}
		next := reports[0]
		reports = reports[1:]
		return next
	}}
	if err := m.watch(ctx); err != nil {
		t.Fatal(err)
	}
	got := regexp.MustCompile(`"healthy": \w+`).FindAllString(out.String(), -1)
	if diff := cmp.Diff([]string{`"healthy": true`, `"healthy": false`, `"healthy": true`}, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
