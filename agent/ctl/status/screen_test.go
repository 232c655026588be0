// SPDX-License-Identifier: Apache-2.0

package status

import (
	"context"
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/ipam/datastore/v1alpha1"
	"github.com/allod/allod/ipam/pool"
)

// brokenReport has a full pool with a waiting pod.
func brokenReport(t *testing.T) Report {
	f := healthyFacts(3)
	tiny := f.addPool("tiny", "10.80.0.0/29")
	tiny.Spec.AssignmentMode = pool.Manual
	f.fillPool(t, tiny, 6)
	f.addPod("f8", "n1", "Pool tiny is full")
	return judge(f)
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
	r := brokenReport(t)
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

func TestThousandsOfBrokenNodesFitOneScreen(t *testing.T) {
	f := healthyFacts(5000)
	for _, n := range f.nodes.value {
		p := &f.report(n.name).Paths[0]
		p.Result, p.Cause, p.Remedy = v1alpha1.PathTunnelBlocked, "No answer from "+p.Peer, "Open UDP port 4789."
		f.addPod("on-"+n.name, n.name, "no route on node "+n.name)
	}
	r := judge(f)
	if len(r.Findings) != 2 || len(r.Findings[0].Nodes) != 5000 {
		t.Fatalf("got %d findings, the first with %d nodes", len(r.Findings), len(r.Findings[0].Nodes))
	}
	for _, width := range []int{80, 120} {
		lines := strings.Split(formatScreen(r, output.Terminal{Width: width}), "\n")
		for _, line := range lines {
			if len(line) > width || len(lines) > 24 {
				t.Fatalf("the output does not fit %dx24:\n%s", width, strings.Join(lines, "\n"))
			}
		}
	}
}

func TestTextOfOthersStaysText(t *testing.T) {
	f := healthyFacts(1)
	f.report("n1").Version = "v1\x1b[2J"
	f.addPod("a;b", "n1", "bad\x1b]0;title\a\nFAIL forged")
	screen := formatScreen(judge(f), output.Terminal{Width: 120})
	if strings.ContainsAny(screen, "\x1b\a") || strings.Contains(screen, "\nFAIL forged") || strings.Contains(screen, "pod shop/a;b\n") {
		t.Errorf("got %q", screen)
	}
}

func TestWatchPrintsOnlyChanges(t *testing.T) {
	healthy, broken := judge(healthyFacts(3)), brokenReport(t)
	older := brokenReport(t)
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
