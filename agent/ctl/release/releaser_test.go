// SPDX-License-Identifier: Apache-2.0

package release

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/allod/allod/agent/ctl/output"
	"github.com/allod/allod/agent/ctl/owners"
	"github.com/allod/allod/gc"
	"github.com/allod/allod/gc/audit"
)

const (
	reportOfX = "apiVersion: ipam.allod.io/v1alpha1, kind: NodeReport, metadata: {name: x}, status: {features: [StuckPods]"
	stuckOnX  = reportOfX + ", stuckPods: {uids: [" + podUID + "]}}"
)

// The pod was deleted a moment ago, so its agent reports it only after the first read.
func TestReleaseAwaitsTheReportOfAStuckPod(t *testing.T) {
	s := newCluster(t, ofPod, readyNode, reportOfX+"}")
	var reads atomic.Int32
	s.Intercept = func(r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, "/nodereports") && reads.Add(1) == 2 {
			s.PutYAML(stuckOnX)
		}
		return true
	}
	r := Releaser{Store: s.Cluster, Out: io.Discard, Progress: output.NewProgress(io.Discard)}
	all, err := s.Cluster.Snapshot(t.Context(), r.Progress)
	if err != nil {
		t.Fatal(err)
	}
	onX := owners.FindAllocations(all, func(l gc.Leak) bool { return l.Slot.Active.Node == "x" })
	if leaked, refused, err := r.SelectLeaked(t.Context(), all, onX); err != nil || len(leaked.leaks) != 0 || len(refused) != 1 {
		t.Errorf("it would release %v, and refuses %v: %v", leaked.leaks, refused, err)
	}
}

func TestListOfAllOwnersKnowsStuckPods(t *testing.T) {
	for report, leaks := range map[string]int{reportOfX + "}": 1, stuckOnX: 0} {
		s, progress := newCluster(t, ofPod, readyNode, report), output.NewProgress(io.Discard)
		all, err := s.Cluster.Snapshot(t.Context(), progress)
		if err != nil {
			t.Fatal(err)
		}
		lookup, err := owners.ReadAll(t.Context(), s.Cluster, all, progress, nil)
		if got := audit.Suspects(all, lookup); err != nil || len(got) != leaks {
			t.Errorf("with %s, the leaks are %v: %v", report, got, err)
		}
	}
}
